//! Hands the log's newest batches to the flush journal, as *tails*, and records that they are durable there.
//!
//! ```text
//! │ durable │ in a frame in flight │ in a later frame │ the next tail │
//!           ▲ durable_end                             ▲ tail_start    ▲ log_end_offset
//! ```
//!
//! The next tail need not wait for a direct sync. If one covers offsets 0 to 99, a frame takes 100 to 109 meanwhile, and they count as
//! durable when both have ended. Otherwise a busy log would collect too much during each sync ever to return to the journal.

use std::sync::Arc;

use model::clamp;

use super::Log;
use super::backlog::LogPosition;
use super::durability::SyncKind;
use crate::flush_target::{Pending, Tail, TailId, TailSize, WriteBack};

/// Journaled records are written back to the log's own file in steps. One large write would delay the flush
/// rounds that producers wait for, while small steps under heavy load would add a disk request to every
/// round. A step therefore covers about `WRITE_BACK_ROUNDS` rounds of the log's appends.
const WRITE_BACK_BYTES_MIN: u64 = 64 << 10;
const WRITE_BACK_BYTES_MAX: u64 = 512 << 10;
const WRITE_BACK_ROUNDS: u64 = 32;

impl Log {
    /// Takes the batches that are in no frame yet, if the journal can make them durable and `admits` them. Afterwards call
    /// `mark_journaled`, or sync the log's own files.
    pub(crate) fn take_tail(
        &mut self,
        may_block: bool,
        admits: &mut dyn FnMut(&str, TailSize) -> bool,
    ) -> Pending {
        let new_bytes = self.stored.as_mut().map_or(0, |stored| stored.backlog.take_new_bytes());
        let files = Pending::Files { new_bytes: clamp::size(new_bytes) };
        let Some((start, size)) = self.pending_tail() else { return files };
        if size.len == 0 {
            return if self.durability.end() < self.log_end_offset { Pending::InFlight } else { files };
        }
        let epoch_before = self.epoch_before(start.offset);
        let Some(stored) =
            self.stored.as_mut().filter(|_| self.durability.recovery_point() < self.log_end_offset)
        else {
            return files;
        };
        // Reading the tail may have to open the file.
        if stored.file.held().is_none() && !may_block {
            stored.backlog.return_new_bytes(new_bytes);
            return Pending::WouldBlock;
        }
        let is_admitted = admits(&self.partition.topic, size);
        let Some(Ok(batches)) = is_admitted.then(|| stored.active_slice(start.position, size.len)) else {
            return files;
        };
        let end = LogPosition { position: stored.active().size, offset: self.log_end_offset, ..start };
        stored.backlog.hand_to_journal(end);
        let id = TailId {
            from: start.offset,
            up_to: end.offset,
            len: size.len,
            truncations: self.durability.truncations(),
            appended_bytes: stored.backlog.appended_bytes(),
        };
        Pending::Tail(Tail {
            partition: self.partition.clone(),
            topic_id: self.topic_id,
            id,
            epoch_before,
            batches,
        })
    }

    /// See [`crate::flush::FlushTarget::tail_size`].
    pub(crate) fn tail_size(&self) -> Option<TailSize> {
        self.pending_tail().map(|(_, size)| size).filter(|size| size.len > 0)
    }

    /// Returns the start and size of the next tail, which may be empty. Returns `None` if more than the end of the active segment needs a
    /// sync.
    fn pending_tail(&self) -> Option<(LogPosition, TailSize)> {
        let stored = self.stored.as_ref()?;
        let flushing_end =
            stored.backlog.flushing_end().filter(|_| self.durability.is_undisturbed(SyncKind::Direct));
        let start = stored.backlog.tail_start().max(flushing_end)?;
        let active = stored.active();
        // A gap can be checkpointed only after the log's own files are synced.
        let can_wait = stored.unsynced.can_wait() && self.gaps.pending().is_none();
        if start.segment != active.base_offset || !can_wait {
            return None;
        }
        let len = usize::try_from(active.size.checked_sub(start.position)?).ok()?;
        let last_batch =
            stored.file.recent().last_position().and_then(|start| active.size.checked_sub(start));
        let last_batch_len = last_batch.and_then(|len| usize::try_from(len).ok()).unwrap_or(len);
        ((len == 0) == (start.offset == self.log_end_offset))
            .then_some((start, TailSize { len, last_batch_len }))
    }

    /// Returns whether all records are durable, and a flush has nothing else to do.
    pub(crate) fn is_flushed(&self) -> bool {
        self.durability.end() == self.log_end_offset
            && self.pending_tail().is_some_and(|(_, size)| size.len == 0)
    }

    /// See `Durability::mark_journaled`.
    pub(crate) fn mark_journaled(&mut self, tail: TailId) -> bool {
        let is_durable = self.durability.mark_journaled(tail);
        if let Some(stored) = self.stored.as_mut().filter(|_| is_durable) {
            stored.backlog.mark_durable(tail.appended_bytes);
        }
        is_durable
    }

    /// Keeps a tail that [`Self::mark_journaled`] has refused, if it only has to wait for the direct sync in progress.
    pub(crate) fn keep_early_tail(&mut self, tail: TailId) -> bool {
        let may_continue = tail.truncations == self.durability.truncations()
            && self.durability.is_undisturbed(SyncKind::Direct);
        may_continue && self.stored.as_mut().is_some_and(|stored| stored.backlog.keep_early(tail))
    }

    /// Returns the journaled range whose write-back is due, given the length of the last tail.
    pub(crate) fn take_write_back(&mut self, tail_len: usize, step_max: u64) -> Option<WriteBack> {
        let stored = self.stored.as_mut()?;
        let LogPosition { segment, position, .. } = stored.backlog.tail_start()?;
        // Round down to whole pages, which can be this large: the last page will soon be written again.
        let to = position - position % WRITE_BACK_BYTES_MIN;
        let step = (tail_len as u64 * WRITE_BACK_ROUNDS)
            .min(step_max)
            .clamp(WRITE_BACK_BYTES_MIN, WRITE_BACK_BYTES_MAX);
        if segment != stored.active().base_offset {
            return None;
        }
        let from = stored.backlog.begin_write_back(segment, to, step)?;
        Some(WriteBack { file: Arc::clone(stored.file.held()?), from, to })
    }

    /// Frees the copy of the newest batches, for a log that has become idle.
    pub(crate) fn forget_newest(&mut self) {
        self.stored.iter_mut().for_each(|stored| stored.file.forget_newest());
    }
}
