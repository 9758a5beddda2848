//! Requests that the tests of several features need.

use model::{BATCH_HEADER_LEN, BatchHeader, ErrorCode, Uuid};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use protocol::tags;
use protocol::{Records, Str};
use testkit::RawBatch;

use super::{Client, eventually, poll};

/// Timestamp of the first record of every batch.
pub(crate) const TIMESTAMP: i64 = 1_700_000_000_000;
const TIMEOUT_MS: i32 = 60_000;

/// A topic. Its methods build requests for partition 0.
#[derive(Clone, Debug)]
pub(crate) struct Topic {
    pub(crate) name: Str,
    pub(crate) id: Uuid,
}

/// Resource types of the configuration APIs.
#[derive(Clone, Copy)]
pub(crate) enum Resource {
    Topic = 2,
    Broker = 4,
    ClientMetrics = 16,
    Group = 32,
}

impl Topic {
    pub(crate) fn produce(&self, batch: &RawBatch) -> ProduceRequest {
        let partition =
            PartitionProduceData { records: Records::Bytes(batch.encode()), ..Default::default() };
        let topic =
            TopicProduceData { topic_id: self.id, partition_data: vec![partition], ..Default::default() };
        ProduceRequest { acks: -1, timeout_ms: TIMEOUT_MS, topic_data: vec![topic], ..Default::default() }
    }

    /// Builds a fetch that does not wait.
    pub(crate) fn fetch(&self, fetch_offset: i64) -> FetchRequest {
        let partition = FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic { topic_id: self.id, partitions: vec![partition], ..Default::default() };
        FetchRequest { topics: vec![topic], ..Default::default() }
    }

    pub(crate) fn list_offsets(&self, timestamp: i64) -> ListOffsetsRequest {
        let partitions = vec![ListOffsetsPartition { timestamp, ..Default::default() }];
        let topic = ListOffsetsTopic { name: self.name.clone(), partitions, ..Default::default() };
        ListOffsetsRequest {
            replica_id: -1,
            topics: vec![topic],
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        }
    }

    pub(crate) fn grow_to(&self, count: i32) -> CreatePartitionsRequest {
        let topic =
            CreatePartitionsTopic { name: self.name.clone(), count, assignments: None, ..Default::default() };
        CreatePartitionsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() }
    }

    pub(crate) fn delete(&self) -> DeleteTopicsRequest {
        let topic = DeleteTopicState { topic_id: self.id, ..Default::default() };
        DeleteTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() }
    }

    pub(crate) fn undelete(&self) -> CreateTopicsRequest {
        let mut topic = CreatableTopic { name: self.name.clone(), ..Default::default() };
        topic.unknown_tags.set(tags::UNDELETE, &self.id);
        CreateTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() }
    }

    pub(crate) fn offset_fetch(&self, group: &str) -> OffsetFetchRequest {
        let topic =
            OffsetFetchRequestTopics { topic_id: self.id, partition_indexes: vec![0], ..Default::default() };
        let group = OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: Some(vec![topic]),
            ..Default::default()
        };
        OffsetFetchRequest { groups: vec![group], ..Default::default() }
    }
}

impl Resource {
    /// Builds the request that sets a dynamic configuration key of the resource `name`.
    pub(crate) fn set(self, name: &str, key: &str, value: &str) -> IncrementalAlterConfigsRequest {
        let config = AlterableConfig { name: key.into(), value: Some(value.into()), ..Default::default() };
        let resources = vec![AlterConfigsResource {
            resource_type: self as i8,
            resource_name: name.into(),
            configs: vec![config],
            ..Default::default()
        }];
        IncrementalAlterConfigsRequest { resources, ..Default::default() }
    }
}

impl Client {
    /// Creates a topic, and waits until the node leads its first partition.
    pub(crate) fn create_topic(&mut self, name: &str, num_partitions: i32) -> Topic {
        let topic =
            CreatableTopic { name: name.into(), num_partitions, replication_factor: 1, ..Default::default() };
        let created = self.ok(&CreateTopicsRequest { topics: vec![topic], ..Default::default() });
        let topic = Topic { name: name.into(), id: created.topics[0].topic_id };
        eventually(|| self.error(&topic.fetch(0)), &ErrorCode::None);
        topic
    }

    /// Appends a batch to partition 0 and returns its base offset.
    #[track_caller]
    pub(crate) fn produce(&mut self, topic: &Topic, batch: &RawBatch) -> i64 {
        self.ok(&topic.produce(batch)).responses[0].partition_responses[0].base_offset
    }

    /// Appends batches to partition 0 as they are, in the way of `ottla import`.
    #[track_caller]
    pub(crate) fn import(&mut self, topic: &Topic, batches: &[u8]) {
        let mut request = topic.produce(&batch(&["replaced"]));
        let partition = &mut request.topic_data[0].partition_data[0];
        partition.records = Records::Bytes(batches.to_vec().into());
        partition.unknown_tags.set(tags::COPIES, &model::Offset(0));
        self.ok(&request);
    }

    /// Sends a fetch that must succeed, and returns its first partition.
    #[track_caller]
    pub(crate) fn fetch(&mut self, request: &FetchRequest) -> PartitionData {
        self.ok(request).responses.remove(0).partitions.remove(0)
    }

    /// Returns the offset that `group` has committed for partition 0, or -1.
    #[track_caller]
    pub(crate) fn committed_offset(&mut self, group: &str, topic: &Topic) -> i64 {
        self.ok(&topic.offset_fetch(group)).groups[0].topics[0].partitions[0].committed_offset
    }

    /// Looks up the group coordinator, which creates its topic.
    pub(crate) fn find_group_coordinator(&mut self) {
        self.find_coordinator(0);
    }

    /// Looks up the transaction coordinator, which creates its topic.
    pub(crate) fn find_transaction_coordinator(&mut self) {
        self.find_coordinator(1);
    }

    fn find_coordinator(&mut self, key_type: i8) {
        let request =
            FindCoordinatorRequest { key_type, coordinator_keys: vec!["any".into()], ..Default::default() };
        assert_eq!(self.ok(&request).coordinators[0].node_id, 1);
    }

    /// Sets a dynamic configuration key, and waits until the node describes the new value.
    pub(crate) fn set_config(&mut self, resource: (Resource, &str), key: &str, value: &str) {
        self.ok(&resource.0.set(resource.1, key, value));
        poll(|| self.config(resource, key), |described| described.as_ref().is_some_and(|it| it.0 == value));
    }

    /// Returns the value of a configuration key and its source.
    pub(crate) fn config(&mut self, (kind, name): (Resource, &str), key: &str) -> Option<(String, i8)> {
        let resources = vec![DescribeConfigsResource {
            resource_type: kind as i8,
            resource_name: name.into(),
            configuration_keys: Some(vec![key.into()]),
            ..Default::default()
        }];
        let described = self.ok(&DescribeConfigsRequest { resources, ..Default::default() });
        let config = described.results[0].configs.first()?;
        Some((config.value.as_ref()?.to_string(), config.config_source))
    }

    /// Disables a feature with a safe downgrade to level 0.
    pub(crate) fn disable_feature(&mut self, feature: &str) {
        let update = FeatureUpdateKey { feature: feature.into(), upgrade_type: 2, ..Default::default() };
        self.ok(&UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() });
    }
}

pub(crate) fn batch(values: &[&str]) -> RawBatch {
    RawBatch::of(values, TIMESTAMP)
}

/// Returns the record values in uncompressed batches, without transaction markers.
pub(crate) fn values(records: &Records) -> Vec<String> {
    let Records::Bytes(bytes) = records else { return Vec::new() };
    let (mut rest, mut values) = (&bytes[..], Vec::new());
    while !rest.is_empty() {
        let header = BatchHeader::parse(rest).expect("a batch");
        let (batch, after) = rest.split_at(header.size());
        if !header.attributes.is_control() {
            for record in model::Records::new(&batch[BATCH_HEADER_LEN..], header.records_count) {
                let value = record.expect("a record").value.expect("a value");
                values.push(String::from_utf8_lossy(value).into_owned());
            }
        }
        rest = after;
    }
    values
}
