//! Partition reassignments and leader elections.

use std::collections::BTreeMap;

use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsTopics,
};

use super::{Admin, ByPartition, Partition, REQUEST_TIMEOUT_MS, by_topic};
use crate::throwable::{Throwable, check};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reassignment {
    pub(crate) replicas: Vec<i32>,
    pub(crate) adding: Vec<i32>,
    pub(crate) removing: Vec<i32>,
}

impl Admin {
    /// Lists the ongoing reassignments of `partitions`, or of all partitions for `None`.
    pub(crate) async fn reassignments(
        &self,
        partitions: Option<&[Partition]>,
    ) -> Result<BTreeMap<Partition, Reassignment>, Throwable> {
        let topic = |(name, partition_indexes): (&str, _)| ListPartitionReassignmentsTopics {
            name: name.into(),
            partition_indexes,
            ..Default::default()
        };
        let topics = partitions.map(|partitions| by_topic(partitions).into_iter().map(topic).collect());
        let request = ListPartitionReassignmentsRequest {
            topics,
            timeout_ms: REQUEST_TIMEOUT_MS,
            ..Default::default()
        };
        let response = self.ask_controller(&request).await?;
        check(response.error_code, response.error_message.as_deref())?;
        let mut found = BTreeMap::new();
        for topic in response.topics {
            for partition in topic.partitions {
                let reassignment = Reassignment {
                    replicas: partition.replicas,
                    adding: partition.adding_replicas,
                    removing: partition.removing_replicas,
                };
                found.insert(Partition::new(&topic.name, partition.partition_index), reassignment);
            }
        }
        Ok(found)
    }

    /// Starts reassignments, or cancels those whose replicas are `None`. Returns the rejected partitions.
    pub(crate) async fn reassign(
        &self,
        partitions: &BTreeMap<Partition, Option<Vec<i32>>>,
        allows_other_factor: bool,
    ) -> Result<BTreeMap<Partition, Throwable>, Throwable> {
        let partition = |topic: &str, index| ReassignablePartition {
            partition_index: index,
            replicas: partitions.get(&Partition::new(topic, index)).cloned().flatten(),
            ..Default::default()
        };
        let topic = |(name, indexes): (&str, Vec<i32>)| ReassignableTopic {
            name: name.into(),
            partitions: indexes.into_iter().map(|index| partition(name, index)).collect(),
            ..Default::default()
        };
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: REQUEST_TIMEOUT_MS,
            allow_replication_factor_change: allows_other_factor,
            topics: by_topic(partitions.keys()).into_iter().map(topic).collect(),
            ..Default::default()
        };
        let response = self.ask_controller(&request).await?;
        check(response.error_code, response.error_message.as_deref())?;
        let mut refused = BTreeMap::new();
        for topic in &response.responses {
            for result in &topic.partitions {
                if let Err(error) = check(result.error_code, result.error_message.as_deref()) {
                    refused.insert(Partition::new(&topic.name, result.partition_index), error);
                }
            }
        }
        Ok(refused)
    }

    /// Elects leaders for `partitions`, or for all that need an election. Returns one result per partition.
    pub(crate) async fn elect_leaders(
        &self,
        is_unclean: bool,
        partitions: Option<&[Partition]>,
    ) -> Result<ByPartition<()>, Throwable> {
        let topic = |(name, partitions): (&str, _)| TopicPartitions {
            topic: name.into(),
            partitions,
            ..Default::default()
        };
        let request = ElectLeadersRequest {
            election_type: i8::from(is_unclean),
            topic_partitions: partitions
                .map(|partitions| by_topic(partitions).into_iter().map(topic).collect()),
            timeout_ms: REQUEST_TIMEOUT_MS,
            ..Default::default()
        };
        let response = self.ask_controller(&request).await?;
        check(response.error_code, None)?;
        let mut elected = ByPartition::new();
        for topic in &response.replica_election_results {
            for result in &topic.partition_result {
                let outcome = check(result.error_code, result.error_message.as_deref());
                elected.insert(Partition::new(&topic.topic, result.partition_id), outcome);
            }
        }
        Ok(elected)
    }
}
