//! JoinGroup from a restarted static member, which replaces its previous incarnation.

use std::sync::Arc;

use model::ErrorCode;

use super::group::ClassicGroup;
use super::member::{Member, Waiting};
use super::record;
use super::state::State;
use crate::group::GroupResponse;
use crate::group::event_log::Reason;
use crate::group::join::Join;
use crate::group::responses::join_error;
use crate::group::step::Step;
use crate::group::tag::{GroupTag, OnFailure};
use crate::group::timers::Deadline;

impl ClassicGroup {
    /// Replaces a static member and fences its old id. In Stable this needs no rebalance, unless the group's
    /// selected protocol or the member's topics change.
    pub(super) fn replace_static_member(
        &mut self,
        step: &mut Step<'_>,
        join: &Join,
        old_member_id: &Arc<str>,
        new_member_id: &Arc<str>,
    ) {
        let leader_before = self.leader.clone();
        self.fence(step, old_member_id);
        let Some(old) = self.rename_member(old_member_id, new_member_id) else { return };
        self.change(new_member_id, |member| join.update(member));
        self.log(step).member_joins(&join.client.client_id, &join.client.client_host);
        self.reset_session(step, new_member_id);
        let has_same_topics = self.have_same_topics(&old, &self.members[new_member_id]);
        if self.state == State::Stable
            && has_same_topics
            && self.select_protocol() == self.protocol_name.as_deref()
        {
            let mut response = if join.supports_skipping_assignment {
                self.generation_response(new_member_id)
            } else {
                self.follower_response(new_member_id)
            };
            if join.supports_skipping_assignment {
                response.skip_assignment = self.is_leader(new_member_id);
            } else {
                // The member must not see itself as the leader: it would compute an assignment that is never
                // applied.
                response.leader = leader_before.as_deref().unwrap_or_default().into();
            }
            let tag = GroupTag::new(OnFailure::RestoreStaticMember {
                group_id: Arc::clone(&self.group_id),
                old_member_id: Arc::clone(old_member_id),
                new_member_id: Arc::clone(new_member_id),
                old,
            });
            let record = record::group_metadata(self, None);
            return step.write(vec![record], vec![(join.ticket, GroupResponse::JoinGroup(response))], tag);
        }
        self.change(new_member_id, |member| member.waits_for = Waiting::Join(join.ticket));
        // In CompletingRebalance too: the leader may be assigning to the old id just now.
        self.maybe_prepare_rebalance(step, join.cause(Reason::StaticMemberReplaced, new_member_id));
    }

    /// Fails any request that is waiting under the old id with FENCED_INSTANCE_ID.
    fn fence(&mut self, step: &mut Step<'_>, member_id: &str) {
        let mut response = join_error(member_id, ErrorCode::FencedInstanceId);
        response.protocol_name = None;
        self.complete_join(step, member_id, response);
        self.complete_sync(step, member_id, ErrorCode::FencedInstanceId);
    }

    /// Moves a member to a new id. Returns its previous state.
    fn rename_member(&mut self, old_member_id: &str, new_member_id: &Arc<str>) -> Option<Member> {
        let was_leader = self.is_leader(old_member_id);
        let old = *self.remove(old_member_id)?;
        // The old id's timer entry becomes stale once that id is gone.
        self.insert(new_member_id, Member { is_new: false, session: Deadline::default(), ..old.clone() });
        if was_leader {
            self.leader = Some(Arc::clone(new_member_id));
        }
        Some(old)
    }

    /// Restores the old member id after the record with the new id failed to be written.
    pub(in crate::group) fn restore_static_member(
        &mut self,
        step: &mut Step<'_>,
        old_member_id: &Arc<str>,
        new_member_id: &Arc<str>,
        old: Member,
    ) {
        if self.rename_member(new_member_id, old_member_id).is_some() {
            let waits_for = self.members[old_member_id].waits_for;
            self.change(old_member_id, |member| {
                *member = Member { waits_for, session: Deadline::default(), ..old };
            });
            self.reset_session(step, old_member_id);
        }
    }
}
