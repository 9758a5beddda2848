//! DescribeGroups, versions 0 to 6: describes classic groups. A nonexistent group is reported as dead,
//! without an error.
//!
//! - Version 3 (KIP-430): authorised operations.
//! - Version 4 (KIP-345): static members.
//! - Version 6 (KIP-1043): an unknown group gets GROUP_ID_NOT_FOUND, with a message.

use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse};
use coordinator::runtime::Submitted;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::Repeats;
use node::responses::operations;
use protocol::messages::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=6;
const UNKNOWN_GROUP_SINCE: i16 = 6;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: DescribeGroupsRequest = context.decode(input)?;
    Repeats::default().retain(&mut request.groups);
    let version = context.api_version;
    let reports_unknown_group = version >= UNKNOWN_GROUP_SINCE;
    let describe = |group_id: &Str| {
        if !context.may(ResourceType::Group, group_id) {
            return Submitted::Done(Err(ErrorCode::GroupAuthorizationFailed));
        }
        let request = GroupRequest::DescribeGroup { group_id: group_id.clone(), reports_unknown_group };
        context.service.coordinator.submit(group_id, request)
    };
    let submitted = request.groups.iter().map(describe).collect();
    let includes_operations = request.include_authorized_operations;
    let client = context.clone();
    Ok(replies::answer_all(context, submitted, move |outcomes| {
        let groups = request.groups.into_iter().zip(outcomes).map(|(group_id, outcome)| {
            let mut group = described(group_id, outcome);
            // Kafka omits the authorized operations of a group that it cannot describe.
            let is_requested = includes_operations && group.error_code == 0;
            group.authorized_operations = operations::group(&client, is_requested, &group.group_id);
            if version < UNKNOWN_GROUP_SINCE {
                group.error_message = None;
            }
            group
        });
        DescribeGroupsResponse { groups: groups.collect(), ..DescribeGroupsResponse::default() }
    }))
}

fn described(group_id: Str, outcome: Outcome) -> DescribedGroup {
    let error = match outcome {
        Ok(GroupResponse::DescribeGroup(group)) => return group,
        Ok(other) => replies::unexpected(&other),
        Err(error) => error,
    };
    DescribedGroup { group_id, error_code: error.code(), ..DescribedGroup::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_without_coordinator_keeps_its_name() {
        let group = described(Str::from_static("g"), Err(ErrorCode::NotCoordinator));
        assert_eq!((&*group.group_id, group.error_code), ("g", ErrorCode::NotCoordinator.code()));
    }
}
