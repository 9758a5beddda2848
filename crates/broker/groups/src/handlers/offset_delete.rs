//! OffsetDelete, version 0 (KIP-496): deletes a group's committed offsets for topics that it is not
//! subscribed to.
//!
//! Nonexistent partitions are rejected without consulting the group, and come first in the response. A
//! group-level error is returned even if no other partition remains.

use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse};
use diagnosis::clients::Resource;
use indexmap::IndexMap;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::is_group_id_affordable;
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

type Answers = IndexMap<Str, Vec<OffsetDeleteResponsePartition>>;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: OffsetDeleteRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    let image = context.node.image();
    let mut answers = Answers::new();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let (known, error) = match context.may(ResourceType::Topic, &topic.name) {
            true => (image.topic(&topic.name), ErrorCode::UnknownTopicOrPartition),
            false => (None, ErrorCode::TopicAuthorizationFailed),
        };
        let indexes = topic.partitions.iter().map(|partition| partition.partition_index);
        let (existing, refused): (Vec<i32>, Vec<i32>) =
            indexes.partition(|index| known.is_some_and(|known| known.partition(*index).is_some()));
        partitions.extend(existing.into_iter().map(|index| (topic.name.clone(), index)));
        if !refused.is_empty() {
            add(&mut answers, topic.name, &refused, error);
        }
    }
    if request.group_id.is_empty() {
        return Ok(context.reply(&failed(ErrorCode::InvalidGroupId)));
    }
    if !is_group_id_affordable(&request.group_id, partitions.len()) {
        return Ok(context.reply(&failed(ErrorCode::InvalidRequest)));
    }
    let delete =
        GroupRequest::DeleteOffsets { group_id: request.group_id.clone(), partitions: partitions.clone() };
    let submitted = context.service.coordinator.submit(&request.group_id, delete);
    Ok(replies::answer(context, submitted, move |outcome| respond(outcome, partitions, answers)))
}

fn respond(outcome: Outcome, partitions: Vec<(Str, i32)>, mut answers: Answers) -> OffsetDeleteResponse {
    let errors = match outcome {
        Ok(GroupResponse::DeleteOffsets(Ok(errors))) => errors,
        Ok(GroupResponse::DeleteOffsets(Err(error))) | Err(error) => return failed(error),
        Ok(other) => return failed(replies::unexpected(&other)),
    };
    for ((topic, partition), error) in partitions.into_iter().zip(errors) {
        add(&mut answers, topic, &[partition], error);
    }
    response(answers)
}

fn add(answers: &mut Answers, topic: Str, indexes: &[i32], error: ErrorCode) {
    answers.entry(topic).or_default().extend(indexes.iter().map(|index| OffsetDeleteResponsePartition {
        partition_index: *index,
        error_code: error.code(),
        ..OffsetDeleteResponsePartition::default()
    }));
}

fn response(answers: Answers) -> OffsetDeleteResponse {
    let topic = |(name, partitions)| OffsetDeleteResponseTopic { name, partitions, ..Default::default() };
    OffsetDeleteResponse { topics: answers.into_iter().map(topic).collect(), ..Default::default() }
}

/// Builds a response with only a top-level error.
fn failed(error: ErrorCode) -> OffsetDeleteResponse {
    OffsetDeleteResponse { error_code: error.code(), ..OffsetDeleteResponse::default() }
}
