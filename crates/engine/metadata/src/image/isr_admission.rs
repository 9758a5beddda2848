//! Conditions of a replica's log directory that keep it from joining the ISR. The leader and the controller apply the same rule.

use log_config::MinIsr;
use model::{BrokerId, Uuid};

use super::MetadataImage;
use super::topic::PartitionImage;

impl MetadataImage {
    /// Returns whether the replica is assigned to a log directory that its broker has not registered: one that has failed, or was
    /// replaced.
    #[must_use]
    pub fn is_directory_missing(&self, partition: &PartitionImage, id: BrokerId) -> bool {
        let directory = partition.directory(id).filter(|directory| !directory.is_reserved());
        directory.zip(self.broker(id)).is_some_and(|(directory, broker)| !broker.has_online(directory))
    }

    /// Returns whether its log directory keeps a replica from joining the ISR.
    ///
    /// A replica on a new disk must wait until its broker has reported the new directory. Until then it could not be elected, and a
    /// restart would look like the loss of its log, so it would count towards `min_isr` without adding redundancy. The same holds for a
    /// replica whose log is reported as lost. As the last member of the ISR, it would also keep the eligible replicas from being elected.
    #[must_use]
    pub fn directory_bars_from_isr(&self, partition: &PartitionImage, id: BrokerId, min_isr: MinIsr) -> bool {
        partition.directory(id) == Some(Uuid::LOST_DIR)
            || self.is_directory_missing(partition, id)
            || self.excludes_full_replica(partition, id, min_isr)
    }
}
