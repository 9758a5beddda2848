//! Key-based partitioning, compatible with Java's producer.

pub use model::murmur2;

/// Returns the partition for `key` in a topic with `count` partitions.
#[must_use]
pub fn partition_of(key: &[u8], count: i32) -> i32 {
    (murmur2(key) & i32::MAX) % count.max(1)
}
