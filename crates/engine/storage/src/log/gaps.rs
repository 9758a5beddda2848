//! Tracks which of a log's offset gaps are legitimate ([`GapLimits`]), and which of those the checkpoint does not cover yet ([`PendingGaps`]).

use model::Offset;

use super::Log;
use crate::gap_limits::GapLimits;
use crate::pending_gaps::PendingGaps;

impl Log {
    /// Declares gaps below `end` legitimate. `ManagedLog::store_recovery_point` must make that durable before the files get one.
    pub(crate) fn allow_gaps(&mut self, end: Offset) {
        self.declared_limits.contiguous_from = self.declared_limits.contiguous_from.max(end);
    }

    /// Returns the offsets from which a gap is damage.
    pub(crate) fn gap_limits(&self) -> GapLimits {
        let GapLimits { contiguous_from, segments_adjoin_from } = self.declared_limits;
        let contiguous_from = self.pending_gaps.map_or(contiguous_from, |gaps| gaps.to.max(contiguous_from));
        GapLimits { contiguous_from, segments_adjoin_from: segments_adjoin_from.min(contiguous_from) }
            .at_least(self.log_start_offset)
    }

    /// Like [`Self::allow_gaps`], for holes too.
    pub(crate) fn allow_holes(&mut self, end: Offset) {
        self.allow_gaps(end);
        self.declared_limits.segments_adjoin_from = self.declared_limits.segments_adjoin_from.max(end);
    }

    /// Raises `segments_adjoin_from` after recovery, so that holes which the checkpointed summary could not record do
    /// not count as damage.
    ///
    /// `is_recorded` means that recovery knew this limit. Then only holes within the pending gaps are accepted: if
    /// those span 200 to 300, a hole before the segment at 250 raises the limit to 250, and one before the segment at
    /// 100 does not raise it. Otherwise all existing holes up to `contiguous_from` are accepted, which reads the end of every segment once.
    pub(super) fn accept_unrecorded_holes(&mut self, is_recorded: bool) {
        let from = match self.pending_gaps {
            Some(gaps) if is_recorded => gaps.from,
            None if is_recorded => return,
            _ => self.log_start_offset,
        };
        let (to, segments) =
            (self.gap_limits().contiguous_from, self.stored.as_ref().map_or(&[][..], |it| &it.segments));
        let last_hole = segments.array_windows().rev().find(|[segment, next]| {
            let end = next.base_offset;
            from < end && end <= to && segment.damage.is_empty() && segment.end_before(end).ok() != Some(end)
        });
        self.declared_limits.segments_adjoin_from = self
            .declared_limits
            .segments_adjoin_from
            .max(last_hole.map_or(Offset(0), |[_, next]| next.base_offset));
    }

    /// Returns whether the log has gaps above the recovery point in the checkpoint.
    pub(crate) fn has_pending_gaps(&self) -> bool {
        self.pending_gaps.is_some()
    }

    /// Returns the recovery point that must be checkpointed to make all synced records durable, or `None` if
    /// no checkpoint is needed.
    pub(crate) fn checkpoint_for_gaps(&self) -> Option<Offset> {
        let gaps = self.pending_gaps.filter(|gaps| gaps.from < self.recovery_point)?;
        Some(gaps.to.min(self.recovery_point))
    }

    /// Records that the result of `checkpoint_for_gaps` was checkpointed. The log must not have been
    /// truncated since.
    pub(crate) fn mark_gaps_checkpointed(&mut self, up_to: Offset) {
        self.allow_gaps(up_to);
        let rest = self.pending_gaps.filter(|gaps| up_to < gaps.to);
        self.pending_gaps = rest.map(|gaps| PendingGaps { from: gaps.from.max(up_to), ..gaps });
    }

    /// Treats the offsets in remote storage as a gap before the first segment of a log that was just restarted.
    pub(crate) fn note_remote_gap(&mut self) {
        let (from, to) = (self.earliest_offset(), self.log_start_offset);
        self.pending_gaps = (from < to).then_some(PendingGaps { from, to });
    }

    /// Drops the gaps beyond the log's end after a truncation.
    pub(super) fn truncate_gaps(&mut self) {
        let end = self.log_end_offset;
        let rest = self.pending_gaps.filter(|gaps| gaps.from < end);
        self.pending_gaps = rest.map(|gaps| PendingGaps { to: gaps.to.min(end), ..gaps });
    }
}
