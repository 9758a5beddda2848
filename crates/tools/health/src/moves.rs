//! The replicas that reassignments are adding. They do not make a partition under-replicated (KIP-352).

use std::collections::BTreeMap;
use std::time::Duration;

use client::admin::partitions;
use client::{ClientError, Cluster};

/// Without an active controller, a list must not wait for long.
const TIMEOUT: Duration = Duration::from_secs(3);

/// By topic and partition.
#[derive(Clone, Debug, Default)]
pub struct AddedReplicas(pub(crate) BTreeMap<String, BTreeMap<i32, Vec<i32>>>);

impl AddedReplicas {
    /// Asks the controller if `is_needed`, which is so if an ISR lacks a replica. Knows of no move if that fails.
    pub async fn of(cluster: &Cluster, is_needed: bool) -> Self {
        if !is_needed {
            return Self::default();
        }
        tokio::time::timeout(TIMEOUT, Self::fetch(cluster))
            .await
            .ok()
            .and_then(Result::ok)
            .unwrap_or_default()
    }

    pub(crate) async fn fetch(cluster: &Cluster) -> Result<Self, ClientError> {
        let topics = partitions::reassignments(cluster).await?.into_iter().map(|topic| {
            let partitions = topic.partitions.into_iter().map(|p| (p.partition_index, p.adding_replicas));
            (topic.name.to_string(), partitions.collect())
        });
        Ok(Self(topics.collect()))
    }

    /// Returns how many of a partition's `replicas` it had before its move.
    #[must_use]
    pub fn replication_factor(&self, topic: &str, index: i32, replicas: usize) -> usize {
        let added = self.0.get(topic).and_then(|topic| topic.get(&index));
        replicas.saturating_sub(added.map_or(0, Vec::len))
    }

    #[must_use]
    pub fn is_under_replicated(&self, topic: &str, partition: &client::Partition) -> bool {
        partition.isr.len() < self.replication_factor(topic, partition.index, partition.replicas.len())
    }

    /// Like [`Self::of`], for the partitions of these topics.
    pub async fn of_topics(cluster: &Cluster, topics: &[client::Topic]) -> Self {
        let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
        Self::of(cluster, partitions.any(|it| it.isr.len() < it.replicas.len())).await
    }
}
