//! Identifies a partition by topic ID, since topic names are reused and IDs never are.

use std::fmt;
use std::sync::Arc;

use model::{Uuid, murmur2};

/// A partition of one topic, distinct from that of any other topic with the same name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicIdPartition {
    pub topic_id: Uuid,
    pub topic: Arc<str>,
    pub partition: i32,
}

impl TopicIdPartition {
    #[must_use]
    pub fn new(topic_id: Uuid, topic: impl Into<Arc<str>>, partition: i32) -> Self {
        Self { topic_id, topic: topic.into(), partition }
    }

    /// Returns the partition of `__remote_log_metadata` that holds this partition's records, given that
    /// topic's partition `count`. Matches Apache Kafka's choice.
    #[must_use]
    pub fn metadata_partition(&self, count: i32) -> i32 {
        let id = self.topic_id.as_u128();
        let (most, least) = ((id >> 64) as u64, id as u64);
        // `Objects.hash(least significant bits, most significant bits, partition)`.
        let hash_of = |bits: u64| (bits ^ (bits >> 32)) as u32 as i32;
        let hash = [hash_of(least), hash_of(most), self.partition]
            .into_iter()
            .fold(1i32, |hash, next| hash.wrapping_mul(31).wrapping_add(next));
        (murmur2(&hash.to_be_bytes()) & 0x7fff_ffff) % count.max(1)
    }
}

impl fmt::Display for TopicIdPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{} (topic id {})", self.topic, self.partition, self.topic_id)
    }
}
