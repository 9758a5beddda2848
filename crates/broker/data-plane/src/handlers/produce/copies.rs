//! Appends copies of another cluster's batches (`ottla import`), preserving their offsets, producer ids and
//! control batches.
//!
//! A client requests this with an Ottla tagged field on each partition. It can then write batches that no
//! producer could, under any producer's identity. So it needs Alter on the cluster, which already lets it
//! grant itself every other permission. ClusterAction is not used, because that is meant for brokers and no
//! person should have it.

use std::sync::Arc;

use bytes::Bytes;
use model::{ErrorCode, Offset};
use node::clock;
use node::context::RequestContext;
use protocol::messages::produce::{PartitionProduceData, PartitionProduceResponse, ProduceRequest};
use protocol::tags;
use replication::{Partition, PartitionError};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use storage::log::{AppendError, CopiedBatches};

use super::ACKS_ALL;
use super::appender::{Appended, Condition};
use super::errors::{failed, not_appended};

/// Returns whether the request contains copies.
pub(super) fn are_in(request: &ProduceRequest) -> bool {
    partitions(request).any(|data| data.unknown_tags.has(tags::COPIES))
}

/// Checks that the client may import, and that the request contains nothing but copies.
pub(super) fn check_import(context: &RequestContext, request: &ProduceRequest) -> Result<(), ErrorCode> {
    if !context.may_also(Operation::Alter, ResourceType::Cluster, CLUSTER_NAME) {
        return Err(ErrorCode::ClusterAuthorizationFailed);
    }
    let are_all_copies = partitions(request).all(|data| log_start_offset(data).is_some());
    let is_sound = are_all_copies && request.acks == ACKS_ALL && request.transactional_id.is_none();
    if is_sound { Ok(()) } else { Err(ErrorCode::InvalidRequest) }
}

fn partitions(request: &ProduceRequest) -> impl Iterator<Item = &PartitionProduceData> {
    request.topic_data.iter().flat_map(|topic| &topic.partition_data)
}

/// Returns the source log's start offset, or `None` for a producer's ordinary records.
pub(super) fn log_start_offset(data: &PartitionProduceData) -> Option<Offset> {
    data.unknown_tags.read(tags::COPIES)
}

pub(super) fn append(
    partition: &Arc<Partition>,
    index: i32,
    batches: Bytes,
    log_start_offset: Offset,
) -> Result<Appended, PartitionProduceResponse> {
    let now = clock::now();
    let copies =
        CopiedBatches::check(batches, log_start_offset).map_err(|invalid| PartitionProduceResponse {
            error_message: Some(invalid.to_string().into()),
            ..failed(index, ErrorCode::CorruptMessage)
        })?;
    let info = partition.append_copies(&copies, now).map_err(|error| {
        let response = not_appended(partition, index, &error, now);
        let PartitionError::Append(AppendError::OffsetTaken { log_end_offset, .. }) = error else {
            return response;
        };
        with_end(
            PartitionProduceResponse { error_message: Some(error.to_string().into()), ..response },
            log_end_offset,
        )
    })?;
    partition.counters.messages_in.add(copies.records());
    partition.counters.bytes_in.add(copies.size_bytes() as u64);
    let end = Offset(info.last_offset.0 + 1);
    let response = PartitionProduceResponse {
        index,
        base_offset: info.base_offset.0,
        log_start_offset: info.log_start_offset.0,
        ..PartitionProduceResponse::default()
    };
    Ok(Appended {
        response: with_end(response, end),
        leader_epoch: info.leader_epoch,
        end,
        condition: Condition::None,
    })
}

fn with_end(mut response: PartitionProduceResponse, log_end_offset: Offset) -> PartitionProduceResponse {
    response.unknown_tags.set(tags::COPIES, &log_end_offset);
    response
}
