//! Rebalances: the group waits for its members to rejoin, then starts the next generation.

use std::sync::Arc;

use model::ErrorCode;

use super::group::{ClassicGroup, InitialDelay};
use super::member::{Member, Waiting};
use super::record;
use super::state::State;
use crate::group::event_log::{Cause, Eviction, GroupLog, Identity, Reason};
use crate::group::responses::join_error;
use crate::group::step::Step;
use crate::group::tag::GroupTag;
use crate::group::timers::Timer;

impl ClassicGroup {
    /// Starts a rebalance, unless one is already gathering members.
    pub(super) fn maybe_prepare_rebalance(&mut self, step: &mut Step<'_>, cause: Cause<'_>) {
        if self.state.is_preparing() {
            self.maybe_complete_join_phase(step);
        } else {
            self.prepare_rebalance(step, cause);
        }
    }

    pub(super) fn prepare_rebalance(&mut self, step: &mut Step<'_>, cause: Cause<'_>) {
        self.log(step).rebalance_started(self.generation_id.saturating_add(1), cause);
        if self.state == State::CompletingRebalance {
            self.refuse_syncs(step, ErrorCode::RebalanceInProgress);
        }
        self.clear_pending_syncs();
        let is_initial = self.state == State::Empty;
        self.transition_to(State::PreparingRebalance { is_initial }, step.now);
        if is_initial {
            let delay_ms = step.config.initial_rebalance_delay_ms;
            let remaining_ms = (self.rebalance_timeout_ms() - delay_ms).max(0);
            self.initial_delay = InitialDelay { delay_ms, remaining_ms, was_member_added: false };
            self.set_join_deadline(step, delay_ms);
        } else if self.have_all_members_joined() {
            self.complete_join_phase(step);
        } else {
            self.set_join_deadline(step, self.rebalance_timeout_ms());
        }
    }

    /// Completes the join phase if no member is missing after a join or leave. An initial rebalance always
    /// waits for its delay.
    pub(super) fn maybe_complete_join_phase(&mut self, step: &mut Step<'_>) {
        if self.state == (State::PreparingRebalance { is_initial: false }) && self.have_all_members_joined() {
            self.complete_join_phase(step);
        }
    }

    /// Handles the expiry of the join timeout, or of one step of the initial delay.
    pub(super) fn join_deadline_passed(&mut self, step: &mut Step<'_>) {
        let State::PreparingRebalance { is_initial } = self.state else { return };
        let InitialDelay { delay_ms, remaining_ms, was_member_added } = self.initial_delay;
        if !is_initial || !was_member_added || remaining_ms == 0 {
            return self.complete_join_phase(step);
        }
        // Members are still joining, so keep waiting, up to the rebalance timeout.
        self.initial_delay = InitialDelay {
            delay_ms: step.config.initial_rebalance_delay_ms.min(remaining_ms),
            remaining_ms: (remaining_ms - delay_ms).max(0),
            was_member_added: false,
        };
        self.set_join_deadline(step, self.initial_delay.delay_ms);
    }

    /// Removes the members that did not rejoin, then starts the next generation. Static members are kept
    /// because they may be restarting.
    pub(super) fn complete_join_phase(&mut self, step: &mut Step<'_>) {
        self.join_deadline.clear();
        let late = |member: &Member| !member.is_awaiting_join() && !member.is_static();
        let late: Vec<_> =
            self.members.iter().filter(|(_, member)| late(member)).map(|(id, _)| Arc::clone(id)).collect();
        for member_id in late {
            self.log_eviction(step, &member_id, Eviction::RebalanceTimeout);
            self.remove(&member_id);
        }
        if self.elect_joined_leader() {
            self.begin_generation(step);
        } else if self.members.is_empty() {
            self.become_empty(step);
        } else {
            // Only static members remain and none has rejoined. Wait until they rejoin or their sessions
            // expire.
            self.set_join_deadline(step, self.rebalance_timeout_ms());
        }
    }

    /// Keeps the leader if it has rejoined, or else elects a member that has. Returns false if none has.
    fn elect_joined_leader(&mut self) -> bool {
        let has_joined = |id: &Arc<str>| self.members.get(id).is_some_and(|member| member.is_awaiting_join());
        if !self.leader.as_ref().is_some_and(has_joined) {
            let joined = self.members.iter().find(|(_, member)| member.is_awaiting_join());
            let Some((member_id, _)) = joined else { return false };
            self.leader = Some(Arc::clone(member_id));
        }
        true
    }

    fn begin_generation(&mut self, step: &mut Step<'_>) {
        self.generation_id += 1;
        self.protocol_name = self.select_protocol().map(Arc::from);
        self.transition_to(State::CompletingRebalance, step.now);
        let member_ids: Vec<Arc<str>> = self.members.keys().cloned().collect();
        for member_id in &member_ids {
            self.complete_join(step, member_id, self.generation_response(member_id));
            self.reset_session(step, member_id);
            if let Some(member) = self.members.get_mut(member_id) {
                member.is_new = false;
                member.is_sync_pending = true;
            }
        }
        self.pending_syncs = self.members.len();
        let due = step.now.deadline_in(self.rebalance_timeout_ms());
        step.timers.set(&mut self.sync_deadline, due, &self.group_id, Timer::Sync);
    }

    /// Moves the group to Empty after its last member has gone. This is persisted so that the retention
    /// period starts.
    fn become_empty(&mut self, step: &mut Step<'_>) {
        self.generation_id += 1;
        self.protocol_name = None;
        self.transition_to(State::Empty, step.now);
        step.write(vec![record::group_metadata(self, None)], Vec::new(), GroupTag::default());
    }

    /// Handles the expiry of the sync timeout by removing the members that did not send a SyncGroup.
    pub(super) fn sync_deadline_passed(&mut self, step: &mut Step<'_>) {
        let late: Vec<_> = self
            .members
            .iter()
            .filter(|(_, member)| member.is_sync_pending)
            .map(|(member_id, _)| Arc::clone(member_id))
            .collect();
        if late.is_empty() {
            return;
        }
        for member_id in &late {
            self.log_eviction(step, member_id, Eviction::SyncTimeout);
            self.remove(member_id);
        }
        self.prepare_rebalance(step, Reason::Evicted(Eviction::SyncTimeout).by(&late[0]));
    }

    /// Handles the session expiry of a member or pending member.
    pub(super) fn session_expired(&mut self, step: &mut Step<'_>, member_id: &str) {
        if self.pending_members.remove(member_id).is_some() {
            if self.state.is_preparing() && self.have_all_members_joined() {
                self.complete_join_phase(step);
            }
        } else if self.members.get(member_id).is_some_and(|member| !member.has_satisfied_heartbeat()) {
            self.log_eviction(step, member_id, Eviction::SessionTimeout);
            self.remove_waiting(step, member_id);
            match self.state {
                State::Stable | State::CompletingRebalance => {
                    self.prepare_rebalance(step, Reason::Evicted(Eviction::SessionTimeout).by(member_id));
                }
                State::PreparingRebalance { .. } if self.have_all_members_joined() => {
                    self.complete_join_phase(step);
                }
                State::PreparingRebalance { .. } | State::Empty => {}
            }
        }
    }

    /// Removes a member and fails its waiting request, if any, because it may be alive and can join again.
    pub(super) fn remove_waiting(&mut self, step: &mut Step<'_>, member_id: &str) {
        self.complete_join(step, member_id, join_error("", ErrorCode::UnknownMemberId));
        self.complete_sync(step, member_id, ErrorCode::UnknownMemberId);
        self.remove(member_id);
    }

    /// Fails all waiting requests before the group changes protocol, so that the members rejoin and find the
    /// new protocol.
    pub(in crate::group) fn fail_pending_requests(&mut self, step: &mut Step<'_>) {
        let member_ids: Vec<Arc<str>> = self.members.keys().cloned().collect();
        for member_id in &member_ids {
            self.complete_join(step, member_id, join_error(member_id, ErrorCode::RebalanceInProgress));
            self.complete_sync(step, member_id, ErrorCode::RebalanceInProgress);
            self.reset_session(step, member_id);
        }
    }

    /// Starts a rebalance after a downgrade, so that the remaining members take over the partitions of the
    /// last consumer-protocol member.
    pub(in crate::group) fn begin_after_downgrade(&mut self, step: &mut Step<'_>) {
        let member_ids: Vec<Arc<str>> = self.members.keys().cloned().collect();
        member_ids.iter().for_each(|member_id| self.reset_session(step, member_id));
        if !member_ids.is_empty() {
            self.prepare_rebalance(step, Reason::Downgraded.into());
        }
    }

    /// Fails all waiting SyncGroup requests. The members keep their last assignments, because cooperative
    /// members still consume them and an upgrade must not give them to others (KAFKA-21645).
    pub(super) fn refuse_syncs(&mut self, step: &mut Step<'_>, error: ErrorCode) {
        let awaiting = |member: &Member| matches!(member.waits_for, Waiting::Sync(_));
        let member_ids: Vec<_> = self
            .members
            .iter()
            .filter(|(_, member)| awaiting(member))
            .map(|(id, _)| Arc::clone(id))
            .collect();
        for member_id in &member_ids {
            self.complete_sync(step, member_id, error);
            self.reset_session(step, member_id);
        }
    }

    pub(super) fn clear_pending_syncs(&mut self) {
        self.sync_deadline.clear();
        if self.pending_syncs > 0 {
            self.pending_syncs = 0;
            for member in self.members.values_mut() {
                member.is_sync_pending = false;
            }
        }
    }

    /// Logs that a member is about to be removed. Does nothing for an unknown member.
    pub(super) fn log_eviction(&self, step: &Step<'_>, member_id: &str, eviction: Eviction) {
        self.note_departure(step, member_id, Some(eviction), None);
    }

    /// Reports that a member is about to leave, or to be evicted. Does nothing for an unknown member.
    pub(super) fn note_departure(
        &self,
        step: &Step<'_>,
        member_id: &str,
        eviction: Option<Eviction>,
        client_reason: Option<&str>,
    ) {
        let Some(member) = self.members.get(member_id) else { return };
        let identity = Identity {
            member_id: member_id.into(),
            instance_id: member.group_instance_id.clone(),
            client_id: Arc::from(&*member.client_id),
            client_host: Arc::clone(&member.client_host),
        };
        self.log(step).member_departs(&identity, eviction, client_reason);
    }

    pub(super) fn log<'a>(&'a self, step: &Step<'a>) -> GroupLog<'a> {
        GroupLog {
            group_id: &self.group_id,
            group_type: "classic",
            members: self.members.len(),
            time: step.now.wall,
            rebalances: step.rebalances,
        }
    }

    /// Returns whether a rebalance waits for the member to rejoin, or for its assignment as the leader.
    pub(in crate::group) fn awaits(&self, member_id: &str, member: &Member) -> bool {
        match self.state {
            State::PreparingRebalance { .. } => !member.is_awaiting_join(),
            State::CompletingRebalance => self.is_leader(member_id),
            State::Stable | State::Empty => false,
        }
    }

    fn set_join_deadline(&mut self, step: &mut Step<'_>, delay_ms: i32) {
        let due = step.now.deadline_in(delay_ms);
        step.timers.set(&mut self.join_deadline, due, &self.group_id, Timer::Join);
    }
}
