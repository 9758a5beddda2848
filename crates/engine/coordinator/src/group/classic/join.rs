//! JoinGroup: a new member joins, or an existing one rejoins for the next generation.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use model::ErrorCode;

use super::group::ClassicGroup;
use super::member::{Member, Waiting, copy_protocols};
use super::record;
use super::state::State;
use crate::group::GroupResponse;
use crate::group::event_log::{Cause, Eviction, Reason};
use crate::group::join::Join;
use crate::group::responses::join_error;
use crate::group::step::Step;
use crate::group::tag::GroupTag;
use crate::group::timers::{Deadline, Timer};

/// Time limit for a new member's JoinGroup. While it waits, the member cannot send heartbeats and its
/// connection is not read, so its failure would go unnoticed. A member that is still alive retries.
const NEW_MEMBER_JOIN_TIMEOUT_MS: i64 = 5 * 60 * 1_000;

impl Join {
    /// Returns this request as the cause of a rebalance.
    pub(super) fn cause<'a>(&'a self, reason: Reason, member_id: &'a str) -> Cause<'a> {
        Cause { client_reason: self.request.reason.as_deref(), ..reason.by(member_id) }
    }

    /// Copies the request's member metadata into `member`.
    pub(super) fn update(&self, member: &mut Member) {
        member.protocols = copy_protocols(&self.request.protocols);
        member.rebalance_timeout_ms = self.rebalance_timeout_ms();
        member.session_timeout_ms = self.request.session_timeout_ms;
    }
}

impl ClassicGroup {
    /// Handles a JoinGroup. `new_member_id` generates a new member's id from the given prefix.
    pub(in crate::group) fn join(
        &mut self,
        step: &mut Step<'_>,
        join: &Join,
        new_member_id: impl FnOnce(&str) -> String,
    ) {
        let member_id = &*join.request.member_id;
        if !self.accepts_joining_member(member_id, step.config.max_size) {
            self.log_eviction(step, member_id, Eviction::GroupFull);
            self.remove_waiting(step, member_id);
            step.reply(join.ticket, GroupResponse::JoinGroup(join_error("", ErrorCode::GroupMaxSizeReached)));
            // The rejected member may have been the last one that the others were waiting for.
            self.maybe_complete_join_phase(step);
        } else if let Err(error) = self.check_protocols(join) {
            step.reply(join.ticket, GroupResponse::JoinGroup(join_error(member_id, error)));
            if error == ErrorCode::CoordinatorLoadInProgress {
                self.maybe_prepare_rebalance(step, Reason::MemberJoined.into());
            }
        } else if member_id.is_empty() {
            let front = join.request.group_instance_id.as_ref().unwrap_or(&join.client.client_id);
            let member_id = Arc::from(new_member_id(front));
            self.join_new_member(step, join, &member_id);
        } else {
            self.join_existing_member(step, join);
        }
    }

    /// Persists an empty group whose first member was asked to rejoin with its new id. Kafka writes this
    /// record, and readers of `__consumer_offsets` use it to detect new groups.
    pub(in crate::group) fn maybe_record_beginning(&self, step: &mut Step<'_>) {
        if self.state == State::Empty && !self.pending_members.is_empty() {
            step.write(vec![record::group_metadata(self, None)], Vec::new(), GroupTag::default());
        }
    }

    /// Checks that the joining member has a protocol in common with the group.
    ///
    /// Members that were restored from a record may support more protocols than the one that it has, and report them only when they
    /// rejoin. COORDINATOR_LOAD_IN_PROGRESS makes the client retry until then, and the caller must start that rebalance. Storing all
    /// protocols would take a version of the record that Kafka does not write, and that readers of `__consumer_offsets` may not know.
    fn check_protocols(&self, join: &Join) -> Result<(), ErrorCode> {
        let request = &join.request;
        if self.supports_protocols(&request.protocol_type, &request.protocols) {
            return Ok(());
        }
        if self.restored_generation_id != Some(self.generation_id)
            || self.protocol_type.as_deref() != Some(&*request.protocol_type)
            || request.protocols.is_empty()
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        // The member that this request replaces will not report anything else.
        let replaced = match &request.group_instance_id {
            Some(instance_id) => self.static_members.get(&**instance_id).and_then(|id| self.members.get(id)),
            None => self.members.get(&*request.member_id),
        };
        let suits_others = replaced.is_some_and(|replaced| {
            let known: HashSet<&str> = replaced.protocols.iter().map(|protocol| &*protocol.name).collect();
            let mut added =
                request.protocols.iter().map(|protocol| &*protocol.name).filter(|name| !known.contains(name));
            added.any(|name| self.protocol_counts.get(name).copied().unwrap_or(0) + 1 == self.members.len())
        });
        if suits_others { Ok(()) } else { Err(ErrorCode::CoordinatorLoadInProgress) }
    }

    fn accepts_joining_member(&self, member_id: &str, max_size: usize) -> bool {
        let member = self.members.get(member_id);
        match self.state {
            State::Empty => true,
            // Count waiting joins, not members: the limit may have been lowered, and the last members to
            // rejoin are the ones evicted.
            State::PreparingRebalance { .. } => {
                member.is_some_and(|member| member.is_awaiting_join()) || self.awaiting_joins < max_size
            }
            State::CompletingRebalance | State::Stable => member.is_some() || self.members.len() < max_size,
        }
    }

    fn join_new_member(&mut self, step: &mut Step<'_>, join: &Join, member_id: &Arc<str>) {
        if let Some(instance_id) = &join.request.group_instance_id {
            match self.static_members.get(&**instance_id).cloned() {
                Some(old_member_id) => self.replace_static_member(step, join, &old_member_id, member_id),
                None => self.add_member(step, join, member_id),
            }
        } else if join.requires_known_member_id {
            let mut deadline = Deadline::default();
            let due = step.now.deadline_in(join.request.session_timeout_ms);
            step.timers.set(&mut deadline, due, &self.group_id, Timer::Session(Arc::clone(member_id)));
            self.pending_members.insert(Arc::clone(member_id), deadline);
            let response = join_error(member_id, ErrorCode::MemberIdRequired);
            step.reply(join.ticket, GroupResponse::JoinGroup(response));
        } else {
            self.add_member(step, join, member_id);
        }
    }

    fn join_existing_member(&mut self, step: &mut Step<'_>, join: &Join) {
        let member_id = &*join.request.member_id;
        let instance_id = join.request.group_instance_id.as_deref();
        if instance_id.is_none() && self.pending_members.contains_key(member_id) {
            return self.add_member(step, join, &Arc::from(member_id));
        }
        if let Err(error) = self.validate_member(member_id, instance_id) {
            let mut response = join_error(member_id, error);
            response.protocol_name = None;
            return step.reply(join.ticket, GroupResponse::JoinGroup(response));
        }
        let is_unchanged = self.members[member_id].matches(&join.request.protocols);
        match self.state {
            // The member missed the response to its last JoinGroup.
            State::CompletingRebalance if is_unchanged => {
                let response = self.generation_response(member_id);
                step.reply(join.ticket, GroupResponse::JoinGroup(response));
            }
            // A leader rejoins to trigger a new assignment; a follower only needs the current generation.
            State::Stable if is_unchanged && !self.is_leader(member_id) => {
                let response = self.follower_response(member_id);
                step.reply_when_committed(join.ticket, GroupResponse::JoinGroup(response));
            }
            State::PreparingRebalance { .. } | State::CompletingRebalance | State::Stable => {
                let reason = if is_unchanged { Reason::MemberRejoined } else { Reason::MemberChanged };
                self.update_member(step, join, reason);
            }
            State::Empty => {
                let response = join_error(member_id, ErrorCode::UnknownMemberId);
                step.reply(join.ticket, GroupResponse::JoinGroup(response));
            }
        }
    }

    fn add_member(&mut self, step: &mut Step<'_>, join: &Join, member_id: &Arc<str>) {
        if self.state == (State::PreparingRebalance { is_initial: true }) {
            self.initial_delay.was_member_added = true;
        }
        if self.members.is_empty() {
            self.protocol_type = Some(Arc::from(&*join.request.protocol_type));
        }
        // This deadline is longer, so a pending member's timer entry becomes stale.
        let mut session = self.pending_members.remove(member_id).unwrap_or_default();
        let due = step.now.deadline_in(NEW_MEMBER_JOIN_TIMEOUT_MS);
        step.timers.set(&mut session, due, &self.group_id, Timer::Session(Arc::clone(member_id)));
        let member = Member {
            group_instance_id: join.request.group_instance_id.as_deref().map(Arc::from),
            client_id: Box::from(&*join.client.client_id),
            client_host: Arc::clone(&join.client.client_host),
            rebalance_timeout_ms: join.rebalance_timeout_ms(),
            session_timeout_ms: join.request.session_timeout_ms,
            protocols: copy_protocols(&join.request.protocols),
            assignment: Bytes::new(),
            waits_for: Waiting::Join(join.ticket),
            is_new: true,
            is_sync_pending: false,
            session,
        };
        self.insert(member_id, member);
        self.log(step).member_joins(&join.client.client_id, &join.client.client_host);
        self.maybe_prepare_rebalance(step, join.cause(Reason::MemberJoined, member_id));
    }

    fn update_member(&mut self, step: &mut Step<'_>, join: &Join, reason: Reason) {
        let Some(member_id) = self.member_key(&join.request.member_id) else { return };
        // This is a retry, so the client no longer waits for a response to the earlier request.
        self.complete_join(step, &member_id, join_error(&member_id, ErrorCode::RebalanceInProgress));
        self.complete_sync(step, &member_id, ErrorCode::RebalanceInProgress);
        self.change(&member_id, |member| {
            join.update(member);
            member.waits_for = Waiting::Join(join.ticket);
        });
        self.maybe_prepare_rebalance(step, join.cause(reason, &member_id));
    }
}
