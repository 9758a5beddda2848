//! Tells legitimate offset gaps from lost records.
//!
//! A *gap* is a range of offsets without a batch. A *hole* is a gap between two segments. Compaction keeps the last batch of a segment,
//! and a new segment begins at the log end offset. So even a compacted log normally has no hole, and a lost segment is noticed.
//!
//! Take a log with segments at 0, 100 and 200 that is compacted up to 200. It has `contiguous_from` 200 and `segments_adjoin_from` 0. So it
//! may lack offset 50, but it is damaged if it lacks 250, or 99, which ends a segment.
//!
//! `limits` has those two offsets, `pending` the gaps that no checkpoint covers yet, and `index` guards the base offsets next to a gap.

mod index;
mod limits;
mod pending;

use std::ops::Range;

use model::{BatchHeader, Offset};

pub(crate) use index::{GapIndex, GapIndexWriter, OffsetCheck};
pub(crate) use limits::GapLimits;
pub(crate) use pending::PendingGaps;

/// The legitimate gaps of an open log.
#[derive(Debug)]
pub(crate) struct Gaps {
    pending: Option<PendingGaps>,
    /// The limits that recovery, compaction and repairs have set. [`Self::limits`] adds the pending gaps and the deleted records.
    declared: GapLimits,
}

impl Gaps {
    pub(crate) fn new(declared: GapLimits, pending: Option<PendingGaps>) -> Self {
        Self { pending, declared }
    }

    /// Returns the offsets from which a gap is damage.
    pub(crate) fn limits(&self, log_start_offset: Offset) -> GapLimits {
        let GapLimits { contiguous_from, segments_adjoin_from } = self.declared;
        let contiguous_from = self.pending.map_or(contiguous_from, |gaps| gaps.to.max(contiguous_from));
        GapLimits { contiguous_from, segments_adjoin_from: segments_adjoin_from.min(contiguous_from) }
            .at_least(log_start_offset)
    }

    /// Returns the gaps above the recovery point in the checkpoint. No record after the first of them is durable.
    pub(crate) fn pending(&self) -> Option<PendingGaps> {
        self.pending
    }

    /// Declares gaps below `end` legitimate. `ManagedLog::store_recovery_point` must make that durable before the files get one.
    pub(crate) fn allow_gaps(&mut self, end: Offset) {
        self.declared.contiguous_from = self.declared.contiguous_from.max(end);
    }

    /// Like [`Self::allow_gaps`], for holes too.
    pub(crate) fn allow_holes(&mut self, end: Offset) {
        self.allow_gaps(end);
        self.count_as_holes(end);
    }

    /// Lets any gap below `end` be a hole, once the gap itself is legitimate.
    pub(crate) fn count_as_holes(&mut self, end: Offset) {
        self.declared.segments_adjoin_from = self.declared.segments_adjoin_from.max(end);
    }

    /// Records an appended batch. `end` is the log end offset before it.
    pub(crate) fn note_batch(&mut self, end: Offset, batch: &BatchHeader) {
        PendingGaps::add(&mut self.pending, end, batch);
    }

    /// Returns the recovery point that must be checkpointed to make all synced records durable, or `None` if
    /// no checkpoint is needed.
    pub(crate) fn due_checkpoint(&self, recovery_point: Offset) -> Option<Offset> {
        let gaps = self.pending.filter(|gaps| gaps.from < recovery_point)?;
        Some(gaps.to.min(recovery_point))
    }

    /// Records that the result of [`Self::due_checkpoint`] was checkpointed. The log must not have been truncated since.
    pub(crate) fn mark_checkpointed(&mut self, up_to: Offset) {
        self.allow_gaps(up_to);
        let rest = self.pending.filter(|gaps| up_to < gaps.to);
        self.pending = rest.map(|gaps| PendingGaps { from: gaps.from.max(up_to), ..gaps });
    }

    pub(crate) fn truncate_to(&mut self, end: Offset) {
        let rest = self.pending.filter(|gaps| gaps.from < end);
        self.pending = rest.map(|gaps| PendingGaps { to: gaps.to.min(end), ..gaps });
    }

    /// Handles a restart of the log. Its `remote` offsets are a gap before its first segment.
    pub(crate) fn restart(&mut self, remote: Range<Offset>) {
        self.pending = (!remote.is_empty()).then_some(PendingGaps { from: remote.start, to: remote.end });
    }

    pub(crate) fn check(&self, log_end_offset: Offset) {
        let is_within = |gaps: PendingGaps| gaps.from < gaps.to && gaps.to <= log_end_offset;
        assert!(self.pending.is_none_or(is_within), "{:?}, end {log_end_offset}", self.pending);
    }
}
