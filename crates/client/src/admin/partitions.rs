//! Partition reassignment and leader election.

use std::collections::BTreeMap;

use model::ErrorCode;
use protocol::Str;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, OngoingTopicReassignment,
};

use super::Answers;
use crate::{ClientError, Cluster};

/// Reassigns partitions to the given replicas, of which the first is the preferred leader. `None` cancels an
/// ongoing reassignment. Results are keyed by `topic-partition`.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn reassign(
    cluster: &Cluster,
    moves: &[(String, i32, Option<Vec<i32>>)],
) -> Result<Answers<()>, ClientError> {
    let mut topics: BTreeMap<&str, Vec<ReassignablePartition>> = BTreeMap::new();
    for (topic, partition_index, replicas) in moves {
        topics.entry(topic).or_default().push(ReassignablePartition {
            partition_index: *partition_index,
            replicas: replicas.clone(),
            ..ReassignablePartition::default()
        });
    }
    let topic = |(name, partitions)| ReassignableTopic {
        name: Str::from(name),
        partitions,
        ..ReassignableTopic::default()
    };
    let request = AlterPartitionReassignmentsRequest {
        topics: topics.into_iter().map(topic).collect(),
        ..AlterPartitionReassignmentsRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || "the moves".to_owned())?;
    let answers = response.responses.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let name = format!("{}-{}", topic.name, partition.partition_index);
            let message = partition.error_message.as_deref();
            let answer = ClientError::check(partition.error_code, message, || format!("move of {name}"));
            (name, answer)
        })
    });
    Ok(answers.collect())
}

/// Lists the ongoing reassignments.
///
/// # Errors
/// The controller rejects the request.
pub async fn reassignments(cluster: &Cluster) -> Result<Vec<OngoingTopicReassignment>, ClientError> {
    let request =
        ListPartitionReassignmentsRequest { topics: None, ..ListPartitionReassignmentsRequest::default() };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || "moves".to_owned())?;
    Ok(response.topics)
}

/// Elects the preferred leaders or, with `unclean`, any live replica, which may lose records. `None` selects
/// all partitions. Returns a result per partition considered. A partition that needs no election counts as a
/// success.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn elect(
    cluster: &Cluster,
    partitions: Option<&[(String, i32)]>,
    unclean: bool,
) -> Result<Answers<()>, ClientError> {
    let wanted = partitions.map(|partitions| {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        partitions.iter().for_each(|(topic, index)| topics.entry(topic).or_default().push(*index));
        let topic = |(name, partitions)| TopicPartitions {
            topic: Str::from(name),
            partitions,
            ..TopicPartitions::default()
        };
        topics.into_iter().map(topic).collect()
    });
    let request = ElectLeadersRequest {
        election_type: i8::from(unclean),
        topic_partitions: wanted,
        ..ElectLeadersRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, None, || "the election".to_owned())?;
    let answers = response.replica_election_results.iter().flat_map(|topic| {
        topic.partition_result.iter().map(|partition| {
            let name = format!("{}-{}", topic.topic, partition.partition_id);
            let is_done = partition.error_code == ErrorCode::ElectionNotNeeded.code();
            let code = if is_done { 0 } else { partition.error_code };
            let answer = ClientError::check(code, partition.error_message.as_deref(), || {
                format!("election of {name}")
            });
            (name, answer)
        })
    });
    Ok(answers.collect())
}
