//! Reads partitions without a group.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::{Cluster, RangeReader, ReaderOptions, Seek};
use model::Uuid;

use super::topics::Layout;

pub(super) struct Partitions {
    pub(super) reader: RangeReader,
    /// The id and the partitions of each topic that is read. A broker with old metadata may omit some, so only
    /// [`Self::remove`] shrinks this.
    topics: BTreeMap<String, (Uuid, Vec<i32>)>,
}

impl Partitions {
    pub(super) fn new(
        cluster: Arc<Cluster>,
        options: ReaderOptions,
        layout: &Layout,
        start: Seek,
        end: Option<Seek>,
    ) -> Self {
        let reader = RangeReader::new(cluster, options);
        // A bounded read fails instead, so that its exit code shows that the output has records that were lost.
        let mut reader = if end.is_none() { reader.rewinding() } else { reader };
        layout.partitions().for_each(|(topic, partition)| reader.add(topic, partition, start, end));
        Self { reader, topics: layout.topics.clone() }
    }

    /// Follows new partitions from their start, and those of a recreated topic.
    pub(super) fn extend(&mut self, cluster: &Cluster, layout: &Layout) {
        for (name, (id, partitions)) in &layout.topics {
            if self.topics.get(name).is_some_and(|(known, _)| known != id) {
                self.remove(name);
            }
            let (_, known) = self.topics.entry(name.clone()).or_insert((*id, Vec::new()));
            // Partitions are only added at the end.
            let added = partitions.get(known.len()..).unwrap_or_default();
            if !added.is_empty() {
                cluster.forget_topic(name);
                added.iter().for_each(|partition| self.reader.add(name, *partition, Seek::START, None));
                known.extend(added);
            }
        }
    }

    pub(super) fn remove(&mut self, topic: &str) {
        let (_, partitions) = self.topics.remove(topic).unwrap_or_default();
        partitions.into_iter().for_each(|partition| self.reader.remove(topic, partition));
    }
}
