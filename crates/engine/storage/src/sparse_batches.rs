//! Remembers where a segment has *sparse* batches, which have lost some or all of their records to compaction.
//!
//! Some of those must not reach a consumer as they are. With this hint, all other reads are sent without a scan of their batch headers.
//! It is kept in memory only: a process sees every header when it writes the batch, or when it verifies the batch for its first reader.

use std::ops::Range;

use model::{BatchHeader, Offset};

use crate::offset_ranges::OffsetRanges;

/// The sparse batches among those that were seen. It may also include other batches.
#[derive(Clone, Debug, Default)]
pub(crate) struct SparseBatches {
    /// The offsets of the batches without records.
    empty: OffsetRanges,
    /// End offset of the last sparse batch.
    end: Offset,
}

impl SparseBatches {
    #[inline]
    pub(crate) fn note(&mut self, header: &BatchHeader) {
        if header.is_sparse() {
            self.end = self.end.max(header.next_offset());
            if header.records_count == 0 {
                self.empty.insert_or_widen(header.base_offset..header.next_offset());
            }
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.end = self.end.max(other.end);
        other.empty.iter().for_each(|range| self.empty.insert_or_widen(range));
    }

    /// Returns whether one of `batches` may be empty, or may be sparse at either end of the `readable` offsets.
    pub(crate) fn affect(&self, batches: &Range<Offset>, readable: &Range<Offset>) -> bool {
        batches.start < self.end
            && (batches.start < readable.start
                || readable.end <= batches.end.min(self.end)
                || self.empty.overlaps(batches))
    }
}
