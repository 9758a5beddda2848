//! Adds topic ids to WriteTxnMarkers and AddPartitionsToTxn between brokers.
//!
//! Both name topics only. A name can pass to another topic, and a coordinator and a partition's leader learn that at different times.
//! A broker of an earlier release ignores the id and sends none, so only the name counts there.

use bytes::Bytes;
use model::{TopicPartition, Uuid};
use protocol::UnknownTags;

/// Tagged field of a topic in either request: its id in the sender's metadata.
const TOPIC_ID_TAG: u32 = 20_000;

/// A partition, and the id of its topic.
pub(crate) type PartitionWithId = (TopicPartition, Uuid);

pub(crate) fn encode(topic_id: Uuid) -> UnknownTags {
    let mut tags = UnknownTags::default();
    tags.push(TOPIC_ID_TAG, Bytes::copy_from_slice(&topic_id.0));
    tags
}

/// Returns the id that the sender gave, if any. A malformed one matches no topic.
pub(crate) fn decode(tags: &UnknownTags) -> Option<Uuid> {
    tags.get(TOPIC_ID_TAG).map(|bytes| bytes[..].try_into().map_or(Uuid::ZERO, Uuid))
}
