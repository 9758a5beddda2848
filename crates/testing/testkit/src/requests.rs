//! Builders for the requests that many tests send. Change other fields with struct update syntax.
//!
//! The `_VERSION` constants are versions that identify topics by name and that Apache Kafka 4 also supports.

use bytes::Bytes;
use protocol::Records;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

pub const CREATE_TOPICS_VERSION: i16 = 7;
pub const DELETE_TOPICS_VERSION: i16 = 5;
pub const FETCH_VERSION: i16 = 12;
pub const INCREMENTAL_ALTER_CONFIGS_VERSION: i16 = 1;
pub const LIST_OFFSETS_VERSION: i16 = 11;
pub const METADATA_VERSION: i16 = 12;
pub const OFFSET_COMMIT_VERSION: i16 = 9;
pub const PRODUCE_VERSION: i16 = 9;

// Special timestamps of ListOffsets.
pub const LATEST: i64 = -1;
pub const EARLIEST: i64 = -2;
pub const EARLIEST_LOCAL: i64 = -4;
pub const LATEST_TIERED: i64 = -5;
pub const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// Time that the broker may take for a request. Far more than a loaded machine needs.
const TIMEOUT_MS: i32 = 60_000;

/// The type of resource that a configuration belongs to.
#[derive(Clone, Copy, Debug)]
pub enum ConfigResource {
    Topic = 2,
    Broker = 4,
    ClientMetrics = 16,
    Group = 32,
}

/// Describes a topic whose replicas the controller assigns. −1 selects the broker's default.
pub fn topic(name: &str, partitions: i32, replication_factor: i16) -> CreatableTopic {
    CreatableTopic { name: name.into(), num_partitions: partitions, replication_factor, ..Default::default() }
}

/// Describes a topic whose partitions have these replicas.
pub fn assigned_topic(name: &str, replicas: &[&[i32]]) -> CreatableTopic {
    let assignments = (0..).zip(replicas).map(|(partition_index, ids)| CreatableReplicaAssignment {
        partition_index,
        broker_ids: ids.to_vec(),
        ..Default::default()
    });
    CreatableTopic { assignments: assignments.collect(), ..topic(name, -1, -1) }
}

/// Adds settings to a topic, replacing existing values.
pub fn with_configs(mut topic: CreatableTopic, configs: &[(&str, &str)]) -> CreatableTopic {
    topic.configs.retain(|config| !configs.iter().any(|(name, _)| config.name == *name));
    topic.configs.extend(configs.iter().map(|(name, value)| CreatableTopicConfig {
        name: (*name).into(),
        value: Some((*value).into()),
        ..Default::default()
    }));
    topic
}

pub fn create_topics(topics: impl IntoIterator<Item = CreatableTopic>) -> CreateTopicsRequest {
    CreateTopicsRequest { topics: topics.into_iter().collect(), timeout_ms: TIMEOUT_MS, ..Default::default() }
}

pub fn delete_topic(name: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest { topic_names: vec![name.into()], timeout_ms: TIMEOUT_MS, ..Default::default() }
}

/// Requests a topic's metadata. Disables automatic creation, so that polling for a topic cannot create it.
pub fn metadata(topic: &str) -> MetadataRequest {
    let topic = MetadataRequestTopic { name: Some(topic.into()), ..Default::default() };
    MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation: false, ..Default::default() }
}

/// Appends encoded batches to a partition, with `acks=all`.
pub fn produce(topic: &str, partition: i32, batches: Bytes) -> ProduceRequest {
    let data =
        PartitionProduceData { index: partition, records: Records::Bytes(batches), ..Default::default() };
    let topic = TopicProduceData { name: topic.into(), partition_data: vec![data], ..Default::default() };
    ProduceRequest { acks: -1, timeout_ms: TIMEOUT_MS, topic_data: vec![topic], ..Default::default() }
}

/// Fetches up to `max_bytes` of a partition, without a session and without waiting for records.
pub fn fetch(topic: &str, partition: i32, offset: i64, max_bytes: i32) -> FetchRequest {
    let partition = FetchPartition {
        partition,
        fetch_offset: offset,
        partition_max_bytes: max_bytes,
        ..Default::default()
    };
    let topic = FetchTopic { topic: topic.into(), partitions: vec![partition], ..Default::default() };
    FetchRequest { min_bytes: 1, topics: vec![topic], ..Default::default() }
}

/// Looks up a timestamp, or a special value such as [`LATEST`], in each of the partitions.
pub fn list_offsets(topic: &str, partitions: &[i32], timestamp: i64) -> ListOffsetsRequest {
    let partition =
        |index: &i32| ListOffsetsPartition { partition_index: *index, timestamp, ..Default::default() };
    let partitions = partitions.iter().map(partition).collect();
    let topic = ListOffsetsTopic { name: topic.into(), partitions, ..Default::default() };
    ListOffsetsRequest { replica_id: -1, timeout_ms: TIMEOUT_MS, topics: vec![topic], ..Default::default() }
}

/// Commits an offset for a group without being a member of it.
pub fn offset_commit(group: &str, topic: &str, partition: i32, offset: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        partition_index: partition,
        committed_offset: offset,
        ..Default::default()
    };
    let topic =
        OffsetCommitRequestTopic { name: topic.into(), partitions: vec![partition], ..Default::default() };
    OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: -1,
        topics: vec![topic],
        ..Default::default()
    }
}

/// Sets keys of one resource, and leaves its other keys as they are.
pub fn set_configs(
    kind: ConfigResource,
    name: &str,
    configs: &[(&str, &str)],
) -> IncrementalAlterConfigsRequest {
    let set = |(key, value): &(&str, &str)| AlterableConfig {
        name: (*key).into(),
        value: Some((*value).into()),
        ..Default::default()
    };
    alter_configs(kind, name, configs.iter().map(set).collect())
}

/// Removes one key of a resource.
pub fn delete_config(kind: ConfigResource, name: &str, key: &str) -> IncrementalAlterConfigsRequest {
    const DELETE: i8 = 1;
    let delete =
        AlterableConfig { name: key.into(), config_operation: DELETE, value: None, ..Default::default() };
    alter_configs(kind, name, vec![delete])
}

fn alter_configs(
    kind: ConfigResource,
    name: &str,
    configs: Vec<AlterableConfig>,
) -> IncrementalAlterConfigsRequest {
    let resource = AlterConfigsResource {
        resource_type: kind as i8,
        resource_name: name.into(),
        configs,
        ..Default::default()
    };
    IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() }
}
