//! The cluster's topics, and the brokers that host their partitions.

use std::collections::{BTreeMap, HashMap};

use client::{Cluster, Metadata, Topics};
use health::AddedReplicas;
use model::{BrokerId, Uuid};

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
    /// Fetches the topology of all topics that the user may see.
    pub(crate) async fn of_all(user: &User) -> Result<Self, Failure> {
        Ok(Self::new(user.cluster.metadata(Topics::All).await?))
    }

    /// Fetches the topology of one existing topic. The request never auto-creates it.
    pub(crate) async fn of(user: &User, topic: &str) -> Result<Self, Failure> {
        Self::fetch(&user.cluster, topic).await
    }

    /// Like [`Self::of`], with a client that has its own connections.
    pub(crate) async fn fetch(cluster: &Cluster, topic: &str) -> Result<Self, Failure> {
        let metadata = cluster.metadata(Topics::Named(&[topic])).await?;
        for topic in &metadata.topics {
            refused(topic.error.code(), None, &topic.name)?;
        }
        Ok(Self::new(metadata))
    }

    pub(crate) fn new(metadata: Metadata) -> Self {
        let brokers = metadata.brokers.iter().map(|broker| broker.id).collect();
        let mut topology = Self { brokers, ..Self::default() };
        for topic in metadata.topics.into_iter().filter(|topic| !topic.error.is_error()) {
            let partitions = topic.partitions.into_iter().map(|known| (known.index, Partition::of(known)));
            let described =
                Topic { id: topic.id, is_internal: topic.is_internal, partitions: partitions.collect() };
            topology.names.insert(topic.id, topic.name.to_string());
            topology.topics.insert(topic.name.to_string(), described);
        }
        topology
    }

    pub(crate) async fn added_replicas(&self, user: &User) -> AddedReplicas {
        let mut partitions = self.topics.values().flat_map(|topic| topic.partitions.values());
        AddedReplicas::of(&user.cluster, partitions.any(|it| it.isr.len() < it.replicas.len())).await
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
    fn of(known: client::Partition) -> Self {
        let ids = |brokers: Vec<BrokerId>| brokers.into_iter().map(|broker| broker.0).collect();
        Self { leader: known.leader, replicas: ids(known.replicas), isr: ids(known.isr) }
    }
}
