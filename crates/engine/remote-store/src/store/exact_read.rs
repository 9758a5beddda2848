//! Reads without read-ahead, for readers that are too many or too slow for the chunk cache.
//!
//! A read downloads the batches between two index entries and returns them all, so the next read begins at an entry and no
//! byte is downloaded twice. Only a part of each segment's index stays cached, because the whole indexes of many readers
//! would evict each other.

use std::ops::Range;
use std::sync::Arc;

use model::Offset;
use storage::AbortedTxn;

use super::segment_reader::SegmentReader;
use super::{Inner, ReadRequest, RemoteRead};
use crate::cache::Found;
use crate::error::RemoteError;
use crate::indexes::SegmentIndexes;
use crate::remote_log::Piece;
use crate::segment::RemoteSegment;
use crate::select::{RequestedRange, Selected, select};
use crate::topic_id_partition::TopicIdPartition;

/// Average number of a segment's bytes that one part of its index covers.
const PART_BYTES: u32 = 8 << 20;
/// Approximate size of a cache entry, excluding its lists.
const ENTRY_BYTES: usize = 256;

/// The part of a segment's indexes that covers a range of offsets.
#[derive(Debug)]
pub(super) struct IndexPart {
    /// Offsets and positions at which a batch begins or the segment ends, ascending. They enclose the range.
    boundaries: Vec<(Offset, u64)>,
    aborted: Vec<AbortedTxn>,
}

impl IndexPart {
    fn new(indexes: &SegmentIndexes, segment: &RemoteSegment, offsets: Range<Offset>) -> Self {
        let start = segment.start_offset;
        let mut all = vec![(start, 0)];
        for entry in indexes.entries.iter().skip(1) {
            all.push((Offset(start.0 + i64::from(entry.relative_offset)), entry.position.into()));
        }
        all.push((segment.end_offset(), segment.size_bytes.into()));
        let first = all.partition_point(|(offset, _)| *offset <= offsets.start).saturating_sub(1);
        let last = all.partition_point(|(offset, _)| *offset < offsets.end);
        let boundaries: Vec<_> = all.iter().take(last + 1).skip(first).copied().collect();
        let end = boundaries.last().map_or(offsets.end, |(offset, _)| *offset);
        let mut aborted = Vec::new();
        for it in indexes.aborted.iter().filter(|it| it.last_offset >= offsets.start) {
            // This entry proves that no later one concerns the range.
            let is_last = it.last_stable_offset >= end;
            if is_last || it.first_offset < end {
                aborted.push(*it);
            }
            if is_last {
                break;
            }
        }
        Self { boundaries, aborted }
    }

    /// Returns the positions from the boundary at or before `from` to a later one, within `max_bytes` if possible, and the
    /// later one's offset.
    fn locate(&self, from: Offset, max_bytes: usize) -> Option<(Range<u64>, Offset)> {
        let (before, after) = self.boundaries.split_at(self.boundaries.partition_point(|it| it.0 <= from));
        let (_, start) = *before.last()?;
        let fitting = after.partition_point(|(_, end)| end.saturating_sub(start) <= max_bytes as u64);
        let (end_offset, end) = *after.get(fitting.saturating_sub(1))?;
        Some((start..end, end_offset))
    }
}

impl Inner {
    pub(super) async fn read_exactly(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        piece: &Piece,
        request: ReadRequest,
    ) -> Result<Option<RemoteRead>, RemoteError> {
        let reader = SegmentReader::new(self, partition, &piece.segment, &[], 0);
        let (mut from, segment_end) = (request.from.max(piece.start), piece.segment.end_offset());
        while from < piece.end {
            let part = self.index_part(partition, &piece.segment, from).wait().await?;
            let Some((positions, end_offset)) = part.locate(from, request.max_bytes) else { break };
            let bytes = reader.read_range(positions.clone()).await?;
            let wanted = RequestedRange { from, end: piece.end, segment_end, max_bytes: usize::MAX };
            let damaged = |reason| reader.damaged(positions.start, bytes.len(), reason);
            if let Selected::Records { range, next_offset } =
                select(&bytes, bytes.len() as u64, &wanted).map_err(damaged)?
            {
                reader.release(positions);
                let mut read =
                    RemoteRead { records: bytes.slice(range), next_offset, ..RemoteRead::default() };
                if request.with_aborted {
                    super::aborted::add(&part.aborted, piece, from, &mut read);
                }
                return Ok(Some(read));
            }
            // Compaction has left a gap here.
            from = end_offset;
        }
        Ok(None)
    }

    /// Returns the part of the segment's indexes that covers `offset`.
    fn index_part(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        segment: &Arc<RemoteSegment>,
        offset: Offset,
    ) -> Found<Arc<IndexPart>> {
        let parts = i64::from(segment.size_bytes / PART_BYTES + 1);
        let len = (segment.end_offset().0 - segment.start_offset.0) / parts + 1;
        let start = Offset(offset.0 - (offset.0 - segment.start_offset.0) % len);
        self.index_parts.get_or_load(&(segment.id, start), || {
            let (indexes, segment) = (self.indexes(partition, segment), Arc::clone(segment));
            async move {
                let offsets = start..Offset(start.0.saturating_add(len));
                let part = IndexPart::new(&*indexes.wait().await?, &segment, offsets);
                let bytes = ENTRY_BYTES + size_of_val(&*part.boundaries) + size_of_val(&*part.aborted);
                Ok((Arc::new(part), bytes))
            }
        })
    }
}
