//! Tells legitimate offset gaps from lost records.

use model::Offset;

/// The offsets below which a log may lack batches, because compaction or a deletion has removed them. Later gaps are damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct GapLimits {
    /// Every later offset has a batch.
    pub(crate) gaps_below: Offset,
    /// A segment that begins after this offset begins exactly where the batches before it end, even if compaction has left gaps within
    /// segments. A gap between two segments is a *hole*.
    pub(crate) holes_below: Offset,
}

impl GapLimits {
    /// For a log of which nothing is known.
    pub(crate) const UNLIMITED: Self = Self { gaps_below: Offset(i64::MAX), holes_below: Offset(i64::MAX) };

    /// Also allows all gaps among the deleted records before `log_start_offset`.
    pub(crate) fn at_least(self, log_start_offset: Offset) -> Self {
        Self {
            gaps_below: self.gaps_below.max(log_start_offset),
            holes_below: self.holes_below.max(log_start_offset),
        }
    }

    /// Returns whether the batches before a segment at `base_offset` may end earlier.
    pub(crate) fn allows_hole_before(self, base_offset: Offset) -> bool {
        base_offset <= self.holes_below
    }
}
