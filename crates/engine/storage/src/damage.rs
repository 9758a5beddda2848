//! A range of a segment that does not hold the batches that were written to it.

use std::ops::Range;

use model::Offset;

use crate::epoch_cache::LeaderEpochCache;

/// Damaged batches of one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub from: Offset,
    /// Exclusive.
    pub to: Offset,
    pub reason: String,
    /// A repair has found no intact copy, so readers should not retry.
    pub has_no_copy: bool,
    /// The base offset of the segment.
    pub segment: Offset,
    pub(crate) positions: Range<u64>,
}

impl Damage {
    /// Describes batches that should be at `position`, where the segment has other ones or ends.
    pub(crate) fn missing(
        segment: Offset,
        Range { start: from, end: to }: Range<Offset>,
        position: u64,
    ) -> Self {
        Self {
            from,
            to,
            reason: "the batches are missing".to_owned(),
            has_no_copy: false,
            segment,
            positions: position..position,
        }
    }
}

/// A part of a segment to verify, and what it must hold. It ends with its positions or its offsets, whichever is first.
#[derive(Clone, Debug)]
pub struct Extent {
    pub(crate) segment: Offset,
    pub(crate) positions: Range<u64>,
    pub(crate) offsets: Range<Offset>,
    /// A gap that ends after this offset is damage.
    pub(crate) gaps_below: Offset,
    /// It is known to have had a batch that ends here or later.
    pub(crate) indexed_end: Offset,
    /// The log's leader epochs, or none. They are compared from `gaps_below` on: earlier batches may be of another program.
    pub(crate) epochs: LeaderEpochCache,
    /// The number of the log's truncations so far.
    pub(crate) truncations: u64,
}

impl Extent {
    /// Describes the first `bytes` of a segment.
    pub(crate) fn of_segment(offsets: Range<Offset>, bytes: u64, gaps_below: Offset) -> Self {
        Self {
            segment: offsets.start,
            positions: 0..bytes,
            indexed_end: offsets.start,
            offsets,
            gaps_below,
            epochs: LeaderEpochCache::default(),
            truncations: 0,
        }
    }

    #[must_use]
    pub fn offsets(&self) -> &Range<Offset> {
        &self.offsets
    }
}
