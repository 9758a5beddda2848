//! Decides where a transaction's markers go. Pure.
//!
//! A transaction names its topics, but not their ids. Its records may therefore be in the topic that has the name now, or in any
//! deleted one of that name that can still be undeleted. A marker is harmless in a log without records of the transaction.

use std::collections::{BTreeMap, BTreeSet};

use coordinator::txn::{DeferredMarkers, Markers};
use metadata::MetadataImage;
use model::{BrokerId, TopicPartition, Uuid};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// The leader, and the id of the topic. The leader refuses the marker if its metadata gives the name to another topic.
    Leader(BrokerId, Uuid),
    /// The partition has no leader, or the marker is deferred and its topic is still deleted.
    Wait,
    /// No existing partition needs the marker.
    Skip,
}

pub(super) fn route(image: &MetadataImage, markers: &Markers, id: &TopicPartition) -> Route {
    let topic = match markers.deferred_for {
        Some(topic_id) if image.deleted_topic(topic_id).is_some() => return Route::Wait,
        Some(topic_id) => image.topic_by_id(topic_id),
        None => image.topic(&id.topic).filter(|topic| !markers.skipped_topics.contains(&topic.id)),
    };
    match topic.and_then(|topic| Some((topic.id, topic.partition(id.partition)?))) {
        Some((topic_id, partition)) => {
            partition.leader.map_or(Route::Wait, |leader| Route::Leader(leader, topic_id))
        }
        None => Route::Skip,
    }
}

/// The partitions of deleted topics that need a transaction's marker if they are undeleted.
#[derive(Debug, Default)]
pub(super) struct Deferrals(BTreeMap<Uuid, BTreeSet<TopicPartition>>);

impl Deferrals {
    /// Adds the deleted namesakes of `partitions`. Call this with every image that is passed to [`route`].
    pub(super) fn add(&mut self, image: &MetadataImage, markers: &Markers, partitions: &[TopicPartition]) {
        if markers.deferred_for.is_some() || image.deleted_topic_count() == 0 {
            return;
        }
        let mut by_name: BTreeMap<&str, Vec<&TopicPartition>> = BTreeMap::new();
        for id in partitions {
            by_name.entry(&id.topic).or_default().push(id);
        }
        for topic in image.deleted_topics().map(|deleted| &deleted.topic) {
            if let Some(ids) =
                by_name.get(&*topic.name).filter(|_| !markers.skipped_topics.contains(&topic.id))
            {
                self.0.entry(topic.id).or_default().extend(ids.iter().copied().cloned());
            }
        }
    }

    pub(super) fn into_list(self) -> Vec<DeferredMarkers> {
        let topics = self.0.into_iter();
        topics
            .map(|(topic_id, ids)| DeferredMarkers { topic_id, partitions: ids.into_iter().collect() })
            .collect()
    }
}
