//! The node's access to remote storage for lookups that wait.

use std::ops::Range;

use futures_util::future::BoxFuture;
use metadata::TopicImage;
use model::{ApiError, ErrorCode, LeaderEpoch, Millis, Offset};
use node::reader::RemoteTier;
use remote_store::{RemoteError, RemotePartition};
use replication::Partition;
use storage::TimestampOffset;
use storage::log::SegmentExtent;

use crate::{Tiering, id_of, key_of};

impl RemoteTier for Tiering {
    fn find_by_timestamp<'a>(
        &'a self,
        partition: &'a Partition,
        timestamp: i64,
        start: Offset,
    ) -> BoxFuture<'a, Result<Option<TimestampOffset>, String>> {
        Box::pin(
            async move { self.search(partition, timestamp, start).await.map_err(|error| error.to_string()) },
        )
    }

    fn remote_end<'a>(
        &'a self,
        partition: &'a Partition,
    ) -> BoxFuture<'a, Result<Option<(LeaderEpoch, Offset)>, ApiError>> {
        Box::pin(async move {
            let node = self.node.upgrade().ok_or(ErrorCode::BrokerNotAvailable)?;
            let replayed = self.catch_up(&node, &id_of(partition)).await?;
            let end = self.remote_state.with(key_of(partition), RemotePartition::newest_end);
            if self.position.is_still_valid(replayed) {
                Ok(end)
            } else {
                Err(ErrorCode::OffsetNotAvailable.into())
            }
        })
    }

    fn segments(&self, partition: &Partition, offsets: Range<Offset>) -> Option<Vec<SegmentExtent>> {
        let (_, epochs) = partition.local_start()?;
        let log = self.remote_state.log(key_of(partition), &epochs);
        log.holding(offsets.start)?;
        let pieces =
            log.pieces().iter().filter(|piece| piece.end > offsets.start && piece.start < offsets.end);
        let extents = pieces.map(|piece| SegmentExtent {
            end_offset: piece.end,
            size_bytes: piece.size_bytes(),
            last_written: Millis(piece.segment.max_timestamp),
        });
        Some(extents.collect())
    }

    fn check_can_enable<'a>(&'a self, topic: &'a TopicImage) -> BoxFuture<'a, Result<(), ApiError>> {
        Box::pin(async move {
            let node = self.node.upgrade().ok_or(ErrorCode::BrokerNotAvailable)?;
            self.check_no_segments_remain(&node, topic).await
        })
    }
}

impl Tiering {
    async fn search(
        &self,
        partition: &Partition,
        timestamp: i64,
        start: Offset,
    ) -> Result<Option<TimestampOffset>, RemoteError> {
        let epochs = partition.local_start().map_or_default(|(_, epochs)| epochs);
        let log = self.remote_state.log(key_of(partition), &epochs);
        if log.holding(start).is_none() {
            // An answer from the local log alone would make the reader skip earlier records.
            let unknown = RemoteError::Unavailable {
                action: "look up a timestamp in",
                object: partition.id().to_string(),
                reason: format!("its segments from offset {start} are not known yet"),
            };
            return Err(unknown);
        }
        self.store.find_by_timestamp(&id_of(partition), &log, timestamp, start).await
    }
}
