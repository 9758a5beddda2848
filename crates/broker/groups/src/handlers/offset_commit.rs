//! OffsetCommit, versions 1 to 10. Responds once the offsets are committed.
//!
//! - Version 0 stores offsets in ZooKeeper, and is not served.
//! - Version 1: the client's time of the commit. It is ignored, so that a wrong clock cannot make an offset expire.
//! - Versions 2 to 4: a retention time for the offsets.
//! - Version 6 (KIP-320): the leader epoch.
//! - Version 7 (KIP-345): static members.
//! - Version 9 (KIP-848): member epochs, GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
//! - Version 10 (KIP-848): topic ids.
//!
//! Nonexistent partitions are rejected without consulting the group, and come first in the response. An empty
//! group id is valid.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::group::{CommitOffsets, GroupRequest, GroupResponse, Membership, OffsetToCommit};
use coordinator::runtime::Submitted;
use diagnosis::clients::Resource;
use indexmap::IndexMap;
use model::{ErrorCode, LeaderEpoch, Offset, Uuid};
use network::connection::Reply;
use node::responses::entries::is_group_id_affordable;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitResponse, OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
};
use protocol::{Decoder, Str};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=10;
const RETENTION_UNTIL: i16 = 4;
const UNKNOWN_GROUP_SINCE: i16 = 9;
const TOPIC_IDS_SINCE: i16 = 10;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: OffsetCommitRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    let (version, image) = (context.api_version, context.node.image());
    let mut answers = ResponseBuilder::default();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let found = replies::find_to_commit(&context, &image, (&topic.name, topic.topic_id), TOPIC_IDS_SINCE);
        let known = found.as_ref().ok().map(|topic| Arc::clone(topic));
        let is_known = |partition: &OffsetCommitRequestPartition| match &known {
            Some(topic) => topic.partition(partition.partition_index).is_some(),
            None => false,
        };
        let error = found.err().unwrap_or(ErrorCode::UnknownTopicOrPartition);
        let (requested, unknown): (Vec<_>, Vec<_>) = topic.partitions.into_iter().partition(is_known);
        let name = known.as_ref().map_or(topic.name, |known| Str::from(&*known.name));
        let topic_id = known.as_ref().map_or(topic.topic_id, |known| known.id);
        answers.add(
            (name.clone(), topic_id),
            unknown.iter().map(|partition| partition.partition_index),
            error,
        );
        partitions.extend(requested.into_iter().map(|partition| OffsetToCommit {
            topic: name.clone(),
            topic_id,
            partition: partition.partition_index,
            offset: Offset(partition.committed_offset),
            leader_epoch: LeaderEpoch(partition.committed_leader_epoch),
            metadata: partition.committed_metadata,
        }));
    }
    if partitions.is_empty() {
        return Ok(context.reply(&answers.response()));
    }
    let requested: Vec<_> = partitions.iter().map(|p| ((p.topic.clone(), p.topic_id), p.partition)).collect();
    let commit = CommitOffsets {
        retention_ms: Some(request.retention_time_ms).filter(|ms| version <= RETENTION_UNTIL && *ms != -1),
        reports_unknown_group: version >= UNKNOWN_GROUP_SINCE,
        partitions,
        member: Membership {
            group_id: request.group_id.clone(),
            member_id: request.member_id,
            group_instance_id: request.group_instance_id,
            generation_or_member_epoch: request.generation_id_or_member_epoch,
        },
    };
    let submitted = if is_group_id_affordable(&request.group_id, requested.len()) {
        context.service.coordinator.submit(&request.group_id, GroupRequest::CommitOffsets(commit))
    } else {
        Submitted::Done(Err(ErrorCode::InvalidCommitOffsetSize))
    };
    Ok(replies::answer(context, submitted, move |outcome| {
        let errors = errors(outcome, requested.len());
        for ((topic, partition), error) in requested.into_iter().zip(errors) {
            answers.add(topic, [partition], error);
        }
        answers.response()
    }))
}

/// Returns one code for each partition that was submitted to the group.
fn errors(outcome: Outcome, count: usize) -> Vec<ErrorCode> {
    match outcome {
        Ok(GroupResponse::CommitOffsets(errors)) => errors,
        Ok(other) => vec![replies::unexpected(&other); count],
        Err(error) => vec![error; count],
    }
}

/// The response under construction. Topics are ordered by their first result.
#[derive(Debug, Default)]
struct ResponseBuilder {
    topics: IndexMap<(Str, Uuid), Vec<OffsetCommitResponsePartition>>,
}

impl ResponseBuilder {
    fn add(&mut self, topic: (Str, Uuid), indexes: impl IntoIterator<Item = i32>, error: ErrorCode) {
        let result = |partition_index| OffsetCommitResponsePartition {
            partition_index,
            error_code: error.code(),
            ..OffsetCommitResponsePartition::default()
        };
        let mut results = indexes.into_iter().map(result).peekable();
        if results.peek().is_some() {
            self.topics.entry(topic).or_default().extend(results);
        }
    }

    fn response(self) -> OffsetCommitResponse {
        let topics = self.topics.into_iter().map(|((name, topic_id), partitions)| {
            OffsetCommitResponseTopic { name, topic_id, partitions, ..OffsetCommitResponseTopic::default() }
        });
        OffsetCommitResponse { topics: topics.collect(), ..OffsetCommitResponse::default() }
    }
}
