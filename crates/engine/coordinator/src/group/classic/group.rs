//! A classic group: its members, their common protocols and its leader.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use model::{ErrorCode, Millis};
use protocol::Str;
use protocol::messages::join_group::{JoinGroupRequestProtocol, JoinGroupResponse, JoinGroupResponseMember};
use protocol::messages::sync_group::SyncGroupResponse;
use timebase::Now;

use super::member::{Member, Waiting};
use super::state::State;
use crate::group::step::Step;
use crate::group::timers::{Deadline, Timer};
use crate::group::{GroupResponse, responses};

/// The hard state is the last GroupMetadata record: generation, protocol, leader, members and their
/// assignments. During a rebalance the same fields hold the tentative contents of the next record. Those
/// values, and all other fields, are soft state.
#[derive(Debug)]
pub(in crate::group) struct ClassicGroup {
    pub(in crate::group) group_id: Arc<str>,
    pub(in crate::group) state: State,
    /// When the group entered its state. `None` if it was loaded from an old record without this field.
    pub(in crate::group) state_timestamp: Option<Millis>,
    /// `None` for a simple group, which only stores offsets.
    pub(in crate::group) protocol_type: Option<Arc<str>>,
    pub(in crate::group) protocol_name: Option<Arc<str>>,
    pub(in crate::group) generation_id: i32,
    /// The leader's member id. `None` only if the group has no members.
    pub(in crate::group) leader: Option<Arc<str>>,
    pub(in crate::group) members: BTreeMap<Arc<str>, Box<Member>>,
    /// Member ids by instance id.
    pub(super) static_members: HashMap<Arc<str>, Arc<str>>,
    /// Member ids that were issued but not yet used to join.
    pub(in crate::group) pending_members: BTreeMap<Arc<str>, Deadline>,
    /// Number of members waiting for a JoinGroup response.
    pub(super) awaiting_joins: usize,
    /// Number of members that have yet to send a SyncGroup.
    pub(super) pending_syncs: usize,
    /// Number of members that support each protocol. Has no zero entries.
    pub(super) protocol_counts: HashMap<Arc<str>, usize>,
    pub(super) join_deadline: Deadline,
    pub(super) sync_deadline: Deadline,
    pub(super) initial_delay: InitialDelay,
    /// The generation in the last record, or `None` if no record exists.
    pub(in crate::group) recorded_generation_id: Option<i32>,
    /// The last generation whose members were restored from a record, which has only the selected one of their protocols.
    pub(super) restored_generation_id: Option<i32>,
    /// Whether the last record downgraded the group from the consumer protocol. The partitions of the members
    /// that used that protocol are still unassigned.
    pub(in crate::group) is_downgraded: bool,
}

/// Tracks how the initial rebalance is delayed while members keep joining.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct InitialDelay {
    pub(super) delay_ms: i32,
    pub(super) remaining_ms: i32,
    pub(super) was_member_added: bool,
}

impl ClassicGroup {
    pub(in crate::group) fn new(group_id: Arc<str>, now: Now) -> Self {
        Self {
            group_id,
            state: State::Empty,
            state_timestamp: Some(now.wall),
            protocol_type: None,
            protocol_name: None,
            generation_id: 0,
            leader: None,
            members: BTreeMap::new(),
            static_members: HashMap::new(),
            pending_members: BTreeMap::new(),
            awaiting_joins: 0,
            pending_syncs: 0,
            protocol_counts: HashMap::new(),
            join_deadline: Deadline::default(),
            sync_deadline: Deadline::default(),
            initial_delay: InitialDelay::default(),
            recorded_generation_id: None,
            restored_generation_id: None,
            is_downgraded: false,
        }
    }

    /// Returns whether the group can be dropped: it has no members, no pending members and no record.
    pub(in crate::group) fn is_vacant(&self) -> bool {
        self.state == State::Empty && self.pending_members.is_empty() && self.recorded_generation_id.is_none()
    }

    pub(super) fn transition_to(&mut self, state: State, now: Now) {
        self.state = state;
        self.state_timestamp = Some(now.wall);
    }

    pub(super) fn is_leader(&self, member_id: &str) -> bool {
        self.leader.as_deref() == Some(member_id)
    }

    /// Returns whether every member has rejoined and none is pending.
    pub(super) fn have_all_members_joined(&self) -> bool {
        self.awaiting_joins == self.members.len() && self.pending_members.is_empty()
    }

    /// Returns the largest rebalance timeout of any member.
    pub(super) fn rebalance_timeout_ms(&self) -> i32 {
        self.members.values().map(|member| member.rebalance_timeout_ms).max().unwrap_or(0)
    }

    pub(super) fn supports_protocols(
        &self,
        protocol_type: &str,
        protocols: &[JoinGroupRequestProtocol],
    ) -> bool {
        if self.state == State::Empty {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.iter().any(|protocol| self.is_candidate(&protocol.name))
    }

    /// Returns whether all members support a protocol.
    pub(super) fn is_candidate(&self, protocol_name: &str) -> bool {
        self.protocol_counts.get(protocol_name).copied().unwrap_or(0) == self.members.len()
    }

    /// Returns the protocol that most members prefer among those that all members support.
    pub(in crate::group) fn select_protocol(&self) -> Option<&str> {
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for member in self.members.values() {
            if let Some(name) = member.vote(|name| self.is_candidate(name)) {
                *votes.entry(name).or_default() += 1;
            }
        }
        let most = votes.values().copied().max()?;
        votes.into_iter().find(|&(_, count)| count == most).map(|(name, _)| name)
    }

    /// Checks that the member exists and, if an instance id is given, currently owns it.
    pub(in crate::group) fn validate_member(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<(), ErrorCode> {
        if let Some(instance_id) = instance_id {
            match self.static_members.get(instance_id) {
                None => return Err(ErrorCode::UnknownMemberId),
                Some(current) if **current != *member_id => return Err(ErrorCode::FencedInstanceId),
                Some(_) => {}
            }
        }
        if self.members.contains_key(member_id) { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }

    /// Adds a member under an id that is not in use.
    pub(in crate::group) fn insert(&mut self, member_id: &Arc<str>, member: Member) {
        if let Some(instance_id) = &member.group_instance_id {
            self.static_members.insert(Arc::clone(instance_id), Arc::clone(member_id));
        }
        for protocol in &member.protocols {
            *self.protocol_counts.entry(Arc::clone(&protocol.name)).or_default() += 1;
        }
        self.awaiting_joins += usize::from(member.is_awaiting_join());
        self.pending_syncs += usize::from(member.is_sync_pending);
        self.leader.get_or_insert_with(|| Arc::clone(member_id));
        self.pending_members.remove(member_id);
        let before = self.members.insert(Arc::clone(member_id), Box::new(member));
        assert!(before.is_none(), "member {member_id} was added to group {} twice", self.group_id);
    }

    /// Removes a member. If it was the leader, another member becomes the leader.
    pub(super) fn remove(&mut self, member_id: &str) -> Option<Box<Member>> {
        self.pending_members.remove(member_id);
        let member = self.members.remove(member_id)?;
        if let Some(instance_id) = &member.group_instance_id {
            self.static_members.remove(instance_id);
        }
        for protocol in &member.protocols {
            self.uncount_protocols(&protocol.name);
        }
        self.awaiting_joins -= usize::from(member.is_awaiting_join());
        self.pending_syncs -= usize::from(member.is_sync_pending);
        if self.is_leader(member_id) {
            self.leader = self.members.keys().next().cloned();
        }
        Some(member)
    }

    fn uncount_protocols(&mut self, protocol_name: &str) {
        if let Some(count) = self.protocol_counts.get_mut(protocol_name) {
            *count -= 1;
            if *count == 0 {
                self.protocol_counts.remove(protocol_name);
            }
        }
    }

    /// Modifies a member by removing and reinserting it. Any change that affects the group's counters must go
    /// through this method.
    pub(super) fn change(&mut self, member_id: &Arc<str>, change: impl FnOnce(&mut Member)) {
        let leader = self.leader.clone();
        if let Some(mut member) = self.remove(member_id) {
            change(&mut member);
            self.insert(member_id, *member);
        }
        self.leader = leader;
    }

    /// Responds to the member's waiting JoinGroup, if any.
    pub(super) fn complete_join(
        &mut self,
        step: &mut Step<'_>,
        member_id: &str,
        response: JoinGroupResponse,
    ) {
        let Some(member) = self.members.get_mut(member_id) else { return };
        if let Waiting::Join(ticket) = member.waits_for {
            member.waits_for = Waiting::Nothing;
            self.awaiting_joins -= 1;
            step.reply(ticket, GroupResponse::JoinGroup(response));
        }
    }

    /// Responds to the member's waiting SyncGroup, if any.
    pub(super) fn complete_sync(&mut self, step: &mut Step<'_>, member_id: &str, error: ErrorCode) {
        let Some(member) = self.members.get_mut(member_id) else { return };
        if let Waiting::Sync(ticket) = member.waits_for {
            member.waits_for = Waiting::Nothing;
            step.reply(ticket, responses::sync_error(error));
        }
    }

    /// Restarts a member's session timeout.
    pub(super) fn reset_session(&mut self, step: &mut Step<'_>, member_id: &Arc<str>) {
        if let Some(member) = self.members.get_mut(member_id) {
            let due = step.now.deadline_in(member.session_timeout_ms);
            let timer = Timer::Session(Arc::clone(member_id));
            step.timers.set(&mut member.session, due, &self.group_id, timer);
        }
    }

    /// Returns the group's own `Arc` of a member id, so that it can be shared.
    pub(super) fn member_key(&self, member_id: &str) -> Option<Arc<str>> {
        self.members.get_key_value(member_id).map(|(key, _)| Arc::clone(key))
    }

    /// Builds a member's JoinGroup response for the current generation. The leader also gets the member list.
    pub(super) fn generation_response(&self, member_id: &str) -> JoinGroupResponse {
        JoinGroupResponse {
            members: if self.is_leader(member_id) { self.join_members() } else { Vec::new() },
            ..self.follower_response(member_id)
        }
    }

    pub(super) fn follower_response(&self, member_id: &str) -> JoinGroupResponse {
        JoinGroupResponse {
            generation_id: self.generation_id,
            protocol_type: self.protocol_type.as_deref().map(Str::from),
            protocol_name: self.protocol_name.as_deref().map(Str::from),
            leader: Str::from(self.leader.as_deref().unwrap_or_default()),
            member_id: Str::from(member_id),
            ..JoinGroupResponse::default()
        }
    }

    fn join_members(&self) -> Vec<JoinGroupResponseMember> {
        let members = self.members.iter().map(|(member_id, member)| JoinGroupResponseMember {
            member_id: Str::from(&**member_id),
            group_instance_id: member.group_instance_id.as_deref().map(Str::from),
            metadata: member.metadata(self.protocol_name.as_deref()),
            ..JoinGroupResponseMember::default()
        });
        members.collect()
    }

    pub(super) fn assignment_response(&self, assignment: Bytes) -> SyncGroupResponse {
        SyncGroupResponse {
            protocol_type: self.protocol_type.as_deref().map(Str::from),
            protocol_name: self.protocol_name.as_deref().map(Str::from),
            assignment,
            ..SyncGroupResponse::default()
        }
    }
}
