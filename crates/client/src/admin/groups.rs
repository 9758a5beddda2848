//! Groups, their members and their committed offsets.

mod describe;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use model::ErrorCode;
use protocol::Str;
use protocol::messages::delete_groups::{DeletableGroupResult, DeleteGroupsRequest};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponseGroup,
};
use tokio::time::Instant;

use super::coordinators::AtCoordinators;
use super::{Answers, Wait, on_all_brokers};
use crate::cluster::PIPELINED_MAX;
use crate::cluster::Target;
use crate::{ClientError, Cluster, CoordinatorKind};

/// Pause before asking a coordinator again that is loading its groups.
const LOAD_BACKOFF: Duration = Duration::from_millis(100);

pub use describe::{
    GroupDescription, GroupKind, GroupMember, RawDescription, decode_assignment, describe, describe_all_raw,
    describe_raw,
};

/// The last version that identifies topics by name.
const NAMED_VERSION_MAX: i16 = 9;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    pub leader_epoch: i32,
    pub metadata: String,
}

/// The member on whose behalf offsets are committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committer {
    pub member_id: String,
    pub generation_id: i32,
}

impl Committer {
    /// Returns a committer that is not a member. The group must be empty.
    #[must_use]
    pub fn outsider() -> Self {
        Self { member_id: String::new(), generation_id: -1 }
    }
}

/// Lists the groups of all brokers, sorted by name. `types`, such as `consumer` or `share`, filters them
/// unless it is empty.
///
/// # Errors
/// A broker does not respond, or is still loading its groups after the request timeout.
pub async fn list(cluster: &Cluster, types: &[&str]) -> Result<Vec<ListedGroup>, ClientError> {
    let deadline = Instant::now() + cluster.options().request_timeout;
    loop {
        let listed = list_once(cluster, types).await;
        let code = listed.as_ref().err().and_then(ClientError::code);
        let is_loading =
            matches!(code, Some(ErrorCode::CoordinatorLoadInProgress | ErrorCode::CoordinatorNotAvailable));
        let has_moved = listed.as_ref().is_err_and(ClientError::is_broker_departed);
        if !(is_loading || has_moved) || Instant::now() + LOAD_BACKOFF > deadline {
            return listed;
        }
        tokio::time::sleep(LOAD_BACKOFF).await;
    }
}

async fn list_once(cluster: &Cluster, types: &[&str]) -> Result<Vec<ListedGroup>, ClientError> {
    let types_filter = types.iter().map(|name| Str::from(*name)).collect();
    let request = ListGroupsRequest { types_filter, ..ListGroupsRequest::default() };
    let mut groups = Vec::new();
    for (broker, answer) in on_all_brokers(cluster, &request).await? {
        let answer = answer?;
        ClientError::check(answer.error_code, None, || format!("the groups of broker {broker}"))?;
        groups.extend(answer.groups);
    }
    groups.sort_by(|a, b| a.group_id.cmp(&b.group_id));
    groups.dedup_by(|a, b| a.group_id == b.group_id);
    Ok(groups)
}

/// Returns the group's committed offsets, sorted by topic and partition. The result is empty if the group
/// does not exist.
///
/// # Errors
/// The coordinator rejects the request.
pub async fn offsets(cluster: &Cluster, group: &str) -> Result<Vec<GroupOffset>, ClientError> {
    offsets_of_all(cluster, &[group], Wait::ForFailover).await.pop().unwrap_or_else(|| Ok(Vec::new()))
}

/// Like [`offsets`] for many groups. Returns one result per group, in input order.
pub async fn offsets_of_all(
    cluster: &Cluster,
    groups: &[&str],
    wait: Wait,
) -> Vec<Result<Vec<GroupOffset>, ClientError>> {
    let api = AtCoordinators::<OffsetFetchRequest, OffsetFetchResponseGroup> {
        kind: CoordinatorKind::Group,
        version_max: NAMED_VERSION_MAX,
        request: |groups| {
            let all_topics = |group_id| OffsetFetchRequestGroup {
                group_id,
                topics: None,
                ..OffsetFetchRequestGroup::default()
            };
            OffsetFetchRequest {
                groups: groups.into_iter().map(all_topics).collect(),
                ..OffsetFetchRequest::default()
            }
        },
        entries: |response| response.groups,
        status: |group| (group.group_id.clone(), group.error_code),
    };
    let mut results: Vec<_> =
        api.ask(cluster, groups, wait).await.into_iter().map(|it| committed(it?.1)).collect();
    let unsupported: Vec<usize> = (0..groups.len())
        .filter(|at| matches!(results[*at], Err(ClientError::UnsupportedVersion { .. })))
        .collect();
    for positions in unsupported.chunks(PIPELINED_MAX) {
        let fetched = join_all(positions.iter().map(|at| offsets_before_kafka_3(cluster, groups[*at]))).await;
        positions.iter().zip(fetched).for_each(|(at, offsets)| results[*at] = offsets);
    }
    for offsets in results.iter_mut().flatten() {
        offsets.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
    }
    results
}

/// Finds a partition's entry in the result of [`offsets`].
#[must_use]
pub fn find_offset<'a>(offsets: &'a [GroupOffset], topic: &str, partition: i32) -> Option<&'a GroupOffset> {
    offsets
        .get(offsets.binary_search_by(|it| (it.topic.as_str(), it.partition).cmp(&(topic, partition))).ok()?)
}

fn committed(group: OffsetFetchResponseGroup) -> Result<Vec<GroupOffset>, ClientError> {
    let what = || format!("offsets of group {}", group.group_id);
    ClientError::check(group.error_code, None, what)?;
    let mut offsets = Vec::new();
    for topic in group.topics {
        for found in topic.partitions.into_iter().filter(|found| found.committed_offset >= 0) {
            ClientError::check(found.error_code, None, what)?;
            offsets.push(GroupOffset {
                topic: topic.name.to_string(),
                partition: found.partition_index,
                offset: found.committed_offset,
                leader_epoch: found.committed_leader_epoch,
                metadata: found.metadata.unwrap_or_default().to_string(),
            });
        }
    }
    Ok(offsets)
}

async fn offsets_before_kafka_3(cluster: &Cluster, group: &str) -> Result<Vec<GroupOffset>, ClientError> {
    let request =
        OffsetFetchRequest { group_id: group.into(), topics: None, ..OffsetFetchRequest::default() };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    ClientError::check(response.error_code, None, || format!("offsets of group {group}"))?;
    let mut offsets = Vec::new();
    for topic in response.topics {
        for found in topic.partitions.into_iter().filter(|found| found.committed_offset >= 0) {
            offsets.push(GroupOffset {
                topic: topic.name.to_string(),
                partition: found.partition_index,
                offset: found.committed_offset,
                leader_epoch: found.committed_leader_epoch,
                metadata: found.metadata.unwrap_or_default().to_string(),
            });
        }
    }
    Ok(offsets)
}

/// Sets offsets of a group without members.
///
/// # Errors
/// See [`commit_as`].
pub async fn commit(
    cluster: &Cluster,
    group: &str,
    offsets: &[(String, i32, i64)],
) -> Result<Answers<()>, ClientError> {
    commit_as(cluster, group, &Committer::outsider(), offsets).await
}

/// Commits `(topic, partition, next offset to read)` entries. Results are keyed by `topic-partition`.
///
/// # Errors
/// The coordinator does not respond.
pub async fn commit_as(
    cluster: &Cluster,
    group: &str,
    committer: &Committer,
    offsets: &[(String, i32, i64)],
) -> Result<Answers<()>, ClientError> {
    let offset = |(topic, partition, offset): &(String, i32, i64)| GroupOffset {
        topic: topic.clone(),
        partition: *partition,
        offset: *offset,
        leader_epoch: -1,
        metadata: String::new(),
    };
    commit_all(cluster, group, committer, &offsets.iter().map(offset).collect::<Vec<_>>()).await
}

/// Like [`commit_as`], but includes the metadata that members store with their offsets.
///
/// # Errors
/// The coordinator does not respond.
pub async fn commit_all(
    cluster: &Cluster,
    group: &str,
    committer: &Committer,
    offsets: &[GroupOffset],
) -> Result<Answers<()>, ClientError> {
    let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
    for found in offsets {
        topics.entry(&found.topic).or_default().push(OffsetCommitRequestPartition {
            partition_index: found.partition,
            committed_offset: found.offset,
            committed_leader_epoch: found.leader_epoch,
            committed_metadata: Some(found.metadata.as_str().into()),
            ..OffsetCommitRequestPartition::default()
        });
    }
    let topic = |(name, partitions)| OffsetCommitRequestTopic {
        name: Str::from(name),
        partitions,
        ..OffsetCommitRequestTopic::default()
    };
    let request = OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: committer.generation_id,
        member_id: committer.member_id.as_str().into(),
        topics: topics.into_iter().map(topic).collect(),
        ..OffsetCommitRequest::default()
    };
    let target = Target::Coordinator(CoordinatorKind::Group, group);
    let response = cluster.send_at_most(target, NAMED_VERSION_MAX, &request).await?;
    let answers = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let name = format!("{}-{}", topic.name, partition.partition_index);
            let what = || format!("commit of group {group} for {name}");
            let answer = ClientError::check(partition.error_code, None, what);
            (name, answer)
        })
    });
    Ok(answers.collect())
}

/// Deletes groups that have no members, with their offsets.
pub async fn delete(cluster: &Cluster, groups: &[&str]) -> Answers<()> {
    let api = AtCoordinators::<DeleteGroupsRequest, DeletableGroupResult> {
        kind: CoordinatorKind::Group,
        version_max: i16::MAX,
        request: |groups_names| DeleteGroupsRequest { groups_names, ..DeleteGroupsRequest::default() },
        entries: |response| response.results,
        status: |result| (result.group_id.clone(), result.error_code),
    };
    let results = api.ask(cluster, groups, Wait::ForFailover).await;
    let answers = groups.iter().zip(results).map(|(group, result)| {
        let answer = result.and_then(|(_, result)| {
            ClientError::check(result.error_code, result.error_message.as_deref(), || {
                format!("group {group}")
            })
        });
        ((*group).to_owned(), answer)
    });
    answers.collect()
}

/// Deletes a group's committed offsets for partitions that it is not consuming. Results are keyed by
/// `topic-partition`.
///
/// # Errors
/// The coordinator returns a group-level error.
pub async fn delete_offsets(
    cluster: &Cluster,
    group: &str,
    partitions: &[(String, i32)],
) -> Result<Answers<()>, ClientError> {
    let mut topics: BTreeMap<&str, Vec<OffsetDeleteRequestPartition>> = BTreeMap::new();
    for (topic, partition_index) in partitions {
        let partition = OffsetDeleteRequestPartition {
            partition_index: *partition_index,
            ..OffsetDeleteRequestPartition::default()
        };
        topics.entry(topic).or_default().push(partition);
    }
    let topic = |(name, partitions)| OffsetDeleteRequestTopic {
        name: Str::from(name),
        partitions,
        ..OffsetDeleteRequestTopic::default()
    };
    let request = OffsetDeleteRequest {
        group_id: group.into(),
        topics: topics.into_iter().map(topic).collect(),
        ..OffsetDeleteRequest::default()
    };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    ClientError::check(response.error_code, None, || format!("offsets of group {group}"))?;
    let answers = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let name = format!("{}-{}", topic.name, partition.partition_index);
            let answer = ClientError::check(partition.error_code, None, || format!("offset of {name}"));
            (name, answer)
        })
    });
    Ok(answers.collect())
}

/// Removes members by member ID, or static members by instance ID.
///
/// # Errors
/// The coordinator returns a group-level error.
pub async fn remove_members(
    cluster: &Cluster,
    group: &str,
    members: &[(String, Option<String>)],
    reason: &str,
) -> Result<Answers<()>, ClientError> {
    let member = |(id, instance): &(String, Option<String>)| MemberIdentity {
        member_id: id.as_str().into(),
        group_instance_id: instance.as_deref().map(Into::into),
        reason: Some(reason.into()),
        ..MemberIdentity::default()
    };
    let request = LeaveGroupRequest {
        group_id: group.into(),
        members: members.iter().map(member).collect(),
        ..LeaveGroupRequest::default()
    };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    ClientError::check(response.error_code, None, || format!("members of group {group}"))?;
    let answers = response.members.iter().map(|member| {
        let name = member.group_instance_id.as_ref().unwrap_or(&member.member_id).to_string();
        let answer = ClientError::check(member.error_code, None, || format!("member {name}"));
        (name, answer)
    });
    Ok(answers.collect())
}

/// Returns whether the error code means that the group does not exist or has another type.
fn is_other(code: i16) -> bool {
    matches!(ErrorCode::from_code(code), ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion)
}
