//! Tracks which of a log's offset gaps are legitimate, and which of them the checkpoint does not cover yet. See [`Gaps`].
//!
//! A gap between two segments is a *hole*. Compaction keeps the last batch of a segment, and a new segment begins at the log end offset. So
//! even a compacted log normally has no hole, and a lost segment is noticed.

use model::Offset;

use super::Log;
use crate::gap_limits::GapLimits;
use crate::gaps::Gaps;
use crate::recovery::Opening;

impl Log {
    /// Returns the offset from which a gap is damage.
    pub(crate) fn gaps_below(&self) -> Offset {
        self.gaps
            .map_or(self.log_start_offset, |gaps| gaps.to)
            .max(self.log_start_offset)
            .max(self.gaps_below)
    }

    /// Declares gaps below `end` legitimate. `ManagedLog::store_recovery_point` must make that durable before the files get one.
    pub(crate) fn allow_gaps(&mut self, end: Offset) {
        self.gaps_below = self.gaps_below.max(end);
    }

    pub(crate) fn gap_limits(&self) -> GapLimits {
        let gaps_below = self.gaps_below();
        GapLimits { gaps_below, holes_below: self.holes_below.min(gaps_below) }
            .at_least(self.log_start_offset)
    }

    /// Like [`Self::allow_gaps`], for holes too.
    pub(crate) fn allow_holes(&mut self, end: Offset) {
        self.allow_gaps(end);
        self.holes_below = self.holes_below.max(end);
    }

    /// Accepts those holes of a recovered log that its summary cannot know of.
    pub(super) fn accept_unrecorded_holes(&mut self, Opening { origin, summary, .. }: Opening) {
        // The segments of a copy may be newer than its summary.
        let is_recorded = !origin.is_copy() && summary.is_some_and(|it| it.holes_below.is_some());
        let from = match self.gaps {
            Some(gaps) if is_recorded => gaps.from,
            None if is_recorded => return,
            // Reading the end of every segment is slow, and `gaps_below` protects all that is appended to such a log.
            _ if !self.config.cleanup_policy.compact => {
                self.holes_below = self.gaps_below();
                return;
            }
            _ => self.log_start_offset,
        };
        let (to, segments) = (self.gaps_below(), self.stored.as_ref().map_or(&[][..], |it| &it.segments));
        let last_hole = segments.array_windows().rev().find(|[segment, next]| {
            let end = next.base_offset;
            from < end && end <= to && segment.end_before(end).ok() != Some(end)
        });
        self.holes_below = self.holes_below.max(last_hole.map_or(Offset(0), |[_, next]| next.base_offset));
    }

    /// Returns whether the log has gaps above the recovery point in the checkpoint.
    pub(crate) fn has_gaps(&self) -> bool {
        self.gaps.is_some()
    }

    /// Returns the recovery point that must be checkpointed to make all synced records durable, or `None` if
    /// no checkpoint is needed.
    pub(crate) fn checkpoint_for_gaps(&self) -> Option<Offset> {
        let gaps = self.gaps.filter(|gaps| gaps.from < self.recovery_point)?;
        Some(gaps.to.min(self.recovery_point))
    }

    /// Records that the result of `checkpoint_for_gaps` was checkpointed. The log must not have been
    /// truncated since.
    pub(crate) fn mark_gaps_checkpointed(&mut self, up_to: Offset) {
        self.allow_gaps(up_to);
        let rest = self.gaps.filter(|gaps| up_to < gaps.to);
        self.gaps = rest.map(|gaps| Gaps { from: gaps.from.max(up_to), ..gaps });
    }

    /// Treats the offsets in remote storage as a gap before the first segment of a log that was just restarted.
    pub(crate) fn note_remote_gap(&mut self) {
        let (from, to) = (self.earliest_offset(), self.log_start_offset);
        self.gaps = (from < to).then_some(Gaps { from, to });
    }

    /// Drops the gaps beyond the log's end after a truncation.
    pub(super) fn truncate_gaps(&mut self) {
        let end = self.log_end_offset;
        let rest = self.gaps.filter(|gaps| gaps.from < end);
        self.gaps = rest.map(|gaps| Gaps { to: gaps.to.min(end), ..gaps });
    }
}
