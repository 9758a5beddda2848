//! The bytes of a log that await a sync, the journal, or their write-back.

use std::sync::atomic::{AtomicU64, Ordering};

use model::Offset;
use parking_lot::Mutex;

use super::durability::SyncKind;
use crate::flush_target::TailId;

/// A boundary between two batches. Later ones compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogPosition {
    /// The base offset of the segment.
    pub(super) segment: Offset,
    pub(super) position: u64,
    pub(super) offset: Offset,
}

#[derive(Debug)]
pub(super) struct Backlog {
    /// Bytes written since the last sync.
    unsynced_bytes: u64,
    last_sync_bytes: u64,
    /// Bytes appended since the log was opened.
    appended_bytes: u64,
    /// The first so many of them are durable, if only in the journal.
    durable_bytes: u64,
    /// For each kind of sync, the value of `appended_bytes` when the last one began.
    syncing_bytes: [AtomicU64; 2],
    /// Bytes written since the last call of [`Self::take_new_bytes`].
    new_bytes: u64,
    /// The end of the batches that are durable or in a frame of the journal, if it is known. The next tail begins there.
    tail_start: Option<LogPosition>,
    /// The segment and the position up to which a write-back has been started.
    written_back: (Offset, u64),
    /// The end of the batches that the direct sync in progress covers.
    flushing_end: Mutex<Option<LogPosition>>,
    /// The tails that are durable in the journal and wait for that sync, joined into one.
    early_tail: Option<TailId>,
}

impl Backlog {
    pub(super) fn new() -> Self {
        Self {
            unsynced_bytes: 0,
            last_sync_bytes: 0,
            appended_bytes: 0,
            durable_bytes: 0,
            syncing_bytes: Default::default(),
            new_bytes: 0,
            tail_start: None,
            written_back: (Offset::NONE, 0),
            flushing_end: Mutex::new(None),
            early_tail: None,
        }
    }

    pub(super) fn unsynced_bytes(&self) -> u64 {
        self.unsynced_bytes
    }

    /// Returns an estimate of the bytes that the next sync will cover.
    pub(super) fn bytes_per_sync(&self) -> u64 {
        self.unsynced_bytes.max(self.last_sync_bytes)
    }

    pub(super) fn tail_start(&self) -> Option<LogPosition> {
        self.tail_start
    }

    pub(super) fn add(&mut self, bytes: u64) {
        self.unsynced_bytes += bytes;
        self.new_bytes += bytes;
        self.appended_bytes += bytes;
    }

    pub(super) fn appended_bytes(&self) -> u64 {
        self.appended_bytes
    }

    /// Returns the bytes that are neither synced nor in the journal.
    pub(super) fn undurable_bytes(&self) -> u64 {
        self.appended_bytes.saturating_sub(self.durable_bytes)
    }

    /// Records that the first `bytes` of [`Self::appended_bytes`] are durable.
    pub(super) fn mark_durable(&mut self, bytes: u64) {
        self.durable_bytes = self.durable_bytes.max(bytes);
    }

    /// Records that a sync of all appended bytes begins.
    pub(super) fn begin_sync(&self, kind: SyncKind) {
        self.syncing_bytes[kind as usize].store(self.appended_bytes, Ordering::Relaxed);
    }

    pub(super) fn end_sync(&mut self, kind: SyncKind) {
        self.mark_durable(self.syncing_bytes[kind as usize].load(Ordering::Relaxed));
    }

    pub(super) fn take_new_bytes(&mut self) -> u64 {
        std::mem::take(&mut self.new_bytes)
    }

    /// Undoes [`Self::take_new_bytes`].
    pub(super) fn return_new_bytes(&mut self, bytes: u64) {
        self.new_bytes += bytes;
    }

    /// Records that the batches before `end` are in a frame of the journal.
    pub(super) fn hand_to_journal(&mut self, end: LogPosition) {
        self.tail_start = Some(end);
    }

    /// `end` is `None` if the direct sync that begins covers nothing.
    pub(super) fn begin_flush(&self, end: Option<LogPosition>) {
        *self.flushing_end.lock() = end;
    }

    pub(super) fn flushing_end(&self) -> Option<LogPosition> {
        *self.flushing_end.lock()
    }

    /// Keeps a durable tail until the direct sync ends. Returns false if that sync would leave a gap before it.
    pub(super) fn keep_early(&mut self, tail: TailId) -> bool {
        let Some(LogPosition { offset: from, .. }) = *self.flushing_end.get_mut() else { return false };
        let end = self.early_tail.map_or(from, |early| early.up_to);
        if tail.from <= end && end < tail.up_to {
            self.early_tail = Some(TailId { from, ..tail });
        }
        tail.from <= end
    }

    /// Lets the next tail begin where the direct sync has ended, unless the log was changed under it. Returns the tails that waited for it.
    pub(super) fn end_flush(&mut self, is_undisturbed: bool) -> Option<TailId> {
        let end = self.flushing_end.get_mut().take().filter(|_| is_undisturbed);
        self.tail_start = self.tail_start.max(end);
        self.early_tail.take()
    }

    /// Records that the active `segment` is synced up to `position`, and has `size` bytes.
    pub(super) fn mark_synced(&mut self, segment: Offset, position: u64, size: u64) {
        let before = std::mem::replace(&mut self.unsynced_bytes, size.saturating_sub(position));
        self.last_sync_bytes = before.saturating_sub(self.unsynced_bytes);
        self.written_back = (segment, position);
    }

    /// Starts the write-back of `segment` up to `position`, if that is at least `step` bytes. Returns where it begins.
    pub(super) fn begin_write_back(&mut self, segment: Offset, position: u64, step: u64) -> Option<u64> {
        let from = if self.written_back.0 == segment { self.written_back.1 } else { 0 };
        if position < from + step {
            return None;
        }
        self.written_back = (segment, position);
        Some(from)
    }

    /// Makes the next flush sync the log's own files.
    pub(super) fn truncate(&mut self) {
        self.tail_start = None;
        self.early_tail = None;
        // Most of the undurable bytes are gone.
        self.durable_bytes = self.appended_bytes;
    }

    pub(super) fn check(&self, log_end_offset: Offset) {
        let start = self.tail_start;
        assert!(start.is_none_or(|start| start.offset <= log_end_offset), "{start:?}, end {log_end_offset}");
    }
}
