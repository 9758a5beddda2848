//! Share groups: members, offsets and failed jobs.

use std::collections::BTreeMap;

use model::ErrorCode;
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
};
use protocol::messages::share_group_describe::{DescribedGroup, ShareGroupDescribeRequest};
use protocol::queues::QueuesRequest;
use protocol::{Str, tags};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::coordinators::AtCoordinators;
use super::{Answers, Wait, private};
use crate::error::is_leader_change;
use crate::{ClientError, Cluster, CoordinatorKind, Target};

/// # Errors
/// There is no such share group.
pub async fn describe(cluster: &Cluster, group: &str) -> Result<DescribedGroup, ClientError> {
    let request =
        ShareGroupDescribeRequest { group_ids: vec![group.into()], ..ShareGroupDescribeRequest::default() };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    let found = response.groups.into_iter().next();
    let found = found.ok_or_else(|| ClientError::Invalid(format!("no response for group {group}")))?;
    ClientError::check(found.error_code, found.error_message.as_deref(), || format!("share group {group}"))?;
    Ok(found)
}

/// Returns the group's start offset for each partition, and its lag if the cluster reports that.
///
/// # Errors
/// There is no such share group.
pub async fn offsets(
    cluster: &Cluster,
    group: &str,
) -> Result<Vec<DescribeShareGroupOffsetsResponseTopic>, ClientError> {
    offsets_of_all(cluster, &[group], Wait::ForFailover).await.pop().unwrap_or_else(|| Ok(Vec::new()))
}

/// Like [`offsets`] for many groups, with requests that they share. Returns one result per group, in input order.
pub async fn offsets_of_all(
    cluster: &Cluster,
    groups: &[&str],
    wait: Wait,
) -> Vec<Result<Vec<DescribeShareGroupOffsetsResponseTopic>, ClientError>> {
    let api = AtCoordinators::<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponseGroup> {
        kind: CoordinatorKind::Group,
        version_max: i16::MAX,
        request: offsets_request,
        entries: |response| response.groups,
        status: |group| (group.group_id.clone(), group.error_code),
    };
    let checked = api.ask(cluster, groups, wait).await.into_iter().map(|found| {
        let (_, group) = found?;
        let what = || format!("share group {}", group.group_id);
        ClientError::check(group.error_code, group.error_message.as_deref(), what)?;
        Ok(group.topics)
    });
    checked.collect()
}

/// Returns a request for the offsets of `groups` in all topics, including the [`first_unfinished`] ones.
#[must_use]
pub fn offsets_request(groups: Vec<Str>) -> DescribeShareGroupOffsetsRequest {
    let all_topics = |group_id| DescribeShareGroupOffsetsRequestGroup {
        group_id,
        topics: None,
        ..DescribeShareGroupOffsetsRequestGroup::default()
    };
    let mut request = DescribeShareGroupOffsetsRequest {
        groups: groups.into_iter().map(all_topics).collect(),
        ..DescribeShareGroupOffsetsRequest::default()
    };
    request.unknown_tags.mark(tags::FIRST_UNFINISHED);
    request
}

/// Returns the offset of the oldest unfinished job, if the broker reports it. The start offset can be that of a finished job, and
/// redriven jobs precede it.
#[must_use]
pub fn first_unfinished(partition: &DescribeShareGroupOffsetsResponsePartition) -> Option<i64> {
    partition.unknown_tags.read(tags::FIRST_UNFINISHED).map(|offset| offset.0)
}

/// Calls an operation on a partition's failed jobs at its leader, and retries during a failover. See [`protocol::queues::operation`].
///
/// # Errors
/// The leader refuses, or is unavailable. Apache Kafka and a cluster with a broker of release 0.5 return `UNSUPPORTED_VERSION`.
pub async fn call_leader<T: DeserializeOwned>(
    cluster: &Cluster,
    (topic, partition): (&str, i32),
    operation: i8,
    body: &impl Serialize,
) -> Result<T, ClientError> {
    let what = format!("the failed jobs in {topic}-{partition}");
    let is_transient = |error: &ClientError| {
        error.is_of_network()
            || error
                .code()
                .is_some_and(|code| is_leader_change(code) || code == ErrorCode::CoordinatorNotAvailable)
    };
    let mut backoff = Wait::ForFailover.backoff(cluster);
    loop {
        let leader = Target::Broker(cluster.leader(topic, partition).await?);
        match private::call::<QueuesRequest, T>(cluster, leader, &what, (operation, body)).await {
            Err(error) if is_transient(&error) && backoff.allows_retry() => cluster.forget_topic(topic),
            result => return result,
        }
        backoff.pause().await;
    }
}

/// Sets the start offsets of an empty group from `(topic, partition, offset)` entries. Results are keyed by
/// `topic-partition`.
///
/// # Errors
/// The coordinator returns a group-level error.
pub async fn alter_offsets(
    cluster: &Cluster,
    group: &str,
    offsets: &[(String, i32, i64)],
) -> Result<Answers<()>, ClientError> {
    let mut topics: BTreeMap<&str, Vec<AlterShareGroupOffsetsRequestPartition>> = BTreeMap::new();
    for (topic, partition_index, start_offset) in offsets {
        topics.entry(topic).or_default().push(AlterShareGroupOffsetsRequestPartition {
            partition_index: *partition_index,
            start_offset: *start_offset,
            ..AlterShareGroupOffsetsRequestPartition::default()
        });
    }
    let topic = |(name, partitions)| AlterShareGroupOffsetsRequestTopic {
        topic_name: Str::from(name),
        partitions,
        ..AlterShareGroupOffsetsRequestTopic::default()
    };
    let request = AlterShareGroupOffsetsRequest {
        group_id: group.into(),
        topics: topics.into_iter().map(topic).collect(),
        ..AlterShareGroupOffsetsRequest::default()
    };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    let what = || format!("share group {group}");
    ClientError::check(response.error_code, response.error_message.as_deref(), what)?;
    let answers = response.responses.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let name = format!("{}-{}", topic.topic_name, partition.partition_index);
            let message = partition.error_message.as_deref();
            let answer = ClientError::check(partition.error_code, message, || format!("offset of {name}"));
            (name, answer)
        })
    });
    Ok(answers.collect())
}

/// Deletes an empty group's offsets for `topics`.
///
/// # Errors
/// The coordinator returns a group-level error.
pub async fn delete_offsets(
    cluster: &Cluster,
    group: &str,
    topics: &[&str],
) -> Result<Answers<()>, ClientError> {
    let topic = |name: &&str| DeleteShareGroupOffsetsRequestTopic {
        topic_name: (*name).into(),
        ..DeleteShareGroupOffsetsRequestTopic::default()
    };
    let request = DeleteShareGroupOffsetsRequest {
        group_id: group.into(),
        topics: topics.iter().map(topic).collect(),
        ..DeleteShareGroupOffsetsRequest::default()
    };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    let what = || format!("share group {group}");
    ClientError::check(response.error_code, response.error_message.as_deref(), what)?;
    let answers = response.responses.iter().map(|topic| {
        let name = topic.topic_name.to_string();
        let answer =
            ClientError::check(topic.error_code, topic.error_message.as_deref(), || format!("topic {name}"));
        (name, answer)
    });
    Ok(answers.collect())
}
