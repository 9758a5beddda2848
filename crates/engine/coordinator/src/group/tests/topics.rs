//! A cluster with some topics.

use std::sync::Arc;

use metadata::{MetadataImage, MetadataRecord};
use model::{Offset, Uuid};
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::topic_record::TopicRecord;

use crate::group::{Cluster, ConsumerGroupConfig, GroupConfigs, ShareGroupConfig};

/// Builds a cluster from topic names and partition counts. A different set of topics gets a different
/// metadata offset.
pub(super) fn cluster(topics: &[(&str, i32)], consumer: ConsumerGroupConfig) -> Cluster {
    let mut records: Vec<MetadataRecord> = Vec::new();
    for (name, partitions) in topics {
        let topic_id = topic_id(name);
        records.push(TopicRecord { name: (*name).into(), topic_id, ..Default::default() }.into());
        for partition_id in 0..*partitions {
            let partition = PartitionRecord {
                partition_id,
                topic_id,
                replicas: vec![1],
                isr: vec![1],
                leader: 1,
                directories: vec![Uuid::UNASSIGNED_DIR],
                ..Default::default()
            };
            records.push(partition.into());
        }
    }
    let mut image = MetadataImage::default();
    image.apply(&records, Offset(records.len() as i64)).unwrap();
    // Share groups use the same assignment interval.
    let assignment_interval_ms = consumer.assignment_interval_ms;
    let share = ShareGroupConfig { assignment_interval_ms, ..ShareGroupConfig::default() };
    let share = Arc::new(GroupConfigs { default: share, ..GroupConfigs::default() });
    let consumer = GroupConfigs { default: consumer, ..GroupConfigs::default() };
    Cluster { image: Arc::new(image), consumer: Arc::new(consumer), share, ..Cluster::default() }
}

/// Derives a topic id from the name.
pub(super) fn topic_id(topic: &str) -> Uuid {
    Uuid::from_u128(topic.bytes().fold(0, |id, byte| id << 8 | u128::from(byte)))
}

/// Recovers the name from a topic id.
pub(super) fn topic_name(topic_id: Uuid) -> String {
    String::from_utf8(topic_id.0.into_iter().filter(|byte| *byte != 0).collect()).unwrap()
}
