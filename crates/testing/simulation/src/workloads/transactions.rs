//! Transactions of both versions, each with records in several partitions and a group offset.
//!
//! In a compacted topic, committed and aborted transactions update and delete the same keys.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use client::admin::transactions;
use client::{ClientError, Cluster, CoordinatorKind, Target};
use futures_util::future::{OptionFuture, join_all};
use model::ErrorCode;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use tracing::debug;

use super::offsets::{self, committed_offsets};
use super::records::{choose_key, compaction, delete_records, read, tiering, undelete_settings};
use super::{FinalCheck, Workload};
use crate::clients::{Client, Identity, check, new_batch, produce, produce_request, push};
use crate::focus::Focus;
use crate::ledger::{Ledger, Outcome, Policy, Sent};
use crate::random::{one_in, pause, pick};
use crate::world::{World, eventually};

/// Keys that one producer's transactions share in a partition.
const SHARED_KEYS_MAX: usize = 4;

/// The last versions of the requests in a version of the transaction protocol.
#[derive(Clone, Copy)]
struct Protocol {
    version: u8,
    produce: i16,
    offset_commit: i16,
    end: i16,
}

const PROTOCOLS: [Protocol; 2] = [
    Protocol { version: 1, produce: 11, offset_commit: 4, end: 4 },
    Protocol { version: 2, produce: 12, offset_commit: 5, end: 5 },
];

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let is_compacted = match world.plan.focus {
        Focus::Compaction => true,
        Focus::Undelete => false,
        _ => one_in(2),
    };
    let is_tiered = world.plan.is_tiered
        && (world.plan.focus != Focus::Compaction && one_in(2) || world.plan.focus == Focus::Transactions);
    let ledger = if is_tiered {
        world
            .create_ledger(
                "tiered_transactions",
                Policy::KeepAll,
                undelete_settings().into_iter().chain(tiering()).collect(),
            )
            .await
    } else if is_compacted {
        world.create_ledger("transactions", Policy::Compaction, compaction()).await
    } else {
        world.create_ledger("transactions", Policy::KeepAll, undelete_settings()).await
    };
    let is_trimmed = ledger.policy == Policy::KeepAll && one_in(3);
    offsets::create_topic(&world).await;
    Box::pin(async move {
        let producers = join_all(PROTOCOLS.map(|protocol| {
            Producer::new(&world, &ledger, protocol, &format!("version-{}", protocol.version)).run()
        }));
        let readers = join_all((0..ledger.partitions).map(|partition| read(&world, &ledger, partition)));
        let trims = OptionFuture::from(is_trimmed.then(|| delete_records(&world, &ledger)));
        let with_offsets = tokio::join!(producers, readers, trims).0.concat();
        Box::pin(async move {
            eventually("offsets of transactions", async || {
                check_offsets(&world, &ledger, &with_offsets).await
            })
            .await;
        }) as FinalCheck
    })
}

/// Runs transactions on a topic whose offsets identify no record. Version 1 is safe there only if no leader can lag.
pub(super) async fn write_unplaced(world: &World, ledger: &Ledger, index: usize) {
    let protocol = PROTOCOLS[usize::from(world.nodes.len() > 1 || index == 0)];
    let producer = Producer::new(world, ledger, protocol, &format!("{}-{index}", ledger.topic));
    Producer { has_offsets: false, ..producer }.run().await;
}

/// Each transaction commits an offset for a group of its own, which must exist exactly if its records do.
async fn check_offsets(world: &World, ledger: &Ledger, transactions: &[u64]) -> Result<(), String> {
    let groups: Vec<String> = transactions.iter().map(|transaction| group_of(*transaction)).collect();
    for (transaction, offset) in transactions.iter().zip(committed_offsets(world, &groups).await?) {
        let outcome = ledger.outcome(*transaction);
        // No reader has seen the transaction before it was deleted.
        let is_undecided = outcome == Outcome::Unknown && ledger.deletable_offsets() > 0;
        if !is_undecided && offset != (outcome == Outcome::Committed).then_some(offset_of(*transaction)) {
            return Err(format!("transaction {transaction} is {outcome:?}, and its offset is {offset:?}"));
        }
    }
    Ok(())
}

fn offset_of(transaction: u64) -> i64 {
    (transaction % offsets::END) as i64
}

fn group_of(transaction: u64) -> String {
    format!("transaction-{transaction}")
}

struct Producer<'a> {
    world: &'a World,
    ledger: &'a Ledger,
    client: Client,
    protocol: Protocol,
    id: String,
    /// Whether it commits offsets, and tells the ledger those of its records.
    has_offsets: bool,
    identity: Identity,
    /// The next sequence number for each partition.
    sequences: BTreeMap<i32, i32>,
    /// By partition, the keys that it updates.
    keys: BTreeMap<i32, Vec<u64>>,
    /// A request got no response, and may yet arrive.
    has_stray_request: std::cell::Cell<bool>,
    /// The number of InitProducerId requests without a response. Each may yet arrive, and fence this producer.
    stray_inits: std::cell::Cell<u32>,
    /// The transactions that have tried to commit an offset.
    with_offsets: Vec<u64>,
}

impl<'a> Producer<'a> {
    fn new(world: &'a World, ledger: &'a Ledger, protocol: Protocol, id: &str) -> Self {
        Self {
            world,
            ledger,
            client: world.client(),
            protocol,
            // Coordinators sort by id, and have ids of their own that begin with an underscore.
            id: format!("{}-{id}", pick(&["A", "A", "z"])),
            has_offsets: true,
            identity: (-1, -1),
            sequences: BTreeMap::new(),
            keys: BTreeMap::new(),
            has_stray_request: false.into(),
            stray_inits: 0.into(),
            with_offsets: Vec::new(),
        }
    }

    async fn run(mut self) -> Vec<u64> {
        while self.world.is_active() {
            self.init().await;
            // In version 1, only a new epoch keeps a late request out of the next transaction.
            while self.world.is_active() && !(self.protocol.version == 1 && self.has_stray_request.get()) {
                let transaction = self.world.new_id();
                let result = self.transact(transaction).await;
                debug!("transaction {transaction} of {} {:?}: {result:?}", self.id, self.identity);
                if result.is_err() {
                    break;
                }
                self.world.linger(0..=pick(&[200, 200, 200, 1_500])).await;
            }
        }
        // Once the faults have ended, a transaction must be able to commit.
        while self.has_offsets && !self.world.undeletes_topics.get() {
            self.init().await;
            let transaction = self.world.new_id();
            if self.transact(transaction).await.is_ok()
                && self.ledger.outcome(transaction) == Outcome::Committed
                && eventually("the description of a transaction", async || self.check_description().await)
                    .await
            {
                break;
            }
        }
        self.with_offsets
    }

    /// Fails until the coordinator describes and lists the last transaction as committed. Returns false if a stray request has ended its epoch.
    async fn check_description(&self) -> Result<bool, String> {
        let cluster = self.world.client().cluster();
        let described = transactions::describe(&cluster, &[&self.id])
            .await
            .remove(0)
            .1
            .map_err(|error| error.to_string())?;
        let listed = transactions::list(&cluster).await.map_err(|error| error.to_string())?;
        let is_listed = listed
            .iter()
            .any(|(_, it)| *it.transactional_id == *self.id && it.producer_id == self.identity.0);
        let is_right = &*described.transaction_state == "CompleteCommit"
            && (described.producer_id, described.producer_epoch) == self.identity;
        let is_fenced =
            &*described.transaction_state == "Empty" && described.producer_epoch > self.identity.1;
        if is_listed && is_right {
            Ok(true)
        } else if is_fenced && self.stray_inits.get() > 0 {
            self.stray_inits.update(|count| count - 1);
            Ok(false)
        } else {
            Err(format!("{:?} is {described:?}, among {listed:?}", self.identity))
        }
    }

    fn coordinator(&self) -> Target<'_> {
        Target::Coordinator(CoordinatorKind::Transaction, &self.id)
    }

    /// Fences the previous epoch, and aborts its transaction.
    async fn init(&mut self) {
        let transactional_id = Some(self.id.as_str().into());
        let request = InitProducerIdRequest {
            transactional_id,
            transaction_timeout_ms: pick(&[3_000, 20_000]),
            ..Default::default()
        };
        let init = async |cluster: &Cluster| {
            let response = cluster.send(self.coordinator(), &request).await;
            let response = response.inspect_err(|_| self.stray_inits.update(|count| count + 1))?;
            check(response.error_code).map(|()| (response.producer_id, response.producer_epoch))
        };
        self.identity = self.client.retry(init).await;
        self.sequences.clear();
        self.has_stray_request.set(false);
    }

    /// Retries a request a few times, unless the producer is fenced.
    async fn attempt<T>(
        &self,
        request: impl AsyncFn(&Cluster) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        use ErrorCode::{
            ConcurrentTransactions, InvalidProducerEpoch, InvalidTxnState, ProducerFenced,
            TransactionAbortable, UnknownProducerId,
        };
        for _ in 1..pick(&[3, 8]) {
            let error = match request(&self.client.cluster()).await {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            self.has_stray_request
                .set(self.has_stray_request.get() || error.code() != Some(ConcurrentTransactions));
            match error.code() {
                Some(
                    InvalidProducerEpoch | ProducerFenced | InvalidTxnState | TransactionAbortable
                    | UnknownProducerId,
                ) => {
                    return Err(error);
                }
                Some(ConcurrentTransactions) => pause(10..=100).await,
                _ => self.client.recover(&self.id, &error).await,
            }
        }
        request(&self.client.cluster()).await
    }

    async fn transact(&mut self, transaction: u64) -> Result<(), ClientError> {
        let sequences_before = self.sequences.clone();
        for _ in 0..pick(&[1, 1, 2, 4]) {
            self.write(transaction, rand::random_range(0..self.ledger.partitions)).await?;
        }
        if self.has_offsets && one_in(3) {
            self.with_offsets.push(transaction);
            self.commit_offset(transaction).await?;
        }
        if one_in(3) {
            self.world.linger(0..=pick(&[500, 1_500, 5_000])).await;
        }
        if one_in(20) {
            return Err(ClientError::Invalid("the producer crashes".to_owned()));
        }
        let committed = !one_in(3);
        if committed {
            self.ledger.set_outcome(transaction, Outcome::Unknown);
        }
        let (producer_id, producer_epoch) = self.identity;
        let request = EndTxnRequest {
            transactional_id: self.id.as_str().into(),
            producer_id,
            producer_epoch,
            committed,
            ..Default::default()
        };
        let end = async |cluster: &Cluster| {
            let response = cluster.send_at_most(self.coordinator(), self.protocol.end, &request).await?;
            check(response.error_code).map(|()| (response.producer_id, response.producer_epoch))
        };
        let identity = self.attempt(end).await?;
        if committed {
            assert_ne!(
                self.ledger.outcome(transaction),
                Outcome::Uncommitted,
                "transaction {transaction} was read as aborted"
            );
            self.ledger.set_outcome(transaction, Outcome::Committed);
        }
        if self.protocol.version == 2 {
            self.identity = identity;
            self.sequences.clear();
        } else if !committed && one_in(4) {
            // As librdkafka does with batches that were waiting for a retry.
            self.sequences = sequences_before;
        }
        Ok(())
    }

    async fn write(&mut self, transaction: u64, partition: i32) -> Result<(), ClientError> {
        let topic = self.ledger.topic;
        if self.protocol.version == 1 {
            let request = AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: self.id.as_str().into(),
                v3_and_below_producer_id: self.identity.0,
                v3_and_below_producer_epoch: self.identity.1,
                v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                    name: topic.into(),
                    partitions: vec![partition],
                    ..Default::default()
                }],
                ..Default::default()
            };
            let add = async |cluster: &Cluster| {
                let response = cluster.send_at_most(self.coordinator(), 3, &request).await?;
                check(response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code)
            };
            self.attempt(add).await?;
            // The batch lingers, and may expire.
            if one_in(if self.has_offsets { 5 } else { 2 }) {
                self.world.linger(0..=2_500).await;
                if one_in(3) {
                    return Err(ClientError::Invalid("the batch expires before it is sent".to_owned()));
                }
            }
        }
        let (ids, batch) = self.next_batch(transaction, partition);
        let request = ProduceRequest {
            transactional_id: Some(self.id.as_str().into()),
            ..produce_request(topic, partition, batch)
        };
        let send = async |cluster: &Cluster| {
            produce(cluster, cluster.leader(topic, partition).await?, self.protocol.produce, &request).await
        };
        let offset = self.attempt(send).await?;
        debug!("transaction {transaction} has records {ids:?} at offset {offset} of partition {partition}");
        if self.has_offsets {
            (offset..).zip(ids).for_each(|(offset, id)| self.ledger.place(partition, offset, id));
        } else {
            self.world.other_writes.update(|count| count + 1);
        }
        Ok(())
    }

    /// Returns a batch, and the ids of its records. The first has a key of its own, so that compaction never hides the transaction's outcome.
    fn next_batch(&mut self, transaction: u64, partition: i32) -> (Vec<u64>, Bytes) {
        let count = if self.ledger.policy == Policy::Compaction { pick(&[1, 2, 3]) } else { 1 };
        let (ids, sequence): (Vec<u64>, _) =
            ((0..count).map(|_| self.world.new_id()).collect(), self.sequences.entry(partition).or_default());
        let (mut batch, keys) =
            (new_batch(self.identity, *sequence).transactional(), self.keys.entry(partition).or_default());
        *sequence += count;
        for id in ids.iter().copied() {
            let (key, is_tombstone) =
                if id == ids[0] { (id, false) } else { choose_key(keys, SHARED_KEYS_MAX, 6, id) };
            let sent = push(&mut batch, id, key, is_tombstone, 0);
            self.ledger.send(partition, id, Sent { transaction: Some(transaction), ..sent });
        }
        (ids, batch.build())
    }

    async fn commit_offset(&self, transaction: u64) -> Result<(), ClientError> {
        let (group, (producer_id, producer_epoch)) = (group_of(transaction), self.identity);
        let (transactional_id, group_id) = (self.id.as_str().into(), group.as_str().into());
        let add = AddOffsetsToTxnRequest {
            transactional_id,
            producer_id,
            producer_epoch,
            group_id,
            ..Default::default()
        };
        if self.protocol.version == 1 {
            self.attempt(async |cluster| check(cluster.send(self.coordinator(), &add).await?.error_code))
                .await?;
        }
        let partitions = vec![TxnOffsetCommitRequestPartition {
            committed_offset: offset_of(transaction),
            ..Default::default()
        }];
        let request = TxnOffsetCommitRequest {
            transactional_id: add.transactional_id.clone(),
            group_id: add.group_id.clone(),
            producer_id,
            producer_epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: offsets::TOPIC.into(),
                partitions,
                ..Default::default()
            }],
            ..Default::default()
        };
        let commit = async |cluster: &Cluster| {
            let coordinator = Target::Coordinator(CoordinatorKind::Group, &group);
            check(
                cluster.send_at_most(coordinator, self.protocol.offset_commit, &request).await?.topics[0]
                    .partitions[0]
                    .error_code,
            )
        };
        self.attempt(commit).await
    }
}
