//! Appends transaction markers to the partitions that this broker leads.

use std::sync::Arc;

use model::{
    EndTxnMarker, ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, TopicPartition,
    TransactionMarker, Uuid,
};
use node::clock;
use node::topics::CONSUMER_OFFSETS;
use replication::{Partition, PartitionError};
use tokio::time::Instant;

use crate::Transactions;

/// The outcome of a producer's transaction, identical for all its partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionEnd {
    pub producer: (ProducerId, ProducerEpoch),
    pub marker: EndTxnMarker,
    /// Transaction version. From 2 on, the marker's producer epoch is higher than that of the transaction's
    /// records.
    pub transaction_version: i16,
}

/// A marker that is appended but not yet committed.
#[derive(Debug)]
pub struct AppendedMarker {
    partition: Arc<Partition>,
    /// The leader epoch in which the marker was appended, and the offset after it.
    end: (LeaderEpoch, Offset),
}

impl AppendedMarker {
    /// Waits until the marker is committed.
    ///
    /// # Errors
    /// The deadline passed, or this broker lost leadership.
    pub async fn committed(self, deadline: Instant) -> Result<(), ErrorCode> {
        let waited = self.partition.wait_while_leading(self.end, deadline).await;
        waited.map_err(|error| error.error_code())
    }
}

impl Transactions {
    /// Writes a transaction marker to one partition. In a partition of `__consumer_offsets`, the
    /// transaction's offset commits also take effect or are discarded. With `topic_id`, a topic of the same name but with another id
    /// counts as unknown.
    ///
    /// # Errors
    /// The codes that a transaction coordinator expects: UNKNOWN_TOPIC_OR_PARTITION or NOT_LEADER_OR_FOLLOWER
    /// if it should look up the leader again, INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED if it
    /// should not.
    pub fn append_marker(
        &self,
        id: &TopicPartition,
        topic_id: Option<Uuid>,
        end: TransactionEnd,
    ) -> Result<AppendedMarker, ErrorCode> {
        let topic = self.node.replicas.topic(&id.topic);
        let partition = topic.and_then(|topic| topic.partition(id.partition));
        let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if let Some(topic_id) = topic_id.filter(|topic_id| *topic_id != partition.topic_id()) {
            tracing::info!(partition = %id, %topic_id, "rejected a transaction marker for another topic of the same name");
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        // The log is the source's by now. The records that a local transaction had in it were aborted there, or were set aside.
        if topic_id.is_some()
            && self.node.image().mirror_topic(partition.topic_id()).is_some_and(|it| it.is_copying())
        {
            let end = (partition.leader().1, Offset::ZERO);
            return Ok(AppendedMarker { partition, end });
        }
        let mut leader_epoch = LeaderEpoch::NONE;
        let mut append = || {
            let TransactionEnd { producer, marker, transaction_version } = end;
            let appended = partition.append_marker(producer, marker, transaction_version, clock::now());
            let (epoch, end) = appended.map_err(|error| {
                if let PartitionError::Append(error) = &error {
                    let (producer_id, epoch) = producer;
                    tracing::info!(topic = %id.topic, partition = id.partition, %producer_id, %epoch, %error, "rejected a transaction marker");
                }
                error.error_code()
            })?;
            leader_epoch = epoch;
            Ok(end)
        };
        let end = if &*id.topic == CONSUMER_OFFSETS {
            let is_commit = end.marker.marker == TransactionMarker::Commit;
            let ended = self.groups.end_transaction(id.partition, end.producer, is_commit, append);
            ended.map_err(group_error)?
        } else {
            append()?
        };
        Ok(AppendedMarker { partition, end: (leader_epoch, end) })
    }
}

/// Maps group coordinator errors, which a transaction coordinator does not expect, to one that makes it
/// retry.
fn group_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::NotCoordinator => ErrorCode::NotLeaderOrFollower,
        other => other,
    }
}
