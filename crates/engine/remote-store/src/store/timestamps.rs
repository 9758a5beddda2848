//! Finding records by timestamp.

use model::{BatchHeader, Offset};
use storage::fs::serving::allow_blocking;
use storage::{TimestampOffset, first_record_at};
use supervisor::Task;

use super::RemoteStore;
use super::segment_reader::SegmentReader;
use crate::error::RemoteError;
use crate::remote_log::{Piece, RemoteLog};
use crate::select::{RequestedRange, Selected, select};
use crate::topic_id_partition::TopicIdPartition;

impl RemoteStore {
    /// Returns the first record at or after `from` whose timestamp is at least `timestamp`. To find the
    /// record with the largest timestamp, pass [`RemoteLog::max_timestamp`].
    ///
    /// # Errors
    /// `Missing`, `Damaged`, or the store is unavailable.
    pub async fn find_by_timestamp(
        &self,
        partition: &TopicIdPartition,
        log: &RemoteLog,
        timestamp: i64,
        from: Offset,
    ) -> Result<Option<TimestampOffset>, RemoteError> {
        self.check().await?;
        let may_have = |piece: &&Piece| {
            let segment = &piece.segment;
            piece.end > from && segment.max_timestamp >= timestamp && segment.size_bytes > 0
        };
        for piece in log.pieces().iter().filter(may_have) {
            if let Some(found) =
                self.find_in_piece(partition, piece, timestamp, from.max(piece.start)).await?
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    async fn find_in_piece(
        &self,
        partition: &TopicIdPartition,
        piece: &Piece,
        timestamp: i64,
        from: Offset,
    ) -> Result<Option<TimestampOffset>, RemoteError> {
        let reader = SegmentReader::new(&self.inner, partition, &piece.segment, &[], 1);
        let indexes = self.inner.indexes(partition, &piece.segment).wait().await?;
        let mut position = indexes.position_of_timestamp(timestamp).max(indexes.position_of(from));
        // One batch at a time.
        let wanted =
            RequestedRange { from, end: piece.end, segment_end: piece.segment.end_offset(), max_bytes: 0 };
        let mut needed = 1;
        while position < reader.size {
            let bytes = reader.read(position, needed, 0).await?;
            let damaged = |reason| reader.damaged(position, bytes.len(), reason);
            let range = match select(&bytes, reader.size - position, &wanted).map_err(damaged)? {
                Selected::Records { range, .. } => range,
                Selected::More { at, needed: more } => {
                    (position, needed) = (position + at as u64, more);
                    continue;
                }
                Selected::Nothing => break,
            };
            let (batch, end) = (bytes.slice(range.clone()), range.end);
            let header = BatchHeader::parse(&batch).map_err(|error| damaged(error.to_string()))?;
            if header.max_timestamp >= timestamp {
                // Use the blocking pool, since the batch may have to be decompressed.
                let search = allow_blocking(move || first_record_at(&header, &batch, from, timestamp));
                let found = Task::isolated("remote-timestamp-search").spawn_blocking(search).await;
                let found = found.unwrap_or_else(|error| Err(error.to_string())).map_err(damaged)?;
                if let Some((offset, timestamp)) = found {
                    let leader_epoch = header.partition_leader_epoch;
                    return Ok(Some(TimestampOffset { offset, timestamp, leader_epoch }));
                }
            }
            (position, needed) = (position + end as u64, 1);
        }
        Ok(None)
    }
}
