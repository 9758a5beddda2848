//! Deleted topics that can be undeleted. The image keeps their last state for as long as brokers keep their
//! files.
//!
//! ```text
//! RemoveTopicRecord with a time ──▶ kept ──┬─ TopicRecord with the same id ──▶ undeleted
//!                                          └─ NoOpRecord that names its id ──▶ purged, files deleted
//! ```
//!
//! A reader that does not know the tagged fields sees an ordinary topic deletion and creation.

use std::sync::Arc;

use model::{BrokerId, Millis, Uuid};
use protocol::UnknownTags;
use protocol::records::metadata::no_op_record::NoOpRecord;
use protocol::records::metadata::remove_topic_record::RemoveTopicRecord;
use protocol::tags;

use super::MetadataImage;
use super::completeness::Completeness;
use super::topic::{PartitionImage, TopicImage};
use crate::MetadataRecord;
use config_resource::ConfigImage;

#[derive(Clone, Debug, PartialEq)]
pub struct DeletedTopic {
    /// The topic's state when it was deleted, without the claims of brokers that may have lost records since.
    pub topic: Arc<TopicImage>,
    pub configs: ConfigImage,
    /// The time after which the topic is due to be purged.
    pub until: Millis,
}

impl DeletedTopic {
    /// Returns the topic with the completeness of each of the broker's replicas applied, as in a live topic.
    pub(crate) fn with_completeness(
        &self,
        image: &MetadataImage,
        broker: BrokerId,
        completeness_of: impl Fn(&PartitionImage) -> Completeness,
    ) -> Self {
        let mut topic = TopicImage::clone(&self.topic);
        for partition in topic.partitions.iter_mut().filter(|it| it.replicas.contains(&broker)) {
            let completeness = completeness_of(partition);
            Arc::make_mut(partition).apply_completeness(image, broker, completeness);
        }
        Self { topic: Arc::new(topic), ..self.clone() }
    }
}

/// Builds the record that deletes a topic. With `until`, the topic can be undeleted up to that time.
#[must_use]
pub fn remove_topic(topic_id: Uuid, until: Option<Millis>) -> MetadataRecord {
    let mut record = RemoveTopicRecord { topic_id, ..RemoveTopicRecord::default() };
    if let Some(until) = until {
        record.unknown_tags.set(tags::KEPT_UNTIL, &until);
    }
    record.into()
}

/// Builds the record that makes the deletion of these topics final.
#[must_use]
pub fn forget_topics(ids: &[Uuid]) -> MetadataRecord {
    NoOpRecord { unknown_tags: UnknownTags::of(tags::PURGED_TOPICS, &ids.to_vec()) }.into()
}

/// Builds the record that keeps a broker with outdated files from leading the deleted topics if they are undeleted.
#[must_use]
pub fn distrust_in_deleted_topics(broker: BrokerId) -> MetadataRecord {
    NoOpRecord { unknown_tags: UnknownTags::of(tags::OUTDATED_BROKER, &broker) }.into()
}

/// Builds the record that keeps a crashed or unregistered broker from counting as complete if these deleted topics are undeleted.
#[must_use]
pub fn crash_in_deleted_topics(broker: BrokerId, topics: &[Uuid]) -> MetadataRecord {
    NoOpRecord { unknown_tags: UnknownTags::of(tags::CRASHED_BROKER, &(broker, topics.to_vec())) }.into()
}
