//! Deletes groups and their offsets.

use client::admin::groups::{self, GroupDescription};
use client::admin::{shares, streams};
use client::text::plural;
use client::{ClientError, Cluster};
use model::ErrorCode;

use crate::timing::BRIEFLY;
use crate::{Operation, Permission, Plan, permission};

/// A group of any type.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) is_share: bool,
    state: String,
    /// `None` for a share or streams group.
    description: Option<GroupDescription>,
}

/// The deletion of one group.
#[derive(Debug)]
pub struct Deletion {
    pub plan: Plan,
    pub is_share: bool,
    /// Topic, partition and the next offset to read, sorted.
    pub offsets: Vec<(String, i32, i64)>,
}

impl Group {
    /// Describes each group. The error for one that does not exist is GROUP_ID_NOT_FOUND.
    pub(crate) async fn find(cluster: &Cluster, ids: &[&str]) -> Vec<Result<Self, ClientError>> {
        let mut all = Vec::with_capacity(ids.len());
        for (id, described) in groups::describe(cluster, ids).await {
            all.push(match described {
                Ok(found) => {
                    Ok(Self { is_share: false, state: found.state.clone(), description: Some(found) })
                }
                Err(error) if is_not_found(&error) => {
                    Box::pin(Self::of_other_type(cluster, &id)).await.ok_or(error)
                }
                Err(error) => Err(error),
            });
        }
        all
    }

    async fn of_other_type(cluster: &Cluster, id: &str) -> Option<Self> {
        let (is_share, state) = match shares::describe(cluster, id).await {
            Ok(found) => (true, found.group_state),
            Err(_) => (false, streams::describe(cluster, id).await.ok()?.group_state),
        };
        Some(Self { is_share, state: state.to_string(), description: None })
    }

    /// Refuses a change to a group that has members.
    pub(crate) fn require_unused(&self, id: &str, plan: &mut Plan) {
        if !matches!(&*self.state.to_lowercase(), "empty" | "dead") {
            plan.refuse(
                ErrorCode::NonEmptyGroup,
                format!("group {id} is in use ({}); stop its members first", self.state),
            );
        }
    }
}

pub(crate) fn is_not_found(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::GroupIdNotFound)
}

/// Returns a plan for the deletion of each group, or the reason why it cannot be read.
pub async fn plan_deletion(cluster: &Cluster, ids: &[&str]) -> Vec<Result<Deletion, ClientError>> {
    let found = Group::find(cluster, ids).await;
    let committed = groups::offsets_of_all(cluster, ids, BRIEFLY).await;
    let denied = permission::denied_groups(cluster, Operation::Delete, ids).await;
    let mut deletions = Vec::with_capacity(ids.len());
    for ((id, group), committed) in ids.iter().zip(found).zip(committed) {
        let offsets = match &group {
            Ok(Group { is_share: true, .. }) => share_offsets(cluster, id).await,
            _ => committed.map(|all| all.into_iter().map(|it| (it.topic, it.partition, it.offset)).collect()),
        };
        deletions.push(group.and_then(|group| {
            let mut offsets = offsets?;
            offsets.sort();
            let mut plan = Plan::new(format!("delete group {id}"));
            plan.refusal = denied.contains(*id).then(|| Permission::Group(Operation::Delete, id).denied());
            group.require_unused(id, &mut plan);
            plan.destroys(format!(
                "This deletes group {id} with its offsets in {}, which cannot be undone. Consumers that use its name again start \
                 where {}auto.offset.reset says, and skip or repeat records.",
                plural(offsets.len(), "partition"),
                if group.is_share { "share." } else { "their " }
            ));
            Ok(Deletion { plan, is_share: group.is_share, offsets })
        }));
    }
    deletions
}

async fn share_offsets(cluster: &Cluster, id: &str) -> Result<Vec<(String, i32, i64)>, ClientError> {
    let mut offsets = Vec::new();
    for topic in shares::offsets(cluster, id).await? {
        offsets.extend(
            topic
                .partitions
                .iter()
                .map(|it| (topic.topic_name.to_string(), it.partition_index, it.start_offset)),
        );
    }
    Ok(offsets)
}

/// Plans the deletion of a group's offsets in some partitions of `topic`. Also returns the partitions that have one.
pub async fn plan_offset_deletion(
    cluster: &Cluster,
    id: &str,
    topic: &str,
    partitions: &[(String, i32)],
) -> Result<(Plan, Vec<(String, i32)>), ClientError> {
    let mut plan = Plan::new(format!("delete the offsets of group {id} in topic {topic}"));
    plan.require(cluster, Permission::Group(Operation::Delete, id)).await;
    plan.require(cluster, Permission::Topic(Operation::Read, topic)).await;
    for group in Group::find(cluster, &[id]).await {
        let group = group?;
        if group.is_share {
            plan.refuse(
                ErrorCode::GroupIdNotFound,
                format!("{id} is a share group, which commits no offsets"),
            );
        }
        let mut members = group.description.iter().flat_map(|found| &found.members);
        if members.any(|it| {
            it.topics.iter().chain(it.assigned.iter().map(|(name, _)| name)).any(|name| name == topic)
        }) {
            plan.refuse(
                ErrorCode::GroupSubscribedToTopic,
                format!("group {id} is reading {topic}; stop its members first"),
            );
        }
    }
    let committed = groups::offsets(cluster, id).await?;
    let mut partitions = partitions.to_vec();
    partitions.retain(|(topic, index)| groups::find_offset(&committed, topic, *index).is_some());
    if !partitions.is_empty() {
        plan.destroys(format!(
            "Group {id} loses its position in {}, and starts there where auto.offset.reset says.",
            plural(partitions.len(), "partition")
        ));
    }
    Ok((plan, partitions))
}
