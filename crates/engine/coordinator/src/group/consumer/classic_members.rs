//! Members of a consumer group that still use the classic protocol while the others are upgraded. Their
//! JoinGroup, SyncGroup, Heartbeat and LeaveGroup requests are mapped onto the consumer protocol. There is no
//! leader, no member waits for another, and a member's generation is its epoch.

pub(in crate::group) mod embedded;
mod heartbeat;
mod join;
mod leave;
mod sync;

use std::sync::Arc;

use model::ErrorCode;

use super::group::HardState;
use super::member::{ClassicMember, Member};

/// A validated classic member: its id, its state and its classic protocol metadata.
type ValidatedMember = (Arc<str>, Arc<Member>, Arc<ClassicMember>);

impl HardState {
    fn classic_member(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<ValidatedMember, ErrorCode> {
        if let Some(instance_id) = instance_id {
            match self.static_members.get(instance_id) {
                None => return Err(ErrorCode::UnknownMemberId),
                Some(current) if **current != *member_id => return Err(ErrorCode::FencedInstanceId),
                Some(_) => {}
            }
        }
        let (member_id, member) = self.members.get_key_value(member_id).ok_or(ErrorCode::UnknownMemberId)?;
        let classic = member.info.classic.as_ref().ok_or(ErrorCode::UnknownMemberId)?;
        Ok((Arc::clone(member_id), Arc::clone(member), Arc::clone(classic)))
    }
}
