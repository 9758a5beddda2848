//! The persisted state of a consumer group.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Uuid;
use rpds::{HashTrieMapSync, RedBlackTreeMapSync};

use super::member::{Current, Member, MemberInfo, Subscription};
use super::pattern::Matched;
use super::record::Change;
use crate::group::modern::epoch::{FIRST_EPOCH, LEAVE_EPOCH};
use crate::group::modern::{GroupEpoch, Target};

/// The hard state of a group. Only [`Self::apply`] changes it, both in drafts and during replay. The maps are
/// persistent data structures, so a request can cheaply copy the state and try its changes on the copy.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct HardState {
    pub(in crate::group) group_id: Arc<str>,
    pub(in crate::group) epoch: GroupEpoch,
    pub(super) members: RedBlackTreeMapSync<Arc<str>, Arc<Member>>,
    pub(super) target: Target,
    /// The matching topics of each pattern that a member subscribes to.
    pub(super) patterns: RedBlackTreeMapSync<Arc<str>, Arc<Matched>>,
    /// Member ids by instance id.
    pub(super) static_members: RedBlackTreeMapSync<Arc<str>, Arc<str>>,
    /// The owner of each partition: the member that is assigned it or has not yet revoked it.
    owners: HashTrieMapSync<(Uuid, i32), Arc<str>>,
    /// Number of members with each subscription. Has no zero entries.
    pub(super) subscriptions: RedBlackTreeMapSync<Arc<Subscription>, usize>,
    classic_members: usize,
}

/// The group state that ListGroups and ConsumerGroupDescribe report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) enum State {
    Empty,
    Assigning,
    Reconciling,
    Stable,
}

impl State {
    pub(in crate::group) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

impl HardState {
    pub(in crate::group) fn new(group_id: Arc<str>) -> Self {
        Self {
            group_id,
            epoch: GroupEpoch::default(),
            members: RedBlackTreeMapSync::default(),
            target: Target::default(),
            patterns: RedBlackTreeMapSync::default(),
            static_members: RedBlackTreeMapSync::default(),
            owners: HashTrieMapSync::default(),
            subscriptions: RedBlackTreeMapSync::default(),
            classic_members: 0,
        }
    }

    pub(in crate::group) fn has_same_patterns(&self, other: &Self) -> bool {
        self.patterns == other.patterns
    }

    pub(in crate::group) fn state(&self) -> State {
        if self.members.is_empty() {
            State::Empty
        } else if self.needs_assignment() {
            State::Assigning
        } else if self.members.values().all(|member| member.is_reconciled_to(self.target.epoch)) {
            State::Stable
        } else {
            State::Reconciling
        }
    }

    /// Returns whether the target assignment was computed for an older group epoch.
    pub(in crate::group) fn needs_assignment(&self) -> bool {
        self.epoch.epoch > self.target.epoch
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

    pub(in crate::group) fn target_epoch(&self) -> i32 {
        self.target.epoch
    }

    /// Returns whether all members are at the target assignment's epoch and have nothing to revoke.
    pub(in crate::group) fn are_all_at_target_epoch(&self) -> bool {
        let is_there = |current: &Current| current.epoch == self.target.epoch && current.revoking.is_empty();
        self.members.values().all(|member| is_there(&member.current))
    }

    /// Returns the number of members that use the classic protocol.
    pub(in crate::group) fn classic_members(&self) -> usize {
        self.classic_members
    }

    /// Returns the group's own `Arc` of a member id, so that it can be shared.
    pub(super) fn member_key(&self, member_id: &str) -> Option<Arc<str>> {
        self.members.get_key_value(member_id).map(|(key, _)| Arc::clone(key))
    }

    pub(in crate::group) fn is_taken(&self, (topic_id, partition): (Uuid, i32), by_other_than: &str) -> bool {
        self.owners.get(&(topic_id, partition)).is_some_and(|owner| **owner != *by_other_than)
    }

    /// Returns whether a subscription covers a topic, by name or by pattern.
    pub(super) fn is_subscribed(&self, subscription: &Subscription, topic: &str) -> bool {
        let matched = subscription.pattern.as_ref().and_then(|pattern| self.patterns.get(pattern));
        subscription.topics.contains(topic) || matched.is_some_and(|matched| matched.topics.contains(topic))
    }

    /// Returns all topics that any member subscribes to.
    pub(in crate::group) fn topics(&self) -> BTreeSet<Arc<str>> {
        let named = self.subscriptions.keys().flat_map(|subscription| &subscription.topics);
        named.chain(self.patterns.values().flat_map(|matched| &matched.topics)).cloned().collect()
    }

    /// Applies one record's change.
    pub(in crate::group) fn apply(&mut self, change: &Change) {
        match change {
            Change::Epoch(epoch) => self.epoch = epoch.unwrap_or_default(),
            Change::Member(member_id, Some(info)) => self.describe(member_id, info),
            Change::Member(member_id, None) => self.remove(member_id),
            Change::TargetEpoch(Some((epoch, computed_at))) => {
                (self.target.epoch, self.target.computed_at) = (*epoch, *computed_at);
            }
            Change::TargetEpoch(None) => self.target.epoch = FIRST_EPOCH,
            Change::Target(member_id, partitions) => self.target.set(member_id, partitions.as_ref()),
            Change::Current(member_id, Some(current)) => self.set_current(member_id, current.clone()),
            Change::Current(member_id, None) => {
                if self.members.contains_key(member_id) {
                    self.set_current(member_id, Current { epoch: LEAVE_EPOCH, ..Current::default() });
                }
            }
            Change::Pattern(pattern, Some(matched)) => {
                self.patterns.insert_mut(Arc::clone(pattern), Arc::clone(matched));
            }
            Change::Pattern(pattern, None) => drop(self.patterns.remove_mut(pattern)),
        }
    }

    fn describe(&mut self, member_id: &Arc<str>, info: &MemberInfo) {
        let current = self.forget(member_id).unwrap_or_default();
        let mut info = info.clone();
        if let Some((known, count)) = self.subscriptions.get_key_value(&info.subscription) {
            // Most members of a group have the same subscription, so share it.
            info.subscription = Arc::clone(known);
            let count = count + 1;
            self.subscriptions.insert_mut(Arc::clone(&info.subscription), count);
        } else {
            self.subscriptions.insert_mut(Arc::clone(&info.subscription), 1);
        }
        if let Some(instance_id) = &info.instance_id {
            self.static_members.insert_mut(Arc::clone(instance_id), Arc::clone(member_id));
        }
        self.classic_members += usize::from(info.classic.is_some());
        self.members.insert_mut(Arc::clone(member_id), Arc::new(Member { info, current }));
    }

    fn remove(&mut self, member_id: &Arc<str>) {
        // A load that races with compaction can miss the target assignment's own tombstone.
        self.target.set(member_id, None);
        if let Some(current) = self.forget(member_id) {
            self.release(member_id, &current);
            self.members.remove_mut(member_id);
        }
    }

    /// Removes a member's metadata from the counters and indexes. Returns its current assignment.
    fn forget(&mut self, member_id: &Arc<str>) -> Option<Current> {
        let member = Arc::clone(self.members.get(member_id)?);
        let subscription = &member.info.subscription;
        let count = self.subscriptions.get(subscription).copied().unwrap_or(0);
        if count > 1 {
            self.subscriptions.insert_mut(Arc::clone(subscription), count - 1);
        } else {
            self.subscriptions.remove_mut(subscription);
        }
        if let Some(instance_id) = &member.info.instance_id
            && self.static_members.get(instance_id) == Some(member_id)
        {
            self.static_members.remove_mut(instance_id);
        }
        self.classic_members -= usize::from(member.is_classic());
        Some(member.current.clone())
    }

    fn set_current(&mut self, member_id: &Arc<str>, current: Current) {
        if !self.members.contains_key(member_id) {
            self.describe(member_id, &MemberInfo::default());
        }
        let Some(member) = self.members.get(member_id).cloned() else { return };
        self.release(member_id, &member.current);
        for (topic_id, partition, _) in current.assigned.iter().chain(current.revoking.iter()) {
            self.owners.insert_mut((topic_id, partition), Arc::clone(member_id));
        }
        let info = member.info.clone();
        self.members.insert_mut(Arc::clone(member_id), Arc::new(Member { info, current }));
    }

    /// Releases a member's partitions. In a partly compacted log, another member may already own one of them.
    fn release(&mut self, member_id: &str, current: &Current) {
        for (topic_id, partition, _) in current.assigned.iter().chain(current.revoking.iter()) {
            if self.owners.get(&(topic_id, partition)).is_some_and(|owner| **owner == *member_id) {
                self.owners.remove_mut(&(topic_id, partition));
            }
        }
    }

    /// Asserts the invariants that hold between requests.
    pub(in crate::group) fn check(&self) {
        let id = &self.group_id;
        let mut owned = 0;
        for (member_id, member) in &self.members {
            for (topic_id, partition, epoch) in
                member.current.assigned.iter().chain(member.current.revoking.iter())
            {
                let owner = self.owners.get(&(topic_id, partition));
                assert_eq!(owner, Some(member_id), "{id}: {topic_id}-{partition} is owned by two members");
                assert!(epoch <= member.current.epoch.max(self.target.epoch), "{id}: {member_id} {epoch}");
                owned += 1;
            }
            assert!(member.current.epoch <= self.target.epoch, "{id}: {member_id} is ahead of the group");
        }
        assert_eq!(self.owners.size(), owned, "{id}: the owner index has partitions that no member owns");
        assert!(self.target.epoch <= self.epoch.epoch, "{id}: the target assignment is ahead of the group");
        let subscribed: usize = self.subscriptions.values().sum();
        assert_eq!(subscribed, self.members.size(), "{id}: subscriptions");
        let classic = self.members.values().filter(|member| member.is_classic()).count();
        assert_eq!(self.classic_members, classic, "{id}: classic members");
        for (instance_id, member_id) in &self.static_members {
            let known = self.members.get(member_id).and_then(|member| member.info.instance_id.as_ref());
            assert_eq!(known, Some(instance_id), "{id}: {instance_id} is not the instance id of {member_id}");
        }
        for member_id in self.target.member_ids() {
            assert!(
                self.members.contains_key(member_id),
                "{id}: target assignment for unknown member {member_id}"
            );
        }
    }
}
