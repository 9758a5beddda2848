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

use super::broker::BrokerImage;
use super::topic::TopicImage;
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
    /// Returns the topic with `broker` neither in sync, eligible nor leading, even where it was the only such replica: one that was
    /// out of sync is probably newer than the backup. If all other replicas are unregistered or outdated as well, it becomes the
    /// last known leader, so that the logs are compared. Without eligible leader replicas, it then stays.
    pub(crate) fn without_outdated<'a>(
        &self,
        broker: BrokerId,
        has_eligible: bool,
        registration_of: impl Fn(BrokerId) -> Option<&'a BrokerImage>,
    ) -> Self {
        let mut topic = TopicImage::clone(&self.topic);
        for partition in &mut topic.partitions {
            let is_member = |id: BrokerId| partition.is_electable(id);
            let mut others =
                partition.replicas.iter().filter(|id| **id != broker).filter_map(|id| registration_of(*id));
            let is_last_resort = !others.any(|other| is_member(other.id) || !other.is_restored());
            let is_compared =
                is_last_resort && has_eligible && is_member(broker) && partition.replicas.len() > 1;
            if partition.replicas.contains(&broker) && (!is_last_resort || is_compared) {
                let partition = Arc::make_mut(partition);
                partition.isr.retain(|id| *id != broker);
                partition.elr.retain(|id| *id != broker);
                if partition.last_known_elr == [broker] {
                    partition.last_known_elr.clear();
                }
                partition.leader = partition.leader.filter(|id| *id != broker);
                if is_compared {
                    partition.last_known_elr = vec![broker];
                }
            }
        }
        Self { topic: Arc::new(topic), ..self.clone() }
    }

    /// Returns the topic with `broker` neither in sync nor eligible, as after its crash in a live topic. It stays as the last known
    /// leader, or without eligible leader replicas as the last member of the ISR.
    pub(crate) fn without_crashed(&self, broker: BrokerId, has_eligible: bool) -> Self {
        let mut topic = TopicImage::clone(&self.topic);
        for partition in &mut topic.partitions {
            let may_leave = partition.replicas.len() > 1 && (has_eligible || partition.isr != [broker]);
            if may_leave && partition.replicas.contains(&broker) {
                let partition = Arc::make_mut(partition);
                partition.isr.retain(|id| *id != broker);
                partition.elr.retain(|id| *id != broker);
                if partition.leader.take_if(|id| *id == broker).is_some() && has_eligible {
                    partition.last_known_elr = vec![broker];
                }
            }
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

/// Builds the record that keeps a crashed broker from counting as complete if these deleted topics are undeleted.
#[must_use]
pub fn crash_in_deleted_topics(broker: BrokerId, topics: &[Uuid]) -> MetadataRecord {
    NoOpRecord { unknown_tags: UnknownTags::of(tags::CRASHED_BROKER, &(broker, topics.to_vec())) }.into()
}
