//! StreamsGroupDescribe, versions 0 and 1 (KIP-1071): describes streams groups with their epochs, topology,
//! members and tasks. Other group types get GROUP_ID_NOT_FOUND, which makes clients fall back to another API.
//!
//! Version 1 adds the assignor and the topology description (KIP-1331). No description is ever stored,
//! because Kafka leaves that to a Java plugin.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse};
use coordinator::runtime::Submitted;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::Repeats;
use node::responses::operations;
use protocol::messages::streams_group_describe::{
    DescribedGroup, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use super::streams_group_heartbeat::is_served;
use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;
const DESCRIPTION_NOT_STORED: i8 = 1;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: StreamsGroupDescribeRequest = context.decode(input)?;
    Repeats::default().retain(&mut request.group_ids);
    if !is_served(&context) {
        let refused = |group_id| failed(group_id, ErrorCode::UnsupportedVersion);
        let groups = request.group_ids.into_iter().map(refused).collect();
        return Ok(context.reply(&StreamsGroupDescribeResponse { groups, ..Default::default() }));
    }
    let describe = |group_id: &Str| {
        if !context.may(ResourceType::Group, group_id) {
            return Submitted::Done(Err(ErrorCode::GroupAuthorizationFailed));
        }
        let request = GroupRequest::StreamsGroupDescribe { group_id: group_id.clone() };
        context.service.coordinator.submit(group_id, request)
    };
    let submitted = request.group_ids.iter().map(describe).collect();
    let includes_operations = request.include_authorized_operations;
    let client = context.clone();
    let asks_for_description = request.include_topology_description;
    Ok(replies::answer_all(context, submitted, move |outcomes| {
        let groups = request.group_ids.into_iter().zip(outcomes).map(|(group_id, outcome)| {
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
            if asks_for_description && group.error_code == 0 {
                group.topology_description_status = DESCRIPTION_NOT_STORED;
            }
            group
        });
        StreamsGroupDescribeResponse { groups: groups.collect(), ..StreamsGroupDescribeResponse::default() }
    }))
}

/// Returns the application's source topics and internal topics.
fn topics(group: &DescribedGroup) -> BTreeSet<&Str> {
    let subtopologies = group.topology.iter().flat_map(|topology| topology.subtopologies.iter().flatten());
    let names = subtopologies.flat_map(|of| {
        let internal = of.repartition_source_topics.iter().chain(&of.state_changelog_topics);
        of.source_topics.iter().chain(&of.repartition_sink_topics).chain(internal.map(|topic| &topic.name))
    });
    names.collect()
}

fn described(group_id: Str, outcome: Outcome) -> DescribedGroup {
    let error = match outcome {
        _ if group_id.is_empty() => ErrorCode::InvalidGroupId,
        Ok(GroupResponse::StreamsGroupDescribe(group)) => return *group,
        Ok(other) => replies::unexpected(&other),
        Err(error) => error,
    };
    failed(group_id, error)
}

fn failed(group_id: Str, error: ErrorCode) -> DescribedGroup {
    DescribedGroup { group_id, error_code: error.code(), ..DescribedGroup::default() }
}
