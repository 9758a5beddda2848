//! Committed offsets of groups of all types. This is hard state, which only replay changes.
//!
//! Offsets committed within a transaction are pending until it ends; see [`transactional`].

pub(super) mod commit;
pub(super) mod delete;
pub(super) mod expire;
pub(super) mod fetch;
pub(super) mod transactional;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use model::{Millis, ProducerId};

pub(super) use super::committed_offset::CommittedOffset;
use super::rebalances::OffsetJump;

#[derive(Debug, Default)]
pub(super) struct Offsets {
    /// Committed offsets by group. Has no empty entries.
    by_group: HashMap<Arc<str>, GroupOffsets>,
    /// Pending offsets by the producer of the open transaction. Has no empty entries.
    pending: HashMap<ProducerId, HashMap<Arc<str>, GroupOffsets>>,
    /// The producers that have pending offsets, by group. Has no empty entries.
    open_transactions: HashMap<Arc<str>, HashSet<ProducerId>>,
    /// Whether the records that are being replayed come from a client outside a group that has had members.
    pub(super) is_being_reset: bool,
    /// The offsets that the current record has moved backwards, or has reset. The shard takes them after each record.
    pub(super) jumps: Vec<(Arc<str>, OffsetJump)>,
}

/// The offsets of one group: by topic, then sorted by partition. No empty topics.
#[derive(Debug, Default, PartialEq)]
pub(super) struct GroupOffsets {
    topics: HashMap<Arc<str>, Vec<(i32, CommittedOffset)>>,
}

impl Offsets {
    pub(super) fn of_group(&self, group_id: &str) -> Option<&GroupOffsets> {
        self.by_group.get(group_id)
    }

    pub(super) fn get(&self, group_id: &str, topic: &str, partition: i32) -> Option<&CommittedOffset> {
        self.by_group.get(group_id)?.get(topic, partition)
    }

    pub(super) fn put(&mut self, group_id: &Arc<str>, topic: &str, partition: i32, offset: CommittedOffset) {
        let to = offset.offset;
        let topic_id = offset.topic_id;
        let replaced = self.by_group.entry(Arc::clone(group_id)).or_default().put(topic, partition, offset);
        // The offsets of a recreated topic begin anew, and a negative offset stands for none.
        if let Some(from) = replaced.filter(|it| it.topic_id == topic_id).map(|it| it.offset)
            && from.0.min(to.0) >= 0
            && (to < from || (to > from && self.is_being_reset))
        {
            self.jumps.push((
                Arc::clone(group_id),
                OffsetJump { topic: topic.into(), partition, from, to, count: 1 },
            ));
        }
    }

    /// Applies a tombstone, which also removes pending offsets.
    pub(super) fn remove(&mut self, group_id: &str, topic: &str, partition: i32) {
        remove_from(&mut self.by_group, group_id, topic, partition);
        self.remove_pending(group_id, topic, partition);
    }

    /// Returns whether a group has any committed or pending offsets.
    pub(super) fn has_any(&self, group_id: &str) -> bool {
        self.by_group.contains_key(group_id) || self.open_transactions.contains_key(group_id)
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = (&Arc<str>, &GroupOffsets)> {
        self.by_group.iter()
    }

    pub(super) fn check(&self) {
        for (group_id, offsets) in self.by_group.iter().chain(self.pending.values().flatten()) {
            offsets.check(group_id);
        }
        for (producer_id, groups) in &self.pending {
            assert!(!groups.is_empty(), "producer {producer_id} has nothing pending");
            for group_id in groups.keys() {
                assert!(self.open_transactions[group_id].contains(producer_id), "{group_id} {producer_id}");
            }
        }
        for (group_id, producer_ids) in &self.open_transactions {
            assert!(!producer_ids.is_empty(), "{group_id} has no open transaction");
            for producer_id in producer_ids {
                assert!(self.pending[producer_id].contains_key(group_id), "{group_id} {producer_id}");
            }
        }
    }
}

impl GroupOffsets {
    pub(super) fn get(&self, topic: &str, partition: i32) -> Option<&CommittedOffset> {
        let partitions = self.topics.get(topic)?;
        let idx = partitions.binary_search_by_key(&partition, |(partition, _)| *partition).ok()?;
        Some(&partitions[idx].1)
    }

    /// Returns the offset that it replaces.
    fn put(&mut self, topic: &str, partition: i32, offset: CommittedOffset) -> Option<CommittedOffset> {
        if !self.topics.contains_key(topic) {
            self.topics.insert(Arc::from(topic), Vec::with_capacity(1));
        }
        let partitions = self.topics.get_mut(topic)?;
        match partitions.binary_search_by_key(&partition, |(partition, _)| *partition) {
            Ok(idx) => Some(std::mem::replace(&mut partitions[idx].1, offset)),
            Err(idx) => {
                partitions.insert(idx, (partition, offset));
                None
            }
        }
    }

    fn remove(&mut self, topic: &str, partition: i32) {
        let Some(partitions) = self.topics.get_mut(topic) else { return };
        if let Ok(idx) = partitions.binary_search_by_key(&partition, |(partition, _)| *partition) {
            partitions.remove(idx);
        }
        if partitions.is_empty() {
            self.topics.remove(topic);
        }
    }

    /// Returns the time of the most recent commit.
    pub(super) fn latest_commit(&self) -> Option<Millis> {
        self.topics.values().flatten().map(|(_, offset)| offset.commit_timestamp).max()
    }

    /// Iterates over the offsets, sorted by topic and partition.
    pub(super) fn sorted(&self) -> impl Iterator<Item = (&Arc<str>, i32, &CommittedOffset)> {
        let mut topics: Vec<_> = self.topics.iter().collect();
        topics.sort_unstable_by_key(|&(topic, _)| topic);
        topics.into_iter().flat_map(|(topic, partitions)| {
            partitions.iter().map(move |(partition, offset)| (topic, *partition, offset))
        })
    }

    fn check(&self, group_id: &str) {
        assert!(!self.topics.is_empty(), "group {group_id} has an entry without offsets");
        for (topic, partitions) in &self.topics {
            assert!(!partitions.is_empty(), "group {group_id} has an entry without offsets of {topic}");
            assert!(partitions.is_sorted_by(|a, b| a.0 < b.0), "partitions of {topic} in {group_id}");
        }
    }
}

fn remove_from(groups: &mut HashMap<Arc<str>, GroupOffsets>, group_id: &str, topic: &str, partition: i32) {
    if let Some(offsets) = groups.get_mut(group_id) {
        offsets.remove(topic, partition);
        if offsets.topics.is_empty() {
            groups.remove(group_id);
        }
    }
}
