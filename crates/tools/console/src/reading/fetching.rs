//! Fetch requests without a session.

use std::collections::HashMap;

use client::{ClientError, Cluster};
use model::{BrokerId, ErrorCode, Uuid};
use protocol::Records;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};

use crate::offsets::READ_COMMITTED;

/// The brokers' error code does not say which permission is lacking.
const READ_DENIED: &str = "you are not authorized to read its records, which needs the Read permission";
/// The replica ID of a consumer.
const CONSUMER: i32 = -1;
const NO_EPOCH: i32 = -1;
/// Fetches of one position while its records are being downloaded. The broker holds each for `remote.fetch.max.wait.ms`.
const DOWNLOAD_FETCHES_MAX: usize = 6;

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
    // A broker that throttles the user responds without partitions.
    let mut data =
        PartitionData { error_code: ErrorCode::ThrottlingQuotaExceeded.code(), ..PartitionData::default() };
    let positions = [(wanted.clone(), NO_EPOCH)];
    for _ in 0..DOWNLOAD_FETCHES_MAX {
        let responses = fetch_many(cluster, leader, topic_id, &positions, max_wait_ms, bytes_max).await?;
        let Some(response) = responses.into_iter().next() else { break };
        data = response;
        if data.error_code != ErrorCode::OffsetNotAvailable.code() {
            break;
        }
    }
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
/// read from it, or −1. Waits up to `max_wait_ms` for the first record. A partition whose records have not arrived from remote
/// storage gets the error `OFFSET_NOT_AVAILABLE`.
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
    let mut partitions: Vec<_> = response.responses.into_iter().flat_map(|topic| topic.partitions).collect();
    // Only the throttle time distinguishes a pending or failed download from the end of the log.
    if response.throttle_time_ms > 0 {
        let offsets: HashMap<i32, i64> = wanted.iter().map(|(it, _)| (it.partition, it.offset)).collect();
        for data in partitions.iter_mut().filter(|data| data.error_code == 0) {
            let has_records = matches!(&data.records, Records::Bytes(bytes) if !bytes.is_empty());
            if !has_records
                && offsets.get(&data.partition_index).is_some_and(|it| *it < data.last_stable_offset)
            {
                data.error_code = ErrorCode::OffsetNotAvailable.code();
            }
        }
    }
    Ok(partitions)
}
