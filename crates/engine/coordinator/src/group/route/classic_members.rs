//! Classic-protocol requests to consumer groups.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::ErrorCode;
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use protocol::messages::sync_group::SyncGroupRequest;
use timebase::Now;

use crate::group::classic::leave::response;
use crate::group::consumer::Draft;
use crate::group::event_log::Eviction;
use crate::group::group_shard::GroupShard;
use crate::group::join::Join;
use crate::group::kind::Group;
use crate::group::migration::maybe_downgrade;
use crate::group::migration::removals;
use crate::group::modern::ModernGroup;
use crate::group::modern::metadata_hash::metadata_hash;
use crate::group::request::Membership;
use crate::group::responses::{join_error, sync_error};
use crate::group::step::Step;
use crate::group::tag::GroupTag;
use crate::group::{GroupEffect, GroupResponse};
use crate::shard::Ticket;

impl GroupShard {
    /// `new_id` is used if the member has no id yet.
    pub(super) fn join_consumer_group(
        &mut self,
        now: Now,
        join: &Join,
        new_id: &str,
        effects: &mut Vec<GroupEffect>,
    ) {
        let request = &join.request;
        let reply = |response| (join.ticket, GroupResponse::JoinGroup(response));
        let is_new = request.member_id.is_empty();
        if is_new && join.requires_known_member_id && request.group_instance_id.is_none() {
            let response = join_error(new_id, ErrorCode::MemberIdRequired);
            return self.write_or_reply(now, Vec::new(), reply(response), effects);
        }
        let Some(group) = self.consumer(&request.group_id) else { return };
        let mut draft = Draft::new(group.hard.clone());
        let context = self.context(now, &request.group_id);
        let member_id = if is_new { new_id } else { &*request.member_id };
        match draft.join_classic(&context, join, member_id) {
            Ok(response) => {
                maybe_downgrade(&mut draft, &context);
                if let Some(Group::Consumer(group)) = self.groups.get_mut(&*request.group_id) {
                    group.renew_session(member_id, now, &self.cluster, &mut self.timers);
                    group.start_rebalance_timeout(member_id, now, &mut self.timers);
                }
                self.write_or_reply(now, draft.records, reply(response), effects);
            }
            Err(error) => {
                let response = join_error(&request.member_id, error.code);
                self.write_or_reply(now, Vec::new(), reply(response), effects);
            }
        }
    }

    pub(super) fn sync_consumer_group(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &SyncGroupRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        let Some(Group::Consumer(group)) = self.groups.get_mut(&*request.group_id) else { return };
        let response = match group.hard.sync_classic(request, &self.cluster.image) {
            Ok(response) => {
                group.renew_session(&request.member_id, now, &self.cluster, &mut self.timers);
                group.done(&request.member_id);
                GroupResponse::SyncGroup(response)
            }
            Err(error) => {
                if error == ErrorCode::RebalanceInProgress {
                    group.ensure_rebalance_timeout(&request.member_id, now, &mut self.timers);
                }
                sync_error(error)
            }
        };
        self.write_or_reply(now, Vec::new(), (ticket, response), effects);
    }

    pub(super) fn heartbeat_in_consumer_group(&mut self, now: Now, member: &Membership) -> Option<ErrorCode> {
        let Some(Group::Consumer(group)) = self.groups.get_mut(&*member.group_id) else { return None };
        let mut error = group.hard.heartbeat_classic(member).err().unwrap_or(ErrorCode::None);
        // The group has no leader that would notice new partitions, and may have no other kind of member
        // (KAFKA-21458). The member's JoinGroup bumps the epoch.
        if error == ErrorCode::None && group.topics_version != self.topics_version {
            if metadata_hash(&group.hard.topics(), &self.cluster.image) == group.hard.epoch.metadata_hash {
                group.topics_version = self.topics_version;
            } else {
                error = ErrorCode::RebalanceInProgress;
            }
        }
        if matches!(error, ErrorCode::None | ErrorCode::RebalanceInProgress) {
            group.renew_session(&member.member_id, now, &self.cluster, &mut self.timers);
        }
        if error == ErrorCode::RebalanceInProgress {
            group.ensure_rebalance_timeout(&member.member_id, now, &mut self.timers);
        }
        Some(error)
    }

    pub(super) fn leave_consumer_group(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &LeaveGroupRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        let Some(group) = self.consumer(&request.group_id) else { return };
        let mut left: Vec<Arc<str>> = Vec::new();
        let (mut seen, mut evicted) = (BTreeSet::new(), Vec::new());
        let members = request.members.iter().map(|identity| {
            let found = group.hard.member_to_remove(identity).and_then(|member_id| {
                if seen.insert(Arc::clone(&member_id)) {
                    Ok(member_id)
                } else {
                    Err(ErrorCode::UnknownMemberId)
                }
            });
            let error = match found {
                Ok(member_id) => {
                    // Only an administrator names a member by its instance id alone.
                    if identity.member_id.is_empty() {
                        evicted.push(Arc::clone(&member_id));
                    }
                    left.push(member_id);
                    ErrorCode::None
                }
                Err(error) => error,
            };
            response(identity, error)
        });
        let members = members.collect();
        let mut writes = removals(&group.hard, &self.context(now, &request.group_id), &left);
        let group_id = Arc::clone(&group.hard.group_id);
        for member_id in &evicted {
            self.replay_log.evicting(&group_id, member_id, Eviction::Administrator);
        }
        let last = writes.pop().unwrap_or_default();
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        writes.into_iter().for_each(|records| step.write(records, Vec::new(), GroupTag::default()));
        let response = LeaveGroupResponse { members, ..LeaveGroupResponse::default() };
        self.write_or_reply(now, last, (ticket, GroupResponse::LeaveGroup(response)), effects);
    }
}
