//! Cluster metadata.

use model::{BrokerId, ErrorCode, LeaderEpoch, Uuid};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::tags;
use protocol::{Str, UnknownTags};

/// Returns the tagged fields of a request that asks whether the broker is cut off.
pub(crate) fn cut_off_query() -> UnknownTags {
    UnknownTags::of(tags::CUT_OFF, &())
}

pub(crate) fn is_cut_off(response_tags: &UnknownTags) -> bool {
    response_tags.has(tags::CUT_OFF)
}

/// The topics to request metadata for.
#[derive(Clone, Copy, Debug)]
pub enum Topics<'a> {
    All,
    None,
    Named(&'a [&'a str]),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Metadata {
    pub cluster_id: Option<Str>,
    /// With KRaft, an arbitrary broker that forwards requests to the controller.
    pub controller: Option<BrokerId>,
    /// Sorted by ID.
    pub brokers: Vec<Broker>,
    /// Sorted by name.
    pub topics: Vec<Topic>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Broker {
    pub id: BrokerId,
    pub host: Str,
    pub port: u16,
    pub rack: Option<Str>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Topic {
    pub name: Str,
    /// Zero from brokers older than Kafka 2.8.
    pub id: Uuid,
    pub is_internal: bool,
    pub error: ErrorCode,
    /// Sorted by index.
    pub partitions: Vec<Partition>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Partition {
    pub index: i32,
    pub error: ErrorCode,
    pub leader: Option<BrokerId>,
    pub leader_epoch: LeaderEpoch,
    /// The preferred leader first.
    pub replicas: Vec<BrokerId>,
    pub isr: Vec<BrokerId>,
    pub offline: Vec<BrokerId>,
}

impl Metadata {
    #[must_use]
    pub fn broker(&self, id: BrokerId) -> Option<&Broker> {
        self.brokers.iter().find(|broker| broker.id == id)
    }

    #[must_use]
    pub fn topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(self.topics.binary_search_by(|topic| topic.name.as_str().cmp(name)).ok()?)
    }
}

impl Topic {
    #[must_use]
    pub fn partition(&self, index: i32) -> Option<&Partition> {
        self.partitions.get(self.partitions.binary_search_by_key(&index, |partition| partition.index).ok()?)
    }
}

impl Topics<'_> {
    pub(crate) fn request(self, may_create: bool) -> MetadataRequest {
        let named = |name: &&str| MetadataRequestTopic {
            name: Some(Str::from(*name)),
            ..MetadataRequestTopic::default()
        };
        let topics = match self {
            Self::All => None,
            Self::None => Some(Vec::new()),
            Self::Named(names) => Some(names.iter().map(named).collect()),
        };
        MetadataRequest {
            topics,
            allow_auto_topic_creation: may_create,
            unknown_tags: cut_off_query(),
            ..MetadataRequest::default()
        }
    }
}

impl From<MetadataResponse> for Metadata {
    fn from(response: MetadataResponse) -> Self {
        let broker = |broker: protocol::messages::metadata::MetadataResponseBroker| Broker {
            id: BrokerId(broker.node_id),
            host: broker.host,
            port: u16::try_from(broker.port).unwrap_or(0),
            rack: broker.rack,
        };
        let mut brokers: Vec<Broker> = response.brokers.into_iter().map(broker).collect();
        brokers.sort_by_key(|broker| broker.id);
        let mut topics: Vec<Topic> = response.topics.into_iter().map(Topic::from).collect();
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        let controller = Some(BrokerId(response.controller_id)).filter(|id| id.0 >= 0);
        Self { cluster_id: response.cluster_id, controller, brokers, topics }
    }
}

impl From<MetadataResponseTopic> for Topic {
    fn from(topic: MetadataResponseTopic) -> Self {
        let mut partitions: Vec<Partition> = topic.partitions.into_iter().map(Partition::from).collect();
        partitions.sort_by_key(|partition| partition.index);
        Self {
            name: topic.name.unwrap_or_default(),
            id: topic.topic_id,
            is_internal: topic.is_internal,
            error: ErrorCode::from_code(topic.error_code),
            partitions,
        }
    }
}

impl From<MetadataResponsePartition> for Partition {
    fn from(partition: MetadataResponsePartition) -> Self {
        let ids = |ids: Vec<i32>| ids.into_iter().map(BrokerId).collect();
        Self {
            index: partition.partition_index,
            error: ErrorCode::from_code(partition.error_code),
            leader: Some(BrokerId(partition.leader_id)).filter(|id| id.0 >= 0),
            leader_epoch: LeaderEpoch(partition.leader_epoch),
            replicas: ids(partition.replica_nodes),
            isr: ids(partition.isr_nodes),
            offline: ids(partition.offline_replicas),
        }
    }
}
