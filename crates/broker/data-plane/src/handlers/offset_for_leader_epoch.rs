//! OffsetForLeaderEpoch, versions 0 to 4 (KIP-320): returns the end offset of an epoch in the leader's log.
//!
//! An unknown or future epoch gets (−1, −1). An epoch older than all known ones is returned with the start
//! offset of the first known epoch.

use std::ops::RangeInclusive;

use model::{ErrorCode, LeaderEpoch};
use node::clock;
use node::context::RequestContext;
use protocol::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
    OffsetForLeaderTopicResult,
};
use replication::Topic;
use security::acl::{Operation, ResourceType};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=4;

pub(super) fn handle(
    context: &RequestContext,
    request: OffsetForLeaderEpochRequest,
) -> OffsetForLeaderEpochResponse {
    let is_follower = context.may_on_cluster(Operation::ClusterAction);
    let topics = request.topics.into_iter().map(|topic| {
        let local = context.node.replicas.topic(&topic.topic);
        let is_allowed = is_follower || context.may(ResourceType::Topic, &topic.topic);
        let answer = |requested: &OffsetForLeaderPartition| match is_allowed {
            true => look_up(local.as_deref(), requested),
            false => refused(requested, ErrorCode::TopicAuthorizationFailed),
        };
        let partitions = topic.partitions.iter().map(answer).collect();
        OffsetForLeaderTopicResult { topic: topic.topic, partitions, ..Default::default() }
    });
    OffsetForLeaderEpochResponse { topics: topics.collect(), ..Default::default() }
}

fn look_up(topic: Option<&Topic>, requested: &OffsetForLeaderPartition) -> EpochEndOffset {
    let Some(partition) = topic.and_then(|topic| topic.partition(requested.partition)) else {
        return refused(requested, ErrorCode::UnknownTopicOrPartition);
    };
    let found = partition.with_log(LeaderEpoch(requested.current_leader_epoch), clock::now(), |log, _| {
        Ok(log.end_offset_for_epoch(LeaderEpoch(requested.leader_epoch)))
    });
    match found {
        Ok((epoch, end_offset)) => EpochEndOffset {
            partition: requested.partition,
            leader_epoch: epoch.0,
            end_offset: end_offset.0,
            ..EpochEndOffset::default()
        },
        Err(error) => refused(requested, error.error_code()),
    }
}

fn refused(requested: &OffsetForLeaderPartition, error: ErrorCode) -> EpochEndOffset {
    EpochEndOffset { error_code: error.code(), partition: requested.partition, ..EpochEndOffset::default() }
}
