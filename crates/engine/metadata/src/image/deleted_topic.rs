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
use model::{Millis, Uuid};
use protocol::records::metadata::no_op_record::NoOpRecord;
use protocol::records::metadata::remove_topic_record::RemoveTopicRecord;

use super::topic::TopicImage;
use crate::MetadataRecord;
use config_resource::ConfigImage;

/// Tag in RemoveTopicRecord: the deadline for restoring the topic, in Unix milliseconds. Without it, the
/// deletion is final.
const KEPT_UNTIL_TAG: u32 = 20_000;
/// Tag in NoOpRecord: the ids of deleted topics that can no longer be restored.
const FORGOTTEN_TAG: u32 = 20_000;
const ID_BYTES: usize = 16;

#[derive(Clone, Debug, PartialEq)]
pub struct DeletedTopic {
    /// The topic's state when it was deleted.
    pub topic: Arc<TopicImage>,
    pub configs: ConfigImage,
    /// The time after which the topic is due to be purged.
    pub until: Millis,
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

pub(crate) fn kept_until(record: &RemoveTopicRecord) -> Option<Millis> {
    let until = record.unknown_tags.get(KEPT_UNTIL_TAG)?.first_chunk()?;
    Some(Millis(i64::from_be_bytes(*until)))
}

pub(crate) fn forgotten(record: &NoOpRecord) -> Vec<Uuid> {
    let ids = record.unknown_tags.get(FORGOTTEN_TAG).map(|ids| &ids[..]).unwrap_or_default();
    ids.chunks_exact(ID_BYTES).filter_map(|id| id.first_chunk().copied().map(Uuid)).collect()
}
