//! ConsumerGroupDescribe, versions 0 and 1 (KIP-848): describes groups that use the consumer protocol, with
//! their epochs, members and assignments. Other group types get GROUP_ID_NOT_FOUND, which makes clients fall
//! back to another API.
//!
//! Version 1 (KIP-1099) adds each member's protocol type.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse};
use coordinator::runtime::Submitted;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::Repeats;
use node::responses::operations;
use protocol::messages::consumer_group_describe::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup,
};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: ConsumerGroupDescribeRequest = context.decode(input)?;
    Repeats::default().retain(&mut request.group_ids);
    let describe = |group_id: &Str| {
        if !context.may(ResourceType::Group, group_id) {
            return Submitted::Done(Err(ErrorCode::GroupAuthorizationFailed));
        }
        let request = GroupRequest::ConsumerGroupDescribe { group_id: group_id.clone() };
        context.service.coordinator.submit(group_id, request)
    };
    let submitted = request.group_ids.iter().map(describe).collect();
    let includes_operations = request.include_authorized_operations;
    let client = context.clone();
    Ok(replies::answer_all(context, submitted, move |outcomes| {
        let groups = request.group_ids.into_iter().zip(outcomes).map(|(group_id, outcome)| {
            let mut group = described(group_id, outcome);
            let is_requested = includes_operations && group.error_code == 0;
            group.authorized_operations = operations::group(&client, is_requested, &group.group_id);
            if may_describe_all_topics(&client, &group) { group } else { masked(group.group_id) }
        });
        ConsumerGroupDescribeResponse { groups: groups.collect(), ..ConsumerGroupDescribeResponse::default() }
    }))
}

fn may_describe_all_topics(client: &Context, group: &DescribedGroup) -> bool {
    let assignments = group.members.iter().flat_map(|member| [&member.assignment, &member.target_assignment]);
    let topics = assignments.flat_map(|assignment| &assignment.topic_partitions);
    let names: BTreeSet<&Str> = topics.map(|topic| &topic.topic_name).collect();
    names.into_iter().all(|name| client.may(ResourceType::Topic, name))
}

fn masked(group_id: Str) -> DescribedGroup {
    DescribedGroup {
        group_id,
        error_code: ErrorCode::TopicAuthorizationFailed.code(),
        error_message: Some(replies::HIDDEN_TOPICS.into()),
        ..DescribedGroup::default()
    }
}

fn described(group_id: Str, outcome: Outcome) -> DescribedGroup {
    let error = match outcome {
        _ if group_id.is_empty() => ErrorCode::InvalidGroupId,
        Ok(GroupResponse::ConsumerGroupDescribe(group)) => return group,
        Ok(other) => replies::unexpected(&other),
        Err(error) => error,
    };
    DescribedGroup { group_id, error_code: error.code(), ..DescribedGroup::default() }
}
