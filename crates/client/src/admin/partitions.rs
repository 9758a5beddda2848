//! Partition reassignment and leader election.

use std::collections::HashSet;

use model::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsTopics, OngoingTopicReassignment,
};
use protocol::tags;

use super::balancing::Throttle;
use super::fan_out::{PARTITIONS_PER_REQUEST, add_batch, by_topic};
use super::{Answers, PartitionAnswers};
use crate::{ClientError, Cluster};

/// The protocol's default for how long the controller may take.
const TIMEOUT_MS: i32 = 60_000;

/// Options of [`reassign_with`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReassignOptions {
    pub allow_replication_factor_change: bool,
    /// How long the controller may take.
    pub timeout_ms: i32,
}

impl Default for ReassignOptions {
    fn default() -> Self {
        Self { allow_replication_factor_change: true, timeout_ms: TIMEOUT_MS }
    }
}

/// Reassigns partitions to the given replicas, of which the first is the preferred leader. `None` cancels an
/// ongoing reassignment. Results are keyed by `topic-partition`.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn reassign(
    cluster: &Cluster,
    moves: &[(String, i32, Option<Vec<i32>>)],
) -> Result<Answers<()>, ClientError> {
    let answers = reassign_with(cluster, moves, ReassignOptions::default()).await?.into_iter();
    Ok(answers.map(|((topic, index), answer)| (format!("{topic}-{index}"), answer)).collect())
}

/// Like [`reassign`], but with options.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn reassign_with(
    cluster: &Cluster,
    moves: &[(String, i32, Option<Vec<i32>>)],
    options: ReassignOptions,
) -> Result<PartitionAnswers<()>, ClientError> {
    reassign_throttled(cluster, moves, options, Throttle::Unlimited).await
}

/// Like [`reassign_with`], with a throttle that ends with each reassignment. A controller for which
/// [`balancing::describe`](super::balancing::describe) returns `None` ignores the throttle.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn reassign_throttled(
    cluster: &Cluster,
    moves: &[(String, i32, Option<Vec<i32>>)],
    options: ReassignOptions,
    throttle: Throttle,
) -> Result<PartitionAnswers<()>, ClientError> {
    let mut answers = Vec::with_capacity(moves.len());
    for batch in moves.chunks(PARTITIONS_PER_REQUEST) {
        let started = reassign_batch(cluster, batch, options, throttle).await;
        add_batch(&mut answers, started, batch.iter().map(|(topic, index, _)| (topic.clone(), *index)))?;
    }
    Ok(answers)
}

async fn reassign_batch(
    cluster: &Cluster,
    moves: &[(String, i32, Option<Vec<i32>>)],
    options: ReassignOptions,
    throttle: Throttle,
) -> Result<PartitionAnswers<()>, ClientError> {
    let partitions = moves.iter().map(|(topic, index, replicas)| {
        let (partition_index, replicas) = (*index, replicas.clone());
        (&**topic, ReassignablePartition { partition_index, replicas, ..ReassignablePartition::default() })
    });
    let topic = |(name, partitions): (&str, _)| ReassignableTopic {
        name: name.into(),
        partitions,
        ..ReassignableTopic::default()
    };
    let mut request = AlterPartitionReassignmentsRequest {
        timeout_ms: options.timeout_ms,
        allow_replication_factor_change: options.allow_replication_factor_change,
        topics: by_topic(partitions).into_iter().map(topic).collect(),
        ..AlterPartitionReassignmentsRequest::default()
    };
    if throttle != Throttle::Unlimited {
        protocol::balancing::set_throttle(&mut request, throttle.to_wire());
    }
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || {
        "the reassignments".to_owned()
    })?;
    let answers = response.responses.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let (name, index) = (topic.name.to_string(), partition.partition_index);
            let what = || format!("reassignment of {name}-{index}");
            let answer = ClientError::check(partition.error_code, partition.error_message.as_deref(), what);
            ((name, index), answer)
        })
    });
    Ok(answers.collect())
}

/// Lists the ongoing reassignments.
///
/// # Errors
/// The controller rejects the request.
pub async fn reassignments(cluster: &Cluster) -> Result<Vec<OngoingTopicReassignment>, ClientError> {
    reassignments_of(cluster, None, TIMEOUT_MS).await
}

/// Lists the ongoing reassignments of `partitions`, or of all partitions for `None`.
///
/// # Errors
/// The controller rejects the request.
pub async fn reassignments_of(
    cluster: &Cluster,
    partitions: Option<&[(String, i32)]>,
    timeout_ms: i32,
) -> Result<Vec<OngoingTopicReassignment>, ClientError> {
    let topic = |(name, partition_indexes): (&str, _)| ListPartitionReassignmentsTopics {
        name: name.into(),
        partition_indexes,
        ..ListPartitionReassignmentsTopics::default()
    };
    // A list that is too long for one request is applied to the response instead.
    let named = partitions.filter(|partitions| partitions.len() <= PARTITIONS_PER_REQUEST);
    let topics = named.map(|partitions| indexes_by_topic(partitions).map(topic).collect());
    let request = ListPartitionReassignmentsRequest {
        topics,
        timeout_ms,
        ..ListPartitionReassignmentsRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || "moves".to_owned())?;
    let mut topics = response.topics;
    if let Some(partitions) = partitions.filter(|_| named.is_none()) {
        let wanted: HashSet<(&str, i32)> =
            partitions.iter().map(|(topic, index)| (&**topic, *index)).collect();
        for OngoingTopicReassignment { name, partitions, .. } in &mut topics {
            partitions.retain(|partition| wanted.contains(&(name.as_str(), partition.partition_index)));
        }
        topics.retain(|topic| !topic.partitions.is_empty());
    }
    Ok(topics)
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
    Ok(by_name(elect_leaders(cluster, partitions, unclean, TIMEOUT_MS).await?))
}

/// Like an unclean [`elect`], but also elects a replica whose log lacks records that are in remote storage. Those are then lost.
/// Ottla otherwise refuses that; Apache Kafka does not.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn elect_abandoning_remote(
    cluster: &Cluster,
    partitions: Option<&[(String, i32)]>,
) -> Result<Answers<()>, ClientError> {
    let mut request =
        ElectLeadersRequest { election_type: 1, timeout_ms: TIMEOUT_MS, ..ElectLeadersRequest::default() };
    request.unknown_tags.set(tags::ABANDON_REMOTE, &());
    Ok(by_name(elect_in_batches(cluster, partitions, &request).await?))
}

fn by_name(answers: PartitionAnswers<()>) -> Answers<()> {
    let answers = answers.into_iter().map(|((topic, index), answer)| {
        let is_done = answer.as_ref().err().and_then(ClientError::code) == Some(ErrorCode::ElectionNotNeeded);
        (format!("{topic}-{index}"), if is_done { Ok(()) } else { answer })
    });
    answers.collect()
}

/// Like [`elect`], but reports `ELECTION_NOT_NEEDED` for a partition that needs no election.
///
/// # Errors
/// The controller rejects the whole request.
pub async fn elect_leaders(
    cluster: &Cluster,
    partitions: Option<&[(String, i32)]>,
    unclean: bool,
    timeout_ms: i32,
) -> Result<PartitionAnswers<()>, ClientError> {
    let request = ElectLeadersRequest {
        election_type: i8::from(unclean),
        timeout_ms,
        ..ElectLeadersRequest::default()
    };
    elect_in_batches(cluster, partitions, &request).await
}

async fn elect_in_batches(
    cluster: &Cluster,
    partitions: Option<&[(String, i32)]>,
    template: &ElectLeadersRequest,
) -> Result<PartitionAnswers<()>, ClientError> {
    let Some(many) = partitions.filter(|partitions| partitions.len() > PARTITIONS_PER_REQUEST) else {
        return elect_batch(cluster, partitions, template).await;
    };
    let mut answers = Vec::with_capacity(many.len());
    for batch in many.chunks(PARTITIONS_PER_REQUEST) {
        let elected = elect_batch(cluster, Some(batch), template).await;
        add_batch(&mut answers, elected, batch.iter().cloned())?;
    }
    Ok(answers)
}

async fn elect_batch(
    cluster: &Cluster,
    partitions: Option<&[(String, i32)]>,
    template: &ElectLeadersRequest,
) -> Result<PartitionAnswers<()>, ClientError> {
    let topic = |(name, partitions): (&str, _)| TopicPartitions {
        topic: name.into(),
        partitions,
        ..TopicPartitions::default()
    };
    let request = ElectLeadersRequest {
        topic_partitions: partitions.map(|partitions| indexes_by_topic(partitions).map(topic).collect()),
        ..template.clone()
    };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, None, || "the election".to_owned())?;
    let answers = response.replica_election_results.iter().flat_map(|topic| {
        topic.partition_result.iter().map(|partition| {
            let (name, index) = (topic.topic.to_string(), partition.partition_id);
            let what = || format!("election of {name}-{index}");
            let answer = ClientError::check(partition.error_code, partition.error_message.as_deref(), what);
            ((name, index), answer)
        })
    });
    Ok(answers.collect())
}

fn indexes_by_topic(partitions: &[(String, i32)]) -> impl Iterator<Item = (&str, Vec<i32>)> {
    by_topic(partitions.iter().map(|(topic, index)| (&**topic, *index))).into_iter()
}
