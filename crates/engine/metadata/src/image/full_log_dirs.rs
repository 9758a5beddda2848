//! Log directories that take no records because their disk is full or read-only, and what follows for the replicas in them.
//!
//! Kafka has no such state. It travels in a tagged field of the broker's heartbeat and of its registration records, which
//! Apache Kafka and older releases ignore.

use model::BrokerId;

use super::MetadataImage;
use super::topic::PartitionImage;

impl MetadataImage {
    /// Returns whether the replica on broker `id` is in a full log directory.
    #[must_use]
    pub fn is_replica_full(&self, partition: &PartitionImage, id: BrokerId) -> bool {
        let Some(broker) = self.broker(id).filter(|broker| !broker.full_log_dirs.is_empty()) else {
            return false;
        };
        match partition.directory(id).filter(|dir| !dir.is_reserved()) {
            Some(dir) => broker.full_log_dirs.contains(&dir),
            None => broker.log_dirs.iter().all(|dir| broker.full_log_dirs.contains(dir)),
        }
    }

    /// Returns whether a replica must stay out of the ISR because it is full and writes can continue without it.
    ///
    /// If too few members have free space, removing it would not restore writes and would cost redundancy, so it may stay.
    #[must_use]
    pub fn excludes_full_replica(&self, partition: &PartitionImage, id: BrokerId, min_isr: usize) -> bool {
        let with_space = partition.isr.iter().filter(|member| !self.is_replica_full(partition, **member));
        self.is_replica_full(partition, id) && with_space.count() >= min_isr.max(1)
    }
}
