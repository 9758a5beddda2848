//! The offsets from which a gap is damage.

use model::Offset;

/// The offsets below which a log may lack batches, because compaction or a deletion has removed them. Later gaps are damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct GapLimits {
    /// Every offset from here on has a batch.
    pub(crate) contiguous_from: Offset,
    /// A segment that begins after this offset begins exactly where the batches before it end, even if compaction has left gaps within
    /// segments.
    pub(crate) segments_adjoin_from: Offset,
}

impl GapLimits {
    /// For a log of which nothing is known.
    pub(crate) const UNLIMITED: Self =
        Self { contiguous_from: Offset(i64::MAX), segments_adjoin_from: Offset(i64::MAX) };

    /// Also allows all gaps among the deleted records before `log_start_offset`.
    pub(crate) fn at_least(self, log_start_offset: Offset) -> Self {
        Self {
            contiguous_from: self.contiguous_from.max(log_start_offset),
            segments_adjoin_from: self.segments_adjoin_from.max(log_start_offset),
        }
    }

    /// Returns whether the batches before a segment at `base_offset` may end earlier.
    pub(crate) fn allows_hole_before(self, base_offset: Offset) -> bool {
        base_offset <= self.segments_adjoin_from
    }
}
