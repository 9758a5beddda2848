//! Encodes a classic group as a record.

use std::collections::HashMap;

use bytes::Bytes;
use model::Millis;
use protocol::Str;
use protocol::records::group::group_metadata::{GroupMetadataValue, MemberMetadata};

use super::ClassicGroup;
use crate::group::records;
use crate::shard::CoordinatorRecord;

/// Builds the GroupMetadata record of a group. `assignments`, if given, holds the leader's new assignments
/// and their timestamp.
pub(in crate::group) fn group_metadata(
    group: &ClassicGroup,
    assignments: Option<(&HashMap<&str, &Bytes>, Millis)>,
) -> CoordinatorRecord {
    let protocol_name = group.protocol_name.as_deref();
    let members = group.members.iter().map(|(member_id, member)| MemberMetadata {
        member_id: Str::from(&**member_id),
        group_instance_id: member.group_instance_id.as_deref().map(Str::from),
        client_id: Str::from(&*member.client_id),
        client_host: Str::from(&*member.client_host),
        rebalance_timeout: member.rebalance_timeout_ms,
        session_timeout: member.session_timeout_ms,
        subscription: member.metadata(protocol_name),
        assignment: match assignments {
            Some((given, _)) => given.get(&**member_id).map_or_default(|&bytes| bytes.clone()),
            None => member.assignment.clone(),
        },
        ..MemberMetadata::default()
    });
    let since = assignments.map(|(_, now)| now).or(group.state_timestamp);
    let value = GroupMetadataValue {
        protocol_type: Str::from(group.protocol_type.as_deref().unwrap_or_default()),
        generation: group.generation_id,
        protocol: protocol_name.map(Str::from),
        leader: group.leader.as_deref().map(Str::from),
        current_state_timestamp: since.map_or(-1, |at| at.0),
        members: members.collect(),
        ..GroupMetadataValue::default()
    };
    records::group_metadata(&group.group_id, &value)
}
