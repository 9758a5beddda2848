//! Topics and their partitions.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::topics::{self, NewPartitions, NewTopic};
use client::{Topic, Topics};
use model::{BrokerId, ErrorCode, Uuid, clamp};
use protocol::messages::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponsePartition, RequestCursor, TopicRequest,
};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

use super::{Admin, all_ok};
use crate::throwable::{Throwable, check};

/// Default limit on partitions per DescribeTopicPartitions response.
pub(crate) const PARTITIONS_IN_RESPONSE_MAX: i32 = 2000;

#[derive(Clone, Debug)]
pub(crate) struct TopicListing {
    pub(crate) name: String,
    pub(crate) id: Uuid,
    pub(crate) is_internal: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct TopicInfo {
    pub(crate) name: String,
    pub(crate) id: Uuid,
    /// Sorted by index.
    pub(crate) partitions: Vec<PartitionInfo>,
}

#[derive(Clone, Debug)]
pub(crate) struct PartitionInfo {
    pub(crate) index: i32,
    pub(crate) leader: Option<i32>,
    pub(crate) replicas: Vec<i32>,
    pub(crate) isr: Vec<i32>,
    /// Eligible leader replicas. `None` if the broker does not report them.
    pub(crate) elr: Option<Vec<i32>>,
    pub(crate) last_known_elr: Option<Vec<i32>>,
}

/// The description or error for each requested topic.
pub(crate) type Described = BTreeMap<String, Result<TopicInfo, Throwable>>;

impl Admin {
    /// Lists all topics, sorted by name.
    pub(crate) async fn topics(&self) -> Result<Vec<TopicListing>, Throwable> {
        let listing = |topic: Topic| TopicListing {
            name: topic.name.to_string(),
            id: topic.id,
            is_internal: topic.is_internal,
        };
        Ok(self.cluster.metadata(Topics::All).await?.topics.into_iter().map(listing).collect())
    }

    /// Describes the named topics, in pages of at most `limit` partitions.
    pub(crate) async fn describe_topics(&self, names: &[String], limit: i32) -> Result<Described, Throwable> {
        // Each request repeats the names that are left, so it gets no more names than a page can hold.
        let names: Vec<String> = names.iter().collect::<BTreeSet<_>>().into_iter().cloned().collect();
        let mut described = Described::new();
        for batch in names.chunks(clamp::limit(limit.clamp(1, PARTITIONS_IN_RESPONSE_MAX))) {
            described.extend(self.describe_pages(batch, limit).await?);
        }
        Ok(described)
    }

    async fn describe_pages(&self, names: &[String], limit: i32) -> Result<Described, Throwable> {
        let mut request = DescribeTopicPartitionsRequest {
            topics: names
                .iter()
                .map(|name| TopicRequest { name: name.as_str().into(), ..Default::default() })
                .collect(),
            response_partition_limit: limit,
            ..Default::default()
        };
        let mut described = Described::new();
        loop {
            let response = match self.ask(&request).await {
                // Before Apache Kafka 3.8.
                Err(error) if error.is("UnsupportedVersionException") => {
                    return self.describe_by_metadata(names).await;
                }
                response => response?,
            };
            for topic in response.topics {
                let name = topic.name.unwrap_or_default().to_string();
                if let Err(error) = check(topic.error_code, None) {
                    described.insert(name, Err(error));
                    continue;
                }
                let new = TopicInfo { name: name.clone(), id: topic.topic_id, partitions: Vec::new() };
                if let Ok(info) = described.entry(name).or_insert(Ok(new)) {
                    info.partitions.extend(topic.partitions.into_iter().map(PartitionInfo::from));
                    info.partitions.sort_by_key(|partition| partition.index);
                }
            }
            let Some(cursor) = response.next_cursor else { return Ok(described) };
            // Do not request completed topics again.
            request.topics.retain(|topic| *topic.name >= *cursor.topic_name);
            request.cursor = Some(Box::new(RequestCursor {
                topic_name: cursor.topic_name,
                partition_index: cursor.partition_index,
                ..Default::default()
            }));
        }
    }

    /// Like [`Self::describe_topics`], but fails with the first topic error.
    pub(crate) async fn topics_named(&self, names: &[String]) -> Result<Vec<TopicInfo>, Throwable> {
        self.describe_topics(names, PARTITIONS_IN_RESPONSE_MAX).await?.into_values().collect()
    }

    async fn describe_by_metadata(&self, names: &[String]) -> Result<Described, Throwable> {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        Ok(self.cluster.metadata(Topics::Named(&names)).await?.topics.into_iter().map(described).collect())
    }

    /// Describes the topic with this ID.
    pub(crate) async fn topic_with_id(&self, id: Uuid) -> Result<TopicInfo, Throwable> {
        let of_id = MetadataRequestTopic { topic_id: id, name: None, ..Default::default() };
        let request = MetadataRequest {
            topics: Some(vec![of_id]),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let topic = self.ask(&request).await?.topics.into_iter().next();
        topic.map_or_else(
            || Err(Throwable::of_error_code(ErrorCode::UnknownTopicId, None)),
            |topic| described(topic.into()).1,
        )
    }

    pub(crate) async fn create_topic(&self, topic: NewTopic) -> Result<(), Throwable> {
        Ok(all_ok(topics::create(&self.cluster, &[topic], false).await?)?)
    }

    pub(crate) async fn create_partitions(&self, topics: &[NewPartitions]) -> Result<(), Throwable> {
        Ok(all_ok(topics::create_partitions(&self.cluster, topics, false).await?)?)
    }

    pub(crate) async fn delete_topics(&self, names: &[String]) -> Result<(), Throwable> {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        Ok(all_ok(topics::delete(&self.cluster, &names).await?)?)
    }
}

fn described(topic: Topic) -> (String, Result<TopicInfo, Throwable>) {
    let name = topic.name.to_string();
    let partitions = topic.partitions.into_iter().map(PartitionInfo::from).collect();
    let info = TopicInfo { name: name.clone(), id: topic.id, partitions };
    (name, check(topic.error.code(), None).map(|()| info))
}

fn leader(id: i32) -> Option<i32> {
    (id >= 0).then_some(id)
}

impl From<DescribeTopicPartitionsResponsePartition> for PartitionInfo {
    fn from(partition: DescribeTopicPartitionsResponsePartition) -> Self {
        Self {
            index: partition.partition_index,
            leader: leader(partition.leader_id),
            replicas: partition.replica_nodes,
            isr: partition.isr_nodes,
            elr: Some(partition.eligible_leader_replicas.unwrap_or_default()),
            last_known_elr: Some(partition.last_known_elr.unwrap_or_default()),
        }
    }
}

impl From<client::Partition> for PartitionInfo {
    fn from(partition: client::Partition) -> Self {
        let ids = |brokers: Vec<BrokerId>| brokers.into_iter().map(|broker| broker.0).collect();
        Self {
            index: partition.index,
            leader: partition.leader.map(|broker| broker.0),
            replicas: ids(partition.replicas),
            isr: ids(partition.isr),
            elr: None,
            last_known_elr: None,
        }
    }
}
