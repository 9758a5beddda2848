//! Applies a sequence of operations to a log: client writes, administrative changes, passing time and
//! failures.

use std::path::Path;

use model::{Compression, Offset, TopicPartition, TransactionMarker, Uuid};
use proptest::prelude::*;
use timebase::Monotonic;

use super::history::{Found, Reader, read};
use super::world::{PRODUCERS, World, compacted, partition};
use crate::cleaner::CleanerOptions;
use crate::fs::Fs;
use crate::log::{CleanupPolicy, Log, LogConfig};
use crate::sim_fs::SimFs;

type Records = Vec<(u8, Option<u32>)>;

#[derive(Clone, Debug)]
pub(super) enum Operation {
    Write { records: Records, codec: u8 },
    WriteIdempotent { producer: i64, records: Records },
    WriteInTransaction { producer: i64, records: Records },
    End { producer: i64, commits: bool },
    Clean,
    Retain,
    Pass { ms: i64 },
    Configure(Change),
    Replicas { flushes: bool, commits: bool },
    DeleteRecords { share: u8 },
    Truncate { back: i64 },
    Follow,
    Kill,
    PowerCut { seed: u64 },
}

/// A change to the topic's configuration.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Policy(CleanupPolicy),
    Retention { ms: i64, bytes: i64 },
    Segments { bytes: i32, ms: i64, index_interval: i32 },
    Lag { min_ms: i64, max_ms: i64 },
    Tombstones { ms: i64 },
}

const MINUTE: i64 = 60_000;

fn records() -> impl Strategy<Value = Records> {
    prop::collection::vec((0..20u8, prop::option::weighted(0.8, 0..1_000u32)), 1..12)
}

fn change() -> impl Strategy<Value = Change> {
    let policy = |compact, delete| CleanupPolicy { compact, delete };
    prop_oneof![
        prop::sample::select(vec![policy(true, false), policy(true, false), policy(true, true)])
            .prop_map(Change::Policy),
        prop::sample::select(vec![policy(false, true), policy(false, false)]).prop_map(Change::Policy),
        (prop::sample::select(vec![-1, 20 * MINUTE, 300 * MINUTE]), prop::sample::select(vec![-1, 8_000]))
            .prop_map(|(ms, bytes)| Change::Retention { ms, bytes }),
        (2_000..9_000i32, prop::sample::select(vec![10 * MINUTE, i64::MAX]), 0..500i32)
            .prop_map(|(bytes, ms, index_interval)| Change::Segments { bytes, ms, index_interval }),
        (prop::sample::select(vec![0, 0, 5 * MINUTE]), prop::sample::select(vec![i64::MAX, 30 * MINUTE]))
            .prop_map(|(min_ms, max_ms)| Change::Lag { min_ms, max_ms }),
        prop::sample::select(vec![0, 1_000, 60 * MINUTE]).prop_map(|ms| Change::Tombstones { ms }),
    ]
}

/// Generates an operation. One operation advances the clock by at most `pass_ms_max`.
pub(super) fn operation(pass_ms_max: i64) -> impl Strategy<Value = Operation> {
    use Operation as O;
    let producer = || 0..PRODUCERS;
    prop_oneof![
        12 => (records(), 0..5u8).prop_map(|(records, codec)| O::Write { records, codec }),
        4 => (producer(), records()).prop_map(|(producer, records)| O::WriteIdempotent { producer, records }),
        8 => (producer(), records()).prop_map(|(producer, records)| O::WriteInTransaction { producer, records }),
        8 => (producer(), any::<bool>()).prop_map(|(producer, commits)| O::End { producer, commits }),
        6 => Just(O::Clean),
        2 => Just(O::Retain),
        8 => (0..pass_ms_max).prop_map(|ms| O::Pass { ms }),
        1 => change().prop_map(O::Configure),
        2 => (any::<bool>(), any::<bool>()).prop_map(|(flushes, commits)| O::Replicas { flushes, commits }),
        1 => any::<u8>().prop_map(|share| O::DeleteRecords { share }),
        1 => (0..40i64).prop_map(|back| O::Truncate { back }),
        1 => Just(O::Follow),
        1 => Just(O::Kill),
        1 => any::<u64>().prop_map(|seed| O::PowerCut { seed }),
    ]
}

pub(super) struct Life {
    pub(super) world: World,
}

impl Life {
    /// `buffer` is the size of the cleaner's key map in bytes.
    pub(super) fn new(buffer: u64) -> Self {
        let options = CleanerOptions { dedupe_buffer_bytes: buffer, ..CleanerOptions::default() };
        let config = LogConfig { min_cleanable_dirty_ratio: 0.1, retention_ms: -1, ..compacted() };
        Self { world: World::on(SimFs::new(), config, options) }
    }

    pub(super) fn step(&mut self, operation: Operation) {
        let world = &mut self.world;
        match operation {
            Operation::Write { records, codec } => {
                world.write(&records, Compression::from_id(codec).unwrap_or_default());
            }
            Operation::WriteIdempotent { producer, records } => {
                world.write_idempotent(producer, &records);
            }
            Operation::WriteInTransaction { producer, records } => {
                world.write_in_transaction(producer, &records);
            }
            Operation::End { producer, commits } => self.end(producer, commits),
            Operation::Clean => self.clean(),
            Operation::Retain => self.retain(),
            Operation::Pass { ms } => world.pass(ms),
            Operation::Configure(change) => self.configure(change),
            Operation::Replicas { flushes, commits } => {
                (world.flushes, world.commits) = (flushes, commits);
                world.settle();
            }
            Operation::DeleteRecords { share } => self.delete_records(share),
            Operation::Truncate { back } => self.truncate(back),
            Operation::Follow => self.follow(),
            Operation::Kill => world.restart_from(world.fs.crash_of_process()),
            Operation::PowerCut { seed } => world.restart_from(world.fs.crash(seed)),
        }
    }

    pub(super) fn end(&mut self, producer: i64, commits: bool) {
        let marker = if commits { TransactionMarker::Commit } else { TransactionMarker::Abort };
        if self.world.history.has_open_transaction(producer) {
            self.world.end_transaction(producer, marker);
        }
    }

    /// Compacts, and also checks that no record younger than `min.compaction.lag.ms` was removed.
    fn clean(&mut self) {
        let (lag_ms, now) = (self.world.config.min_compaction_lag_ms, self.world.now().0);
        let young = |found: Vec<Found>| found.into_iter().filter(move |it| it.3 > now - lag_ms);
        let before = if lag_ms > 0 { self.world.all() } else { Vec::new() };
        self.world.clean();
        if lag_ms > 0 {
            assert!(young(before).eq(young(self.world.all())), "something went before its time");
        }
    }

    /// Runs retention, and checks that it deletes exactly the data that the limits call for.
    pub(super) fn retain(&mut self) {
        let world = &mut self.world;
        let LogConfig { cleanup_policy, retention_ms, retention_bytes, .. } = world.config;
        let look = |world: &World| {
            let log = world.log.lock().unwrap();
            (log.log_start_offset(), log.log_end_offset(), log.size_bytes())
        };
        let all = world.all();
        let (old_start, _, size_before) = look(world);
        let (config, now) = (world.config.clone(), world.now());
        let known =
            |id: &TopicPartition| (*id == partition()).then(|| (Uuid::from_u128(1 << 90), config.clone()));
        world.manager.enforce_retention(&known, &|_| true, now);
        world.manager.remove_old_files(Monotonic(now.0), 0);
        let (start, end, size) = look(world);
        if start > old_start {
            let gone = all.iter().filter(|record| record.0 < start.0);
            let is_old = retention_ms >= 0 && gone.clone().all(|record| record.3 < now.0 - retention_ms);
            let is_large = retention_bytes >= 0 && size_before >= retention_bytes as u64;
            assert!(cleanup_policy.delete && (is_old || is_large), "{old_start} to {start} went, {now:?}");
        }
        let newest = world.history.newest_timestamp().unwrap_or(i64::MAX).max(world.last_marker_at);
        let is_committed = world.log.high_watermark() == end;
        if cleanup_policy.delete && retention_ms >= 0 && is_committed && newest < now.0 - retention_ms {
            assert_eq!((start, size), (end, 0), "all of it is too old");
        }
    }

    fn configure(&mut self, change: Change) {
        let config = &mut self.world.config;
        match change {
            Change::Policy(policy) => config.cleanup_policy = policy,
            Change::Retention { ms, bytes } => {
                (config.retention_ms, config.retention_bytes) = (ms, bytes);
            }
            Change::Segments { bytes, ms, index_interval } => {
                (config.segment_bytes, config.segment_ms) = (bytes, ms);
                config.index_interval_bytes = index_interval;
            }
            Change::Lag { min_ms, max_ms } => {
                (config.min_compaction_lag_ms, config.max_compaction_lag_ms) = (min_ms, max_ms);
            }
            Change::Tombstones { ms } => config.delete_retention_ms = ms,
        }
        self.world.log.lock().unwrap().update_config(self.world.config.clone());
    }

    fn delete_records(&mut self, share: u8) {
        let high_watermark = self.world.log.high_watermark().0;
        let mut log = self.world.log.lock().unwrap();
        let start = log.log_start_offset().0;
        let to = start + (high_watermark - start).max(0) * i64::from(share) / 512;
        log.delete_records_before(Offset(to)).unwrap();
        drop(log);
        self.world.manager.write_checkpoints();
    }

    /// Truncates like a follower that has diverged from its leader, never below the high watermark.
    fn truncate(&mut self, back: i64) {
        let end = self.world.log.lock().unwrap().log_end_offset();
        let to = Offset(end.0 - back).max(self.world.log.high_watermark());
        let end = self.world.log.truncate_to(to).unwrap();
        self.world.history.truncate(end);
        // Until the next flush, truncated records that were never durable may reappear after a power loss.
        let before = (self.world.flushes, self.world.commits);
        (self.world.flushes, self.world.commits) = (true, false);
        self.world.settle();
        (self.world.flushes, self.world.commits) = before;
        self.world.settle();
    }

    /// Checks that a new replica that copies the log has the same records and transaction state.
    fn follow(&mut self) {
        let world = &self.world;
        let id = TopicPartition::new("copy", 0);
        let config = world.config.clone();
        let copy = world.manager.get_or_create(&id, Uuid::from_u128(1 << 91), config, world.now()).unwrap();
        let mut leader = world.log.lock().unwrap();
        let (mut from, end) = (leader.log_start_offset(), leader.log_end_offset());
        let mut follower = copy.lock().unwrap();
        follower.truncate_fully_and_start_at(from, world.now()).unwrap();
        while from < end {
            let read = leader.read(from, end, 3_000, true).unwrap();
            let mut bytes = Vec::new();
            read.slice.expect("something before the end").read_to(&mut bytes).unwrap();
            follower.append_as_follower(bytes.into(), world.now()).unwrap();
            from = read.next_offset;
        }
        assert_eq!(follower.log_end_offset(), end);
        for reader in [Reader::Everything, Reader::Committed] {
            assert_eq!(read(&follower, end, reader), read(&leader, end, reader), "{reader:?}");
        }
        let committed = world.log.high_watermark();
        let stable = |log: &mut Log| log.first_unstable_offset(committed).unwrap_or(committed);
        let (here, there) = (stable(&mut leader), stable(&mut follower));
        // A replica that never received a transaction's records, because they were deleted, does not wait for
        // its marker.
        let is_known = here > leader.log_start_offset();
        assert!(here == there || !is_known && here < there, "{here} and {there}");
        drop((leader, follower));
        assert!(world.manager.delete_later(&id));
        world.manager.finish_deletions();
        world.manager.remove_deleted();
        assert!(!world.fs.exists(Path::new("/data/copy-0")));
    }
}
