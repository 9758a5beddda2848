//! The persisted state of a streams group.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Millis;
use rpds::{HashTrieMapSync, RedBlackTreeMapSync};

use super::member::{Current, Member, MemberInfo};
use super::record::{Change, GroupEpoch};
use super::task::{AssignedTasks, Task, Tasks};
use super::topology::Topology;
use crate::group::modern::epoch::LEAVE_EPOCH;

/// The hard state of a group. Only [`Self::apply`] changes it, both in drafts and during replay. The maps are
/// persistent data structures, so a request can cheaply copy the state and try its changes on the copy.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct HardState {
    pub(in crate::group) group_id: Arc<str>,
    pub(in crate::group) epoch: GroupEpoch,
    pub(super) topology: Option<Arc<Topology>>,
    pub(super) members: RedBlackTreeMapSync<Arc<str>, Arc<Member>>,
    pub(super) target: Target,
    /// Member ids by instance id.
    pub(super) static_members: RedBlackTreeMapSync<Arc<str>, Arc<str>>,
    /// The owner of each active task: the member that is assigned it or has not yet revoked it.
    owners: HashTrieMapSync<Task, Arc<str>>,
}

/// The tasks that members should eventually run.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct Target {
    /// The group epoch for which the assignment was computed. Starts at 1, like the group epoch.
    pub(in crate::group) epoch: i32,
    /// When the assignment was computed. 0 if never, or not since the group was last empty.
    pub(in crate::group) computed_at: Millis,
    pub(super) members: RedBlackTreeMapSync<Arc<str>, Arc<Tasks>>,
}

impl Default for Target {
    fn default() -> Self {
        Self { epoch: 1, computed_at: Millis(0), members: RedBlackTreeMapSync::default() }
    }
}

/// The group state that ListGroups and StreamsGroupDescribe report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) enum State {
    Empty,
    /// Topics are missing or do not meet the topology's requirements.
    NotReady,
    Assigning,
    Reconciling,
    Stable,
}

impl State {
    pub(in crate::group) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::NotReady => "NotReady",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

impl HardState {
    /// Returns the topics that each subtopology reads.
    pub(in crate::group) fn sources(&self) -> std::collections::HashMap<&str, Vec<Arc<str>>> {
        let mut sources = std::collections::HashMap::<_, Vec<_>>::new();
        for (topic, subtopology) in self.topology.iter().flat_map(|topology| topology.readers()) {
            sources.entry(subtopology.as_str()).or_default().push(topic.as_str().into());
        }
        sources
    }

    pub(in crate::group) fn new(group_id: Arc<str>) -> Self {
        Self {
            group_id,
            epoch: GroupEpoch::default(),
            topology: None,
            members: RedBlackTreeMapSync::default(),
            target: Target::default(),
            static_members: RedBlackTreeMapSync::default(),
            owners: HashTrieMapSync::default(),
        }
    }

    pub(in crate::group) fn state(&self) -> State {
        let topology_epoch = self.topology.as_ref().map(|topology| topology.epoch());
        if self.members.is_empty() {
            State::Empty
        } else if topology_epoch != Some(self.epoch.validated_topology_epoch) {
            State::NotReady
        } else if self.epoch.epoch > self.target.epoch {
            State::Assigning
        } else if self.members.values().all(|member| member.is_reconciled_to(self.target.epoch)) {
            State::Stable
        } else {
            State::Reconciling
        }
    }

    pub(in crate::group) fn member(&self, member_id: &str) -> Option<&Arc<Member>> {
        self.members.get(member_id)
    }

    pub(in crate::group) fn members(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<Member>)> {
        self.members.iter()
    }

    pub(in crate::group) fn member_count(&self) -> usize {
        self.members.size()
    }

    /// Returns the group's own `Arc` of a member id, so that it can be shared.
    pub(super) fn member_key(&self, member_id: &str) -> Option<Arc<str>> {
        self.members.get_key_value(member_id).map(|(key, _)| Arc::clone(key))
    }

    /// Returns the member that owns an active task.
    pub(super) fn owner(&self, task: &Task) -> Option<&Arc<str>> {
        self.owners.get(task)
    }

    /// The topics that members read.
    pub(in crate::group) fn source_topics(&self) -> BTreeSet<Arc<str>> {
        let topology = self.topology.iter().filter(|_| !self.members.is_empty());
        topology.flat_map(|topology| topology.source_topics()).map(|topic| Arc::from(&**topic)).collect()
    }

    /// Applies one record's change.
    pub(in crate::group) fn apply(&mut self, change: &Change) {
        match change {
            Change::Epoch(epoch) => self.epoch = epoch.clone().unwrap_or_default(),
            Change::Topology(topology) => self.topology.clone_from(topology),
            Change::Member(member_id, Some(info)) => self.describe(member_id, info),
            Change::Member(member_id, None) => self.remove(member_id),
            Change::TargetEpoch(Some((epoch, computed_at))) => {
                (self.target.epoch, self.target.computed_at) = (*epoch, *computed_at);
            }
            Change::TargetEpoch(None) => {
                (self.target.epoch, self.target.computed_at) = (Target::default().epoch, Millis(0));
            }
            Change::Target(member_id, Some(tasks)) => {
                self.target.members.insert_mut(Arc::clone(member_id), Arc::clone(tasks));
            }
            Change::Target(member_id, None) => drop(self.target.members.remove_mut(member_id)),
            Change::Current(member_id, Some(current)) => self.set_current(member_id, current.clone()),
            Change::Current(member_id, None) => {
                if self.members.contains_key(member_id) {
                    self.set_current(member_id, Current { epoch: LEAVE_EPOCH, ..Current::default() });
                }
            }
        }
    }

    fn describe(&mut self, member_id: &Arc<str>, info: &MemberInfo) {
        let current = self.forget_instance(member_id).unwrap_or_default();
        if let Some(instance_id) = &info.instance_id {
            self.static_members.insert_mut(Arc::clone(instance_id), Arc::clone(member_id));
        }
        self.members.insert_mut(Arc::clone(member_id), Arc::new(Member { info: info.clone(), current }));
    }

    fn remove(&mut self, member_id: &Arc<str>) {
        // A load that races with compaction can miss the target assignment's own tombstone.
        self.target.members.remove_mut(member_id);
        if let Some(current) = self.forget_instance(member_id) {
            self.release(member_id, &current);
            self.members.remove_mut(member_id);
        }
    }

    /// Releases the member's instance id. Returns its current assignment.
    fn forget_instance(&mut self, member_id: &Arc<str>) -> Option<Current> {
        let member = self.members.get(member_id)?;
        if let Some(instance_id) = &member.info.instance_id
            && self.static_members.get(instance_id) == Some(member_id)
        {
            self.static_members.remove_mut(instance_id);
        }
        Some(member.current.clone())
    }

    fn set_current(&mut self, member_id: &Arc<str>, current: Current) {
        let member = self.members.get(member_id).cloned().unwrap_or_default();
        self.release(member_id, &member.current);
        for task in active(&current) {
            self.owners.insert_mut(task.clone(), Arc::clone(member_id));
        }
        let info = member.info.clone();
        self.members.insert_mut(Arc::clone(member_id), Arc::new(Member { info, current }));
    }

    /// Releases a member's tasks. In a partly compacted log, another member may already own one of them.
    fn release(&mut self, member_id: &str, current: &Current) {
        for task in active(current) {
            if self.owners.get(task).is_some_and(|owner| **owner == *member_id) {
                self.owners.remove_mut(task);
            }
        }
    }

    /// Asserts the invariants that hold between requests.
    pub(in crate::group) fn check(&self) {
        let id = &self.group_id;
        let mut owned = 0;
        for (member_id, member) in &self.members {
            let Current { epoch, assigned, revoking, .. } = &member.current;
            for task in active(&member.current) {
                assert_eq!(self.owners.get(task), Some(member_id), "{id}: {task:?} is active on two members");
                owned += 1;
            }
            for AssignedTasks { active, standby, warmup } in [assigned, revoking] {
                let is_copied = |task: &&Task| standby.contains(*task) || warmup.contains(*task);
                assert_eq!(active.keys().find(is_copied), None, "{id}: {member_id} has a task twice");
                assert!(standby.is_disjoint(warmup), "{id}: {member_id} has a standby or warm-up task twice");
            }
            assert!(*epoch <= self.target.epoch, "{id}: {member_id} is ahead of the group");
        }
        assert_eq!(self.owners.size(), owned, "{id}: the owner index has tasks that no member owns");
        assert!(self.target.epoch <= self.epoch.epoch, "{id}: the target assignment is ahead of the group");
        for (instance_id, member_id) in &self.static_members {
            let known = self.members.get(member_id).and_then(|member| member.info.instance_id.as_ref());
            assert_eq!(known, Some(instance_id), "{id}: {instance_id} is not the instance id of {member_id}");
        }
        for member_id in self.target.members.keys() {
            assert!(
                self.members.contains_key(member_id),
                "{id}: target assignment for unknown member {member_id}"
            );
        }
    }
}

fn active(current: &Current) -> impl Iterator<Item = &Task> {
    current.assigned.active.keys().chain(current.revoking.active.keys())
}
