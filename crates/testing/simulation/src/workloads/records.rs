//! Idempotent producers and their readers, on topics that keep all records, compact them, delete them or upload them.

use std::cell::Cell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics;
use client::{ClientError, Cluster};
use futures_util::future::join_all;
use model::ErrorCode;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::ProduceRequest;
use tokio::time::sleep;
use tracing::{debug, info};

use super::{FinalCheck, Workload, without_final_check};
use crate::clients::{
    Client, Identity, PRODUCE_VERSION, check, fetch, latest_leader, new_batch, produce, produce_request, push,
};
use crate::focus::Focus;
use crate::ledger::{Ledger, Policy};
use crate::lookups::is_clock_distrusted;
use crate::plan::{Settings, settings};
use crate::random::{millis, one_in, pause, pick};
use crate::world::{COMPACTION_DEADLINE_MS, World, eventually};

/// The most that a broker can recognize as retries.
const IN_FLIGHT_MAX: usize = 5;
const LIVE_KEYS_MAX: usize = 20;
const RETAINED_BYTES: usize = 20_000;
/// The age of some producers' timestamps: above the expiry of producer state, and below the default retention.
const OLD_MS: i64 = 2 * 86_400_000;

pub(super) async fn plain(world: Rc<World>) -> Workload {
    let ledger = world.create_ledger("plain", Policy::KeepAll, undelete_settings()).await;
    without_final_check(async move { write_and_read(&world, &ledger).await })
}

/// After a crash of all its replicas, only a comparison of their logs can tell which one is complete.
pub(super) async fn unsynced(world: Rc<World>) -> Workload {
    let mut configs = undelete_settings();
    configs.extend(settings(&[
        ("flush.messages", "9223372036854775807"),
        ("unclean.leader.election.enable", pick(&["true", "false"])),
    ]));
    let ledger = world.create_ledger("unsynced", Policy::KeepAll, configs).await;
    without_final_check(async move { write_and_read(&world, &ledger).await })
}

pub(super) async fn compacted(world: Rc<World>) -> Workload {
    let ledger = world.create_ledger("compacted", Policy::Compaction, compaction()).await;
    without_final_check(async move { write_and_read(&world, &ledger).await })
}

pub(super) async fn trimmed(world: Rc<World>) -> Workload {
    let (policy, configs) = if world.plan.focus == Focus::Undelete || !one_in(3) {
        (Policy::KeepAll, undelete_settings())
    } else {
        retention(4_000)
    };
    let ledger = world.create_ledger("trimmed", policy, configs).await;
    without_final_check(async move {
        tokio::join!(write_and_read(&world, &ledger), delete_records(&world, &ledger))
    })
}

pub(super) async fn tiered(world: Rc<World>) -> Workload {
    let (policy, mut configs) =
        if one_in(3) { retention(20_000) } else { (Policy::KeepAll, undelete_settings()) };
    configs.extend(tiering());
    let ledger = world.create_ledger("tiered", policy, configs).await;
    Box::pin(async move {
        let trim = async {
            if one_in(3) {
                delete_records(&world, &ledger).await;
            }
        };
        tokio::join!(write_and_read(&world, &ledger), trim);
        Box::pin(async move { check_uploads(&world, &ledger).await }) as FinalCheck
    })
}

/// Limits a topic by size or to `age_ms`.
fn retention(age_ms: i64) -> (Policy, Settings) {
    if one_in(2) {
        (Policy::RetentionMs(age_ms), settings(&[("retention.ms", &age_ms.to_string())]))
    } else {
        (
            Policy::RetentionBytes(RETAINED_BYTES),
            settings(&[("retention.bytes", &RETAINED_BYTES.to_string())]),
        )
    }
}

pub(super) fn tiering() -> Settings {
    settings(&[("remote.storage.enable", "true"), ("local.retention.ms", pick(&["1000", "8000"]))])
}

/// Keeps a deleted topic's files for longer than a run.
pub(super) fn undelete_settings() -> Settings {
    settings(&[("file.delete.delay.ms", "86400000")])
}

pub(super) fn compaction() -> Settings {
    settings(&[
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0.01"),
        ("delete.retention.ms", pick(&["100", "1000"])),
        ("segment.ms", pick(&["500", "2000"])),
        ("max.compaction.lag.ms", pick(&["9223372036854775807", COMPACTION_DEADLINE_MS])),
        ("ottla.erase.last.tombstone", pick(&["false", "true"])),
    ])
}

pub(super) async fn write_and_read(world: &World, ledger: &Ledger) {
    let both = async |partition| {
        tokio::join!(Producer::run(world, ledger, partition), read(world, ledger, partition))
    };
    join_all((0..ledger.partitions).map(both)).await;
}

/// The only producer of a partition. It keeps several batches in flight, and retries each until it is acknowledged.
struct Producer<'a> {
    world: &'a World,
    ledger: &'a Ledger,
    partition: i32,
    identity: Identity,
    sequence: i32,
    /// The latest that it has seen.
    leader_epoch: i32,
    /// The keys of a compacted topic that have a value.
    live_keys: &'a mut Vec<u64>,
    /// One in this many records is a tombstone. If they are rare, the removal of one does not hide that of another.
    tombstone_rarity: u32,
    /// The first request to an empty partition is lost, so that the others overtake it.
    loses_request: bool,
    /// The requests in flight, with the ids of their records.
    window: VecDeque<(ProduceRequest, Vec<u64>)>,
}

impl<'a> Producer<'a> {
    async fn run(world: &'a World, ledger: &'a Ledger, partition: i32) {
        let (client, mut live_keys, mut loses_request) = (world.client(), Vec::new(), one_in(2));
        let (tombstone_rarity, lifetime) = (pick(&[4, 40, 100]), pick(&[2, 50]));
        while world.is_active() {
            let identity = new_identity(&client).await;
            let mut producer = Producer {
                world,
                ledger,
                partition,
                identity,
                sequence: 0,
                leader_epoch: 0,
                live_keys: &mut live_keys,
                tombstone_rarity,
                loses_request: std::mem::take(&mut loses_request),
                window: VecDeque::new(),
            };
            producer.write(&client, lifetime).await;
        }
    }

    /// Returns when the workload ends, or the producer restarts, on average after `lifetime` rounds.
    async fn write(&mut self, client: &Client, lifetime: u32) {
        let pause_max = pick(&[150, 500]);
        while !self.window.is_empty() || self.world.is_active() && (self.sequence == 0 || !one_in(lifetime)) {
            for _ in 0..pick(&[1, 1, 2, IN_FLIGHT_MAX]) {
                if self.world.is_active() && self.window.len() < IN_FLIGHT_MAX {
                    self.add_batch();
                }
            }
            match self.send(&client.cluster()).await {
                Ok(()) => pause(0..=pause_max).await,
                Err(error) if is_out_of_order(&error) => {
                    assert!(
                        self.may_have_lost_batch(0),
                        "{}-{} refuses the next batch: {error}",
                        self.ledger.topic,
                        self.partition
                    );
                    if self.ledger.policy != Policy::Compaction {
                        return;
                    }
                    // The batch is stored and replaced. If not, the final check reports it as missing.
                    self.window.pop_front();
                }
                Err(error) => {
                    client
                        .recover(&format!("produce to {}-{}", self.ledger.topic, self.partition), &error)
                        .await;
                }
            }
        }
    }

    /// Returns whether the batch at this index of the window may be stored and removed, so that a leader does not know it.
    fn may_have_lost_batch(&self, index: usize) -> bool {
        self.window[index].1.iter().all(|id| self.ledger.may_be_removed(self.partition, *id))
    }

    fn add_batch(&mut self) {
        let mut batch = new_batch(self.identity, self.sequence);
        let age_ms =
            if self.ledger.policy == Policy::KeepAll && self.identity.0 % 3 == 0 { OLD_MS } else { 0 };
        let ids: Vec<u64> = (0..rand::random_range(1..=4)).map(|_| self.world.new_id()).collect();
        for id in ids.iter().copied() {
            let (key, is_tombstone) = if self.ledger.policy == Policy::Compaction {
                choose_key(self.live_keys, LIVE_KEYS_MAX, self.tombstone_rarity, id)
            } else {
                (id / self.ledger.records_per_key.get(), false)
            };
            self.ledger.send(self.partition, id, push(&mut batch, id, key, is_tombstone, age_ms));
        }
        self.sequence += batch.records_count();
        self.window.push_back((produce_request(self.ledger.topic, self.partition, batch.build()), ids));
    }

    /// Sends the whole window on one connection. Returns the error of the first batch that remains.
    async fn send(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        let (topic, partition) = (self.ledger.topic, self.partition);
        let leader = latest_leader(cluster, (topic, partition), &mut self.leader_epoch).await?;
        cluster.versions(Some(leader)).await?;
        // The broker's state can change between the batches, while the client has yet to read a response.
        let (gap, is_connected) = (pick(&[Duration::ZERO, millis(1..=100)]), Cell::new(true));
        // A broker exempts a topic that has been deleted, whose producers may continue their sequences.
        let is_lost = std::mem::take(&mut self.loses_request) && !self.world.undeletes_topics.get();
        let send = async |(index, (request, _)): (u32, &(ProduceRequest, _))| {
            if !gap.is_zero() {
                sleep(gap * index).await;
            }
            if !is_connected.get() || is_lost && index == 0 {
                return Err(ClientError::Invalid("the connection is lost".to_owned()));
            }
            let result = produce(cluster, leader, PRODUCE_VERSION, request).await;
            is_connected
                .set(is_connected.get() && !result.as_ref().is_err_and(|error| error.code().is_none()));
            result
        };
        let process = || self.world.node(leader.0).process();
        let first_process = process();
        let results = join_all((0..).zip(&self.window).map(send)).await;
        for ((_, ids), result) in self.window.iter().zip(&results) {
            debug!("{topic}-{partition}: {ids:?} of producer {:?}: {result:?}", self.identity);
            let offsets = result.iter().flat_map(|base| *base..);
            offsets.zip(ids).for_each(|(offset, id)| self.ledger.place(partition, offset, *id));
        }
        // librdkafka answers this error by raising its epoch, which duplicates its unacknowledged batches in other partitions.
        let codes: Vec<_> =
            results.iter().map(|result| result.as_ref().err().and_then(ClientError::code)).collect();
        let gap = Some(ErrorCode::OutOfOrderSequenceNumber);
        // A broker remembers its refusals only in memory, so its next process sees a true gap.
        let follows_refusal =
            |index: usize| codes[index - 1].is_some() && codes[index - 1] != gap && codes[index] == gap;
        assert!(
            process() != first_process
                || !(1..codes.len()).any(|index| follows_refusal(index) && !self.may_have_lost_batch(index)),
            "{topic}-{partition} answered batches in order with {codes:?}"
        );
        results.into_iter().try_for_each(|result| result.map(|_| drop(self.window.pop_front())))
    }
}

/// Adds, updates or deletes a key for record `id`. Returns the key, and whether the record is a tombstone. A deleted key is never used again, so that
/// nothing hides a lost tombstone.
pub(super) fn choose_key(
    live_keys: &mut Vec<u64>,
    keys_max: usize,
    tombstone_rarity: u32,
    id: u64,
) -> (u64, bool) {
    let index = rand::random_range(0..keys_max);
    match live_keys.get(index).copied() {
        Some(_) if one_in(tombstone_rarity) => (live_keys.swap_remove(index), true),
        Some(key) => (key, false),
        None => {
            live_keys.push(id);
            (id, false)
        }
    }
}

fn is_out_of_order(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::OutOfOrderSequenceNumber)
}

pub(crate) async fn new_identity(client: &Client) -> Identity {
    let request = InitProducerIdRequest { transactional_id: None, ..Default::default() };
    let init = async |cluster: &Cluster| {
        let response = cluster.send_any(&request).await?;
        check(response.error_code).map(|()| (response.producer_id, response.producer_epoch))
    };
    client.retry(init).await
}

/// Follows a partition, mostly at its leader. Now and then it starts again.
pub(super) async fn read(world: &World, ledger: &Ledger, partition: i32) {
    let (client, mut position) = (world.client(), None);
    while world.is_active() {
        let cluster = client.cluster();
        let next = async {
            let from = match position.filter(|_| !one_in(40)) {
                Some(from) => from,
                None => list_offset(&cluster, ledger, partition, OffsetSpec::Earliest).await?,
            };
            let leader = cluster.leader(ledger.topic, partition).await?;
            let replica = pick(
                &cluster.topic(ledger.topic).await?.partitions[partition as usize]
                    .isr
                    .iter()
                    .chain([&leader; 6])
                    .collect::<Vec<_>>(),
            )
            .0;
            let fetched = fetch(&cluster, model::BrokerId(replica), (ledger.topic, partition), from).await?;
            ledger.check_fetched(partition, &fetched);
            if fetched.source == leader {
                ledger.check_deletions(partition, &fetched);
            }
            // A replica that has missed a tombstone may soon start over for another reason.
            if ledger.policy == Policy::Compaction && one_in(2) {
                let replica =
                    pick(&cluster.topic(ledger.topic).await?.partitions[partition as usize].replicas);
                if let Ok(start) = fetch(&cluster, replica, (ledger.topic, partition), 0).await {
                    ledger.check_fetched(partition, &start);
                }
            }
            Ok::<_, ClientError>(fetched.offsets.end)
        };
        match next.await {
            Ok(next) => position = Some(next),
            Err(error) => {
                position = position.filter(|_| error.code() != Some(ErrorCode::OffsetOutOfRange));
                client.recover("fetch", &error).await;
            }
        }
        pause(100..=900).await;
    }
}

async fn list_offset(
    cluster: &Cluster,
    ledger: &Ledger,
    partition: i32,
    spec: OffsetSpec,
) -> Result<i64, ClientError> {
    Ok(offsets::list(cluster, &[Wanted::new(ledger.topic, partition, spec)], false)
        .await?
        .remove(0)
        .1?
        .offset)
}

pub(super) async fn delete_records(world: &World, ledger: &Ledger) {
    let client = world.client();
    while world.is_active() {
        pause(200..=2_500).await;
        let partition = rand::random_range(0..ledger.partitions);
        let before = (ledger.end(partition) - pick(&[0, 1, 3, 40])).max(0);
        ledger.begin_deletion(partition, before);
        let result =
            topics::delete_records(&client.cluster(), &[(ledger.topic.to_owned(), partition, before)])
                .await
                .remove(0);
        info!("{}-{partition}: deleting before {before}: {result:?}", ledger.topic);
        match result {
            Ok(_) => ledger.complete_deletion(partition, before, world.new_id()),
            Err(error) => client.recover("DeleteRecords", &error).await,
        }
    }
}

/// Local retention is short, so in the end all records are only in the store. They must be readable there.
async fn check_uploads(world: &World, ledger: &Ledger) {
    for partition in 0..ledger.partitions {
        let uploaded = async || {
            let local =
                list_offset(&world.client().cluster(), ledger, partition, OffsetSpec::EarliestLocal).await;
            let (local, end) = (local.map_err(|error| error.to_string())?, ledger.end(partition));
            if local >= end || is_clock_distrusted() {
                Ok(())
            } else {
                Err(format!("partition {partition} still has offsets {local}..{end}"))
            }
        };
        eventually("uploads", uploaded).await;
    }
    crate::convergence::logs(world).await;
}
