//! DeleteRecords, versions 0 to 2: raises a partition's log start offset.
//!
//! Offset −1 means the high watermark. Records already acknowledged to an `acks=1` producer are included, and
//! their commit is awaited. The response is sent once all live replicas have checkpointed the new offset, so that
//! neither a failover nor a power loss brings the records back. Compact-only topics, mirror topics, `__remote_log_metadata` and `_schemas` do not allow it.
//!
//! A topic's table first takes the records. Nothing is deleted if it is too slow (REQUEST_TIMED_OUT) or stopped (POLICY_VIOLATION).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use futures_util::future::join_all;
use model::{ErrorCode, LeaderEpoch, Offset, clamp};
use network::file_work;
use node::context::RequestContext;
use node::internal_topics::schemas_topic;
use node::table_topics::{self, Unfinished};
use node::topics::{REMOTE_LOG_METADATA, is_internal};
use node::{Node, clock};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteRecordsTopicResult,
};
use replication::{Partition, PartitionError, Topic};
use security::acl::ResourceType;
use storage::log::Writers;
use tokio::time::Instant;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;
const HIGH_WATERMARK: i64 = -1;

/// A partition and the offset before which its records are deleted. `None` means the high watermark.
type Deletion = (Arc<Partition>, Option<Offset>);

pub(super) async fn handle(context: RequestContext, request: DeleteRecordsRequest) -> DeleteRecordsResponse {
    let timeout = clamp::timeout(request.timeout_ms);
    let deadline = Instant::now() + timeout;
    let topics = request.topics.into_iter().filter(|topic| !topic.partitions.is_empty());
    let partition_params = topics.map(|topic| {
        let local = context.node.replicas.topic(&topic.name);
        let is_allowed = context.may(ResourceType::Topic, &topic.name);
        let is_protected = local.is_some() && schemas_topic::is_protected(&context.node.image(), &topic.name);
        let find = |requested: &DeleteRecordsPartition| {
            let deletion = match (is_allowed, is_protected) {
                (false, _) => Err(ErrorCode::TopicAuthorizationFailed),
                (true, true) => Err(ErrorCode::PolicyViolation),
                (true, false) => find(local.as_deref(), requested),
            };
            (requested.partition_index, deletion)
        };
        (topic.name, topic.partitions.iter().map(find).collect::<Vec<_>>())
    });
    let mut partition_params: Vec<_> = partition_params.collect();
    let partitions = partition_params.iter().flat_map(|(_, partitions)| partitions);
    let found: Vec<Deletion> = partitions.filter_map(|(_, deletion)| deletion.clone().ok()).collect();
    let written = file_work::run(move || {
        let end = |(partition, before): Deletion| {
            let end = partition.to_be_committed(before, clock::now())?;
            Some((partition, end))
        };
        found.into_iter().filter_map(end).collect::<Vec<_>>()
    });
    for (partition, end) in written.await {
        // Ignore the result: whatever is committed by then can be deleted.
        drop(partition.wait_for_high_watermark(end, deadline).await);
    }
    let tables = partition_params.iter_mut();
    let tables = tables
        .map(|(topic, partitions)| wait_for_table(&context.node, topic, partitions, request.timeout_ms));
    join_all(tables.collect::<Vec<_>>()).await;
    // Delete in all partitions before waiting, so that the followers catch up in parallel.
    let deleted = file_work::run(move || {
        let delete =
            |(index, deletion): (i32, Result<Deletion, ErrorCode>)| (index, deletion.and_then(delete));
        let for_topic =
            |(name, partitions): (_, Vec<_>)| (name, partitions.into_iter().map(delete).collect::<Vec<_>>());
        let deleted: Vec<_> = partition_params.into_iter().map(for_topic).collect();
        let results = deleted.iter().flat_map(|(_, partitions)| partitions);
        let partitions =
            results.filter_map(|(_, deleted)| deleted.as_ref().ok().map(|(partition, _)| partition));
        // The log directory logs a failure. The low watermark then waits for the periodic checkpoint.
        drop(Partition::store_log_starts(partitions));
        deleted
    });
    let mut response = DeleteRecordsResponse::default();
    for (name, deleted) in deleted.await {
        let mut partitions = Vec::with_capacity(deleted.len());
        for (partition_index, deleted) in deleted {
            let (low_watermark, error) = match deleted {
                Ok((partition, start)) => wait_for_followers(&partition, start, deadline).await,
                Err(error) => (Offset::NONE, error),
            };
            partitions.push(DeleteRecordsPartitionResult {
                partition_index,
                low_watermark: low_watermark.0,
                error_code: error.code(),
                ..DeleteRecordsPartitionResult::default()
            });
        }
        response.topics.push(DeleteRecordsTopicResult { name, partitions, ..Default::default() });
    }
    response
}

fn find(topic: Option<&Topic>, requested: &DeleteRecordsPartition) -> Result<Deletion, ErrorCode> {
    let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if is_internal(&topic.name) {
        return Err(ErrorCode::InvalidTopicException);
    }
    let partition = topic.partition(requested.partition_index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let config = topic.config();
    let policy = config.cleanup_policy;
    // The records of `__remote_log_metadata` are the only index of remote storage.
    if policy.compact && !policy.delete
        || *topic.name == *REMOTE_LOG_METADATA
        || config.writers != Writers::Everyone
    {
        return Err(ErrorCode::PolicyViolation);
    }
    Ok((partition, Some(Offset(requested.offset)).filter(|offset| offset.0 != HIGH_WATERMARK)))
}

/// Waits until the topic's table has the records that are to be deleted, and otherwise fails their deletions.
async fn wait_for_table(
    node: &Node,
    topic: &str,
    deletions: &mut [(i32, Result<Deletion, ErrorCode>)],
    timeout_ms: i32,
) {
    if table_topics::settings(&node.config, &node.image(), topic).is_none() {
        return;
    }
    let mut ends = BTreeMap::new();
    for (index, deletion) in deletions.iter_mut() {
        let Ok((partition, before)) = deletion else { continue };
        match partition.offsets(LeaderEpoch::NONE, clock::now()) {
            Ok(offsets) => {
                // The high watermark moves during the wait.
                let end = *before.get_or_insert(offsets.high_watermark);
                if offsets.log_start_offset < end && end <= offsets.high_watermark {
                    // A request may name a partition twice.
                    let highest = ends.entry(*index).or_insert(end.0);
                    *highest = end.0.max(*highest);
                } else if end > offsets.high_watermark {
                    *deletion = Err(ErrorCode::OffsetOutOfRange);
                }
            }
            Err(error) => *deletion = Err(error.error_code()),
        }
    }
    let error = match node.tables.finish(topic, Some(ends.clone()), timeout_ms).await {
        Ok(()) => return,
        Err(Unfinished::Behind) => ErrorCode::RequestTimedOut,
        Err(Unfinished::Stopped) => ErrorCode::PolicyViolation,
    };
    deletions
        .iter_mut()
        .filter(|(index, _)| ends.contains_key(index))
        .for_each(|(_, deletion)| *deletion = Err(error));
}

/// Deletes the records, and returns the partition with its new log start offset.
fn delete((partition, before): Deletion) -> Result<(Arc<Partition>, Offset), ErrorCode> {
    let start = partition.delete_records(before, clock::now()).map_err(|error| error.error_code())?;
    Ok((partition, start))
}

/// Returns the low watermark once all replicas have followed, or its value at the deadline.
async fn wait_for_followers(partition: &Partition, start: Offset, deadline: Instant) -> (Offset, ErrorCode) {
    match partition.wait_for_low_watermark(start, deadline).await {
        Ok(low_watermark) => (low_watermark, ErrorCode::None),
        Err(error @ PartitionError::TimedOut) => {
            (partition.low_watermark().unwrap_or(Offset::NONE), error.error_code())
        }
        Err(error) => (Offset::NONE, error.error_code()),
    }
}
