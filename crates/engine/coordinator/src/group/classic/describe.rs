//! DescribeGroups, ListGroups and the data for metrics.

use bytes::Bytes;
use protocol::Str;
use protocol::messages::describe_groups::{DescribedGroup, DescribedGroupMember};
use protocol::messages::list_groups::ListedGroup;

use super::group::ClassicGroup;
use super::state::State;

impl ClassicGroup {
    /// Describes the group. During a rebalance the members have neither metadata nor assignments: no protocol is
    /// selected, and eager members have revoked their partitions (KAFKA-21648).
    pub(in crate::group) fn describe(&self) -> DescribedGroup {
        let is_stable = self.state == State::Stable;
        let protocol_name = if is_stable { self.protocol_name.as_deref() } else { None };
        let members = self.members.iter().map(|(member_id, member)| DescribedGroupMember {
            member_metadata: member.metadata(protocol_name),
            member_assignment: if is_stable { member.assignment.clone() } else { Bytes::new() },
            ..member.describe(member_id)
        });
        DescribedGroup {
            group_id: Str::from(&*self.group_id),
            group_state: Str::from_static(self.state.name()),
            protocol_type: Str::from(self.protocol_type.as_deref().unwrap_or_default()),
            protocol_data: Str::from(protocol_name.unwrap_or_default()),
            members: members.collect(),
            ..DescribedGroup::default()
        }
    }

    pub(in crate::group) fn listed(&self) -> ListedGroup {
        ListedGroup {
            group_id: Str::from(&*self.group_id),
            protocol_type: Str::from(self.protocol_type.as_deref().unwrap_or_default()),
            group_state: Str::from_static(self.state.name()),
            group_type: Str::from_static("classic"),
            ..ListedGroup::default()
        }
    }
}
