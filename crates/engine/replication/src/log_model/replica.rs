//! One replica: a node's logs on a simulated disk with two log directories, and the mishaps that can strike it.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::{BrokerId, Millis, TopicPartition, Uuid};
use parking_lot::Mutex;
use storage::cleaner::{CleanerOptions, LogCleaner, Pace};
use storage::fs::{Fs, Open};
use storage::log_manager::{LogGuard, LogManagerOptions, LogOwners, RESTORED, Random, Redundancy};
use storage::sim_fs::SimFs;
use storage::{LogConfig, LogManager, ManagedLog, SharedConfig};
use timebase::Monotonic;

use super::script::Stop;
use crate::partition::copy_round;

const DIRS: [&str; 2] = ["/a", "/b"];
const TOPIC_ID: Uuid = Uuid::from_u128(1 << 90);

pub(super) type Failure = Box<dyn std::error::Error>;
pub(super) type Outcome = Result<(), Failure>;

/// Tells retention the topic's settings.
pub(super) struct Owner(pub(super) LogConfig);

impl LogOwners for Owner {
    fn topic_of(&self, _: &TopicPartition) -> Option<(Uuid, SharedConfig)> {
        Some((TOPIC_ID, self.0.clone().into()))
    }

    fn open(
        &self,
        logs: &LogManager,
        partition: &TopicPartition,
        _: Uuid,
        _: Millis,
    ) -> Option<Arc<ManagedLog>> {
        logs.get(partition)
    }
}

pub(super) fn partition() -> TopicPartition {
    TopicPartition::new("orders", 0)
}

#[derive(Debug)]
struct Counter(u128);

impl Random for Counter {
    fn next_u128(&mut self) -> u128 {
        self.0 += 1 << 100;
        self.0
    }
}

struct Unpaced(Millis);

impl Pace for Unpaced {
    fn now(&self) -> Millis {
        self.0
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(self.0.0)
    }

    fn did_io(&self, _: u64) {}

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
    /// The disk as it was when an armed stop struck.
    struck: Arc<Mutex<Option<SimFs>>>,
}

impl Replica {
    pub(super) fn new(config: &LogConfig, now: Millis) -> Self {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        reboot(&fs, 0);
        let replica = Self::start(fs, 0, Redundancy::InSync, config, now);
        replica.fs.sync_all();
        replica
    }

    fn start(fs: SimFs, starts: i64, redundancy: Redundancy, config: &LogConfig, now: Millis) -> Self {
        fs.heal();
        fs.set_time(now);
        let options = LogManagerOptions {
            log_dirs: DIRS.map(PathBuf::from).to_vec(),
            metadata_log_dir: None,
            node_id: BrokerId(1),
            cluster_id: None,
            random: &mut Counter(u128::from(starts.unsigned_abs() + 1) << 80),
        };
        let logs = Arc::new(LogManager::open(Arc::new(fs.clone()), options).unwrap());
        logs.set_redundancy(&partition(), redundancy);
        let log = logs.get_or_create(&partition(), TOPIC_ID, config.clone(), now).unwrap();
        if logs.is_restored() {
            logs.clear_restored();
            logs.write_checkpoints();
        }
        Self { fs, logs, log, starts, struck: Arc::default() }
    }

    pub(super) fn restart_from(&mut self, image: SimFs, is_in_sync: bool, config: &LogConfig, now: Millis) {
        self.fs.observe(|_| {});
        let redundancy = if is_in_sync { Redundancy::InSync } else { Redundancy::OutOfSync };
        *self = Self::start(image, self.starts + 1, redundancy, config, now);
    }

    /// Returns the disk after a stop. After a clean one, the replica must restart.
    pub(super) fn stop(&self, stop: Stop) -> SimFs {
        if stop == Stop::Clean {
            self.flush();
            self.logs.close(1);
        }
        image(&self.fs, stop, self.starts)
    }

    /// Makes the disk's `changes`th change from now the last one. [`Self::disarm`] returns the disk at that moment.
    pub(super) fn arm(&self, stop: Stop, changes: u64) {
        let (struck, seen, starts) = (Arc::clone(&self.struck), AtomicU64::new(0), self.starts);
        self.fs.observe(move |fs| {
            if seen.fetch_add(1, Ordering::Relaxed) == changes {
                *struck.lock() = Some(image(fs, stop, starts));
            }
        });
    }

    pub(super) fn disarm(&self) -> Option<SimFs> {
        self.fs.observe(|_| {});
        self.fs.heal();
        self.struck.lock().take()
    }

    pub(super) fn lock(&self) -> LogGuard<'_> {
        self.log.lock().unwrap()
    }

    /// Returns whether the broker would have taken the partition offline.
    pub(super) fn is_offline(&self) -> bool {
        self.log.lock().is_err() || self.logs.dirs().iter().any(|dir| dir.is_offline())
    }

    pub(super) fn flush(&self) {
        self.log.request_flush();
        while let Some(mut round) = self.log.dir().flusher().begin_round() {
            round.sync();
            round.end();
        }
    }

    pub(super) fn maintain(&self, now: Millis) {
        self.logs.write_checkpoints();
        self.logs.remove_old_files(Monotonic(now.0), 0);
        self.logs.remove_deleted();
    }

    pub(super) fn compact(&self, now: Millis) {
        // Only records in the log's own files are compacted, and maintenance syncs an idle log.
        self.sync(now);
        let options = CleanerOptions { dedupe_buffer_bytes: 1 << 12, ..CleanerOptions::default() };
        LogCleaner::new(Arc::clone(&self.logs), options, 0).clean_filthiest(&Unpaced(now));
    }

    pub(super) fn sync(&self, now: Millis) {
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
            rounds.next().expect("the move makes no progress");
        }
        self.log = self.logs.replace_by_future(&partition(), config.clone(), now)?;
        Ok(())
    }

    /// Empties or removes one of the log's files in `image`, other than a segment.
    pub(super) fn lose_file(&self, image: &SimFs, pick: usize, is_removed: bool) {
        let dir = self.log.dir().path().join("orders-0");
        let mut names = image.read_dir(&dir).unwrap_or_default();
        names.retain(|name| !name.contains(".log") && name != "partition.metadata");
        names.sort();
        let Some(name) = pick.checked_rem(names.len()).map(|index| &names[index]) else { return };
        let path = dir.join(name);
        if is_removed {
            image.remove_file(&path).unwrap();
        } else {
            image.open(&path, Open::Write).unwrap().set_len(0).unwrap();
        }
        image.sync_all();
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.fs.observe(|_| {});
    }
}

/// Returns a disk on which the backup was restored.
pub(super) fn restore(backup: &SimFs, starts: i64) -> SimFs {
    let image = backup.crash_of_process();
    for dir in DIRS {
        drop(image.open(&Path::new(dir).join(RESTORED), Open::CreateNew));
    }
    reboot(&image, starts + 1);
    image
}

fn image(fs: &SimFs, stop: Stop, starts: i64) -> SimFs {
    let image = match stop {
        Stop::Kill => return fs.crash_of_process(),
        Stop::Clean => fs.crash(0),
        Stop::PowerCut(seed) => fs.crash(seed.into()),
    };
    image.heal();
    reboot(&image, starts + 1);
    image
}

/// Changes the machine's boot id, by which recovery tells a power cut from a kill.
fn reboot(fs: &SimFs, number: i64) {
    let path = Path::new(platform::host::BOOT_ID_PATH);
    fs.create_dir_all(path.parent().unwrap()).unwrap();
    let file = fs.open(path, Open::CreateNew).or_else(|_| fs.open(path, Open::Write)).unwrap();
    file.write_at(&[IoSlice::new(format!("{number:020}").as_bytes())], 0).unwrap();
    fs.sync_all();
}
