//! A log whose disk is checked for a power cut after every file operation, and the steps that change it.
//!
//! Each step weakens the promise before it begins, and strengthens it when it has ended.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::{LeaderEpoch, Millis, Offset};
use parking_lot::Mutex;
use timebase::Monotonic;

use super::super::journal::boot;
use super::super::{NOW, delete, id, open, partition};
use super::promise::{Batch, DIRS, Promise, batches_of, bytes_of, subject};
use crate::cleaner::{CleanerOptions, LogCleaner, Pace};
use crate::epoch_cache::LeaderEpochCache;
use crate::flush::FlushRound;
use crate::fs::{Fs, Open};
use crate::log::tests::batches::BatchOf;
use crate::log::{LogConfig, TieredStart};
use crate::log_manager::{LogManager, ManagedLog, RESTORED};
use crate::producer_state::ProducerState;
use crate::sim_fs::SimFs;

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// Appends a batch of `records` that begins `skip` offsets after the log's end. It is negative if the log starts within it.
    Append {
        skip: i64,
        records: i64,
        is_overwritten: bool,
    },
    /// Appends the batch with this index in the history again, after it was truncated.
    AppendAgain(usize),
    /// Sets the leader epoch of later appends.
    Epoch(i32),
    /// Begins a flush round, so that other steps can overtake it.
    BeginFlush,
    /// Ends the flush round in progress, or runs a whole one.
    Flush,
    /// Flushes a batch of another log, which fills the journal.
    AppendElsewhere,
    Checkpoint,
    AdvanceStart(i64),
    StoreStart,
    Retention,
    Compact,
    Truncate(i64),
    Restart(i64),
    RestartAfterRemote {
        start: i64,
        local_start: i64,
    },
    Move,
    DeleteAndUndelete,
    /// Cuts the power, and deletes and undeletes the topic before its log is opened.
    DeleteAfterPowerCut,
    /// The replica moves away and returns.
    Recreate,
    Kill,
    PowerCut,
    CleanStop,
    RestoreBackup,
}

/// The state that the disk's observer shares with the steps.
struct Shared {
    promise: Mutex<Promise>,
    config: LogConfig,
    /// Seed of the next crash image.
    seed: AtomicU64,
    steps: Mutex<Vec<Step>>,
}

impl Shared {
    fn power_cut(&self, fs: &SimFs) -> SimFs {
        let seed = self.seed.fetch_add(1, Ordering::Relaxed);
        let image = fs.crash(seed);
        boot(&image, seed + 1);
        image
    }

    fn check(&self, crash: &str, image: &SimFs) {
        if let Err(broken) = self.promise.lock().check_image(image, &self.config) {
            panic!("after a {crash}, {broken}. Steps: {:?}", self.steps.lock());
        }
    }
}

pub(super) struct World {
    shared: Arc<Shared>,
    fs: SimFs,
    logs: Arc<LogManager>,
    pub(super) log: Arc<ManagedLog>,
    epoch: i32,
    round: Option<FlushRound>,
}

struct Unpaced;

impl Pace for Unpaced {
    fn now(&self) -> Millis {
        Millis(1 << 40)
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(0)
    }

    fn did_io(&self, _: u64) {}

    fn is_stopping(&self) -> bool {
        false
    }
}

impl World {
    pub(super) fn new(config: LogConfig, seed: u64) -> Self {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        boot(&fs, 0);
        let logs = Arc::new(open(&fs, &DIRS));
        fs.sync_all();
        let log = logs.get_or_create(&subject(), id(7), config.clone(), NOW).unwrap();
        let (promise, steps) = (Mutex::default(), Mutex::default());
        let shared = Arc::new(Shared { promise, config, seed: AtomicU64::new(seed << 20), steps });
        let world = Self { shared, fs, logs, log, epoch: 0, round: None };
        world.observe();
        world
    }

    fn observe(&self) {
        let shared = Arc::clone(&self.shared);
        self.fs.observe(move |fs| {
            shared.check("power cut", &shared.power_cut(fs));
            if shared.seed.load(Ordering::Relaxed).is_multiple_of(4) {
                shared.check("kill", &fs.crash_of_process());
            }
        });
    }

    pub(super) fn run(&mut self, steps: &[Step]) {
        steps.iter().for_each(|step| self.step(*step));
    }

    pub(super) fn step(&mut self, step: Step) {
        self.shared.steps.lock().push(step);
        match step {
            Step::Append { skip, records, is_overwritten } => self.append(skip, records, is_overwritten),
            Step::AppendAgain(index) => self.write(index),
            Step::Epoch(epoch) => self.epoch = epoch,
            Step::BeginFlush => self.begin_flush(),
            Step::Flush => self.flush(),
            Step::AppendElsewhere => self.append_elsewhere(),
            Step::Checkpoint => self.logs.write_checkpoints(),
            Step::AdvanceStart(offset) => {
                self.shared.promise.lock().start_max = Offset(offset);
                self.log.lock().unwrap().delete_records_before(Offset(offset)).unwrap();
            }
            Step::StoreStart => ManagedLog::store_log_starts(vec![Arc::clone(&self.log)]).unwrap(),
            Step::Retention => self.enforce_retention(),
            Step::Compact => {
                let options = CleanerOptions { dedupe_buffer_bytes: 1 << 12, ..CleanerOptions::default() };
                LogCleaner::new(Arc::clone(&self.logs), options, 0).clean_filthiest(&Unpaced);
            }
            Step::Truncate(offset) => self.truncate(Offset(offset)),
            Step::Restart(offset) => {
                self.discard(Offset(offset));
                self.log.restart_at(Offset(offset), NOW).unwrap();
            }
            Step::RestartAfterRemote { start, local_start } => {
                self.restart_after_remote(Offset(start), Offset(local_start));
            }
            Step::Move => self.move_log(),
            Step::DeleteAndUndelete => self.delete_and_undelete(),
            Step::DeleteAfterPowerCut => {
                self.boot(self.shared.power_cut(&self.fs));
                self.delete_and_undelete();
            }
            Step::Recreate => {
                self.discard(Offset(0));
                delete(&self.logs, &subject());
                self.remove_deleted();
                self.open_log();
            }
            Step::Kill | Step::PowerCut | Step::CleanStop | Step::RestoreBackup => self.restart_node(step),
        }
        self.strengthen_promise();
        // The stronger promise holds from here on, not only from the next file operation.
        self.check_power_cut();
    }

    pub(super) fn check_power_cut(&self) {
        self.shared.check("power cut", &self.power_cut());
    }

    fn strengthen_promise(&self) {
        let (log, mut promise) = (self.log.lock().unwrap(), self.shared.promise.lock());
        (promise.start_max, promise.local_start_max) = (log.earliest_offset(), log.log_start_offset());
        promise.durable_end = promise.durable_end.max(log.durable_end());
        promise.deleted_below = self.log.durable_start(log.earliest_offset()).max(promise.deleted_below);
        self.log.set_high_watermark(log.durable_end());
    }

    /// Withdraws the promise for a log that is about to restart at `start`.
    fn discard(&self, start: Offset) {
        let mut promise = self.shared.promise.lock();
        promise.current.clear();
        promise.durable_end = Offset(0);
        promise.deleted_below = promise.deleted_below.min(start);
    }

    fn append(&self, skip: i64, records: i64, is_overwritten: bool) {
        let base = Offset(self.log.lock().unwrap().log_end_offset().0 + skip);
        let mut promise = self.shared.promise.lock();
        let (index, parent) = (promise.history.len(), promise.current.last().copied());
        let batch = Batch { base, end: Offset(base.0 + records), parent, is_overwritten };
        promise.history.push(batch);
        drop(promise);
        self.write(index);
    }

    fn write(&self, index: usize) {
        let mut promise = self.shared.promise.lock();
        promise.current.push(index);
        let batch = promise.history[index];
        drop(promise);
        let bytes = batch.encode(index, self.epoch);
        if self.log.lock().unwrap().awaits_checkpoint(&bytes, NOW) {
            self.logs.note_in_checkpoints(&self.log).unwrap();
        }
        self.log.lock().unwrap().append_as_follower(bytes, NOW).unwrap();
    }

    fn begin_flush(&mut self) {
        if self.round.is_none() {
            self.log.request_flush();
            self.round = self.log.dir().flusher().begin_round();
        }
    }

    fn flush(&mut self) {
        self.begin_flush();
        let mut round = self.round.take().unwrap();
        round.sync();
        round.end();
    }

    fn append_elsewhere(&mut self) {
        let other = partition("other", 0);
        self.logs.set_preferred_dir(&other, self.log.dir());
        let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
        let other = self.logs.get_or_create(&other, id(8), config, NOW).unwrap();
        other.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
        other.request_flush();
        self.flush();
    }

    fn enforce_retention(&self) {
        let (committed, config) = (self.log.high_watermark(), &self.shared.config);
        let mut promise = self.shared.promise.lock();
        if config.tiered.is_some() {
            let mut log = self.log.lock().unwrap();
            let copied = committed.min(log.recovery_point());
            log.set_copied_up_to(copied);
            promise.local_start_max = promise.local_start_max.max(copied);
        } else {
            promise.start_max = promise.start_max.max(committed);
        }
        drop(promise);
        self.logs.enforce_retention(
            &|tp: &model::TopicPartition| (*tp == subject()).then(|| (id(7), config.clone())),
            &|_| true,
            NOW,
        );
    }

    fn truncate(&self, offset: Offset) {
        let log = self.log.lock().unwrap();
        let (start, end) = (log.log_start_offset(), log.end_if_truncated_to(offset).unwrap());
        drop(log);
        if offset < start {
            self.discard(offset);
        }
        let mut promise = self.shared.promise.lock();
        let kept = promise.current.iter().filter(|index| promise.history[**index].end <= end).count();
        promise.current.truncate(kept);
        promise.durable_end = promise.durable_end.min(end);
        promise.deleted_below = promise.deleted_below.min(end);
        drop(promise);
        self.log.truncate_to(offset).unwrap();
    }

    fn restart_after_remote(&self, log_start_offset: Offset, local_log_start_offset: Offset) {
        self.discard(log_start_offset);
        let mut epochs = LeaderEpochCache::default();
        epochs.assign(LeaderEpoch(self.epoch), log_start_offset);
        let producers = ProducerState::default();
        let start = TieredStart { local_log_start_offset, log_start_offset, epochs, producers };
        self.log.restart_after_remote_log(start, NOW).unwrap();
    }

    fn move_log(&mut self) {
        let (logs, config) = (&self.logs, &self.shared.config);
        let to = logs.dirs().iter().find(|dir| !Arc::ptr_eq(dir, self.log.dir())).unwrap();
        logs.begin_move(&subject(), to).unwrap();
        let future = logs.open_future(&subject(), id(7), config, NOW).unwrap();
        let (log, mut copy) = (self.log.lock().unwrap(), future.lock().unwrap());
        copy.truncate_fully_and_start_at(log.log_start_offset(), NOW).unwrap();
        copy.append_as_follower(bytes_of(&log).into(), NOW).unwrap();
        drop((log, copy));
        self.log = logs.replace_by_future(&subject(), config.clone(), NOW).unwrap();
        self.remove_deleted();
    }

    /// Durably removes older directories of the log, which a later undelete could otherwise find.
    fn remove_deleted(&self) {
        self.logs.release_deleted(id(7));
        self.logs.remove_deleted();
        DIRS.iter().for_each(|dir| self.fs.sync_dir(Path::new(dir)).unwrap());
    }

    fn delete_and_undelete(&mut self) {
        self.shared.promise.lock().is_restorable = true;
        self.logs.keep_deleted(id(7));
        self.logs.delete_later(&subject());
        self.logs.finish_deletions();
        self.open_log();
        self.remove_deleted();
        self.shared.promise.lock().is_restorable = false;
    }

    fn restart_node(&mut self, step: Step) {
        if matches!(step, Step::CleanStop) {
            self.flush();
            self.logs.close(1);
        }
        let is_cut = matches!(step, Step::PowerCut | Step::CleanStop);
        let image = if is_cut { self.shared.power_cut(&self.fs) } else { self.fs.crash_of_process() };
        if matches!(step, Step::RestoreBackup) {
            drop(image.open(&self.log.dir().path().join(RESTORED), Open::CreateNew).unwrap());
            boot(&image, self.shared.seed.fetch_add(1, Ordering::Relaxed) + 1);
        }
        self.boot(image);
        self.open_log();
        if self.logs.is_restored() {
            self.logs.clear_restored();
            self.logs.write_checkpoints();
        }
    }

    /// Continues on `image`, where recovery is checked for crashes too.
    fn boot(&mut self, image: SimFs) {
        self.fs.observe(|_| {});
        (self.fs, self.round) = (image, None);
        self.observe();
        self.logs = Arc::new(open(&self.fs, &DIRS));
    }

    fn open_log(&mut self) {
        let promise = self.shared.promise.lock().clone();
        let checked = promise.reopen(&self.logs, &self.shared.config).and_then(|log| {
            promise.check(&log.lock().unwrap())?;
            Ok(log)
        });
        self.log = checked.unwrap_or_else(|broken| panic!("{broken}. Steps: {:?}", self.shared.steps.lock()));
        self.shared.promise.lock().current = batches_of(&self.log.lock().unwrap());
    }

    /// Returns a crash image, for checks beyond the promise.
    pub(super) fn power_cut(&self) -> SimFs {
        self.shared.power_cut(&self.fs)
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.fs.observe(|_| {});
    }
}
