//! Tracks which partitions have a state in the share coordinators; see the diagram in [`super`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::MetadataImage;
use model::Uuid;

use crate::group::assignor::Partitions;
use crate::group::count::to_i32;

/// A ShareGroupStatePartitionMetadata record. Has no empty topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::group) struct States {
    /// Partitions whose initialisation was requested. Those that are already initialised are being reset.
    pub(in crate::group) initializing: Topics,
    /// Partitions that can be assigned to members.
    pub(in crate::group) initialized: Topics,
    pub(in crate::group) deleting: BTreeMap<Uuid, Arc<str>>,
}

pub(in crate::group) type Topics = BTreeMap<Uuid, TopicStates>;

/// Partitions of one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::group) struct TopicStates {
    pub(in crate::group) name: Arc<str>,
    pub(in crate::group) partitions: BTreeSet<i32>,
}

impl States {
    /// Returns the partitions of `topics` that have no state and no pending initialisation. If `is_late`,
    /// pending initialisations have timed out and are ignored.
    pub(super) fn missing<'a>(
        &self,
        topics: impl Iterator<Item = &'a Arc<str>>,
        image: &MetadataImage,
        is_late: bool,
    ) -> Partitions {
        let none = BTreeSet::new();
        let mut missing = Partitions::new();
        for topic in topics.filter_map(|name| image.topic(name)) {
            let initialized = self.initialized.get(&topic.id).map_or(&none, |of| &of.partitions);
            if initialized.len() >= topic.partitions.len() {
                continue;
            }
            let asked =
                self.initializing.get(&topic.id).filter(|_| !is_late).map_or(&none, |of| &of.partitions);
            let count = to_i32(topic.partitions.len());
            let partitions =
                (0..count).filter(|partition| !initialized.contains(partition) && !asked.contains(partition));
            let partitions: BTreeSet<i32> = partitions.collect();
            if !partitions.is_empty() {
                missing.insert(topic.id, partitions);
            }
        }
        missing
    }

    /// Returns whether a partition was added to a topic that the group already reads. Such a partition is
    /// read from its first record.
    pub(super) fn is_growth(&self, topic_id: Uuid, partition: i32) -> bool {
        let asked = self.initializing.get(&topic_id);
        self.initialized.contains_key(&topic_id)
            || asked.is_some_and(|asked| !asked.partitions.contains(&partition))
    }

    /// Marks partitions as initialising.
    pub(super) fn begin(&mut self, partitions: &Partitions, image: &MetadataImage) {
        add(&mut self.initializing, partitions, image);
        self.deleting.retain(|topic_id, _| !partitions.contains_key(topic_id));
    }

    /// Records which partitions were initialised and which failed. Partitions that are no longer pending are
    /// ignored: their topic was deleted or removed from the group. A topic that is new to the group counts
    /// only if all of its requested partitions succeeded, because partitions initialised later would be
    /// mistaken for newly added ones.
    pub(super) fn end(&mut self, initialized: &Partitions, failed: &Partitions, image: &MetadataImage) {
        let mut made = Partitions::new();
        for (topic_id, partition) in each(initialized) {
            let is_whole = self.initialized.contains_key(&topic_id) || !failed.contains_key(&topic_id);
            let asked = self.initializing.get(&topic_id);
            if is_whole && asked.is_some_and(|asked| asked.partitions.contains(&partition)) {
                made.entry(topic_id).or_default().insert(partition);
            }
        }
        for (topic_id, partition) in each(initialized).chain(each(failed)) {
            if let Some(asked) = self.initializing.get_mut(&topic_id) {
                asked.partitions.remove(&partition);
            }
        }
        self.initializing.retain(|_, asked| !asked.partitions.is_empty());
        add(&mut self.initialized, &made, image);
    }

    /// Removes topics along with their states.
    pub(super) fn forget(&mut self, topic_ids: &BTreeSet<Uuid>) {
        self.initializing.retain(|topic_id, _| !topic_ids.contains(topic_id));
        self.initialized.retain(|topic_id, _| !topic_ids.contains(topic_id));
        self.deleting.retain(|topic_id, _| !topic_ids.contains(topic_id));
    }

    /// Returns all partitions of a topic that may have a state. For a topic whose states are being deleted
    /// this is every partition, since it is unknown which remain.
    pub(super) fn of_topic(&self, topic_id: Uuid, image: &MetadataImage) -> BTreeSet<i32> {
        let of_topics = [&self.initialized, &self.initializing].into_iter();
        let known = of_topics.filter_map(|topics| topics.get(&topic_id)).flat_map(|of| &of.partitions);
        let mut partitions: BTreeSet<i32> = known.copied().collect();
        if self.deleting.contains_key(&topic_id)
            && let Some(topic) = image.topic_by_id(topic_id)
        {
            partitions.extend(0..to_i32(topic.partitions.len()));
        }
        partitions
    }

    /// Marks the states of these topics as being deleted.
    pub(super) fn begin_deletion(&mut self, topic_ids: &BTreeSet<Uuid>) {
        for topic_id in topic_ids {
            let initializing = self.initializing.remove(topic_id);
            let initialized = self.initialized.remove(topic_id);
            if let Some(of) = initialized.or(initializing) {
                self.deleting.insert(*topic_id, of.name);
            }
        }
    }

    pub(super) fn topic_ids(&self) -> BTreeSet<Uuid> {
        let topics = self.initializing.keys().chain(self.initialized.keys());
        topics.chain(self.deleting.keys()).copied().collect()
    }
}

fn add(topics: &mut Topics, partitions: &Partitions, image: &MetadataImage) {
    for (topic_id, partitions) in partitions {
        let of_topic = topics.entry(*topic_id).or_insert_with(|| {
            let name = image.topic_by_id(*topic_id).map(|topic| topic.name.clone());
            TopicStates { name: name.unwrap_or_else(|| Arc::from("<UNKNOWN>")), partitions: BTreeSet::new() }
        });
        of_topic.partitions.extend(partitions);
    }
}

fn each(partitions: &Partitions) -> impl Iterator<Item = (Uuid, i32)> {
    partitions
        .iter()
        .flat_map(|(topic_id, partitions)| partitions.iter().map(move |partition| (*topic_id, *partition)))
}
