//! An open log with its lock, flusher, high watermark and durability listener.

mod checkpoint;
mod flush;

use std::fmt;
use std::io;
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use model::{Offset, TopicPartition, Uuid};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard, RwLock};
use timebase::Monotonic;

use super::active_logs::ActiveLogs;
use super::log_dir::{LogDir, LogOffsets, Suspicion};
use crate::error::StorageError;
use crate::flush_target::FlushTarget;
use crate::fs::read_limit::ReadLimited;
use crate::fs::{File, serving};
use crate::location::parse_file_name;
use crate::log::retention::SEGMENTS_PER_STEP;
use crate::log::{Log, PendingDeletion};
use crate::verifying::Verifying;

/// Number of reads in a row from one old offset that make it suspect.
const REREADS_SUSPECT: u32 = 3;

/// A log and its associated state.
///
/// A thread that takes several of the locks takes them from top to bottom. Those in the last row are never held while another is taken.
///
/// | lock | guards | held for |
/// |---|---|---|
/// | `rewriting` | the `.cleaned` files, so that a compaction and a repair exclude each other | a whole run |
/// | `structure` | the sealed segments against removal, truncation and replacement; and the checkpoint entries that must match them | syncs |
/// | `log` | all state of the [`Log`] | no sync or cold read on the request path; flushes sync without it |
/// | `at_rest` | itself, `is_active`, and the entry in `active_logs` | an update of those |
/// | `listener`, `checkpointed`, `unflushed`, `verifying` | only their own values | an access |
pub struct ManagedLog {
    partition: TopicPartition,
    topic_id: Uuid,
    dir: Arc<LogDir>,
    /// `None` once the log has been deleted or quarantined.
    log: Mutex<Option<Log>>,
    /// Held while sealed segments are removed, truncated or replaced, including the syncs. Taken before
    /// `log`.
    structure: Mutex<()>,
    /// Set by the log's owner, and kept here for the checkpoint.
    high_watermark: AtomicI64,
    /// The log's share of its disk's backlog. Changed under the `log` lock.
    backlog_bytes: AtomicU64,
    listener: RwLock<Option<Weak<dyn LogListener>>>,
    /// The log's checkpointed offsets, with the version of the checkpoints. See `LogDir::write_checkpoints`.
    checkpointed: Mutex<Option<(u64, LogOffsets)>>,
    /// The log start offset that recovery would find.
    checkpointed_start: AtomicI64,
    /// The log end offset at the last call to `maintain`.
    end_at_last_maintenance: AtomicI64,
    /// The first unflushed offset that `flush_if_overdue` saw, and when it first saw it.
    unflushed: Mutex<Option<(Offset, Monotonic)>>,
    /// Held while a replacement for segments is written. Taken before `structure`.
    pub(crate) rewriting: Mutex<()>,
    /// The offset of the last read of old records, and how often in a row it was read.
    last_old_read: (AtomicI64, AtomicU32),
    pub(crate) verifying: Verifying,
    /// The modification time of the log's directory when it last had all segments.
    listed_at: AtomicI64,
    /// See [`Self::is_condemned`].
    is_condemned: AtomicBool,
    this: Weak<Self>,
    /// The set that lists this log while `is_active`, and its key there.
    active_logs: (Arc<ActiveLogs<Self>>, u64),
    is_active: AtomicBool,
    /// The state in which the log came to rest. Also serializes changes of `is_active`.
    at_rest: Mutex<Option<Fingerprint>>,
}

/// The state of a log whose change calls for maintenance.
#[derive(Debug, PartialEq, Eq)]
struct Fingerprint([Offset; 3], bool, i64);

impl Fingerprint {
    fn of(log: &Log) -> Self {
        let offsets = [log.earliest_offset(), log.log_start_offset(), log.log_end_offset()];
        Self(offsets, log.is_at_rest(), log.config().flush_ms)
    }
}

/// A locked log. Unlocking updates its disk's backlog, and makes the log active again if it was at rest and has changed.
#[derive(Debug)]
pub struct LogGuard<'a> {
    log: ReadLimited<MappedMutexGuard<'a, Log>>,
    owner: &'a ManagedLog,
}

impl Deref for LogGuard<'_> {
    type Target = Log;

    fn deref(&self) -> &Log {
        &self.log
    }
}

impl DerefMut for LogGuard<'_> {
    fn deref_mut(&mut self) -> &mut Log {
        &mut self.log
    }
}

impl Drop for LogGuard<'_> {
    #[inline]
    fn drop(&mut self) {
        self.owner.set_backlog_bytes(self.log.backlog_bytes());
        if !self.owner.is_active.load(Ordering::Relaxed)
            && *self.owner.at_rest.lock() != Some(Fingerprint::of(&self.log))
        {
            self.owner.activate();
        }
    }
}

/// Callbacks to the owner of a log. Called with no lock held, possibly on a serving thread.
pub trait LogListener: Send + Sync {
    /// Reports that all records below `up_to` are durable.
    fn flushed(&self, up_to: Offset);
    /// Reports that records were deleted from the start of the log.
    fn log_start_moved(&self);
    /// Reports that the log directory is offline, so nothing more will become durable.
    fn failed(&self, error: &io::Error);
}

/// The log was deleted or quarantined.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the log was deleted")]
pub struct LogGone;

pub(super) fn gone(gone: LogGone) -> StorageError {
    StorageError::Io { path: PathBuf::new(), source: io::Error::other(gone) }
}

impl ManagedLog {
    pub(super) fn new(
        log: Log,
        dir: Arc<LogDir>,
        high_watermark: Offset,
        active_logs: &Arc<ActiveLogs<Self>>,
    ) -> Arc<Self> {
        let high_watermark = high_watermark.clamp(log.log_start_offset(), log.log_end_offset());
        Arc::new_cyclic(|this| Self {
            partition: log.partition().clone(),
            topic_id: log.topic_id(),
            checkpointed_start: AtomicI64::new(log.earliest_offset().0),
            verifying: Verifying::default(),
            listed_at: AtomicI64::new(-1),
            is_condemned: AtomicBool::new(false),
            dir,
            log: Mutex::new(Some(log)),
            structure: Mutex::new(()),
            high_watermark: AtomicI64::new(high_watermark.0),
            backlog_bytes: AtomicU64::new(0),
            listener: RwLock::new(None),
            checkpointed: Mutex::new(None),
            end_at_last_maintenance: AtomicI64::new(-1),
            unflushed: Mutex::new(None),
            rewriting: Mutex::new(()),
            last_old_read: (AtomicI64::new(-1), AtomicU32::new(0)),
            this: Weak::clone(this),
            active_logs: (Arc::clone(active_logs), active_logs.new_key()),
            // Not listed yet, so that no checkpoint counts a log that fails to open.
            is_active: AtomicBool::new(true),
            at_rest: Mutex::new(None),
        })
    }

    /// Includes the log in periodic maintenance. A new log needs this once it is open.
    pub(crate) fn activate(&self) {
        let _at_rest = self.at_rest.lock();
        self.is_active.store(true, Ordering::SeqCst);
        self.active_logs.0.insert(self.active_logs.1, Weak::clone(&self.this));
    }

    /// Excludes the log from periodic maintenance if that has nothing to do.
    fn maybe_rest(&self) {
        let Ok(log) = self.lock() else { return };
        let written = self.checkpointed.lock().map(|(_, offsets)| offsets);
        if !log.is_at_rest() {
            return;
        }
        let mut at_rest = self.at_rest.lock();
        *at_rest = Some(Fingerprint::of(&log));
        self.is_active.store(false, Ordering::SeqCst);
        self.active_logs.0.remove(self.active_logs.1);
        drop(at_rest);
        // Checked last: the high watermark changes without the log's lock.
        if written != Some(self.offsets_of(&log)) {
            self.activate();
        }
    }

    #[must_use]
    pub fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    #[must_use]
    pub fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    #[must_use]
    pub fn dir(&self) -> &Arc<LogDir> {
        &self.dir
    }

    /// Locks and returns the log, with its topic's current settings. Hold the guard only briefly.
    ///
    /// # Errors
    /// The log was deleted meanwhile.
    pub fn lock(&self) -> Result<LogGuard<'_>, LogGone> {
        let mut log = MutexGuard::try_map(serving::lock(&self.log), Option::as_mut).map_err(|_| LogGone)?;
        log.refresh_config();
        Ok(LogGuard { log: ReadLimited::new(log), owner: self })
    }

    /// Waits until the log is unlocked. Returns false as soon as its disk is found to hang, since the holder may never return.
    #[inline]
    #[must_use]
    pub fn responds(&self) -> bool {
        let is_hung = || self.dir.device().is_hung();
        !is_hung() && (!self.log.is_locked() || serving::lock_unless(&self.log, is_hung).is_some())
    }

    /// Returns whether the log stays locked for all of `wait`.
    #[inline]
    #[must_use]
    pub fn is_locked_for(&self, wait: Duration) -> bool {
        self.log.is_locked() && serving::lock_within(&self.log, wait).is_none()
    }

    /// Returns whether the log may keep files open until they are synced. Does not wait.
    pub(super) fn may_hold_files(&self) -> bool {
        self.log.try_lock().is_none_or(|log| log.as_ref().is_some_and(Log::holds_files))
    }

    /// Returns whether the log is to be discarded and copied again, as soon as its replica cannot be elected. See [`super::LogManager::condemn`].
    #[must_use]
    pub fn is_condemned(&self) -> bool {
        self.is_condemned.load(Ordering::Relaxed)
    }

    pub(super) fn set_condemned(&self, is_condemned: bool) {
        self.is_condemned.store(is_condemned, Ordering::Relaxed);
    }

    /// Records a read of `bytes` of records that are not recent.
    pub fn note_old_read(&self, offset: Offset, bytes: usize) {
        // Maintenance notices if the file was removed.
        if !self.is_active.load(Ordering::Relaxed) {
            self.activate();
        }
        let (last, count) = &self.last_old_read;
        if last.swap(offset.0, Ordering::Relaxed) != offset.0 {
            count.store(1, Ordering::Relaxed);
        } else if count.fetch_add(1, Ordering::Relaxed) == REREADS_SUSPECT - 1 {
            self.dir.suspect(&self.partition, offset, Suspicion::Reread(bytes));
        }
    }

    /// Takes the lock that keeps sealed segments unchanged. Do not use it on the request path: it is held
    /// across syncs.
    pub(crate) fn structure(&self) -> MutexGuard<'_, ()> {
        self.structure.lock()
    }

    /// Returns the high watermark. After startup it is the checkpointed one, clamped to the log's range.
    #[must_use]
    pub fn high_watermark(&self) -> Offset {
        Offset(self.high_watermark.load(Ordering::SeqCst))
    }

    /// Sets the high watermark for the next checkpoint.
    pub fn set_high_watermark(&self, high_watermark: Offset) {
        let has_changed = self.high_watermark.swap(high_watermark.0, Ordering::SeqCst) != high_watermark.0;
        if has_changed && !self.is_active.load(Ordering::SeqCst) {
            self.activate();
        }
    }

    /// Caps the high watermark after a truncation, so that no checkpoint counts the removed records as committed.
    pub(super) fn limit_high_watermark(&self, end: Offset) {
        self.high_watermark.fetch_min(end.0, Ordering::AcqRel);
    }

    /// Acts on an error of one of the log's methods: a disk failure takes the directory offline, and a damaged segment is examined.
    pub fn check_disk(&self, error: &StorageError) {
        self.dir.check_disk(error);
        self.dir.note_lost_beginning(&self.partition, self.topic_id, error);
        if let Some(path) = error.damaged_file()
            && let Some((base_offset, _)) = path.file_name().and_then(|name| parse_file_name(name.to_str()?))
        {
            self.dir.suspect(&self.partition, base_offset, Suspicion::ReadFailed);
        }
    }

    /// Performs the log's periodic maintenance. Returns the files of deleted segments, if any.
    pub(super) fn maintain(self: &Arc<Self>) -> Option<PendingDeletion> {
        // If compaction is swapping in a segment, wait for the next call.
        let _structure = self.structure.try_lock()?;
        let mut gone = self.rename_old_segments();
        let has_all_files = self.check_files();
        let mut log = self.lock().ok()?;
        let (was_behind, has_due_gap) = (log.is_behind(), log.checkpoint_for_gaps().is_some());
        let caught_up = log.catch_up();
        let end = log.log_end_offset();
        let is_idle = self.end_at_last_maintenance.swap(end.0, Ordering::Relaxed) == end.0;
        if is_idle {
            log.forget_newest();
        }
        let cut = log.cut_unused_padding();
        if let Err(error) = caught_up.as_ref().and(cut.as_ref()).and(log.maybe_store_snapshot().as_ref()) {
            tracing::warn!(partition = %self.partition, %error, "failed to run log maintenance");
        }
        let wants_flush = log.wants_flush();
        let is_unsynced = log.recovery_point() < end || log.holds_files();
        let has_copied = log.has_copied_segments();
        drop(log);
        if has_due_gap || was_behind && caught_up.is_ok() {
            // The previous flush did not notify the requests that wait for these records.
            self.request_flush();
        }
        // Sync an idle log: the kernel has written most of it by now, and recovery then need not scan it.
        if wants_flush || is_idle && is_unsynced {
            self.dir.flusher().request_sync(Arc::clone(self) as Arc<dyn FlushTarget>);
        }
        if has_copied {
            self.rename_tiered_segments(&mut gone);
        }
        if is_idle && has_all_files {
            self.maybe_rest();
        }
        Some(gone).filter(|gone| gone.segments > 0)
    }

    /// Returns whether every segment has its file, and has the others examined. Costs one `stat` unless the directory has changed.
    /// Blocks on disk I/O.
    pub fn check_files(&self) -> bool {
        let (fs, dir) = (self.dir.fs(), self.dir.path().join(super::dir_name(&self.partition)));
        let modified = fs.modified(&dir).ok().map(|time| time.0);
        if modified == Some(self.listed_at.load(Ordering::Relaxed)) {
            return true;
        }
        // A roll may follow the listing, which leads to a needless examination at worst.
        let names = match fs.read_dir(&dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return true,
            names => names.unwrap_or_default(),
        };
        let removed = self.lock().map_or_default(|log| log.segments_without_file(&names));
        removed.iter().for_each(|base| self.dir.suspect(&self.partition, *base, Suspicion::Invalid));
        self.listed_at.store(modified.filter(|_| removed.is_empty()).unwrap_or(-1), Ordering::Relaxed);
        removed.is_empty()
    }

    /// Renames the segments below the checkpointed log start offset, in steps between which appends continue.
    fn rename_old_segments(&self) -> PendingDeletion {
        let checkpointed = self.dir.log_start_offset(&self.partition).unwrap_or(Offset(0));
        let mut gone = PendingDeletion::default();
        while let Ok(step) = self.lock().map(|mut log| log.rename_old_segments(checkpointed)) {
            match step {
                Ok(PendingDeletion { segments, files, delay_ms }) => {
                    (gone.segments, gone.delay_ms) = (gone.segments + segments, delay_ms);
                    gone.files.extend(files);
                    if segments < SEGMENTS_PER_STEP as u64 {
                        break;
                    }
                }
                Err(error) => {
                    tracing::warn!(partition = %self.partition, %error, "failed to delete old segments; will retry");
                    break;
                }
            }
        }
        gone
    }

    /// Sets the listener that is notified of flushes.
    pub fn set_listener(&self, listener: Weak<dyn LogListener>) {
        *self.listener.write() = Some(listener);
    }

    pub(super) fn listener(&self) -> Option<Arc<dyn LogListener>> {
        self.listener.read().as_ref()?.upgrade()
    }

    /// Closes the log, after which `lock` fails. Returns it, so that the caller can reuse its state.
    pub(super) fn take(&self) -> Option<Log> {
        let _structure = self.structure();
        let log = self.log.lock().take();
        self.leave_backlog();
        log
    }

    /// See `Log::close_clean_unless`.
    pub(super) fn close_clean(&self, will_sync: impl Fn(&dyn File) -> bool) -> Result<(), StorageError> {
        let _structure = self.structure();
        self.lock().map_or(Ok(()), |mut log| {
            log.refuse_changes();
            log.close_clean_unless(will_sync)
        })
    }
}

impl Drop for ManagedLog {
    fn drop(&mut self) {
        self.active_logs.0.remove(self.active_logs.1);
        self.leave_backlog();
    }
}

impl fmt::Debug for ManagedLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ManagedLog")
            .field("partition", &self.partition)
            .field("topic_id", &self.topic_id)
            .field("high_watermark", &self.high_watermark())
            .finish_non_exhaustive()
    }
}
