//! Restarts a follower's log at the leader's local log start offset, when the earlier records are only in
//! remote storage.
//!
//! ```text
//! fetch ─▶ OFFSET_MOVED_TO_TIERED_STORAGE ─▶ get the leader's local log start offset
//!       ─▶ find the remote segment before it ─▶ load its leader epochs and producer state
//!       ─▶ restart the log there ─▶ fetch
//! ```

use std::sync::Arc;
use std::time::Duration;

use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch, Offset};
use network::peer::PeerClient;
use node::leader_offsets::{EARLIEST, EARLIEST_LOCAL, offset};
use node::{Node, clock};
use protocol::messages::list_offsets::ListOffsetsPartition;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use remote_store::{RemoteError, RemoteSegment, SegmentState};
use replication::Partition;
use storage::epoch_cache::LeaderEpochCache;
use storage::log::TieredStart;
use storage::producer_state::ProducerState;
use supervisor::Task;

use crate::failure::Failure;
use crate::{Tiering, id_of, key_of};

const EPOCH_VERSION: i16 = 4;
/// Delay before a retry. The replica's fetches keep failing meanwhile.
const RETRY_DELAY: Duration = Duration::from_secs(1);

impl Tiering {
    /// Restarts the replica's log after the remote segments, unless that is already in progress.
    pub(super) fn begin_replica(self: &Arc<Self>, partition: &Arc<Partition>) {
        let key = key_of(partition);
        let Some(node) = self.node.upgrade() else { return };
        if !self.beginning.lock().insert(key) {
            return;
        }
        let (this, partition, shutdown) = (Arc::clone(self), Arc::clone(partition), node.shutdown.clone());
        // The replica's next fetch starts the task again.
        let task = Task::restarted("tiering-replica-start");
        task.spawn(async move {
            let begun = shutdown.run_until_cancelled(task.catch_async(this.begin(&node, &partition))).await.flatten();
            if let Some(Err(error)) = &begun {
                tracing::warn!(partition = %partition.id(), %error, "failed to start a replica after the remote segments; will retry");
}
if !matches!(begun, Some(Ok(()))) {
                shutdown.run_until_cancelled(tokio::time::sleep(RETRY_DELAY)).await;
            }
            this.beginning.lock().remove(&key);
        });
    }

    async fn begin(&self, node: &Arc<Node>, partition: &Arc<Partition>) -> Result<(), Failure> {
        let Some((leader, epoch)) = partition.followed_leader() else { return Ok(()) };
        let start = self.start_of_leader(node, partition, (leader, epoch)).await?;
        let partition = Arc::clone(partition);
        let begin = move || partition.restart_after_remote_log(epoch, start, clock::now());
        Ok(network::file_work::run(begin).await?)
    }

    /// Returns all that a follower needs to start where the leader's local log does.
    pub(super) async fn start_of_leader(
        &self,
        node: &Node,
        partition: &Partition,
        (leader, epoch): (BrokerId, LeaderEpoch),
    ) -> Result<TieredStart, Failure> {
        let id = id_of(partition);
        self.catch_up(node, &id).await?;
        let ask = LeaderClient { tiering: self, node, partition, leader, epoch };
        let log_start_offset = ask.offset(EARLIEST).await?;
        let local = ask.offset(EARLIEST_LOCAL).await?;
        let (at, epochs, producers) = match ask.segment_before(local).await? {
            Some(segment) => {
                let state = self.store.log_state(&id, &segment).await?;
                let mut epochs = LeaderEpochCache::default();
                for entry in &state.leader_epochs {
                    epochs.assign(entry.epoch, entry.start_offset);
                }
                // The state is as of the segment's end, which may be after the leader's local log start
                // offset.
                (segment.end_offset(), epochs, producers(&segment, &state.producer_snapshot)?)
            }
            // The leader's log is entirely local again, so there is no earlier state.
            None if local <= log_start_offset => {
                (local, LeaderEpochCache::default(), ProducerState::default())
            }
            None => {
                let message = format!("no known remote segment ends at or contains offset {local}");
                return Err(ApiError::new(ErrorCode::OffsetNotAvailable, message).into());
            }
        };
        Ok(TieredStart { local_log_start_offset: at, log_start_offset, epochs, producers })
    }
}

/// Decodes a segment's producer snapshot. A segment without one yields empty state.
pub(super) fn producers(segment: &RemoteSegment, snapshot: &[u8]) -> Result<ProducerState, RemoteError> {
    if snapshot.is_empty() {
        return Ok(ProducerState::default());
    }
    ProducerState::decode(snapshot).map_err(|error| RemoteError::Damaged {
        object: format!("producer snapshot of the segment at {}", segment.start_offset),
        reason: error.to_string(),
    })
}

/// Sends requests to the partition's leader.
struct LeaderClient<'a> {
    tiering: &'a Tiering,
    node: &'a Node,
    partition: &'a Partition,
    leader: BrokerId,
    epoch: LeaderEpoch,
}

impl LeaderClient<'_> {
    fn client(&self) -> Result<Arc<PeerClient>, ApiError> {
        let client = self.tiering.position.leader(&self.node.image(), self.leader);
        client.ok_or_else(|| ErrorCode::LeaderNotAvailable.into())
    }

    async fn offset(&self, timestamp: i64) -> Result<Offset, ApiError> {
        let requested = ListOffsetsPartition {
            partition_index: self.partition.id().partition,
            current_leader_epoch: self.epoch.0,
            timestamp,
            ..ListOffsetsPartition::default()
        };
        let leader = self.client()?;
        offset(&leader, self.node.node_id, &self.partition.id().topic, requested).await
    }

    /// Returns the remote segment that holds the record before `at`, if the whole segment is part of the
    /// leader's history.
    async fn segment_before(&self, at: Offset) -> Result<Option<Arc<RemoteSegment>>, ApiError> {
        let last = Offset(at.0 - 1);
        let epoch_of = |segment: &RemoteSegment| {
            segment.leader_epochs.last().map_or(LeaderEpoch::NONE, |epoch| epoch.epoch)
        };
        let mut segments =
            self.tiering.remote_state.with(key_of(self.partition), |remote_state| remote_state.segments());
        segments.retain(|segment| {
            segment.state == SegmentState::CopyFinished
                && segment.start_offset <= last
                && segment.last_offset >= last
        });
        segments.sort_by_key(|segment| std::cmp::Reverse(epoch_of(segment)));
        for segment in segments {
            let epoch = epoch_of(&segment);
            // If the leader has this epoch and it extends to the segment's end, the histories match up to
            // there.
            if self.end_of_epoch(epoch).await? >= (epoch, segment.end_offset()) {
                return Ok(Some(segment));
            }
        }
        Ok(None)
    }

    /// Returns the leader's largest epoch at or below `epoch`, and its end offset.
    async fn end_of_epoch(&self, epoch: LeaderEpoch) -> Result<(LeaderEpoch, Offset), ApiError> {
        let id = self.partition.id();
        let requested = OffsetForLeaderPartition {
            partition: id.partition,
            current_leader_epoch: self.epoch.0,
            leader_epoch: epoch.0,
            ..OffsetForLeaderPartition::default()
        };
        let topic = OffsetForLeaderTopic {
            topic: (&*id.topic).into(),
            partitions: vec![requested],
            ..OffsetForLeaderTopic::default()
        };
        let request = OffsetForLeaderEpochRequest {
            replica_id: self.node.node_id.0,
            topics: vec![topic],
            ..OffsetForLeaderEpochRequest::default()
        };
        let answered = self.client()?.send(EPOCH_VERSION, &request).await;
        let answered =
            answered.map_err(|error| ApiError::new(ErrorCode::NetworkException, error.to_string()))?;
        let partition = answered.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let partition = partition.ok_or(ErrorCode::UnknownServerError)?;
        match ErrorCode::from_code(partition.error_code) {
            ErrorCode::None => Ok((LeaderEpoch(partition.leader_epoch), Offset(partition.end_offset))),
            error => Err(error.into()),
        }
    }
}
