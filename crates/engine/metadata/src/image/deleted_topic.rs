//! Deleted topics that can be restored. The image keeps their last state for as long as brokers keep their
//! files.
//!
//! ```text
//! RemoveTopicRecord with a time ──▶ kept ──┬─ TopicRecord with the same id ──▶ restored
//!                                          └─ NoOpRecord that names its id ──▶ purged, files deleted
//! ```
//!
//! A reader that does not know the tagged fields sees an ordinary topic deletion and creation.

use std::sync::Arc;

use bytes::{BufMut as _, Bytes, BytesMut};
use model::{BrokerId, Millis, Uuid};
use protocol::records::metadata::no_op_record::NoOpRecord;
use protocol::records::metadata::remove_topic_record::RemoveTopicRecord;

use super::broker::BrokerImage;
use super::topic::TopicImage;
use crate::MetadataRecord;
use config_resource::ConfigImage;

/// Tag in RemoveTopicRecord: the deadline for restoring the topic, in Unix milliseconds. Without it, the
/// deletion is final.
const KEPT_UNTIL_TAG: u32 = 20_000;
/// Tag in NoOpRecord: the ids of deleted topics that can no longer be restored.
const FORGOTTEN_TAG: u32 = 20_000;
/// Tag in NoOpRecord: the id of a broker that was restored from a backup, and so may lack records of the deleted topics.
const OUTDATED_BROKER_TAG: u32 = 20_001;
/// Tag in NoOpRecord: the id of a broker that has crashed, and those of the deleted topics whose records it may not have synced.
const CRASHED_BROKER_TAG: u32 = 20_002;
const ID_BYTES: usize = 16;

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
            let is_member = |id: BrokerId| partition.isr.contains(&id) || partition.elr.contains(&id);
            let mut others =
                partition.replicas.iter().filter(|id| **id != broker).filter_map(|id| registration_of(*id));
            let is_last_resort = !others.any(|other| is_member(other.id) || !other.is_restored());
            let is_compared =
                is_last_resort && has_eligible && is_member(broker) && partition.replicas.len() > 1;
            if partition.replicas.contains(&broker) && (!is_last_resort || is_compared) {
                let partition = Arc::make_mut(partition);
                partition.isr.retain(|id| *id != broker);
                partition.elr.retain(|id| *id != broker);
                partition.last_known_elr.retain(|id| *id != broker);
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
            let may_leave = if has_eligible { partition.replicas.len() > 1 } else { partition.isr.len() > 1 };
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

/// Builds the record that deletes a topic. With `until`, the topic can be restored up to that time.
#[must_use]
pub fn remove_topic(topic_id: Uuid, until: Option<Millis>) -> MetadataRecord {
    let mut record = RemoveTopicRecord { topic_id, ..RemoveTopicRecord::default() };
    if let Some(until) = until {
        record.unknown_tags.push(KEPT_UNTIL_TAG, Bytes::copy_from_slice(&until.0.to_be_bytes()));
    }
    record.into()
}

/// Builds the record that makes the deletion of these topics final.
#[must_use]
pub fn forget_topics(ids: &[Uuid]) -> MetadataRecord {
    let mut bytes = BytesMut::with_capacity(ids.len() * ID_BYTES);
    ids.iter().for_each(|id| bytes.put_slice(&id.0));
    let mut record = NoOpRecord::default();
    record.unknown_tags.push(FORGOTTEN_TAG, bytes.freeze());
    record.into()
}

/// Builds the record that keeps a broker with outdated files from leading the deleted topics if they are restored.
#[must_use]
pub fn distrust_in_deleted_topics(broker: BrokerId) -> MetadataRecord {
    let mut record = NoOpRecord::default();
    record.unknown_tags.push(OUTDATED_BROKER_TAG, Bytes::copy_from_slice(&broker.0.to_be_bytes()));
    record.into()
}

/// Builds the record that keeps a crashed broker from counting as complete if these deleted topics are restored.
#[must_use]
pub fn crash_in_deleted_topics(broker: BrokerId, topics: &[Uuid]) -> MetadataRecord {
    let bytes = broker.0.to_be_bytes().into_iter().chain(topics.iter().flat_map(|id| id.0));
    let mut record = NoOpRecord::default();
    record.unknown_tags.push(CRASHED_BROKER_TAG, bytes.collect::<Bytes>());
    record.into()
}

pub(crate) fn crashed_broker(record: &NoOpRecord) -> Option<(BrokerId, Vec<Uuid>)> {
    let (id, topics) = record.unknown_tags.get(CRASHED_BROKER_TAG)?.split_first_chunk()?;
    Some((BrokerId(i32::from_be_bytes(*id)), topic_ids(topics)))
}

pub(crate) fn outdated_broker(record: &NoOpRecord) -> Option<BrokerId> {
    let id = record.unknown_tags.get(OUTDATED_BROKER_TAG)?.first_chunk()?;
    Some(BrokerId(i32::from_be_bytes(*id)))
}

pub(crate) fn kept_until(record: &RemoveTopicRecord) -> Option<Millis> {
    let until = record.unknown_tags.get(KEPT_UNTIL_TAG)?.first_chunk()?;
    Some(Millis(i64::from_be_bytes(*until)))
}

pub(crate) fn forgotten(record: &NoOpRecord) -> Vec<Uuid> {
    record.unknown_tags.get(FORGOTTEN_TAG).map(|ids| topic_ids(ids)).unwrap_or_default()
}

fn topic_ids(bytes: &[u8]) -> Vec<Uuid> {
    bytes.chunks_exact(ID_BYTES).filter_map(|id| id.first_chunk().copied().map(Uuid)).collect()
}
