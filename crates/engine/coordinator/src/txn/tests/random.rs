//! Random producers and coordinator failures, with invariants that must always hold.
//!
//! A model of the partitions receives data and markers. It tracks each record's transaction and the outcome
//! that was reported to the producer.

use std::collections::{BTreeMap, BTreeSet};

use model::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition};

use super::world::{Answer, World, next_markers};
use crate::shard::{Shard, Ticket};
use crate::test_rng::TestRng;
use crate::txn::{InitProducerId, Markers, Producer, TransactionVersion, TxnConfig, TxnRequest, TxnResponse};

const STEPS: usize = 2_000;

/// A client with a transactional id that it may share.
#[derive(Debug, Default)]
struct Client {
    id: &'static str,
    producer: Option<Producer>,
    /// The partitions confirmed as part of its transaction, with the records it wrote to them.
    wrote: BTreeSet<(TopicPartition, u64)>,
    is_fenced: bool,
}

/// The state of one record as consumers see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Open,
    Committed,
    Aborted,
}

#[derive(Default)]
struct Partitions {
    /// By producer id: the newest epoch in each partition, and the records of the open transaction.
    epochs: BTreeMap<(TopicPartition, ProducerId), ProducerEpoch>,
    open: BTreeMap<(TopicPartition, ProducerId), Vec<u64>>,
    fates: BTreeMap<u64, Fate>,
}

impl Partitions {
    /// Appends a record as a partition leader would, fencing older epochs.
    fn append(&mut self, partition: &TopicPartition, (id, epoch): Producer, record: u64) -> bool {
        let newest = self.epochs.entry((partition.clone(), id)).or_insert(epoch);
        if *newest > epoch {
            return false;
        }
        *newest = epoch;
        self.open.entry((partition.clone(), id)).or_default().push(record);
        self.fates.insert(record, Fate::Open);
        true
    }

    fn mark(&mut self, markers: &Markers) {
        let (id, epoch) = markers.producer;
        for partition in &markers.partitions {
            let newest = self.epochs.entry((partition.clone(), id)).or_insert(epoch);
            if *newest > epoch {
                continue;
            }
            *newest = epoch;
            let fate = if markers.is_commit { Fate::Committed } else { Fate::Aborted };
            for record in self.open.remove(&(partition.clone(), id)).unwrap_or_default() {
                self.fates.insert(record, fate);
            }
        }
    }
}

struct Run {
    rng: TestRng,
    world: World,
    clients: Vec<Client>,
    partitions: Partitions,
    dispatched: Vec<Markers>,
    asked_for_markers: Option<Ticket>,
    /// The outcomes reported to producers: which records must be committed and which must not.
    reported: BTreeMap<u64, Fate>,
    last_record: u64,
}

impl Run {
    fn new(seed: u64, version: i16) -> Self {
        let config = TxnConfig { id_expiration_ms: 500_000, ..TxnConfig::default() };
        let client = |id| Client { id, ..Client::default() };
        Self {
            rng: TestRng(seed),
            world: World::new(config, version),
            clients: ["a", "a", "b", "c", "c"].map(client).into(),
            partitions: Partitions::default(),
            dispatched: Vec::new(),
            asked_for_markers: None,
            reported: BTreeMap::new(),
            last_record: 0,
        }
    }

    fn ask(&mut self, request: TxnRequest) -> Option<TxnResponse> {
        let ticket = self.world.ask(request);
        match self.world.answer(ticket)? {
            Answer::Given(response) => Some(response),
            Answer::Failed(_) => None,
        }
    }

    fn version(&self) -> TransactionVersion {
        let level = self.world.cluster.version.load(std::sync::atomic::Ordering::Relaxed);
        TransactionVersion::from_level(if level >= 2 { 2 } else { 0 })
    }

    fn step(&mut self) {
        let who = self.rng.below(self.clients.len());
        match self.rng.below(100) {
            0..8 => self.init(who),
            8..40 => self.write(who),
            40..60 => self.end(who),
            60..75 => self.ask_for_markers(),
            75..88 => self.write_markers(),
            88..91 => {
                let failing = self.rng.below(3) == 0;
                self.world.failing = failing.then_some(ErrorCode::NotEnoughReplicas);
            }
            91..93 => self.restart(),
            _ => {
                let longest = if self.rng.below(10) == 0 { 900_000 } else { 3_000 };
                self.world.pass(self.rng.below(longest));
            }
        }
        if self.rng.below(20) == 0 {
            self.check_restart();
        }
    }

    fn init(&mut self, who: usize) {
        let client = &self.clients[who];
        let expected = client.producer.filter(|_| self.rng.below(2) == 0);
        let request = InitProducerId {
            transactional_id: client.id.into(),
            timeout_ms: 1 + self.rng.below(60_000),
            expected,
            only_abort: None,
        };
        if let Some(TxnResponse::InitProducerId(Ok(producer))) = self.ask(TxnRequest::InitProducerId(request))
        {
            for other in &self.clients {
                let is_older = other.producer.is_none_or(|of| of != producer);
                assert!(is_older || other.id == self.clients[who].id, "{producer:?} is given twice");
            }
            // Whatever was open is aborted by now.
            let client = &mut self.clients[who];
            for (_, record) in std::mem::take(&mut client.wrote) {
                self.reported.insert(record, Fate::Aborted);
            }
            client.producer = Some(producer);
            client.is_fenced = false;
        }
    }

    fn write(&mut self, who: usize) {
        let partition = TopicPartition::new("t", self.rng.below(4));
        let client = &self.clients[who];
        let Some(producer) = client.producer.filter(|_| !client.is_fenced) else { return };
        let request = TxnRequest::AddPartitions {
            transactional_id: client.id.into(),
            producer,
            partitions: vec![partition.clone()],
            client_version: self.version(),
        };
        match self.ask(request) {
            Some(TxnResponse::AddPartitions(ErrorCode::None)) => {
                self.last_record += 1;
                let record = self.last_record;
                let is_appended = self.partitions.append(&partition, producer, record);
                assert!(is_appended, "a partition fenced whom the coordinator let in");
                self.clients[who].wrote.insert((partition, record));
            }
            Some(TxnResponse::AddPartitions(
                ErrorCode::ProducerFenced | ErrorCode::InvalidProducerIdMapping,
            )) => self.clients[who].is_fenced = true,
            _ => {}
        }
    }

    fn end(&mut self, who: usize) {
        let client = &self.clients[who];
        let Some(producer) = client.producer.filter(|_| !client.is_fenced && !client.wrote.is_empty()) else {
            return;
        };
        let is_commit = self.rng.below(3) > 0;
        let request = TxnRequest::EndTransaction {
            transactional_id: client.id.into(),
            producer,
            is_commit,
            client_version: self.version(),
        };
        match self.ask(request) {
            Some(TxnResponse::EndTransaction(Ok(producer))) => {
                let bumps_epoch = self.version().bumps_epoch();
                let client = &mut self.clients[who];
                if bumps_epoch {
                    client.producer = Some(producer);
                }
                let fate = if is_commit { Fate::Committed } else { Fate::Aborted };
                for (_, record) in std::mem::take(&mut client.wrote) {
                    self.reported.insert(record, fate);
                }
            }
            Some(TxnResponse::EndTransaction(Err(
                ErrorCode::ProducerFenced | ErrorCode::InvalidProducerIdMapping | ErrorCode::InvalidTxnState,
            ))) => self.clients[who].is_fenced = true,
            _ => {}
        }
    }

    fn ask_for_markers(&mut self) {
        if self.asked_for_markers.is_none() {
            self.asked_for_markers = Some(self.world.ask(next_markers()));
        }
        self.take_markers();
    }

    fn take_markers(&mut self) {
        let Some(ticket) = self.asked_for_markers else { return };
        match self.world.answer(ticket) {
            Some(Answer::Given(TxnResponse::NextMarkers(markers))) => self.dispatched.extend(markers),
            Some(_) => {}
            None => return,
        }
        self.asked_for_markers = None;
    }

    fn write_markers(&mut self) {
        self.take_markers();
        if self.dispatched.is_empty() {
            return;
        }
        let idx = self.rng.below(self.dispatched.len());
        let markers = self.dispatched.swap_remove(idx);
        self.partitions.mark(&markers);
        let written = TxnRequest::MarkersWritten(markers.id.clone());
        if self.ask(written).is_none() {
            // The partitions have the markers, but the coordinator failed to record that.
            self.dispatched.push(Markers { partitions: Vec::new(), ..markers });
        }
    }

    fn restart(&mut self) {
        self.take_markers();
        self.asked_for_markers = None;
        self.dispatched.clear();
        self.world.restart();
    }

    /// Checks that a shard loaded from the log equals the live one, except for fields that are not persisted.
    fn check_restart(&self) {
        let fresh = self.world.fresh();
        assert_eq!(fresh.transactions.len(), self.world.shard.transactions.len());
        for (id, transaction) in &self.world.shard.transactions {
            let mut loaded = fresh.transactions[id].clone();
            loaded.last_producer_epoch = transaction.last_producer_epoch;
            assert_eq!(*transaction, loaded);
        }
    }

    /// Ends all transactions and checks that every record has the outcome that was reported to its producer.
    fn settle(&mut self) {
        self.world.failing = None;
        for _ in 0..20 {
            self.world.pass(100_000);
            for _ in 0..10 {
                self.ask_for_markers();
                while !self.dispatched.is_empty() {
                    self.write_markers();
                }
            }
        }
        let open: Vec<_> = self.partitions.fates.iter().filter(|(_, fate)| **fate == Fate::Open).collect();
        assert!(open.is_empty(), "open for ever: {open:?}");
        for (record, reported) in &self.reported {
            assert_eq!(self.partitions.fates[record], *reported, "record {record}");
        }
        assert!(self.world.shard.transactions.values().all(|of| of.state.is_idle()));
        self.world.pass(10_000_000);
        assert!(self.world.shard.transactions.is_empty(), "ids expire");
        assert_eq!(self.world.shard.next_deadline(), None);
    }
}

#[test]
fn reported_transaction_outcomes_match_the_partitions() {
    let mut committed = 0;
    for seed in 1..=30 {
        let mut run = Run::new(seed * 7_919, if seed % 3 == 0 { 0 } else { 2 });
        for _ in 0..STEPS {
            run.step();
        }
        run.settle();
        committed += run.reported.values().filter(|fate| **fate == Fate::Committed).count();
    }
    assert!(committed > 1_000, "{committed}");
}
