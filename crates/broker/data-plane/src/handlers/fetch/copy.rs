//! Serves a broker that repairs damaged records. Any replica responds, in any role, with records below its high watermark.
//!
//! CORRUPT_MESSAGE and OFFSET_OUT_OF_RANGE mean that this replica has no copy. After any other error it may have one. With those two,
//! `log_start_offset` is the next offset of which it may have a copy, or -1 if it cannot tell yet.

use bytes::Bytes;
use model::{ErrorCode, Offset, clamp};
use network::connection::Reply;
use network::file_work;
use node::clock;
use protocol::Records;
use protocol::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData};
use replication::{FetchIsolation, Partition, PartitionError, ReadRequest};
use security::acl::{CLUSTER_NAME, ResourceType};
use storage::log::StorageError;

use crate::Context;

/// Limit on a response, unless its first batch is larger. A broker sends one request at a time per log directory.
const BYTES_MAX: usize = 1 << 20;
const NO_LATER_OFFSET: Offset = Offset(i64::MAX);

pub(super) fn handle(context: Context, request: &FetchRequest) -> Reply {
    let refused = |code: ErrorCode| FetchResponse { error_code: code.code(), ..FetchResponse::default() };
    if !context.may(ResourceType::Cluster, CLUSTER_NAME) {
        return context.reply(&refused(ErrorCode::ClusterAuthorizationFailed));
    }
    let Some((topic, wanted)) =
        request.topics.first().and_then(|topic| Some((topic, topic.partitions.first()?)))
    else {
        return context.reply(&refused(ErrorCode::InvalidRequest));
    };
    let (topic_id, partition_index, offset) = (topic.topic_id, wanted.partition, Offset(wanted.fetch_offset));
    let max_bytes = clamp::limit(wanted.partition_max_bytes).min(BYTES_MAX);
    let found =
        context.node.replicas.topic_by_id(topic_id).and_then(|topic| topic.partition(partition_index));
    let Some(partition) = found else { return context.reply(&refused(ErrorCode::UnknownTopicId)) };
    context.reply_later(async move {
        let read = file_work::run(move || read(&partition, offset, max_bytes)).await;
        let empty = PartitionData {
            partition_index,
            records: Records::Bytes(Bytes::new()),
            ..PartitionData::default()
        };
        let data = match read {
            Ok(batches) => PartitionData { records: Records::Bytes(batches), ..empty },
            Err((code, next)) => PartitionData { error_code: code.code(), log_start_offset: next.0, ..empty },
        };
        let topic = FetchableTopicResponse { topic_id, partitions: vec![data], ..Default::default() };
        FetchResponse { responses: vec![topic], ..FetchResponse::default() }
    })
}

/// Returns the batches, or an error with the next offset that this replica may have.
fn read(partition: &Partition, offset: Offset, max_bytes: usize) -> Result<Bytes, (ErrorCode, Offset)> {
    // If the oldest segments were removed on all nodes, copying back those that happen to be open would leave holes between them.
    if !partition.check_files() {
        return Err((ErrorCode::KafkaStorageError, Offset::NONE));
    }
    let request =
        ReadRequest { isolation: FetchIsolation::HighWatermark, ..ReadRequest::by_leader(offset, max_bytes) };
    let read = partition.read_replica(request, clock::now()).map_err(|error| match error {
        PartitionError::Storage(StorageError::Damaged { damage, .. }) => {
            (ErrorCode::CorruptMessage, damage.to)
        }
        PartitionError::Storage(StorageError::Corrupt { .. }) => (ErrorCode::CorruptMessage, Offset::NONE),
        PartitionError::OffsetOutOfRange { log_start_offset, .. } => (
            ErrorCode::OffsetOutOfRange,
            if offset < log_start_offset { log_start_offset } else { NO_LATER_OFFSET },
        ),
        error => (error.error_code(), Offset::NONE),
    })?;
    let Some(slice) = read.slice else {
        let is_uncommitted = (read.high_watermark..read.log_end_offset).contains(&offset);
        let next = if offset == read.log_end_offset { NO_LATER_OFFSET } else { Offset::NONE };
        return Err((
            if is_uncommitted { ErrorCode::OffsetNotAvailable } else { ErrorCode::OffsetOutOfRange },
            next,
        ));
    };
    let mut batches = Vec::new();
    slice.read_unmapped_to(&mut batches).map_err(|_| (ErrorCode::KafkaStorageError, Offset::NONE))?;
    Ok(batches.into())
}
