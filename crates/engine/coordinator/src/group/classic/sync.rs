//! SyncGroup: the leader submits the assignment, and each member fetches its part.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use model::ErrorCode;
use protocol::messages::sync_group::SyncGroupRequest;

use super::group::ClassicGroup;
use super::member::Waiting;
use super::record;
use super::state::State;
use crate::group::GroupResponse;
use crate::group::event_log::Reason;
use crate::group::responses::sync_error;
use crate::group::step::Step;
use crate::group::tag::{GroupTag, OnFailure};
use crate::shard::Ticket;

impl ClassicGroup {
    pub(in crate::group) fn sync(&mut self, step: &mut Step<'_>, ticket: Ticket, request: &SyncGroupRequest) {
        if let Err(error) = self.validate_sync(request) {
            return step.reply(ticket, sync_error(error));
        }
        let Some(member_id) = self.member_key(&request.member_id) else { return };
        // This is a retry, so the client no longer waits for a response to the earlier request.
        self.complete_sync(step, &member_id, ErrorCode::RebalanceInProgress);
        self.settle_sync(&member_id);
        if self.state == State::Stable {
            let response = self.assignment_response(self.members[&member_id].assignment.clone());
            return step.reply_when_committed(ticket, GroupResponse::SyncGroup(response));
        }
        if let Some(member) = self.members.get_mut(&member_id) {
            member.waits_for = Waiting::Sync(ticket);
        }
        if self.is_leader(&member_id) {
            self.write_assignment(step, request);
        }
    }

    fn validate_sync(&self, request: &SyncGroupRequest) -> Result<(), ErrorCode> {
        if self.state == State::Empty {
            return Err(ErrorCode::UnknownMemberId);
        }
        self.validate_member(&request.member_id, request.group_instance_id.as_deref())?;
        let differs = |theirs: Option<&str>, ours: Option<&str>| {
            theirs.is_some_and(|theirs| ours.is_some_and(|ours| theirs != ours))
        };
        if request.generation_id != self.generation_id {
            Err(ErrorCode::IllegalGeneration)
        } else if self.state.is_preparing() {
            // Before the protocol check: a member that joined before a downgrade names its own first protocol.
            Err(ErrorCode::RebalanceInProgress)
        } else if differs(request.protocol_type.as_deref(), self.protocol_type.as_deref())
            || differs(request.protocol_name.as_deref(), self.protocol_name.as_deref())
        {
            Err(ErrorCode::InconsistentGroupProtocol)
        } else {
            Ok(())
        }
    }

    fn settle_sync(&mut self, member_id: &str) {
        if let Some(member) = self.members.get_mut(member_id) {
            self.pending_syncs -= usize::from(std::mem::take(&mut member.is_sync_pending));
        }
        if self.pending_syncs == 0 {
            self.sync_deadline.clear();
        }
    }

    /// Writes the assignment. Replaying the record makes the group stable, and waiting members get their
    /// responses once it is committed.
    fn write_assignment(&mut self, step: &mut Step<'_>, request: &SyncGroupRequest) {
        let assignments: HashMap<&str, &Bytes> =
            request.assignments.iter().map(|given| (&*given.member_id, &given.assignment)).collect();
        let record = record::group_metadata(self, Some((&assignments, step.now.wall)));
        let mut replies = Vec::new();
        let member_ids: Vec<Arc<str>> = self.members.keys().cloned().collect();
        for member_id in &member_ids {
            let Some(member) = self.members.get_mut(member_id) else { continue };
            let Waiting::Sync(ticket) = member.waits_for else { continue };
            member.waits_for = Waiting::Nothing;
            let assignment = assignments.get(&**member_id).map_or_else(Bytes::new, |bytes| copy(bytes));
            let response = self.assignment_response(assignment);
            replies.push((ticket, GroupResponse::SyncGroup(response)));
            // The member's session was not enforced while it waited.
            self.reset_session(step, member_id);
        }
        let tag = GroupTag::new(OnFailure::Rejoin {
            group_id: Arc::clone(&self.group_id),
            generation_id: self.generation_id,
        });
        step.write(vec![record], replies, tag);
    }

    /// Makes the members rejoin after the assignment failed to be written. The waiting members have already
    /// received an error.
    pub(in crate::group) fn assignment_was_not_written(&mut self, step: &mut Step<'_>, generation_id: i32) {
        if self.state == State::CompletingRebalance && self.generation_id == generation_id {
            self.prepare_rebalance(step, Reason::AssignmentNotWritten.into());
        }
    }
}

fn copy(bytes: &Bytes) -> Bytes {
    Bytes::copy_from_slice(bytes)
}
