//! The plan for reading as a member of a group, which takes records away from the group's own consumers.

use client::admin::{groups, shares};
use client::{ClientError, Cluster};
use model::ErrorCode;
use plans::{Operation, Permission, Plan};

use super::ConsumeArgs;
use super::topics::Layout;

/// Number of client ids that a question names.
const CLIENTS_SHOWN: usize = 3;

/// A live member of a group.
struct Member {
    client_id: String,
    /// Empty if the group does not report them, as during a rebalance.
    topics: Vec<String>,
}

/// Reads the group without joining it.
pub(super) async fn plan(
    cluster: &Cluster,
    args: &ConsumeArgs,
    group: &str,
    layout: &Layout,
) -> Result<Plan, ClientError> {
    let is_queue = args.group.is_none();
    let mut plan = Plan::new(format!("join group {group}"));
    let members = members(cluster, group, is_queue).await?;
    let competes = |member: &&Member| {
        member.topics.is_empty() || member.topics.iter().any(|topic| layout.topics.contains_key(topic))
    };
    let competitors: Vec<&Member> = members.iter().flatten().filter(competes).collect();
    // With `--exec`, the command is one of the group's workers.
    if !competitors.is_empty() && args.queue.exec.is_none() {
        let mut clients: Vec<&str> = competitors.iter().map(|member| &*member.client_id).collect();
        clients.sort_unstable();
        clients.dedup();
        clients.truncate(CLIENTS_SHOWN);
        plan.destroys(format!(
            "Group {group} has live members ({}, such as {}), which will miss the records that this command takes.",
            competitors.len(),
            clients.join(", ")
        ));
    } else if !is_queue && members.iter().flatten().next().is_some() {
        plan.warn(format!(
            "The members of group {group} read other topics, and rebalance when this command joins."
        ));
    }
    if !is_queue && args.filter.is_some() {
        plan.destroys(format!(
            "Group {group} will also skip the records that do not match --filter, which are committed but not printed."
        ));
    }
    // The brokers would refuse these only after the member has joined.
    plan.require(cluster, Permission::Group(Operation::Read, group)).await;
    let topics: Vec<&str> = layout.topics.keys().map(String::as_str).collect();
    if let Some(topic) = plans::denied_topics(cluster, Operation::Read, &topics).await.first() {
        plan.refusal.get_or_insert(Permission::Topic(Operation::Read, topic).denied());
    }
    if members.is_none() && is_of_other_type(cluster, group, is_queue).await {
        let option = if is_queue { "--group" } else { "--share-group" };
        plan.refuse(
            ErrorCode::InconsistentGroupProtocol,
            format!("group {group} is of another type: use {option}"),
        );
    }
    Ok(plan)
}

async fn is_of_other_type(cluster: &Cluster, group: &str, is_queue: bool) -> bool {
    matches!(members(cluster, group, !is_queue).await, Ok(Some(_)))
}

/// Returns `None` if there is no group of this type.
async fn members(cluster: &Cluster, group: &str, is_queue: bool) -> Result<Option<Vec<Member>>, ClientError> {
    let members = if is_queue {
        shares::describe(cluster, group).await.map(|described| {
            let members = described.members.iter().map(|member| Member {
                client_id: member.client_id.to_string(),
                topics: member.subscribed_topic_names.iter().map(ToString::to_string).collect(),
            });
            members.collect()
        })
    } else {
        let Some((_, described)) = groups::describe(cluster, &[group]).await.pop() else { return Ok(None) };
        described.map(|described| {
            described
                .members
                .into_iter()
                .map(|it| Member { client_id: it.client_id, topics: it.topics })
                .collect()
        })
    };
    match members {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(None),
        members => members.map(Some),
    }
}
