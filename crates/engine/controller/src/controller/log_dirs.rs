//! Handles brokers' reports about their log directories.

use metadata::{MetadataImage, PartitionImage};
use model::{ApiError, BrokerEpoch, BrokerId, Uuid};

use super::{Controller, Decision};
use crate::commands::assign_replicas_to_dirs::{self, DirectoryAssignment};
use crate::commands::log_dirs_offline;

impl Controller {
    /// Handles failed directories. `online` lists the working ones, and `lost` the partitions whose logs are
    /// in none of those. On return, these partitions have another leader or none.
    ///
    /// # Errors
    /// The records could not be committed.
    pub async fn log_dirs_offline(
        &self,
        broker: (BrokerId, BrokerEpoch),
        online: &[Uuid],
        lost: &[(Uuid, i32)],
    ) -> Result<(), ApiError> {
        self.urgent_command(|image| log_dirs_offline::decide(image, self.rules(), broker, online, lost)).await
    }

    /// Like [`Self::log_dirs_offline`], but takes the failed directories. Does nothing if all have failed,
    /// because the broker then stops.
    pub(super) async fn directories_failed(
        &self,
        broker: (BrokerId, BrokerEpoch),
        offline: &[Uuid],
    ) -> Result<(), ApiError> {
        let decide = |image: &MetadataImage| {
            let dirs = image.broker(broker.0).map_or_default(|broker| broker.log_dirs.as_slice());
            let online: Vec<Uuid> = dirs.iter().filter(|dir| !offline.contains(dir)).copied().collect();
            if online.is_empty() {
                return Decision { records: Vec::new(), answer: () };
            }
            let is_lost = |partition: &PartitionImage| {
                partition.directory(broker.0).is_some_and(|directory| offline.contains(&directory))
            };
            let mut lost = Vec::new();
            for topic in image.topics() {
                let partitions = (0..).zip(&topic.partitions).filter(|(_, partition)| is_lost(partition));
                lost.extend(partitions.map(|(index, _)| (topic.id, index)));
            }
            log_dirs_offline::decide(image, self.rules(), broker, &online, &lost)
        };
        self.urgent_command(decide).await
    }

    /// Records the directories that hold a broker's replicas.
    ///
    /// # Errors
    /// The records could not be committed.
    pub async fn assign_replicas_to_dirs(
        &self,
        broker: BrokerId,
        assignments: &[DirectoryAssignment],
    ) -> Result<(), ApiError> {
        self.urgent_command(|image| assign_replicas_to_dirs::decide(image, self.rules(), broker, assignments))
            .await
    }
}
