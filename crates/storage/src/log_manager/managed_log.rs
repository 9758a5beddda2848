//! A log in use: its lock, its flusher, its high watermark, and whom to tell when it is durable.

use std::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Weak};

use model::{Offset, TopicPartition, Uuid};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard, RwLock};
use timebase::Monotonic;

use super::log_dir::LogDir;
use crate::flush::{FlushHandle, FlushTarget};
use crate::fs::serving;
use crate::log::{Log, PutAside, StorageError};
use crate::wakeups;

/// A log and what belongs to it. Nothing slow happens under its lock: flushes sync without it.
pub struct ManagedLog {
    partition: TopicPartition,
    topic_id: Uuid,
    dir: Arc<LogDir>,
    /// `None` once the log was deleted or set aside.
    log: Mutex<Option<Log>>,
    /// Held by whoever removes, truncates or replaces sealed segments, across syncs; taken before `log`.
    structure: Mutex<()>,
    /// Of the owner; kept here for the checkpoint.
    high_watermark: AtomicI64,
    listener: RwLock<Option<Weak<dyn LogListener>>>,
    /// What the checkpoints say of the log, and in which version of them: see `LogDir::write_checkpoints`.
    noted: Mutex<Option<(u64, LogOffsets)>>,
    /// Where the log ended when `maintain` looked last.
    end_at_last_look: AtomicI64,
    /// Where the unflushed records began that `flush_if_overdue` saw, and when it saw them first.
    unflushed: Mutex<Option<(Offset, Monotonic)>>,
}

/// The owner of a log, as storage sees it. Called on one of the flusher's threads, without a lock.
pub trait LogListener: Send + Sync {
    /// Everything below `up_to` is durable.
    fn flushed(&self, up_to: Offset);
    /// The log directory is offline: nothing will become durable any more.
    fn failed(&self, error: &io::Error);
}

/// The log was deleted or set aside.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the log was deleted")]
pub struct LogGone;

/// What the checkpoints keep of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LogOffsets {
    pub(super) recovery_point: Offset,
    pub(super) log_start_offset: Offset,
    pub(super) high_watermark: Offset,
}

impl ManagedLog {
    pub(super) fn new(log: Log, partition: TopicPartition, dir: Arc<LogDir>, high_watermark: Offset) -> Self {
        let high_watermark = high_watermark.clamp(log.log_start_offset(), log.log_end_offset());
        Self {
            partition,
            topic_id: log.topic_id(),
            dir,
            log: Mutex::new(Some(log)),
            structure: Mutex::new(()),
            high_watermark: AtomicI64::new(high_watermark.0),
            listener: RwLock::new(None),
            noted: Mutex::new(None),
            end_at_last_look: AtomicI64::new(-1),
            unflushed: Mutex::new(None),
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

    /// The log, locked. Keep it short.
    ///
    /// # Errors
    /// The log was deleted meanwhile.
    pub fn lock(&self) -> Result<MappedMutexGuard<'_, Log>, LogGone> {
        MutexGuard::try_map(serving::lock(&self.log), Option::as_mut).map_err(|_| LogGone)
    }

    /// While it is held, sealed segments stay as they are. Not for the way of a request: syncs happen under it.
    pub(crate) fn structure(&self) -> MutexGuard<'_, ()> {
        self.structure.lock()
    }

    /// Notes in the checkpoint, durably, that the log is durable up to `wanted` at least. To be called with `structure` held
    /// before offsets below it go missing. After a power cut, recovery could not tell a gap behind the recovery point from
    /// records that were lost, and ends the log there.
    pub(crate) fn store_recovery_point(&self, wanted: Offset) -> Result<(), StorageError> {
        let Ok(recovery_point) = self.lock().map(|log| log.recovery_point()) else { return Ok(()) };
        let offsets = (wanted.min(recovery_point), recovery_point);
        Ok(self.dir.raise_recovery_point(self.dir.fs(), &self.partition, offsets)?)
    }

    /// Has the checkpoints know of the log's offsets as they are, durably.
    ///
    /// # Errors
    /// As the disk says.
    pub fn store_offsets(&self) -> Result<(), StorageError> {
        // Else it could be truncated before they are written.
        let _structure = self.structure();
        let Some(offsets) = self.offsets() else { return Ok(()) };
        self.dir.store_offsets_of(self.dir.fs(), &self.partition, &offsets)?;
        self.set_checkpointed();
        Ok(())
    }

    /// The checkpoints have an entry of the log, and that is durable.
    pub(super) fn set_checkpointed(&self) {
        if let Ok(mut log) = self.lock() {
            log.set_checkpointed(true);
        }
    }

    /// Has the checkpoint know of gaps that are synced, which makes what lies behind them durable. `false`: it does not; the next
    /// flush tries again, which `maintain` asks for, unless the directory is offline.
    pub(super) fn checkpoint_gaps(&self) -> bool {
        // Else the log could be truncated meanwhile, and get other gaps in the same place.
        let _structure = self.structure();
        let Some(wanted) = self.lock().ok().and_then(|log| log.checkpoint_for_gaps()) else { return true };
        if let Err(error) = self.store_recovery_point(wanted) {
            self.dir.failed(&error);
            return false;
        }
        if let Ok(mut log) = self.lock() {
            log.mark_gaps_checkpointed(wanted);
        }
        true
    }

    /// Notes in the checkpoint that everything below `offset` is compacted.
    pub(crate) fn note_cleaned(&self, offset: Offset) -> Result<(), StorageError> {
        let _structure = self.structure();
        // It may have been truncated since.
        let Ok(end) = self.lock().map(|log| log.log_end_offset()) else { return Ok(()) };
        Ok(self.dir.store_cleaned_up_to(self.dir.fs(), &self.partition, offset.min(end))?)
    }

    /// At the start the one of the last checkpoint, within the log.
    #[must_use]
    pub fn high_watermark(&self) -> Offset {
        Offset(self.high_watermark.load(Ordering::Acquire))
    }

    /// What the next checkpoint shall say.
    pub fn set_high_watermark(&self, high_watermark: Offset) {
        self.high_watermark.store(high_watermark.0, Ordering::Release);
    }

    /// Removes records at and behind `offset`; returns the new end. The recovery point in the checkpoint is lowered
    /// before, durably: after a crash, what is written in the place of the removed records must not be taken for
    /// durable. To be preferred to `Log::truncate_to`.
    ///
    /// # Errors
    /// The checkpoint cannot be written, or the log was deleted: nothing was removed. Or truncation failed.
    pub fn truncate_to(&self, offset: Offset) -> Result<Offset, StorageError> {
        let gone = |gone: LogGone| StorageError::Io { path: PathBuf::new(), source: io::Error::other(gone) };
        let _structure = self.structure();
        let end = self.lock().map_err(gone)?.end_if_truncated_to(offset)?;
        self.dir.lower_offsets_while(self.dir.fs(), &self.partition, end, || {
            self.lock().map_err(gone)?.truncate_to(offset)
        })
    }

    /// To be called with what a method of the log gave: its directory goes offline if the disk is broken.
    pub fn check_disk(&self, error: &StorageError) {
        if error.is_disk_failure() {
            self.dir.take_offline(&io::Error::other(error.to_string()));
        }
    }

    /// What a log needs now and then. Gives the files of old segments, if there were any.
    pub(super) fn maintain(self: &Arc<Self>) -> Option<PutAside> {
        // Compaction puts a segment in place: next time.
        let _structure = self.structure.try_lock()?;
        let mut log = self.lock().ok()?;
        let (was_behind, has_due_gap) = (log.is_behind(), log.checkpoint_for_gaps().is_some());
        let caught_up = log.catch_up();
        let gone = if log.segment_count() > 1 {
            let checkpointed = self.dir.log_start_offset(&self.partition).unwrap_or(Offset(0));
            log.put_old_segments_aside(checkpointed)
        } else {
            Ok(PutAside::default())
        };
        let end = log.log_end_offset();
        let is_idle = self.end_at_last_look.swap(end.0, Ordering::Relaxed) == end.0;
        let cut = log.cut_unused_padding();
        let tidied = gone.as_ref().and(caught_up.as_ref()).and(cut.as_ref());
        if let Err(error) = tidied.and(log.maybe_store_snapshot().as_ref().map(drop)) {
            tracing::warn!(partition = %self.partition, %error, "log not tidied up");
        }
        let (wants_flush, recovery_point) = (log.wants_flush(), log.recovery_point());
        let has_copied = log.has_copied_segments();
        drop(log);
        if has_due_gap || was_behind && caught_up.is_ok() {
            // Whoever waits for it was told nothing by the flush before.
            self.request_flush();
        }
        // An idle log is flushed: the system has written most of it by now, and a recovery need not read it.
        if wants_flush || is_idle && recovery_point < end {
            self.dir.flusher().request_sync(Arc::clone(self) as Arc<dyn FlushTarget>);
        }
        let mut gone = gone.unwrap_or_default();
        if has_copied {
            self.put_copied_segments_aside(&mut gone);
        }
        Some(gone).filter(|gone| gone.segments > 0)
    }

    /// Whether `flush.ms` is set.
    pub(super) fn has_flush_time(&self) -> bool {
        self.lock().is_ok_and(|log| log.config().flush_ms != i64::MAX)
    }

    /// Has the log flushed if records have waited for it as long as `flush.ms` allows.
    pub(super) fn flush_if_overdue(self: &Arc<Self>, now: Monotonic) {
        let Ok(log) = self.lock() else { return };
        let flush_ms = log.config().flush_ms;
        let (recovery_point, end) = (log.durable_end(), log.log_end_offset());
        drop(log);
        let mut unflushed = self.unflushed.lock();
        match *unflushed {
            _ if recovery_point == end => *unflushed = None,
            Some((from, since)) if from == recovery_point => {
                if now.ms_since(since) >= flush_ms {
                    self.request_flush();
                }
            }
            _ => *unflushed = Some((recovery_point, now)),
        }
    }

    /// Who is told of flushes from now on.
    pub fn set_listener(&self, listener: Weak<dyn LogListener>) {
        *self.listener.write() = Some(listener);
    }

    /// Has everything appended so far flushed; the listener is told. Does not wait.
    pub fn request_flush(self: &Arc<Self>) {
        self.dir.flusher().request(Arc::clone(self) as Arc<dyn FlushTarget>);
    }

    fn tell_flushed(&self, up_to: Offset) {
        if let Some(listener) = self.listener() {
            wakeups::together(|| listener.flushed(up_to));
        }
    }

    fn listener(&self) -> Option<Arc<dyn LogListener>> {
        self.listener.read().as_ref()?.upgrade()
    }

    pub(super) fn offsets(&self) -> Option<LogOffsets> {
        let log = self.lock().ok()?;
        Some(LogOffsets {
            recovery_point: log.recovery_point(),
            log_start_offset: log.earliest_offset(),
            high_watermark: self.high_watermark(),
        })
    }

    /// Its offsets, unless this version of the checkpoints has them already.
    pub(super) fn news_for(&self, version: u64) -> Option<LogOffsets> {
        let offsets = self.offsets()?;
        (*self.noted.lock() != Some((version, offsets))).then_some(offsets)
    }

    pub(super) fn note(&self, version: u64, offsets: LogOffsets) {
        *self.noted.lock() = Some((version, offsets));
    }

    /// From here on `lock` fails.
    pub(super) fn close(&self) {
        drop(self.take());
    }

    /// As `close`, for who goes on with what the log knows.
    pub(super) fn take(&self) -> Option<Log> {
        let _structure = self.structure();
        self.log.lock().take()
    }

    pub(super) fn close_clean(&self) -> Result<(), StorageError> {
        let _structure = self.structure();
        self.lock().map_or(Ok(()), |mut log| log.close_clean())
    }
}

impl FlushTarget for ManagedLog {
    fn flush_handle(&self) -> FlushHandle {
        self.lock().map_or_else(|LogGone| FlushHandle::nothing(Offset(0)), |log| log.flush_handle())
    }

    fn settling_handle(&self) -> FlushHandle {
        self.lock().map_or_else(|LogGone| FlushHandle::nothing(Offset(0)), |log| log.settling_handle())
    }

    fn settled(&self, up_to: Offset) {
        let Ok(mut log) = self.lock() else { return };
        log.mark_settled(up_to);
        let has_due_gap = log.checkpoint_for_gaps().is_some();
        drop(log);
        // Somebody may wait since a flush that could not write the checkpoint.
        if has_due_gap && self.checkpoint_gaps() {
            self.tell_flushed(up_to);
        }
    }

    fn flushed(&self, up_to: Offset) {
        let Ok(mut log) = self.lock() else { return };
        log.mark_flushed(up_to);
        let has_due_gap = log.checkpoint_for_gaps().is_some();
        drop(log);
        if !has_due_gap || self.checkpoint_gaps() {
            self.tell_flushed(up_to);
        }
    }

    fn prepare_space(&self) {
        let Some(preparation) = self.lock().ok().and_then(|mut log| log.preparation()) else { return };
        if let Err(error) = preparation.run() {
            self.dir.take_offline(&error);
        }
        if let Ok(mut log) = self.lock() {
            log.prepared(preparation);
        }
    }

    fn journaled(&self, up_to: Offset) {
        let Ok(mut log) = self.lock() else { return };
        log.mark_journaled(up_to);
        drop(log);
        if let Some(listener) = self.listener() {
            listener.flushed(up_to);
        }
    }

    fn begin_write_back(&self, tail_len: usize) {
        let write_back = self.lock().ok().and_then(|mut log| log.take_write_back(tail_len));
        if let Some((file, from, to)) = write_back {
            file.begin_write_back(from, to);
        }
    }

    fn failed(&self, error: &io::Error) {
        if let Some(listener) = self.listener() {
            listener.failed(error);
        }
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
