//! A byte range of a segment, with the offsets and leader epochs that its batches must have.

use std::ops::Range;

use model::{BatchHeader, Offset};

use crate::batch_cursor::BatchCursor;
use crate::epoch_cache::LeaderEpochCache;
use crate::gaps::{GapLimits, OffsetCheck};

/// A part of a segment to verify, and what it must hold. Verification stops at the end of `positions` or of `offsets`,
/// whichever it reaches first.
#[derive(Clone, Debug)]
pub struct Extent {
    pub(crate) segment: Offset,
    pub(crate) positions: Range<u64>,
    pub(crate) offsets: Range<Offset>,
    /// For a read, the offsets from the requested one up to the reader's upper bound. Otherwise the same as `offsets`.
    pub(crate) readable: Range<Offset>,
    /// A gap that ends after this offset is damage.
    pub(crate) contiguous_from: Offset,
    /// The offset that the batches must reach, even in a compacted log. If it is 200 and the last batch ends at 180,
    /// offsets 180 to 199 are lost.
    pub(crate) known_end: Offset,
    /// Set if the segment may have a gap index.
    pub(crate) offset_check: Option<OffsetCheck>,
    /// The log's leader epochs, or none.
    pub(crate) epochs: LeaderEpochCache,
    /// The end of the offsets that `epochs` describes.
    pub(crate) epochs_below: Offset,
    /// The number of the log's truncations so far.
    pub(crate) truncations: u64,
}

impl Extent {
    /// Describes a whole segment of `bytes`.
    pub(crate) fn of_segment(offsets: Range<Offset>, bytes: u64, limits: GapLimits) -> Self {
        Self {
            segment: offsets.start,
            positions: 0..bytes,
            known_end: if limits.allows_hole_before(offsets.end) { offsets.start } else { offsets.end },
            readable: offsets.clone(),
            offsets,
            contiguous_from: limits.contiguous_from,
            epochs: LeaderEpochCache::default(),
            epochs_below: Offset(i64::MAX),
            offset_check: None,
            truncations: 0,
        }
    }

    /// Returns the cursor after a batch that ends at `next`.
    pub(crate) fn cursor_at(&self, next: Offset) -> BatchCursor {
        BatchCursor::within(next..self.offsets.end).contiguous_from(self.contiguous_from)
    }

    /// Fails if the gap index has another base offset for the batch at `position`.
    pub(crate) fn check_base_offset(&self, position: u64, header: &BatchHeader) -> Result<(), String> {
        self.offset_check.as_ref().map_or(Ok(()), |it| it.check(position, header))
    }

    #[must_use]
    pub fn offsets(&self) -> &Range<Offset> {
        &self.offsets
    }
}
