//! The persisted state of a share group.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::MetadataImage;
use model::Uuid;
use rpds::{HashTrieMapSync, RedBlackTreeMapSync};

use super::member::{Current, Member, MemberInfo};
use super::record::Change;
use super::states::States;
use crate::group::modern::epoch::{FIRST_EPOCH, LEAVE_EPOCH};
use crate::group::modern::{GroupEpoch, Target};

/// The hard state of a group. Only [`Self::apply`] changes it, both in drafts and during replay. The maps are
/// persistent data structures, so a request can cheaply copy the state and try its changes on the copy.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct HardState {
    pub(in crate::group) group_id: Arc<str>,
    pub(super) epoch: GroupEpoch,
    pub(super) members: RedBlackTreeMapSync<Arc<str>, Arc<Member>>,
    pub(super) target: Target,
    pub(super) states: Arc<States>,
    /// Number of members with each subscription. Has no zero entries.
    subscriptions: RedBlackTreeMapSync<Arc<BTreeSet<Arc<str>>>, usize>,
    /// Number of members that each partition has in the target assignment. Has no zero entries.
    readers: HashTrieMapSync<(Uuid, i32), usize>,
}

impl HardState {
    pub(in crate::group) fn topics_with_state(&self) -> BTreeSet<Uuid> {
        self.states.topic_ids()
    }

    pub(in crate::group) fn new(group_id: Arc<str>) -> Self {
        Self {
            group_id,
            epoch: GroupEpoch::default(),
            members: RedBlackTreeMapSync::default(),
            target: Target::default(),
            states: Arc::default(),
            subscriptions: RedBlackTreeMapSync::default(),
            readers: HashTrieMapSync::default(),
        }
    }

    pub(in crate::group) fn is_of_epoch_of(&self, other: &Self) -> bool {
        self.epoch == other.epoch
    }

    pub(in crate::group) fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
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

    /// Returns all topics that any member subscribes to.
    pub(in crate::group) fn topics(&self) -> BTreeSet<Arc<str>> {
        self.each_topic().cloned().collect()
    }

    /// Like [`Self::topics`], but may yield a topic several times.
    pub(super) fn each_topic(&self) -> impl Iterator<Item = &Arc<str>> {
        self.subscriptions.keys().flat_map(|topics| topics.iter())
    }

    /// Returns whether an initialised partition of a subscribed topic is missing from the target assignment.
    pub(super) fn is_missing_partitions(&self, image: &MetadataImage) -> bool {
        let initialized = self.states.initialized.values().map(|of| of.partitions.len());
        // Fast path for most heartbeats: the target assignment contains only initialised partitions.
        if self.readers.size() >= initialized.sum() {
            return false;
        }
        let is_wanted = |name: &Arc<str>| self.subscriptions.keys().any(|topics| topics.contains(name));
        self.states.initialized.iter().any(|(topic_id, of)| {
            let is_unread = |partition: &i32| !self.readers.contains_key(&(*topic_id, *partition));
            // The group may not have processed the topic's deletion yet.
            of.partitions.iter().any(is_unread)
                && is_wanted(&of.name)
                && image.topic_by_id(*topic_id).is_some()
        })
    }

    /// Applies one record's change.
    pub(in crate::group) fn apply(&mut self, change: &Change) {
        match change {
            Change::Epoch(epoch) => self.epoch = epoch.unwrap_or_default(),
            Change::Member(member_id, Some(info)) => self.describe(member_id, info),
            Change::Member(member_id, None) => {
                // A load that races with compaction can miss the target assignment's own tombstone.
                self.apply(&Change::Target(Arc::clone(member_id), None));
                self.forget(member_id);
                self.members.remove_mut(member_id);
            }
            Change::TargetEpoch(Some((epoch, computed_at))) => {
                (self.target.epoch, self.target.computed_at) = (*epoch, *computed_at);
            }
            Change::TargetEpoch(None) => self.target.epoch = FIRST_EPOCH,
            Change::Target(member_id, partitions) => {
                self.count_readers(member_id, false);
                self.target.set(member_id, partitions.as_ref());
                self.count_readers(member_id, true);
            }
            Change::Current(member_id, Some(current)) => self.set_current(member_id, current.clone()),
            Change::Current(member_id, None) => {
                if self.members.contains_key(member_id) {
                    self.set_current(member_id, Current { epoch: LEAVE_EPOCH, ..Current::default() });
                }
            }
            Change::States(states) => self.states = states.clone().unwrap_or_default(),
        }
    }

    fn describe(&mut self, member_id: &Arc<str>, info: &MemberInfo) {
        let current = self.forget(member_id).unwrap_or_default();
        let mut info = info.clone();
        let mut count = 1;
        if let Some((known, others)) = self.subscriptions.get_key_value(&info.topics) {
            // Most members of a group have the same subscription, so share it.
            (info.topics, count) = (Arc::clone(known), others + 1);
        }
        self.subscriptions.insert_mut(Arc::clone(&info.topics), count);
        self.members.insert_mut(Arc::clone(member_id), Arc::new(Member { info, current }));
    }

    /// Removes a member's subscription from the counters. Returns its current assignment.
    fn forget(&mut self, member_id: &Arc<str>) -> Option<Current> {
        let member = self.members.get(member_id)?;
        let count = self.subscriptions.get(&member.info.topics).copied().unwrap_or(0);
        if count > 1 {
            self.subscriptions.insert_mut(Arc::clone(&member.info.topics), count - 1);
        } else {
            self.subscriptions.remove_mut(&member.info.topics);
        }
        Some(member.current.clone())
    }

    fn set_current(&mut self, member_id: &Arc<str>, current: Current) {
        if !self.members.contains_key(member_id) {
            self.describe(member_id, &MemberInfo::default());
        }
        let Some(member) = self.members.get(member_id) else { return };
        let info = member.info.clone();
        self.members.insert_mut(Arc::clone(member_id), Arc::new(Member { info, current }));
    }

    fn count_readers(&mut self, member_id: &str, is_reader: bool) {
        let Some(partitions) = self.target.of(member_id) else { return };
        for (topic_id, partitions) in partitions.iter() {
            for partition in partitions {
                let key = (*topic_id, *partition);
                let count = self.readers.get(&key).copied().unwrap_or(0);
                match if is_reader { count + 1 } else { count.saturating_sub(1) } {
                    0 => drop(self.readers.remove_mut(&key)),
                    count => self.readers.insert_mut(key, count),
                }
            }
        }
    }

    /// Asserts the invariants that hold between requests.
    pub(in crate::group) fn check(&self) {
        let id = &self.group_id;
        for (member_id, member) in &self.members {
            assert!(member.current.epoch <= self.target.epoch, "{id}: {member_id} is ahead of the group");
        }
        assert!(self.target.epoch <= self.epoch.epoch, "{id}: the target assignment is ahead of the group");
        let subscribed: usize = self.subscriptions.values().sum();
        assert_eq!(subscribed, self.members.size(), "{id}: subscriptions");
        let mut readers = 0;
        for member_id in self.target.member_ids() {
            assert!(
                self.members.contains_key(member_id),
                "{id}: target assignment for unknown member {member_id}"
            );
            let partitions = self.target.of(member_id).into_iter().flat_map(|partitions| partitions.values());
            readers += partitions.map(BTreeSet::len).sum::<usize>();
        }
        assert_eq!(self.readers.values().sum::<usize>(), readers, "{id}: readers");
        let topics = self.states.initialized.values().chain(self.states.initializing.values());
        topics.for_each(|of| assert!(!of.partitions.is_empty(), "{id}: {} without partitions", of.name));
    }
}
