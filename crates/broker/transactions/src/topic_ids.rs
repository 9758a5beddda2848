//! Adds topic ids to WriteTxnMarkers and AddPartitionsToTxn between brokers.
//!
//! Both name topics only. A name can pass to another topic, and a coordinator and a partition's leader learn that at different times.
//! In a request without the id, as from Apache Kafka's tools, only the name counts.

use model::{TopicPartition, Uuid};
use protocol::UnknownTags;
use protocol::tags;

/// A partition, and the id of its topic.
pub(crate) type PartitionWithId = (TopicPartition, Uuid);

/// Returns the id that the sender gave, if any. A malformed one matches no topic.
pub(crate) fn decode(fields: &UnknownTags) -> Option<Uuid> {
    fields.has(tags::TOPIC_ID).then(|| fields.read(tags::TOPIC_ID).unwrap_or(Uuid::ZERO))
}
