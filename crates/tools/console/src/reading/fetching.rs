//! Fetch requests without a session.

use client::{ClientError, Cluster};
use model::{BrokerId, ErrorCode, Uuid};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};

use crate::offsets::READ_COMMITTED;

/// The brokers' error code does not say which permission is lacking.
const READ_DENIED: &str = "you are not authorized to read its records, which needs the Read permission";
/// The replica ID of a consumer.
const CONSUMER: i32 = -1;
const NO_EPOCH: i32 = -1;

/// A partition and the offset to read from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct FetchPosition {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
}

/// Fetches committed records from one partition. Waits up to `max_wait_ms` for the first record.
pub(crate) async fn fetch(
    cluster: &Cluster,
    leader: BrokerId,
    topic_id: Uuid,
    wanted: &FetchPosition,
    max_wait_ms: i32,
    bytes_max: i32,
) -> Result<PartitionData, ClientError> {
    let answers =
        fetch_many(cluster, leader, topic_id, &[(wanted.clone(), NO_EPOCH)], max_wait_ms, bytes_max).await?;
    // A broker that throttles the user responds without partitions.
    let throttled = || PartitionData {
        error_code: ErrorCode::ThrottlingQuotaExceeded.code(),
        ..PartitionData::default()
    };
    let data = answers.into_iter().next().unwrap_or_else(throttled);
    let code = ErrorCode::from_code(data.error_code);
    if code.is_error() {
        let FetchPosition { topic, partition, offset } = wanted;
        return Err(ClientError::Refused {
            code,
            message: (code == ErrorCode::TopicAuthorizationFailed).then(|| READ_DENIED.to_owned()),
            what: format!("reading {topic}-{partition} at offset {offset}"),
        });
    }
    Ok(data)
}

/// Fetches committed records from several partitions of one topic, each with the leader epoch of the last record that was
/// read from it, or −1. Waits up to `max_wait_ms` for the first record.
pub(crate) async fn fetch_many(
    cluster: &Cluster,
    leader: BrokerId,
    topic_id: Uuid,
    wanted: &[(FetchPosition, i32)],
    max_wait_ms: i32,
    bytes_max: i32,
) -> Result<Vec<PartitionData>, ClientError> {
    let Some((first, _)) = wanted.first() else { return Ok(Vec::new()) };
    let partitions = wanted.iter().map(|(wanted, last_epoch)| FetchPartition {
        partition: wanted.partition,
        fetch_offset: wanted.offset,
        last_fetched_epoch: *last_epoch,
        partition_max_bytes: bytes_max,
        ..FetchPartition::default()
    });
    let topic = FetchTopic {
        topic: (&*first.topic).into(),
        topic_id,
        partitions: partitions.collect(),
        ..FetchTopic::default()
    };
    let request = FetchRequest {
        replica_id: CONSUMER,
        max_wait_ms,
        min_bytes: 1,
        max_bytes: bytes_max,
        isolation_level: READ_COMMITTED,
        // No fetch session.
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    let response = cluster.send_to(leader, &request).await?;
    let code = ErrorCode::from_code(response.error_code);
    if code.is_error() {
        return Err(ClientError::Refused { code, message: None, what: format!("reading {}", first.topic) });
    }
    Ok(response.responses.into_iter().flat_map(|topic| topic.partitions).collect())
}
