//! Tracks which of a log's offset gaps the checkpoint does not cover yet. See [`Gaps`].

use model::Offset;

use super::Log;
use crate::gaps::Gaps;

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
