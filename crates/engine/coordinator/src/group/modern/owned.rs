//! The partitions that a member owns.

use std::collections::BTreeMap;

use model::Uuid;

use crate::group::assignor::Partitions;

/// Partitions by topic id, each with the member epoch in which it was assigned. A commit with an older epoch
/// is not from the partition's owner (KIP-1251). Has no empty topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::group) struct Owned(BTreeMap<Uuid, BTreeMap<i32, i32>>);

impl Owned {
    /// Creates a set in which all partitions were assigned in `epoch`.
    pub(in crate::group) fn since(epoch: i32, partitions: &Partitions) -> Self {
        let mut owned = Self::default();
        for (topic_id, partition) in each(partitions) {
            owned.insert(topic_id, partition, epoch);
        }
        owned
    }

    pub(in crate::group) fn partitions(&self) -> Partitions {
        self.topics().map(|(topic_id, partitions)| (topic_id, partitions.keys().copied().collect())).collect()
    }

    pub(in crate::group) fn insert(&mut self, topic_id: Uuid, partition: i32, epoch: i32) {
        self.0.entry(topic_id).or_default().insert(partition, epoch);
    }

    pub(in crate::group) fn epoch_of(&self, topic_id: Uuid, partition: i32) -> Option<i32> {
        self.0.get(&topic_id)?.get(&partition).copied()
    }

    pub(in crate::group) fn contains(&self, topic_id: Uuid, partition: i32) -> bool {
        self.epoch_of(topic_id, partition).is_some()
    }

    pub(in crate::group) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(in crate::group) fn topics(&self) -> impl Iterator<Item = (Uuid, &BTreeMap<i32, i32>)> {
        self.0.iter().map(|(topic_id, partitions)| (*topic_id, partitions))
    }

    /// Iterates over `(topic id, partition, epoch)`.
    pub(in crate::group) fn iter(&self) -> impl Iterator<Item = (Uuid, i32, i32)> {
        self.topics().flat_map(|(topic_id, partitions)| {
            partitions.iter().map(move |(partition, epoch)| (topic_id, *partition, *epoch))
        })
    }

    /// Splits the set into the partitions that satisfy `is_first` and the rest.
    pub(in crate::group) fn split(&self, is_first: impl Fn(Uuid, i32) -> bool) -> (Self, Self) {
        let (mut first, mut others) = (Self::default(), Self::default());
        for (topic_id, partition, epoch) in self.iter() {
            let half = if is_first(topic_id, partition) { &mut first } else { &mut others };
            half.insert(topic_id, partition, epoch);
        }
        (first, others)
    }

    pub(in crate::group) fn extend(&mut self, others: &Self) {
        for (topic_id, partition, epoch) in others.iter() {
            self.insert(topic_id, partition, epoch);
        }
    }

    /// Returns whether the set contains any of `partitions`.
    pub(in crate::group) fn has_any_of(&self, partitions: &Partitions) -> bool {
        each(partitions).any(|(topic_id, partition)| self.contains(topic_id, partition))
    }

    pub(in crate::group) fn has_all_of(&self, partitions: &Partitions) -> bool {
        each(partitions).all(|(topic_id, partition)| self.contains(topic_id, partition))
    }
}

fn each(partitions: &Partitions) -> impl Iterator<Item = (Uuid, i32)> {
    partitions
        .iter()
        .flat_map(|(topic_id, partitions)| partitions.iter().map(move |partition| (*topic_id, *partition)))
}
