//! One replica: a node's logs on a simulated disk with two log directories.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{BatchBuilder, BrokerId, LeaderEpoch, Millis, TopicPartition, Uuid};
use storage::cleaner::Pace;
use storage::flush::FlushRound;
use storage::fs::Fs;
use storage::log_manager::{LogGuard, LogManagerError, LogManagerOptions, LogOwners, Random, Redundancy};
use storage::scrub::Scrubber;
use storage::sim_fs::SimFs;
use storage::validate::ValidBatch;
use storage::{LogConfig, LogManager, ManagedLog, SharedConfig};
use timebase::Monotonic;

use super::checks::Bucket;
use super::script::Stop;
use super::watch::{image, reboot};
use super::world::Promise;
use crate::partition::copy_round;

pub(super) const DIRS: [&str; 2] = ["/a", "/b"];
const TOPIC_ID: Uuid = Uuid::from_u128(1 << 90);
const OTHER_TOPIC_ID: Uuid = Uuid::from_u128(1 << 91);

pub(super) type Failure = Box<dyn std::error::Error>;
pub(super) type Outcome = Result<(), Failure>;

/// Tells background work the topic's settings.
pub(super) struct Owner(pub(super) LogConfig);

impl LogOwners for Owner {
    fn topic_of(&self, id: &TopicPartition) -> Option<(Uuid, SharedConfig)> {
        (*id == partition()).then(|| (TOPIC_ID, self.0.clone().into()))
    }

    fn open(&self, logs: &LogManager, id: &TopicPartition, _: Uuid, now: Millis) -> Option<Arc<ManagedLog>> {
        logs.get_or_create(id, TOPIC_ID, self.0.clone(), now).ok()
    }
}

pub(super) fn partition() -> TopicPartition {
    TopicPartition::new("orders", 0)
}

fn other_partition() -> TopicPartition {
    TopicPartition::new("other", 0)
}

#[derive(Debug)]
struct Counter(u128);

impl Random for Counter {
    fn next_u128(&mut self) -> u128 {
        self.0 += 1 << 100;
        self.0
    }
}

/// Never waits, and calls a function for each read or write.
pub(super) struct Unpaced<'a>(pub(super) Millis, pub(super) &'a dyn Fn());

impl Unpaced<'_> {
    pub(super) fn at(now: i64) -> Self {
        Self(Millis(now), &|| {})
    }
}

impl Pace for Unpaced<'_> {
    fn now(&self) -> Millis {
        self.0
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(self.0.0)
    }

    fn did_io(&self, _: u64) {
        self.1();
    }

    fn is_stopping(&self) -> bool {
        false
    }
}

pub(super) struct Replica {
    pub(super) fs: SimFs,
    pub(super) logs: Arc<LogManager>,
    pub(super) log: Arc<ManagedLog>,
    /// Counts its starts, like a broker epoch.
    pub(super) starts: i64,
    /// It took its disk for a copy at its start, which makes a broker leave the ISR.
    pub(super) is_restored: bool,
    scrubbers: Vec<Scrubber>,
    /// A flush that other steps overtake.
    round: Option<FlushRound>,
}

impl Replica {
    pub(super) fn new(config: &LogConfig, now: Millis) -> Self {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        reboot(&fs, 0);
        let replica = Self::start(fs, 0, Promise::NONE, config, &Bucket::default(), now).unwrap();
        replica.fs.sync_all();
        replica
    }

    pub(super) fn start(
        fs: SimFs,
        starts: i64,
        promise: Promise,
        config: &LogConfig,
        bucket: &Bucket,
        now: Millis,
    ) -> Result<Self, LogManagerError> {
        fs.set_time(now);
        let logs = Arc::new(open_manager(&fs, starts)?);
        let is_restored = logs.is_restored();
        logs.set_redundancy(&partition(), promise.redundancy);
        if promise.may_be_deleted && !logs.has_log(&partition()) {
            undelete(&logs, config, now);
            // The log may have been refused as short, until the controller has stopped counting on it.
            logs.set_redundancy(&partition(), promise.redundancy);
            logs.retry_unreadable(&Owner(config.clone()), Millis(now.0 + 10_000));
        }
        let open = || logs.get_or_create(&partition(), TOPIC_ID, config.clone(), now);
        let log = open().or_else(|_| {
            restore_beginnings(&logs, bucket, now);
            if !logs.logs_awaiting_replacement().is_empty() {
                logs.allow_replacement(&partition());
            }
            open()
        })?;
        if is_restored {
            logs.clear_restored();
            logs.write_checkpoints();
        }
        let scrubbers = logs.dirs().iter().map(|dir| Scrubber::load(Arc::clone(&logs), Arc::clone(dir)));
        let replica =
            Self { scrubbers: scrubbers.collect(), fs, logs, log, starts, is_restored, round: None };
        if promise.may_be_deleted {
            replica.forget_deleted();
        }
        Ok(replica)
    }

    pub(super) fn check_promise(&self, promise: Promise) {
        let log = self.lock();
        let start = log.earliest_offset().0;
        let end = log.log_end_offset().0;
        let is_counted_on = promise.redundancy == Redundancy::InSync;
        let may_be_short = self.is_restored && is_counted_on;
        assert!(end >= promise.end || may_be_short, "the log ends at {end}, not {}", promise.end);
        assert!(start >= promise.start.min(end), "the log starts at {start}, not {}", promise.start);
    }

    /// An undeleted log is opened as if it were in sync. On a follower that lagged, a torn write below the high watermark then
    /// counts as damage, and is repaired.
    pub(super) fn is_torn_by_undelete(&self, promise: Promise) -> bool {
        let damage = self.lock().damage();
        let is_unpromised = damage.first().is_some_and(|it| it.from.0 >= promise.end);
        promise.may_be_deleted && promise.redundancy == Redundancy::OutOfSync && is_unpromised
    }

    /// Returns the disk after a stop. After a clean one, the replica must restart.
    pub(super) fn stop(&mut self, stop: Stop) -> SimFs {
        if stop == Stop::Clean {
            self.flush();
            self.logs.close(1);
        }
        image(&self.fs, stop, self.starts)
    }

    pub(super) fn lock(&self) -> LogGuard<'_> {
        self.log.lock().unwrap()
    }

    pub(super) fn scrubber(&self) -> &Scrubber {
        self.scrubbers.iter().find(|it| Arc::ptr_eq(it.dir(), self.log.dir())).unwrap()
    }

    /// Returns whether the broker would have taken the partition offline.
    pub(super) fn is_offline(&self) -> bool {
        self.log.lock().is_err() || self.logs.dirs().iter().any(|dir| dir.is_offline())
    }

    pub(super) fn begin_flush(&mut self) {
        if self.round.is_none() {
            self.log.request_flush();
            self.round = self.log.dir().flusher().begin_round();
        }
    }

    pub(super) fn flush(&mut self) {
        self.log.request_flush();
        while let Some(mut round) = self.round.take().or_else(|| self.log.dir().flusher().begin_round()) {
            round.sync();
            round.end();
        }
    }

    /// Flushes a batch of another log, which fills the journal.
    pub(super) fn write_elsewhere(&mut self, now: Millis) {
        self.logs.set_preferred_dir(&other_partition(), self.log.dir());
        let Some(other) = self.open_other_log(now) else { return };
        let mut batch = BatchBuilder::new();
        batch.push(now.0, None, Some(&[0; 100]), &[]);
        let batch = ValidBatch::built_here(batch.build()).unwrap();
        drop(other.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), now));
        other.request_flush();
        self.flush();
    }

    /// Does what a broker does in the background after its start. That ends the journal of the earlier process.
    pub(super) fn recover_other_log(&self, now: Millis) {
        if self.logs.has_log(&other_partition()) {
            self.open_other_log(now);
        }
    }

    fn open_other_log(&self, now: Millis) -> Option<Arc<ManagedLog>> {
        let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
        self.logs.get_or_create(&other_partition(), OTHER_TOPIC_ID, config, now).ok()
    }

    pub(super) fn maintain(&self, now: Millis) {
        self.logs.write_checkpoints();
        self.logs.remove_old_files(Monotonic(now.0), 0);
        self.logs.remove_deleted();
    }

    /// Makes the log durable in its own files, as maintenance does with an idle one.
    pub(super) fn sync(&mut self, now: Millis) {
        self.maintain(now);
        self.maintain(now);
        self.flush();
    }

    /// Copies one round to the other directory, or with `finishes` all the rest, and then replaces the log.
    pub(super) fn copy(&mut self, finishes: bool, config: &LogConfig, now: Millis) -> Outcome {
        let to = self.logs.dirs().iter().find(|dir| !Arc::ptr_eq(dir, self.log.dir())).unwrap();
        self.logs.begin_move(&partition(), to)?;
        let future = self.logs.open_future(&partition(), TOPIC_ID, config, now)?;
        let round = || copy_round(&self.log, &future, 300, now, Monotonic(now.0));
        if !finishes {
            round()?;
            return Ok(future.flush()?);
        }
        let mut rounds = 0..1_000;
        while !round()?.is_complete {
            // A batch with a damaged leader epoch is copied and truncated again until the scrub finds it.
            rounds.next().ok_or("the move makes no progress")?;
        }
        self.log = self.logs.replace_by_future(&partition(), config.clone(), now)?;
        Ok(())
    }

    pub(super) fn delete_and_undelete(&mut self, config: &LogConfig, now: Millis) -> Outcome {
        delete_but_keep(&self.logs);
        undelete(&self.logs, config, now);
        self.log = self.logs.get_or_create(&partition(), TOPIC_ID, config.clone(), now)?;
        self.forget_deleted();
        Ok(())
    }

    /// Deletes the topic from a disk whose log is not open.
    pub(super) fn delete_unopened(fs: &SimFs, starts: i64) {
        delete_but_keep(&open_manager(fs, starts).unwrap());
    }

    pub(super) fn recreate(&mut self, config: &LogConfig, now: Millis) -> Outcome {
        self.starts += 1;
        self.logs.delete_later(&partition());
        self.logs.finish_deletions();
        self.forget_deleted();
        self.log = self.logs.get_or_create(&partition(), TOPIC_ID, config.clone(), now)?;
        Ok(())
    }

    /// Durably removes older directories of the log, which a later undelete could otherwise find.
    pub(super) fn forget_deleted(&self) {
        self.logs.release_deleted(TOPIC_ID);
        self.logs.remove_deleted();
        DIRS.iter().for_each(|dir| self.fs.sync_dir(Path::new(dir)).unwrap());
    }
}

/// Does what the tiering service does for a log that has lost its first producer snapshot. It retries after a disk error.
pub(super) fn restore_beginnings(logs: &LogManager, bucket: &Bucket, now: Millis) {
    for lost in logs.lost_beginnings() {
        drop(logs.restore_beginning(&lost, &bucket.producers_at(lost.remote_offsets.end, now)));
    }
}

fn open_manager(fs: &SimFs, starts: i64) -> Result<LogManager, LogManagerError> {
    let options = LogManagerOptions {
        log_dirs: DIRS.map(PathBuf::from).to_vec(),
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut Counter(u128::from(starts.unsigned_abs() + 1) << 80),
    };
    LogManager::open(Arc::new(fs.clone()), options)
}

fn delete_but_keep(logs: &LogManager) {
    logs.keep_deleted(TOPIC_ID);
    logs.delete_later(&partition());
    logs.finish_deletions();
}

fn undelete(logs: &LogManager, config: &LogConfig, now: Millis) {
    logs.schedule_undelete(&[partition()], TOPIC_ID);
    logs.retry_unreadable(&Owner(config.clone()), now);
    // A log without records has no files.
    logs.allow_empty_restart(&partition());
}
