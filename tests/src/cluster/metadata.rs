//! Helpers that query and change a cluster's metadata.

use model::ErrorCode;
use protocol::balancing::{self, BalancingRequest};
use protocol::messages::create_topics::CreatableTopic;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, RequestPartitionData, RequestTopicData,
    ResponsePartitionData,
};
use protocol::messages::metadata::{MetadataRequest, MetadataResponsePartition};
use testkit::requests::{self, CREATE_TOPICS_VERSION, METADATA_VERSION};
use testkit::wait::DEADLINE;
use testkit::wait::poll;
use testkit::{Outcome, RawClient};

use super::Cluster;

const DESCRIBE_QUORUM_VERSION: i16 = 2;

impl Cluster {
    /// Creates a topic and waits until it is served. See [`testkit::Client::create_topic`].
    pub fn create_topic(&self, topic: CreatableTopic) {
        self.client().create_topic(topic);
    }

    /// Sends one CreateTopics request to node `by`, and does not wait for the partitions. For tests of the controller, in which a new
    /// partition's leader may be down.
    ///
    /// # Panics
    /// When the request fails.
    pub fn submit_topic(&self, by: i32, topic: CreatableTopic) {
        let response = self.connect(by).answer(&requests::create_topics([topic]), CREATE_TOPICS_VERSION);
        assert_eq!(ErrorCode::from_code(response.topics[0].error_code), ErrorCode::None, "{response:?}");
    }

    /// The partitions of a topic as node `by` knows them; none if it knows no such topic.
    #[must_use]
    pub fn partitions(&self, by: i32, topic: &str) -> Vec<MetadataResponsePartition> {
        self.connect(by).answer(&requests::metadata(topic), METADATA_VERSION).topics.remove(0).partitions
    }

    /// Whether node `by` knows the topic.
    #[must_use]
    pub fn has_topic(&self, by: i32, topic: &str) -> bool {
        !self.partitions(by, topic).is_empty()
    }

    /// Returns the number of live brokers according to node `by`.
    #[must_use]
    pub fn live_brokers(&self, by: i32) -> usize {
        self.connect(by).answer(&MetadataRequest::default(), METADATA_VERSION).brokers.len()
    }

    /// Returns whether no replica is moving and self-balancing has nothing to do, according to node 1.
    #[must_use]
    pub fn is_balanced(&self) -> bool {
        let request = BalancingRequest { operation: balancing::operation::DRY_RUN, ..Default::default() };
        let response = self.connect(1).answer(&request, balancing::VERSION);
        response.error_code == 0 && response.move_count == 0 && response.planned_count == 0
    }

    /// Describes the metadata quorum through node `by`. Waits while there is no active controller.
    ///
    /// # Panics
    /// On timeout.
    #[must_use]
    pub fn quorum(&self, by: i32) -> ResponsePartitionData {
        let describe =
            || only_partition(self.connect(by).answer(&describe_quorum(), DESCRIBE_QUORUM_VERSION));
        poll(DEADLINE, || describe().ok_or("no active controller")).expect("describe the quorum")
    }
}

/// Returns the active controller according to a node, which may be down.
pub(super) fn quorum_leader(client: &mut RawClient) -> Option<i32> {
    let Outcome::Answer(response) = client.ask(&describe_quorum(), DESCRIBE_QUORUM_VERSION) else {
        return None;
    };
    only_partition(response).map(|partition| partition.leader_id)
}

fn describe_quorum() -> DescribeQuorumRequest {
    let topic = RequestTopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![RequestPartitionData::default()],
        ..RequestTopicData::default()
    };
    DescribeQuorumRequest { topics: vec![topic], ..DescribeQuorumRequest::default() }
}

fn only_partition(mut response: DescribeQuorumResponse) -> Option<ResponsePartitionData> {
    let partition = response.topics.pop()?.partitions.pop()?;
    (response.error_code == 0 && partition.error_code == 0).then_some(partition)
}
