//! Reads records by offset.

use std::sync::Arc;

use model::clamp;

use super::segment_reader::SegmentReader;
use super::{Inner, ReadRequest, RemoteRead, RemoteStore};
use crate::cache::Found;
use crate::error::RemoteError;
use crate::indexes::{INTERVAL_BYTES, SegmentIndexes};
use crate::remote_log::{Piece, RemoteLog};
use crate::segment::RemoteSegment;
use crate::select::{RequestedRange, Selected, select};
use crate::topic_id_partition::TopicIdPartition;

impl RemoteStore {
    /// Reads whole batches of one segment, starting with the one that holds the requested offset. If there
    /// are none at or after it, returns no records and the log's end offset.
    ///
    /// # Errors
    /// `OffsetOutOfRange` if the offset is outside the log; its end offset is in range. `Missing`, `Damaged`,
    /// or the store is unavailable.
    pub async fn read(
        &self,
        partition: &TopicIdPartition,
        log: &RemoteLog,
        request: ReadRequest,
    ) -> Result<RemoteRead, RemoteError> {
        let (start, end) = (log.start_offset().unwrap_or_default(), log.end_offset().unwrap_or_default());
        let nothing = RemoteRead { next_offset: end, ..RemoteRead::default() };
        if request.from == end {
            return Ok(nothing);
        }
        let first = log.index_of(request.from);
        let first = first.ok_or(RemoteError::OffsetOutOfRange { offset: request.from, start, end })?;
        self.check().await?;
        let mut left = log.pieces().get(first..).unwrap_or_default();
        while let Some((piece, following)) = left.split_first() {
            // Compaction before the topic was tiered may have left a segment with no records from this offset
            // on.
            if piece.segment.size_bytes > 0
                && let Some(mut read) = self.read_piece(partition, piece, following, request).await?
            {
                if request.with_aborted {
                    self.inner.find_aborted(partition, following, request.from, &mut read).await?;
                }
                return Ok(read);
            }
            left = following;
        }
        Ok(nothing)
    }

    async fn read_piece(
        &self,
        partition: &TopicIdPartition,
        piece: &Piece,
        following: &[Piece],
        request: ReadRequest,
    ) -> Result<Option<RemoteRead>, RemoteError> {
        // Start all loads that are certain to be needed before awaiting any.
        if request.with_aborted {
            self.inner.prefetch_aborted(partition, following);
        }
        let ahead = request.read_ahead_among.map_or(0, |readers| self.inner.read_ahead_chunks(readers));
        if ahead == 0 {
            return self.inner.read_exactly(partition, piece, request).await;
        }
        let mut reader = SegmentReader::new(&self.inner, partition, &piece.segment, following, ahead);
        // A reader that starts at the first record needs the index for its second read.
        let indexes = self.inner.indexes(partition, &piece.segment);
        let from = request.from.max(piece.start);
        let mut position = 0;
        if from > piece.segment.start_offset {
            if matches!(indexes, Found::Loading(_)) {
                reader.guess(from);
            }
            position = indexes.wait().await?.position_of(from);
        }
        let wanted = RequestedRange {
            from,
            end: piece.end,
            segment_end: piece.segment.end_offset(),
            max_bytes: request.max_bytes,
        };
        // The index may point up to this many bytes before the offset.
        let before = clamp::size(INTERVAL_BYTES);
        let bytes_max = request.max_bytes.saturating_add(before);
        let (start, mut needed) = (position, 1);
        while position < reader.size {
            let bytes = reader.read(position, needed, bytes_max).await?;
            let selected = select(&bytes, reader.size - position, &wanted);
            match selected.map_err(|reason| reader.damaged(position, bytes.len(), reason))? {
                Selected::Records { range, next_offset } => {
                    reader.release(start..position + range.end as u64);
                    let mut read =
                        RemoteRead { records: bytes.slice(range), next_offset, ..RemoteRead::default() };
                    if request.with_aborted && !piece.segment.is_txn_index_empty {
                        let indexes = self.inner.indexes(partition, &piece.segment).wait().await?;
                        super::aborted::add(&indexes.aborted, piece, from, &mut read);
                    }
                    return Ok(Some(read));
                }
                Selected::More { at, needed: more } => (position, needed) = (position + at as u64, more),
                Selected::Nothing => break,
            }
        }
        Ok(None)
    }
}

impl Inner {
    /// Returns a segment's cached indexes for lookups, without the log state.
    pub(super) fn indexes(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        segment: &Arc<RemoteSegment>,
    ) -> Found<Arc<SegmentIndexes>> {
        self.indexes.get_or_load(&segment.id, || {
            let (inner, partition, segment) = (Arc::clone(self), partition.clone(), Arc::clone(segment));
            async move {
                let indexes = inner.load_indexes(&partition, &segment).await?.for_lookup();
                let bytes = indexes.memory_bytes();
                Ok((Arc::new(indexes), bytes))
            }
        })
    }
}
