//! Turns changes of the metadata into events for the groups' timelines.

use std::collections::BTreeSet;
use std::sync::Arc;

use diagnosis::clients::truncate;
use diagnosis::timeline::{Change, TopicChange, TopicChanges};
use metadata::{ConfigResource, ConfigResourceKind, MetadataDelta, MetadataImage, TopicImage};
use node::clock;

#[derive(Debug)]
pub(super) struct TopicEvents {
    pub(super) changes: TopicChanges,
    /// The image to which the next delta applies. A delta does not have the previous partition count or settings.
    previous: Arc<MetadataImage>,
}

impl TopicEvents {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { changes: TopicChanges::new(bytes_max), previous: Arc::default() }
    }

    pub(super) fn load(&mut self, image: &Arc<MetadataImage>) {
        self.previous = Arc::clone(image);
    }

    pub(super) fn apply(&mut self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        let previous = std::mem::replace(&mut self.previous, Arc::clone(image));
        let now_ms = clock::now().0;
        let mut add = |topic: &TopicImage, change, settings: &str| {
            let partitions = topic.partition_count();
            let settings = truncate(settings).to_owned();
            self.changes
                .add(now_ms, TopicChange { topic: topic.name.to_string(), change, partitions, settings });
        };
        delta.topics_deleted.iter().for_each(|topic| add(topic, Change::Deleted, ""));
        delta.topics_created.iter().for_each(|topic| add(topic, Change::Created, ""));
        for topic in delta.topics_changed.iter().map(|changed| &changed.topic) {
            if previous.topic_by_id(topic.id).is_some_and(|it| it.partitions.len() < topic.partitions.len()) {
                add(topic, Change::PartitionsAdded, "");
            }
        }
        for resource in delta.configs_changed.iter().filter(|it| it.kind == ConfigResourceKind::Topic) {
            let existing =
                image.topic(&resource.name).filter(|topic| previous.topic_by_id(topic.id).is_some());
            let keys = changed_keys(resource, &previous, image);
            if let Some(topic) = existing.filter(|_| !keys.is_empty()) {
                add(topic, Change::SettingsChanged, &keys);
            }
        }
    }
}

/// Returns the keys whose values differ, separated by commas. Omits the throttles that every move of replicas sets and removes.
fn changed_keys(resource: &ConfigResource, before: &MetadataImage, after: &MetadataImage) -> String {
    let [before, after] = [before, after].map(|image| {
        image.configs(resource).into_iter().flat_map(|configs| configs.iter()).collect::<BTreeSet<_>>()
    });
    let keys: BTreeSet<&str> = before
        .symmetric_difference(&after)
        .map(|(key, _)| *key)
        .filter(|key| !key.ends_with(".throttled.replicas"))
        .collect();
    Vec::from_iter(keys).join(", ")
}
