//! Requests offsets from a partition's leader.

use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch, Offset, TopicPartition};
use network::peer::PeerClient;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

const LIST_OFFSETS_VERSION: i16 = 8;
pub const EARLIEST: i64 = -2;
pub const EARLIEST_LOCAL: i64 = -4;

/// Returns the leader's log start offset, including records in remote storage.
///
/// # Errors
/// See [`offset`].
pub async fn earliest_offset(
    leader: &PeerClient,
    node_id: BrokerId,
    id: &TopicPartition,
) -> Result<Offset, ApiError> {
    let requested = ListOffsetsPartition {
        partition_index: id.partition,
        current_leader_epoch: LeaderEpoch::NONE.0,
        timestamp: EARLIEST,
        ..ListOffsetsPartition::default()
    };
    offset(leader, node_id, &id.topic, requested).await
}

/// # Errors
/// The leader returned an error or did not respond.
pub async fn offset(
    leader: &PeerClient,
    node_id: BrokerId,
    topic: &str,
    requested: ListOffsetsPartition,
) -> Result<Offset, ApiError> {
    let topic = ListOffsetsTopic { name: topic.into(), partitions: vec![requested], ..Default::default() };
    let request =
        ListOffsetsRequest { replica_id: node_id.0, topics: vec![topic], ..ListOffsetsRequest::default() };
    let answered = leader.send(LIST_OFFSETS_VERSION, &request).await;
    let answered = answered.map_err(|error| ApiError::new(ErrorCode::NetworkException, error.to_string()))?;
    let partition = answered.topics.into_iter().flat_map(|topic| topic.partitions).next();
    let partition = partition.ok_or(ErrorCode::UnknownServerError)?;
    match ErrorCode::from_code(partition.error_code) {
        ErrorCode::None => Ok(Offset(partition.offset)),
        error => Err(error.into()),
    }
}
