//! Which topics there are, and which brokers have their partitions.

use std::collections::{BTreeMap, HashMap};

use model::{BrokerId, ErrorCode, Uuid};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponsePartition,
};

use crate::answer::{Failure, refused};
use crate::user::User;

#[derive(Debug, Default)]
pub(crate) struct Topology {
    /// Those that are alive, as far as the one knows that was asked.
    pub(crate) brokers: Vec<BrokerId>,
    pub(crate) topics: BTreeMap<String, Topic>,
    pub(crate) names: HashMap<Uuid, String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Topic {
    pub(crate) id: Uuid,
    pub(crate) is_internal: bool,
    /// By index.
    pub(crate) partitions: BTreeMap<i32, Partition>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Partition {
    pub(crate) leader: Option<BrokerId>,
    pub(crate) replicas: Vec<i32>,
    pub(crate) isr: Vec<i32>,
}

impl Topology {
    /// Of all topics that the user may see.
    pub(crate) async fn of_all(user: &User) -> Result<Self, Failure> {
        Self::asked(user, None).await
    }

    /// Of one topic, which must exist. It is not created by being looked at.
    pub(crate) async fn of(user: &User, topic: &str) -> Result<Self, Failure> {
        let named = MetadataRequestTopic { name: Some(topic.into()), ..MetadataRequestTopic::default() };
        Self::asked(user, Some(vec![named])).await
    }

    async fn asked(user: &User, topics: Option<Vec<MetadataRequestTopic>>) -> Result<Self, Failure> {
        let names_one = topics.is_some();
        let request =
            MetadataRequest { topics, allow_auto_topic_creation: false, ..MetadataRequest::default() };
        let response = user.cluster.send_any(&request).await?;
        if names_one {
            for topic in &response.topics {
                refused(topic.error_code, None, topic.name.as_deref().unwrap_or_default())?;
            }
        }
        Ok(Self::from_response(response))
    }

    pub(crate) fn from_response(response: MetadataResponse) -> Self {
        let mut topology = Self {
            brokers: response.brokers.iter().map(|broker| BrokerId(broker.node_id)).collect(),
            ..Self::default()
        };
        topology.brokers.sort_unstable();
        for topic in response.topics.into_iter().filter(|topic| topic.error_code == ErrorCode::None.code()) {
            let name = topic.name.map(|name| name.to_string()).unwrap_or_default();
            let partitions =
                topic.partitions.into_iter().map(|known| (known.partition_index, Partition::of(known)));
            let described = Topic {
                id: topic.topic_id,
                is_internal: topic.is_internal,
                partitions: partitions.collect(),
            };
            topology.names.insert(topic.topic_id, name.clone());
            topology.topics.insert(name, described);
        }
        topology
    }

    /// The topic of an answer, which names it or has its id, by the version.
    pub(crate) fn name<'a>(&'a self, name: &'a str, id: Uuid) -> Option<&'a str> {
        if name.is_empty() { self.names.get(&id).map(String::as_str) } else { Some(name) }
    }

    pub(crate) fn id(&self, topic: &str) -> Uuid {
        self.topics.get(topic).map_or(Uuid::ZERO, |topic| topic.id)
    }

    pub(crate) fn leader(&self, topic: &str, partition: i32) -> Option<BrokerId> {
        self.topics.get(topic)?.partitions.get(&partition)?.leader
    }
}

impl Partition {
    fn of(known: MetadataResponsePartition) -> Self {
        Self {
            leader: (known.leader_id >= 0).then_some(BrokerId(known.leader_id)),
            replicas: known.replica_nodes,
            isr: known.isr_nodes,
        }
    }

    pub(crate) fn is_under_replicated(&self) -> bool {
        self.isr.len() < self.replicas.len()
    }
}
