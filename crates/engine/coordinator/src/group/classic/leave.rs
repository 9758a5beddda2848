//! LeaveGroup: members leave, or an administrator removes static members by instance id.

use std::sync::Arc;

use model::ErrorCode;
use protocol::messages::leave_group::{
    LeaveGroupRequest, LeaveGroupResponse, MemberIdentity, MemberResponse,
};

use super::group::ClassicGroup;
use super::state::State;
use crate::group::GroupResponse;
use crate::group::event_log::{Cause, Eviction, Reason};
use crate::group::step::Step;
use crate::shard::Ticket;

impl ClassicGroup {
    pub(in crate::group) fn leave(
        &mut self,
        step: &mut Step<'_>,
        ticket: Ticket,
        request: &LeaveGroupRequest,
    ) {
        let mut members = Vec::with_capacity(request.members.len());
        for identity in &request.members {
            let error = self.leave_one(step, identity).err().unwrap_or(ErrorCode::None);
            members.push(response(identity, error));
        }
        let first_to_leave = members.iter().position(|member| member.error_code == ErrorCode::None.code());
        step.reply(
            ticket,
            GroupResponse::LeaveGroup(LeaveGroupResponse { members, ..LeaveGroupResponse::default() }),
        );
        if let Some(identity) = first_to_leave.map(|index| &request.members[index])
            && self.state != State::Empty
        {
            let cause = if identity.member_id.is_empty() {
                Reason::Evicted(Eviction::Administrator).into()
            } else {
                Reason::MemberLeft.by(&identity.member_id)
            };
            self.maybe_prepare_rebalance(step, Cause { client_reason: identity.reason.as_deref(), ..cause });
        }
    }

    pub(in crate::group) fn evict_all(&mut self, step: &mut Step<'_>, eviction: Eviction) {
        self.pending_members.clear();
        for member_id in self.members.keys().cloned().collect::<Vec<_>>() {
            self.log_eviction(step, &member_id, eviction);
            self.remove_waiting(step, &member_id);
        }
        if self.state != State::Empty {
            self.maybe_prepare_rebalance(step, Reason::Evicted(eviction).into());
        }
    }

    fn leave_one(&mut self, step: &mut Step<'_>, identity: &MemberIdentity) -> Result<(), ErrorCode> {
        let instance_id = identity.group_instance_id.as_deref();
        if !identity.member_id.is_empty() {
            if self.pending_members.remove(&*identity.member_id).is_none() {
                self.validate_member(&identity.member_id, instance_id)?;
                self.note_departure(step, &identity.member_id, None, identity.reason.as_deref());
                self.remove_waiting(step, &identity.member_id);
            }
            return Ok(());
        }
        let member_id = instance_id.and_then(|id| self.static_members.get(id)).map(Arc::clone);
        let member_id = member_id.ok_or(ErrorCode::UnknownMemberId)?;
        self.note_departure(step, &member_id, Some(Eviction::Administrator), identity.reason.as_deref());
        self.remove_waiting(step, &member_id);
        Ok(())
    }
}

/// Builds the LeaveGroup response for a group that does not exist.
pub(in crate::group) fn unknown_group_response(request: &LeaveGroupRequest) -> LeaveGroupResponse {
    let members = request.members.iter().map(|identity| response(identity, ErrorCode::UnknownMemberId));
    LeaveGroupResponse { members: members.collect(), ..LeaveGroupResponse::default() }
}

pub(in crate::group) fn response(identity: &MemberIdentity, error: ErrorCode) -> MemberResponse {
    MemberResponse {
        member_id: identity.member_id.clone(),
        group_instance_id: identity.group_instance_id.clone(),
        error_code: error.code(),
        ..MemberResponse::default()
    }
}
