//! ShareGroupDescribe, version 1 (KIP-932): describes share groups with their epochs, members and
//! assignments. Other group types get GROUP_ID_NOT_FOUND.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse};
use coordinator::runtime::Submitted;
use groups::replies::{self, Outcome};
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::Repeats;
use node::responses::operations;
use protocol::messages::share_group_describe::{
    DescribedGroup, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=1;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: ShareGroupDescribeRequest = context.decode(input)?;
    Repeats::default().retain(&mut request.group_ids);
    if !replies::serves_share_groups(&context) {
        let failed =
            request.group_ids.into_iter().map(|group_id| failed(group_id, ErrorCode::UnsupportedVersion));
        return Ok(context.reply(&response(failed)));
    }
    let describe = |group_id: &Str| {
        if !context.may(ResourceType::Group, group_id) {
            return Submitted::Done(Err(ErrorCode::GroupAuthorizationFailed));
        }
        let request = GroupRequest::ShareGroupDescribe { group_id: group_id.clone() };
        context.service.groups.submit(group_id, request)
    };
    let submitted = request.group_ids.iter().map(describe).collect();
    let includes_operations = request.include_authorized_operations;
    let client = context.clone();
    Ok(replies::answer_all(context, submitted, move |outcomes| {
        response(request.group_ids.into_iter().zip(outcomes).map(|(group_id, outcome)| {
            let mut group = described(group_id, outcome);
            if !topics(&group).into_iter().all(|topic| client.may(ResourceType::Topic, topic)) {
                let error_message = Some(replies::HIDDEN_TOPICS.into());
                return DescribedGroup {
                    error_message,
                    ..failed(group.group_id, ErrorCode::TopicAuthorizationFailed)
                };
            }
            let is_requested = includes_operations && group.error_code == 0;
            group.authorized_operations = operations::group(&client, is_requested, &group.group_id);
            group
        }))
    }))
}

fn response(groups: impl Iterator<Item = DescribedGroup>) -> ShareGroupDescribeResponse {
    ShareGroupDescribeResponse { groups: groups.collect(), ..ShareGroupDescribeResponse::default() }
}

/// Returns the topics that are assigned to the group's members.
fn topics(group: &DescribedGroup) -> BTreeSet<&Str> {
    let assigned = group.members.iter().flat_map(|member| &member.assignment.topic_partitions);
    assigned.map(|topic| &topic.topic_name).collect()
}

fn described(group_id: Str, outcome: Outcome) -> DescribedGroup {
    let error = match outcome {
        _ if group_id.is_empty() => ErrorCode::InvalidGroupId,
        Ok(GroupResponse::ShareGroupDescribe(group)) => return group,
        Ok(other) => replies::unexpected(&other),
        Err(error) => error,
    };
    failed(group_id, error)
}

fn failed(group_id: Str, error: ErrorCode) -> DescribedGroup {
    DescribedGroup { group_id, error_code: error.code(), ..DescribedGroup::default() }
}
