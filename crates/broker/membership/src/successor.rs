//! Hands the leadership of one partition to a chosen in-sync replica.

use std::time::Duration;

use model::{BrokerId, ErrorCode, Uuid};
use node::Node;
use protocol::messages::alter_partition::{AlterPartitionRequest, RequestPartitionData, RequestTopicData};
use protocol::tags;

/// The version of AlterPartition that names ISR members without their broker epochs.
const VERSION: i16 = 2;
const TIMEOUT: Duration = Duration::from_secs(5);

/// Asks the controller to elect `successor`, if this broker leads the partition and `successor` is in sync. Returns whether it did.
pub async fn hand_over(node: &Node, (topic_id, index): (Uuid, i32), successor: BrokerId) -> bool {
    let image = node.image();
    let partition = image.topic_by_id(topic_id).and_then(|topic| topic.partition(index));
    let Some(partition) =
        partition.filter(|it| it.leader == Some(node.node_id) && it.isr.contains(&successor))
    else {
        return false;
    };
    let mut data = RequestPartitionData {
        partition_index: index,
        leader_epoch: partition.leader_epoch.0,
        partition_epoch: partition.partition_epoch,
        new_isr: partition.isr.iter().map(|id| id.0).collect(),
        ..RequestPartitionData::default()
    };
    data.unknown_tags.set(tags::SUCCESSOR, &successor);
    let request = AlterPartitionRequest {
        broker_id: node.node_id.0,
        broker_epoch: node.broker_epoch().0,
        topics: vec![RequestTopicData { topic_id, partitions: vec![data], ..RequestTopicData::default() }],
        ..AlterPartitionRequest::default()
    };
    let Ok(response) = node.controller_channel.send(TIMEOUT, VERSION, &request).await else { return false };
    let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
    results.any(|result| result.error_code == ErrorCode::NewLeaderElected.code())
}
