//! Heartbeat: keeps a member's session alive and reports whether the member must rejoin.

use model::ErrorCode;

use super::group::ClassicGroup;
use super::state::State;
use crate::group::request::Membership;
use crate::group::step::Step;

impl ClassicGroup {
    pub(in crate::group) fn heartbeat(&mut self, step: &mut Step<'_>, member: &Membership) -> ErrorCode {
        if let Err(error) = self.validate_member(&member.member_id, member.group_instance_id.as_deref()) {
            return error;
        }
        if member.generation_or_member_epoch != self.generation_id {
            return ErrorCode::IllegalGeneration;
        }
        self.renew_session(step, &member.member_id);
        match self.state {
            State::PreparingRebalance { .. } => ErrorCode::RebalanceInProgress,
            // Also in CompletingRebalance, because members send heartbeats while they wait for their
            // assignment.
            State::CompletingRebalance | State::Stable => ErrorCode::None,
            State::Empty => ErrorCode::UnknownMemberId,
        }
    }

    /// Restarts the session of a member that has shown it is alive.
    pub(in crate::group) fn renew_session(&mut self, step: &mut Step<'_>, member_id: &str) {
        if let Some(member_id) = self.member_key(member_id) {
            self.reset_session(step, &member_id);
        }
    }
}
