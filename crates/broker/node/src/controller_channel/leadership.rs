//! Asks the active controller whether this broker still leads a partition.

use std::time::Duration;

use model::{ApiError, BrokerEpoch, ErrorCode, LeaderEpoch, Uuid};
use protocol::messages::alter_partition::{AlterPartitionRequest, RequestPartitionData, RequestTopicData};

use super::ControllerChannel;

const VERSION: i16 = 3;
const OUTDATED_PARTITION_EPOCH: i32 = -1;

impl ControllerChannel {
    /// Returns whether `leader_epoch`, in which this broker leads the partition, is still the current one.
    ///
    /// # Errors
    /// NOT_CONTROLLER if no active controller responded in time.
    pub async fn is_still_leader(
        &self,
        timeout: Duration,
        broker_epoch: BrokerEpoch,
        (topic_id, partition_index): (Uuid, i32),
        leader_epoch: LeaderEpoch,
    ) -> Result<bool, ApiError> {
        // This ISR change is always refused. The controller checks the partition epoch after the leader epoch.
        let partitions = vec![RequestPartitionData {
            partition_index,
            leader_epoch: leader_epoch.0,
            partition_epoch: OUTDATED_PARTITION_EPOCH,
            ..RequestPartitionData::default()
        }];
        let request = AlterPartitionRequest {
            broker_id: self.node_id.0,
            broker_epoch: broker_epoch.0,
            topics: vec![RequestTopicData { topic_id, partitions, ..RequestTopicData::default() }],
            ..AlterPartitionRequest::default()
        };
        let response = self.send(timeout, VERSION, &request).await?;
        let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
        Ok(results.any(|result| result.error_code == ErrorCode::InvalidUpdateVersion.code()))
    }
}
