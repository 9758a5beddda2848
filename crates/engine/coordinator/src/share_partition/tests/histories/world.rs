//! The simulated environment: a log, a share coordinator, and the expected state of each record.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::{AcknowledgeBatch, AcknowledgeType, AcquireOptions, Effect, Offset, SharePartitionConfig};
use crate::share::{DeliveryState, StateBatch, combine};
use crate::share_partition::{DeadLetter, Fetched, FetchedBatch, SharePartition, StateWrite};
use crate::test_rng::TestRng;

const RECORDS: i64 = 300;

pub(super) struct World {
    seed: u64,
    rng: TestRng,
    now: Instant,
    config: SharePartitionConfig,
    pub(super) partition: SharePartition,
    log: Vec<FetchedBatch>,
    log_start: Offset,
    /// Records that can be delivered, by offset.
    records: BTreeMap<i64, Record>,
    /// The holder of each offset, and its lock deadline.
    held: BTreeMap<i64, (&'static str, Instant)>,
    /// The state stored by the share coordinator.
    stored: (Offset, Vec<StateBatch>),
    writes: Vec<StateWrite>,
    /// Whether fault injection has stopped.
    faults_stopped: bool,
}

#[derive(Default)]
struct Record {
    key: Option<u64>,
    deliveries: u32,
    is_accepted: bool,
    is_rejected: bool,
    /// Whether a confirmed write has completed the record.
    is_done: bool,
    /// Whether it was archived or dead-lettered, because of a rejection or the delivery limit.
    is_archived: bool,
}

impl World {
    pub(super) fn new(seed: u64, has_keys: bool) -> Self {
        let config = SharePartitionConfig::default();
        let (partition, _) = SharePartition::load(config.clone(), Offset(0), &[]);
        let mut world = Self {
            seed,
            rng: TestRng(seed),
            now: Instant::now(),
            config,
            partition,
            log: Vec::new(),
            log_start: Offset(0),
            records: BTreeMap::new(),
            held: BTreeMap::new(),
            stored: (Offset(0), Vec::new()),
            writes: Vec::new(),
            faults_stopped: false,
        };
        world.write_log(has_keys);
        world
    }

    pub(super) fn below<N: TryFrom<u64> + TryInto<u64>>(&mut self, limit: N) -> N {
        self.rng.below(limit)
    }

    /// Generates batches with gaps inside and between them. Some are aborted.
    fn write_log(&mut self, has_keys: bool) {
        let mut next = 0;
        while next < RECORDS {
            let first = next + if self.below(5) == 0 { self.below(4) } else { 0 };
            let last = first + self.below(8);
            let is_skipped = self.below(10) == 0;
            let mut keys = Vec::new();
            for offset in first..=last {
                let key = (self.below(4) > 0).then(|| self.below(6));
                if self.below(10) > 0 {
                    keys.push((Offset(offset), key));
                    if !is_skipped {
                        self.records
                            .insert(offset, Record { key: key.filter(|_| has_keys), ..Record::default() });
                    }
                }
            }
            self.log.push(FetchedBatch {
                first_offset: Offset(first),
                last_offset: Offset(last),
                is_skipped,
                keys: has_keys.then_some(keys),
                ages_ms: None,
            });
            next = last + 1;
        }
    }

    pub(super) fn lead(&mut self, config: SharePartitionConfig) {
        self.config = config;
        let (partition, effects) = SharePartition::load(self.config.clone(), self.stored.0, &self.stored.1);
        partition.check();
        self.partition = partition;
        self.partition.restore_delays(self.now, self.now, &[]);
        self.partition.log_start_moved(self.log_start);
        self.partition.check();
        self.held.clear();
        self.apply_effects(effects);
    }

    /// Deletes records at the start of the log, even if members hold them.
    pub(super) fn cut_log(&mut self) {
        let start = self.partition.start_offset().0 + self.below(12);
        self.log_start = Offset(start).min(self.end());
        self.log.retain(|batch| batch.last_offset >= self.log_start);
        self.records.retain(|offset, _| *offset >= self.log_start.0);
        self.held.retain(|offset, _| *offset >= self.log_start.0);
        self.partition.log_start_moved(self.log_start);
        self.partition.check();
    }

    /// Changes the leader. Pending writes are randomly applied or lost.
    pub(super) fn change_leader(&mut self) {
        for write in std::mem::take(&mut self.writes) {
            if self.below(2) == 0 {
                self.store(&write);
            }
        }
        self.lead(self.config.clone());
    }

    pub(super) fn acquire(&mut self, member: &'static str, acquire_options: &AcquireOptions) {
        if self.partition.next_read(self.now, acquire_options.records_max).is_none() {
            return;
        }
        let fetch_offset = self.partition.next_fetch_offset(self.now);
        let from = self.log.partition_point(|batch| batch.last_offset < fetch_offset);
        let to = self.log.len().min(from + 1 + self.below(8));
        let fetched = Fetched { fetch_offset, batches: &self.log[from..to] };
        let (acquired, _) = self.partition.acquire(self.now, &Arc::from(member), acquire_options, &fetched);
        self.partition.check();
        let until = self.config.lock_deadline(self.now);
        for of in acquired {
            for offset in of.first_offset.0..=of.last_offset.0 {
                self.deliver(member, offset, until);
            }
        }
    }

    fn deliver(&mut self, member: &'static str, offset: i64, until: Instant) {
        let (seed, now) = (self.seed, self.now);
        if let Some((other, _)) = self.held.get(&offset).filter(|(_, until)| *until > now) {
            panic!("seed {seed}: {offset} is at {other} and {member}");
        }
        self.held.insert(offset, (member, until));
        let Some(record) = self.records.get_mut(&offset) else { return };
        assert!(!record.is_done, "seed {seed}: {offset} comes again");
        record.deliveries += 1;
        let Some(key) = record.key else { return };
        let of_key = |other: &i64| self.records.get(other).is_some_and(|record| record.key == Some(key));
        let also_held =
            self.held.iter().find(|(other, (_, until))| **other != offset && *until > now && of_key(other));
        assert_eq!(also_held, None, "seed {seed}: {offset} at {member} has the same key");
        let limit = u32::try_from(self.config.delivery_count_limit).unwrap();
        let unfinished = self.records.range(..offset).find(|(_, earlier)| {
            earlier.key == Some(key)
                && !earlier.is_accepted
                && !earlier.is_rejected
                && earlier.deliveries < limit
        });
        assert!(unfinished.is_none(), "seed {seed}: {offset} overtakes an unfinished record of its key");
        let later = self
            .records
            .range(offset + 1..)
            .find(|(_, later)| later.key == Some(key) && later.deliveries > 0);
        let is_first = self.records[&offset].deliveries == 1;
        assert!(!is_first || later.is_none(), "seed {seed}: {offset} comes after a later one of its key");
    }

    pub(super) fn held_by(&mut self, member: &str) -> Option<i64> {
        let held: Vec<i64> =
            self.held.iter().filter(|(_, (who, _))| *who == member).map(|(at, _)| *at).collect();
        let index = self.below(held.len().max(1));
        held.get(index).copied()
    }

    pub(super) fn has_record(&self, offset: i64) -> bool {
        self.records.contains_key(&offset)
    }

    pub(super) fn acknowledge(&mut self, member: &'static str, batch: &AcknowledgeBatch) {
        let offsets = batch.first_offset.0..=batch.last_offset.0;
        let result = self.partition.acknowledge(self.now, member, std::slice::from_ref(batch));
        self.partition.check();
        let is_all_held = offsets.clone().all(|offset| {
            offset < self.partition.start_offset().0
                || self.held.get(&offset).is_some_and(|(who, until)| *who == member && *until > self.now)
        });
        let Ok(effects) = result else {
            assert!(!is_all_held, "seed {}: {member} has {batch:?}: {result:?}", self.seed);
            // The member forgets the records that it no longer holds, one offset at a time.
            self.held.remove(offsets.start());
            return;
        };
        for (offset, kind) in offsets.zip(&batch.types) {
            if *kind == AcknowledgeType::Renew {
                if let Some((_, until)) = self.held.get_mut(&offset) {
                    *until = self.config.lock_deadline(self.now);
                }
                continue;
            }
            self.held.remove(&offset);
            if let Some(record) = self.records.get_mut(&offset) {
                record.is_accepted |= *kind == AcknowledgeType::Accept;
                record.is_rejected |= *kind == AcknowledgeType::Reject;
            }
        }
        self.apply_effects(effects);
    }

    pub(super) fn leave(&mut self, member: &str) {
        let effects = self.partition.release(self.now, member);
        self.partition.check();
        self.held.retain(|_, (who, _)| *who != member);
        self.apply_effects(effects);
    }

    pub(super) fn pass(&mut self, ms: u64) {
        self.now += Duration::from_millis(ms);
        if self.partition.next_deadline().is_some_and(|deadline| deadline <= self.now) {
            let effects = self.partition.expire(self.now);
            self.partition.check();
            self.apply_effects(effects);
        }
    }

    /// Stops fault injection: from now on, every write succeeds and is confirmed.
    pub(super) fn stop_faults(&mut self) {
        self.faults_stopped = true;
        self.apply_effects(Vec::new());
    }

    fn apply_effects(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Persist(write) => {
                    self.check_reasons(&write);
                    self.writes.push(write);
                }
                Effect::DeadLetter(dead_letter) => self.copy(&dead_letter),
                Effect::Wake => {}
            }
        }
        while self.faults_stopped && !self.writes.is_empty() {
            self.settle_a_write();
        }
    }

    fn copy(&mut self, dead_letter: &DeadLetter) {
        for offset in dead_letter.first_offset.0..=dead_letter.last_offset.0 {
            if let Some(record) = self.records.get_mut(&offset) {
                record.is_archived = true;
            }
        }
        let effects = self.partition.dead_lettered(dead_letter, Offset(dead_letter.last_offset.0 + 1));
        self.partition.check();
        self.apply_effects(effects);
    }

    /// Asserts that every written state is justified.
    fn check_reasons(&mut self, write: &StateWrite) {
        for batch in &write.batches {
            for offset in batch.first_offset.0..=batch.last_offset.0 {
                let Some(record) = self.records.get_mut(&offset) else { continue };
                let is_used_up = batch.delivery_count >= self.config.delivery_count_limit;
                match batch.state {
                    // A merged batch says only that its records are finished.
                    DeliveryState::Archived if batch.delivery_count == i16::MAX => {
                        let has_failed = record.is_rejected
                            || i64::from(record.deliveries) >= self.config.delivery_count_limit.into();
                        assert!(record.is_accepted || has_failed, "seed {}: {offset} {batch:?}", self.seed);
                        record.is_archived |= has_failed;
                    }
                    DeliveryState::Acknowledged => {
                        assert!(record.is_accepted, "seed {}: {offset}", self.seed);
                    }
                    DeliveryState::Archived | DeliveryState::Archiving => {
                        assert!(record.is_rejected || is_used_up, "seed {}: {offset} {batch:?}", self.seed);
                        record.is_archived |= batch.state == DeliveryState::Archived;
                    }
                    DeliveryState::Available => {}
                }
            }
        }
    }

    /// Completes a random pending write. The write or its response may be lost.
    pub(super) fn settle_a_write(&mut self) {
        if self.writes.is_empty() {
            return;
        }
        let which = self.below(self.writes.len());
        let write = self.writes.remove(which);
        let luck = if self.faults_stopped { 9 } else { self.below(10) };
        if luck > 0 {
            self.store(&write);
        }
        let effects = self.partition.written(&write, luck > 1);
        self.partition.check();
        for batch in write.batches.iter().filter(|_| luck > 1) {
            let is_done = matches!(batch.state, DeliveryState::Acknowledged | DeliveryState::Archived);
            for (_, record) in self.records.range_mut(batch.first_offset.0..=batch.last_offset.0) {
                record.is_done |= is_done;
            }
        }
        self.apply_effects(effects);
    }

    fn store(&mut self, write: &StateWrite) {
        let start = self.stored.0.max(write.start_offset);
        let batches = combine(self.stored.1.iter().chain(&write.batches).copied(), start);
        self.stored = (start, batches);
    }

    pub(super) fn is_finished(&self) -> bool {
        self.partition.start_offset() == self.end()
    }

    fn end(&self) -> Offset {
        self.log.last().map_or(self.log_start, |batch| Offset(batch.last_offset.0 + 1))
    }

    pub(super) fn check_fates(&self) {
        for (offset, record) in &self.records {
            assert!(record.deliveries > 0, "seed {}: {offset} was skipped", self.seed);
            assert!(record.is_accepted || record.is_archived, "seed {}: {offset} was lost", self.seed);
        }
    }
}
