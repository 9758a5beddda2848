//! Manages a broker's logs across its log directories: directory ownership, the set of logs, and the
//! placement of new ones.
//!
//! Startup lists each directory once and opens no log. A log is opened on first use or by
//! [`LogManager::recover`], and is recovered then if the last shutdown was unclean. Recovery starts at the
//! log's recovery point, which for an idle log is its end, so its cost depends only on the data written since
//! the last flush.
//!
//! ```text
//!            get_or_create        delete_later      finish_deletions        remove_old_files
//! (on disk) ───────────────▶ open ─────▶ (not found) ─────▶ …-delete ───────────────────▶ gone
//! ```
//!
//! `__cluster_metadata-0` lives in the same directory but belongs to the controller and is left alone.

mod active_logs;
mod changes;
mod closed;
mod closing;
mod deletion_marker;
mod deletion_queue;
mod deletions;
mod due;
mod duplicates;
mod future_dir;
mod future_log;
mod last_run;
mod log_dir;
mod logs;
mod lost_beginnings;
mod lost_files;
mod maintenance;
mod managed_log;
mod open_log;
mod owners;
mod recover;
mod retention;
mod stopped_dir;
mod strays;
mod tiered;
mod undeleted;
mod unreadable;

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{BrokerId, TopicPartition, Uuid};
use parking_lot::Mutex;
use timebase::Monotonic;

use crate::boot_marker::BOOT_ID;
use crate::checkpoint::TextFileError;
use crate::error::StorageError;
use crate::fs::Fs;
use crate::log::MissingRecords;
pub use crate::recovery::Redundancy;
use crate::reserve::{ReservedFs, User};
use active_logs::ActiveLogs;
pub use closed::ClosedLog;
use deletion_queue::DeletionQueue;
use deletions::Deletions;
pub use due::DueCleanup;
use duplicates::Duplicates;
pub use future_log::FutureLog;
pub use log_dir::{CLEAN_SHUTDOWN, FoundDamage, LOCK_FILE, LogDir, QUORUM_MEMBER, RESTORED, is_of_kafka};
pub(crate) use log_dir::{IDENTITY, Suspicion};
pub use lost_beginnings::LostBeginning;
pub use managed_log::{LogGone, LogGuard, LogListener, ManagedLog};
pub use owners::LogOwners;
use retention::ClosedLogScan;
pub use retention::RetentionPass;
pub use stopped_dir::{StoppedDir, StoppedDirError};
pub use strays::StrayContents;
use undeleted::KeptTopics;
use unreadable::Unreadable;
pub use unreadable::{INCOMPLETE_DIR, OfflineLog};

/// The log directories, and the identity that they must have or are formatted with.
#[derive(Debug)]
pub struct LogManagerOptions<'a> {
    /// Must not be empty.
    pub log_dirs: Vec<PathBuf>,
    /// The directory of the metadata log, which may be one of `log_dirs`. It is locked and identified in the
    /// same way. `None` if it is managed elsewhere.
    pub metadata_log_dir: Option<PathBuf>,
    pub node_id: BrokerId,
    /// `None` uses the ID in the directories, or generates one if they are all unformatted.
    pub cluster_id: Option<String>,
    /// Source of randomness for IDs.
    pub random: &'a mut dyn Random,
}

/// Takes over any data that Apache Kafka left in a log directory. Called for each directory, after all are
/// locked and before anything is written. An error gives the reason and aborts startup.
pub type TakeOver<'a> = dyn FnMut(&Path) -> Result<(), String> + 'a;

/// A source of random bits, injected so that tests are reproducible.
pub trait Random: std::fmt::Debug {
    fn next_u128(&mut self) -> u128;
}

/// An error that makes the manager or one of its logs unusable.
#[derive(Debug, thiserror::Error)]
pub enum LogManagerError {
    #[error("log directory {} is locked by another process (lock file: {})", dir.display(), dir.join(LOCK_FILE).display())]
    AlreadyLocked { dir: PathBuf },
    #[error(
        "log directory {} was written by Apache Kafka, and its metadata log (__cluster_metadata-0) cannot be taken over: {reason}. Nothing was changed",
        dir.display()
    )]
    OfKafka { dir: PathBuf, reason: String },
    #[error("{}: {key} is `{found}`, expected `{expected}`", path.display())]
    IdentityMismatch { path: PathBuf, key: &'static str, found: String, expected: String },
    #[error("log directory {} is offline", dir.display())]
    Offline { dir: PathBuf },
    #[error("the disk of log directory {} does not respond", dir.display())]
    Hung { dir: PathBuf },
    #[error("the broker is stopping")]
    Closing,
    #[error("no log directory is online")]
    NoneOnline,
    #[error("found two directories for one partition: {} and {}; move the older one out of the log directories", first.display(), second.display())]
    DuplicatePartition { first: PathBuf, second: PathBuf },
    #[error("{partition} and {other} would share their files, because the file system of {} ignores case", dir.display())]
    CaseConflict { dir: PathBuf, partition: TopicPartition, other: TopicPartition },
    #[error("{} is not a topic partition of this broker", path.display())]
    Unknown { path: PathBuf },
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    TextFile(#[from] TextFileError),
    #[error("{partition:?}: {source}")]
    Log { partition: TopicPartition, source: StorageError },
    #[error("the log of in-sync replica {partition} ends at offset {}, but was flushed up to {}", missing.from, missing.to)]
    Short { partition: TopicPartition, missing: MissingRecords },
    /// The log could not be opened, and stays offline until an operator repairs its files.
    #[error("{reason}")]
    Unreadable { reason: String },
}

/// All logs of the broker except the metadata log.
///
/// Lock order: an entry's state, then `deletions` or `duplicates`, then `logs`, then a log's own lock. Never wait for an
/// entry's state while holding `logs`.
#[derive(Debug)]
pub struct LogManager {
    fs: Arc<dyn Fs>,
    cluster_id: String,
    dirs: Vec<Arc<LogDir>>,
    metadata_dir: Option<Arc<LogDir>>,
    logs: Mutex<HashMap<TopicPartition, Arc<Entry>>>,
    /// Empty once the node serves.
    duplicates: Mutex<Duplicates>,
    /// Logs opened since the last call to `take_placements`.
    placed: Mutex<Vec<LogPlacement>>,
    /// The future logs of partitions that are moving to another directory.
    futures: Mutex<HashMap<TopicPartition, Arc<FutureLog>>>,
    /// The unique part of the next future log's name. It begins at a random value.
    next_move_id: Mutex<u128>,
    /// The requested directories of logs that do not exist yet.
    preferred_dirs: Mutex<HashMap<TopicPartition, Arc<LogDir>>>,
    /// Deleted logs whose directories have not been renamed yet.
    deletions: Deletions,
    deleted: DeletionQueue,
    /// Deleted topics that can still be undeleted, whose directories are therefore kept.
    kept: Mutex<KeptTopics>,
    unreadable: Unreadable,
    /// Logs that are served although they have lost records.
    missing: Mutex<BTreeMap<TopicPartition, MissingRecords>>,
    active_logs: Arc<ActiveLogs<ManagedLog>>,
    /// Held by the thread that syncs logs to free descriptors.
    releasing: Mutex<()>,
    /// Whether `write_checkpoints` has seen a log with `flush.ms`.
    has_flush_times: AtomicBool,
    /// Set at shutdown. No log is opened afterwards.
    is_closing: AtomicBool,
}

/// The log directory that holds a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPlacement {
    pub partition: TopicPartition,
    pub topic_id: Uuid,
    /// The ID of the log directory, or [`Uuid::LOST_DIR`] or [`INCOMPLETE_DIR`] if the log cannot be opened.
    pub dir: Uuid,
}

/// A log's entry in the table. Opening can be slow, so it happens under the entry's own lock.
#[derive(Debug)]
struct Entry {
    dir: Arc<LogDir>,
    state: Mutex<State>,
    /// The result of the last retention scan of the log's files, while the log is not open.
    retention_scan: Mutex<Option<ClosedLogScan>>,
    redundancy: Mutex<Redundancy>,
    /// See [`LogManager::allow_replacement`].
    leader_has_answered: AtomicBool,
    /// The records that the log lacks while it awaits an unclean election. They are lost if it wins.
    lacking: Mutex<Option<MissingRecords>>,
}

#[derive(Debug)]
enum State {
    /// The log has no directory yet.
    New,
    /// The log's directory exists but has not been opened.
    Closed,
    Open(Arc<ManagedLog>),
    /// The log was deleted or marked as stray. Another entry may have replaced this one.
    Gone,
}

impl LogManager {
    /// Locks the log directories, formats them if necessary, verifies their identity and lists them. An
    /// unreadable directory goes offline. One that is locked by another process or belongs to another node
    /// aborts startup.
    ///
    /// # Errors
    /// `AlreadyLocked`, `IdentityMismatch`, `DuplicatePartition`, `OfKafka`, a malformed `meta.properties`, or `NoneOnline`.
    pub fn open(fs: Arc<dyn Fs>, options: LogManagerOptions<'_>) -> Result<Self, LogManagerError> {
        let disk = Arc::clone(&fs);
        let refuse = &mut |dir: &Path| match is_of_kafka(&*disk, dir) {
            true => Err("only starting the node converts it".to_owned()),
            false => Ok(()),
        };
        Self::open_and_take_over(fs, options, None, refuse)
    }

    /// Like [`Self::open`], but first calls `take_over` to handle data left by Apache Kafka. With a `journal_dir`, the flush journals
    /// are kept below it instead of in their log directories.
    ///
    /// # Errors
    /// Same as [`Self::open`]; `OfKafka` if `take_over` fails.
    pub fn open_and_take_over(
        fs: Arc<dyn Fs>,
        options: LogManagerOptions<'_>,
        journal_dir: Option<&Path>,
        take_over: &mut TakeOver<'_>,
    ) -> Result<Self, LogManagerError> {
        let log_dir::Opened { fs, cluster_id, dirs, metadata_dir, first_move_id } =
            log_dir::open_all(fs, options, journal_dir, take_over)?;
        let reserves: BTreeMap<_, _> = dirs
            .iter()
            .chain(&metadata_dir)
            .filter_map(|dir| Some((dir.path(), Arc::clone(dir.reserve()?))))
            .collect();
        let fs = ReservedFs::over(&fs, reserves.into_values().collect(), User::Metadata);
        let (mut logs, mut duplicates) = (HashMap::new(), Duplicates::new());
        let deleted = DeletionQueue::default();
        for dir in &dirs {
            for name in dir.names() {
                if name.ends_with(DELETE_SUFFIX) {
                    deleted.add_log(dir.path().join(name));
                } else if let Some(partition) = parse_dir_name(name) {
                    let entry = Arc::new(Entry::new(Arc::clone(dir), State::Closed));
                    dir.add_log(&partition)?;
                    if let Some(other) = logs.insert(partition.clone(), Arc::clone(&entry)) {
                        duplicates.entry(partition).or_insert_with(|| vec![other]).push(entry);
                    }
                }
            }
        }
        let (logs, has_flush_times) = (Mutex::new(logs), AtomicBool::new(false));
        let (placed, is_closing) = (Mutex::default(), AtomicBool::new(false));
        let (futures, preferred_dirs) = (Mutex::default(), Mutex::default());
        let manager = Self {
            fs,
            cluster_id,
            dirs,
            metadata_dir,
            logs,
            duplicates: Mutex::new(duplicates),
            placed,
            futures,
            next_move_id: Mutex::new(first_move_id),
            preferred_dirs,
            deletions: Deletions::default(),
            deleted,
            kept: Mutex::default(),
            unreadable: Unreadable::default(),
            missing: Mutex::default(),
            active_logs: Arc::default(),
            releasing: Mutex::default(),
            has_flush_times,
            is_closing,
        };
        manager.refuse_restored_duplicates()?;
        manager.find_vanished_logs()?;
        manager.mark_recovered();
        manager.find_futures();
        if manager.refuses_records() {
            manager.make_room();
        }
        Ok(manager)
    }

    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// Returns the log directories in configuration order, including offline ones.
    #[must_use]
    pub fn dirs(&self) -> &[Arc<LogDir>] {
        &self.dirs
    }

    /// Returns the directory of the metadata log, if this manager is responsible for it.
    #[must_use]
    pub fn metadata_dir(&self) -> Option<&Arc<LogDir>> {
        self.metadata_dir.as_ref()
    }

    /// Returns whether a log directory with this ID exists and is online.
    #[must_use]
    pub fn is_online(&self, dir: Uuid) -> bool {
        self.dirs.iter().any(|known| known.id() == dir && !known.is_offline())
    }

    /// Returns the logs opened since the last call.
    #[must_use]
    pub fn take_placements(&self) -> Vec<LogPlacement> {
        std::mem::take(&mut *self.placed.lock())
    }

    /// Returns the ID of the log directory that holds the partition's log.
    #[must_use]
    pub fn dir_id_of(&self, partition: &TopicPartition) -> Option<Uuid> {
        self.logs.lock().get(partition).map(|entry| entry.dir.id())
    }

    /// Returns the partitions whose logs are in offline directories.
    #[must_use]
    pub fn offline_partitions(&self) -> Vec<TopicPartition> {
        let logs = self.logs.lock();
        logs.iter().filter(|(_, entry)| entry.dir.is_offline()).map(|(id, _)| id.clone()).collect()
    }

    /// Returns whether the partition has a log, opened or not.
    #[must_use]
    pub fn has_log(&self, partition: &TopicPartition) -> bool {
        self.logs.lock().contains_key(partition)
    }

    /// Returns every partition that has a log, open or not, in arbitrary order.
    #[must_use]
    pub fn partitions(&self) -> Vec<TopicPartition> {
        self.logs.lock().keys().cloned().collect()
    }

    /// Returns the file system for the metadata log, which must stay writable on a full disk.
    #[must_use]
    pub fn metadata_fs(&self) -> Arc<dyn Fs> {
        Arc::clone(&self.fs)
    }

    /// Returns whether any log directory rejects records because its disk is full or read-only.
    #[must_use]
    pub fn refuses_records(&self) -> bool {
        self.dirs.iter().chain(&self.metadata_dir).any(|dir| dir.refuses_records())
    }

    /// Removes deleted files immediately, skipping the delay that protects readers who are copying them, and
    /// checks whether there is space for records again. Call this every second while
    /// [`Self::refuses_records`] is true. Slow.
    pub fn make_room(&self) {
        self.kept.lock().release_deleted();
        self.remove_deleted();
        self.remove_old_files(Monotonic(i64::MAX), 0);
        let refusing = self.dirs.iter().chain(&self.metadata_dir).filter(|dir| dir.refuses_records());
        refusing.filter(|dir| !dir.is_offline()).for_each(|dir| dir.refill_reserve());
    }

    /// Returns the open logs, excluding those that are still being opened and those on a hung disk.
    pub(crate) fn open_logs(&self) -> Vec<Arc<ManagedLog>> {
        let logs = self.logs.lock();
        let open = logs.values().filter_map(|entry| match &*entry.state.try_lock()? {
            State::Open(log) if !entry.dir.device().is_hung() => Some(Arc::clone(log)),
            _ => None,
        });
        open.collect()
    }

    /// Returns the partitions that have a log in `dir`, in order.
    pub(crate) fn partitions_in(&self, dir: &Arc<LogDir>) -> Vec<TopicPartition> {
        let mut partitions: Vec<_> = self.logs_in(dir).into_iter().map(|(partition, _)| partition).collect();
        partitions.sort_unstable();
        partitions
    }

    /// Checks whether the disks still complete operations. Call this every [`crate::fs::CHECK_INTERVAL`]. Never blocks.
    pub fn check_devices(&self) {
        let own_metadata_dir =
            self.metadata_dir.iter().filter(|dir| !self.dirs.iter().any(|it| Arc::ptr_eq(it, dir)));
        self.dirs.iter().chain(own_metadata_dir).for_each(|dir| dir.device().check());
    }

    /// Returns whether an operation on any log directory has passed its deadline and is still running.
    #[must_use]
    pub fn has_hung_dir(&self) -> bool {
        self.dirs.iter().any(|dir| dir.device().is_hung())
    }

    /// Returns whether the partition's log is known to be on a hung disk. Does not wait.
    #[must_use]
    pub fn is_on_hung_dir(&self, partition: &TopicPartition) -> bool {
        let Some(logs) = self.logs.try_lock() else { return false };
        logs.get(partition).is_some_and(|entry| entry.dir.device().is_hung())
    }

    /// Returns the previous broker epoch, if every directory was shut down cleanly in it.
    #[must_use]
    pub fn previous_broker_epoch(&self) -> Option<i64> {
        let mut epochs = self.dirs.iter().map(|dir| dir.previous_broker_epoch());
        let first = epochs.next()??;
        epochs.all(|epoch| epoch == Some(first)).then_some(first)
    }
}

impl Entry {
    fn new(dir: Arc<LogDir>, state: State) -> Self {
        Self {
            dir,
            state: Mutex::new(state),
            retention_scan: Mutex::new(None),
            redundancy: Mutex::default(),
            leader_has_answered: AtomicBool::new(false),
            lacking: Mutex::default(),
        }
    }

    /// Returns whether the log may be discarded if it cannot be opened.
    fn has_replacement(&self) -> bool {
        *self.redundancy.lock() == Redundancy::OutOfSync && self.leader_has_answered.load(Ordering::Relaxed)
    }
}

const DELETE_SUFFIX: &str = "-delete";
const STRAY_SUFFIX: &str = "-stray";
const FUTURE_SUFFIX: &str = "-future";
/// The progress of a directory's scrub.
pub(crate) const SCRUB_STATE: &str = ".scrub";
const METADATA_TOPIC: &str = "__cluster_metadata";

pub(crate) fn dir_name(partition: &TopicPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

/// Parses the name of a partition's directory. Returns `None` for anything else in a log directory.
fn parse_dir_name(name: &str) -> Option<TopicPartition> {
    let (topic, number) = name.rsplit_once('-')?;
    let partition: i32 = number.parse().ok()?;
    let canonical = partition.to_string() == number && partition >= 0;
    (canonical && !topic.is_empty() && topic != METADATA_TOPIC)
        .then(|| TopicPartition { topic: topic.into(), partition })
}

#[cfg(test)]
pub(crate) mod tests;
