//! Requests flushes of a log, and passes their results on to the log and its listener.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use model::Offset;
use timebase::Monotonic;

use super::{LogGone, ManagedLog};
use crate::flush_target::{FlushHandle, FlushTarget, Pending, TailId, TailOutdated, TailSize, WriteBack};
use crate::wakeups;

impl ManagedLog {
    /// Returns whether `flush.ms` is set.
    pub(in crate::log_manager) fn has_flush_time(&self) -> bool {
        self.lock().is_ok_and(|log| log.config().flush_ms != i64::MAX)
    }

    /// Requests a flush if records have been unflushed for `flush.ms`.
    pub(in crate::log_manager) fn flush_if_overdue(self: &Arc<Self>, now: Monotonic) {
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

    /// Requests a flush of everything appended so far, without waiting. The listener is notified when it
    /// completes.
    pub fn request_flush(self: &Arc<Self>) {
        self.dir.flusher().request(Arc::clone(self) as Arc<dyn FlushTarget>);
    }

    /// Returns the log's share of its disk's backlog.
    #[must_use]
    pub fn backlog_bytes(&self) -> u64 {
        self.backlog_bytes.load(Ordering::Relaxed)
    }

    #[inline]
    pub(super) fn set_backlog_bytes(&self, bytes: u64) {
        let before = self.backlog_bytes();
        if bytes == before {
            return;
        }
        self.backlog_bytes.store(bytes, Ordering::Relaxed);
        let backlog = self.dir.device().backlog();
        if bytes > before { backlog.add(bytes - before) } else { backlog.complete(before - bytes) }
    }

    /// Removes the share of a log that will not be flushed any more.
    pub(super) fn leave_backlog(&self) {
        self.dir.device().backlog().discard(self.backlog_bytes.swap(0, Ordering::Relaxed));
    }

    fn notify_flushed(&self, up_to: Offset) {
        if let Some(listener) = self.listener() {
            wakeups::together(|| listener.flushed(up_to));
        }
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
        // Requests may still be waiting from a flush that failed to write the checkpoint.
        if has_due_gap && self.checkpoint_gaps() {
            self.notify_flushed(up_to);
        }
    }

    fn synced(&self, up_to: Offset) {
        if let Some(mut log) = self.lock().ok().filter(|log| log.has_pending_gaps()) {
            log.mark_flushed(up_to);
        }
    }

    fn flushed(&self, up_to: Offset) {
        let Ok(mut log) = self.lock() else { return };
        log.mark_flushed(up_to);
        let has_due_gap = log.checkpoint_for_gaps().is_some();
        drop(log);
        if !has_due_gap || self.checkpoint_gaps() {
            self.notify_flushed(up_to);
        }
    }

    fn take_tail(&self, may_block: bool, admits: &mut dyn FnMut(&str, TailSize) -> bool) -> Pending {
        // Taking a tail needs no maintenance, so a plain guard will do.
        let log = if may_block { Some(self.log.lock()) } else { self.log.try_lock() };
        log.map_or(Pending::WouldBlock, |mut log| {
            log.as_mut().map_or(Pending::Files { new_bytes: 0 }, |log| log.take_tail(may_block, admits))
        })
    }

    fn tail_size(&self) -> Option<TailSize> {
        self.log.lock().as_ref()?.tail_size()
    }

    fn journaled(&self, tail: TailId, step_max: u64) -> Result<Option<WriteBack>, TailOutdated> {
        let Ok(mut log) = self.lock() else { return Ok(None) };
        if !log.mark_journaled(tail) {
            return log.keep_early_tail(tail).then_some(None).ok_or(TailOutdated);
        }
        let write_back = log.take_write_back(tail.len, step_max);
        drop(log);
        self.notify_flushed(tail.up_to);
        Ok(write_back)
    }

    fn confirm_flushed(&self) -> bool {
        let end = self.lock().ok().filter(|log| log.is_flushed()).map(|log| log.log_end_offset());
        end.inspect(|end| self.notify_flushed(*end)).is_some()
    }

    fn failed(&self, error: &io::Error) {
        if let Some(listener) = self.listener() {
            listener.failed(error);
        }
    }
}
