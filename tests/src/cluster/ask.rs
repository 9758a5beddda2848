//! Helpers that query and change a cluster's metadata.

use model::ErrorCode;
use protocol::messages::create_topics::{CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, RequestPartitionData, RequestTopicData,
    ResponsePartitionData,
};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponsePartition};
use testkit::{Outcome, RawClient};

use super::Cluster;

const CREATE_TOPICS_VERSION: i16 = 7;
const METADATA_VERSION: i16 = 9;
const DESCRIBE_QUORUM_VERSION: i16 = 2;
/// Request timeout, far more than a slow machine needs.
const TIMEOUT_MS: i32 = 60_000;

/// Returns a topic whose replicas the controller assigns.
#[must_use]
pub fn topic(name: &str, partitions: i32, replication_factor: i16) -> CreatableTopic {
    CreatableTopic {
        name: name.into(),
        num_partitions: partitions,
        replication_factor,
        ..CreatableTopic::default()
    }
}

/// A topic whose partitions have these replicas.
#[must_use]
pub fn placed_topic(name: &str, replicas: &[&[i32]]) -> CreatableTopic {
    let assignments = (0..).zip(replicas).map(|(partition_index, ids)| CreatableReplicaAssignment {
        partition_index,
        broker_ids: ids.to_vec(),
        ..CreatableReplicaAssignment::default()
    });
    CreatableTopic { assignments: assignments.collect(), ..topic(name, -1, -1) }
}

impl Cluster {
    /// Creates a topic through node `by`.
    ///
    /// # Panics
    /// When it is refused.
    pub fn create(&self, by: i32, topic: CreatableTopic) {
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: TIMEOUT_MS,
            ..CreateTopicsRequest::default()
        };
        let answer = self.client(by).answer(&request, CREATE_TOPICS_VERSION);
        assert_eq!(ErrorCode::from_code(answer.topics[0].error_code), ErrorCode::None, "{answer:?}");
    }

    /// The partitions of a topic as node `by` knows them; none if it knows no such topic.
    #[must_use]
    pub fn partitions(&self, by: i32, topic: &str) -> Vec<MetadataResponsePartition> {
        let topic = MetadataRequestTopic { name: Some(topic.into()), ..MetadataRequestTopic::default() };
        let request = MetadataRequest { topics: Some(vec![topic]), ..MetadataRequest::default() };
        self.client(by).answer(&request, METADATA_VERSION).topics.remove(0).partitions
    }

    /// Whether node `by` knows the topic.
    #[must_use]
    pub fn knows(&self, by: i32, topic: &str) -> bool {
        !self.partitions(by, topic).is_empty()
    }

    /// Returns the number of live brokers according to node `by`.
    #[must_use]
    pub fn live_brokers(&self, by: i32) -> usize {
        self.client(by).answer(&MetadataRequest::default(), METADATA_VERSION).brokers.len()
    }

    /// Describes the metadata quorum through node `by`.
    ///
    /// # Panics
    /// When the response has no partition.
    #[must_use]
    pub fn quorum(&self, by: i32) -> ResponsePartitionData {
        let answer = self.client(by).answer(&describe_quorum(), DESCRIBE_QUORUM_VERSION);
        only_partition(answer).expect("a partition")
    }
}

/// Returns the active controller according to a node, which may be down.
pub(super) fn leader_by(client: &mut RawClient) -> Option<i32> {
    let Outcome::Answer(answer) = client.ask(&describe_quorum(), DESCRIBE_QUORUM_VERSION) else {
        return None;
    };
    only_partition(answer).map(|partition| partition.leader_id)
}

fn describe_quorum() -> DescribeQuorumRequest {
    let topic = RequestTopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![RequestPartitionData::default()],
        ..RequestTopicData::default()
    };
    DescribeQuorumRequest { topics: vec![topic], ..DescribeQuorumRequest::default() }
}

fn only_partition(mut answer: DescribeQuorumResponse) -> Option<ResponsePartitionData> {
    let partition = answer.topics.pop()?.partitions.pop()?;
    (answer.error_code == 0 && partition.error_code == 0).then_some(partition)
}
