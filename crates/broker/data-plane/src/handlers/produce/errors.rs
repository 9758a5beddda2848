//! Builds the results of partitions whose batch was not appended.

use model::{ErrorCode, LeaderEpoch, Millis};
use node::clock;
use node::context::RequestContext;
use node::responses::endpoints;
use protocol::UnknownTags;
use protocol::messages::produce::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceResponse,
};
use replication::{Partition, PartitionError};
use storage::log::AppendError;
use storage::validate::{InvalidBatch, NO_KEY};

use super::verification::Refusal;

/// Minimum memory for the error message of one record, which exists in the error, the response and its encoding.
const RECORD_ERROR_BYTES: usize = 640;

pub(super) fn failed(index: i32, error: ErrorCode) -> PartitionProduceResponse {
    PartitionProduceResponse { index, error_code: error.code(), base_offset: -1, ..Default::default() }
}

/// Returns the result for a batch whose transaction the coordinator did not confirm.
pub(super) fn not_verified(index: i32, refusal: &Refusal) -> PartitionProduceResponse {
    PartitionProduceResponse {
        error_message: refusal.message.as_deref().map(Into::into),
        ..failed(index, refusal.error)
    }
}

/// Returns the result for a batch that failed validation, and counts the bytes of one that is too large.
pub(super) fn not_valid(
    context: &RequestContext,
    partition: &Partition,
    invalid: &InvalidBatch,
) -> PartitionProduceResponse {
    let index = partition.id().partition;
    if let InvalidBatch::TooLarge { size, .. } | InvalidBatch::LargerThanSegment { size, .. } = invalid {
        partition.counters.bytes_rejected.add(*size as u64);
    }
    // Kafka detects the other errors before it accesses the partition.
    let is_of_log = matches!(
        invalid,
        InvalidBatch::BaseOffset(_) | InvalidBatch::InvalidRecord(_) | InvalidBatch::Records { .. }
    );
    // A few compressed bytes can hold a thousand invalid records. The error code and message stand without the details.
    let record_errors = invalid
        .record_errors()
        .iter()
        .take_while(|(_, message)| context.reserve(RECORD_ERROR_BYTES.max(3 * message.len())));
    let record_errors = record_errors.map(|(batch_index, message)| {
        let message = match message.as_str() {
            NO_KEY => format!("{NO_KEY} in topic partition {}-{index}", partition.id().topic).into(),
            other => other.into(),
        };
        BatchIndexAndErrorMessage {
            batch_index: *batch_index,
            batch_index_error_message: Some(message),
            unknown_tags: UnknownTags::default(),
        }
    });
    PartitionProduceResponse {
        record_errors: record_errors.collect(),
        error_message: Some(invalid.to_string().into()),
        log_start_offset: if is_of_log { log_start_offset(partition, clock::now()) } else { -1 },
        ..failed(index, invalid.error_code())
    }
}

/// Returns the result for a valid batch that the partition rejected.
pub(super) fn not_appended(
    partition: &Partition,
    index: i32,
    error: &PartitionError,
    now: Millis,
) -> PartitionProduceResponse {
    let mut response = failed(index, error.error_code());
    match error {
        PartitionError::NotLeader { leader_id, leader_epoch } => {
            response.current_leader = LeaderIdAndEpoch {
                leader_id: leader_id.map_or(-1, |id| id.0),
                leader_epoch: leader_epoch.0,
                unknown_tags: UnknownTags::default(),
            };
        }
        PartitionError::Append(AppendError::Producer(_)) => {
            response.log_start_offset = log_start_offset(partition, now);
        }
        _ => {}
    }
    response
}

/// Returns the log start offset for an error that the records caused after the log was accessed.
fn log_start_offset(partition: &Partition, now: Millis) -> i64 {
    partition.offsets(LeaderEpoch::NONE, now).map_or(-1, |offsets| offsets.log_start_offset.0)
}

/// Adds the addresses of the leaders that the response names.
pub(super) fn fill_endpoints(context: &RequestContext, response: &mut ProduceResponse) {
    let leaders = response.responses.iter().flat_map(|topic| &topic.partition_responses);
    let leaders = leaders.map(|partition| partition.current_leader.leader_id);
    let endpoints = endpoints::leader_addresses(context, leaders).into_iter();
    response.node_endpoints = endpoints
        .map(|leader| NodeEndpoint {
            node_id: leader.node_id,
            host: leader.host,
            port: leader.port,
            rack: leader.rack,
            unknown_tags: UnknownTags::default(),
        })
        .collect();
}
