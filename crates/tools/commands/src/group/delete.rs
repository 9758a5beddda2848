//! `ottla group delete`, `delete-offsets` and `remove-member`

use clap::Args;
use client::admin::groups;
use plans::{Operation, Permission, Plan};
use serde_json::json;

use crate::common::{Common, Session};
use crate::topic;
use crate::ui::{Failure, Outcome};
use crate::words::{parse_partitions, plural};

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    #[arg(required = true, value_name = "GROUP")]
    groups: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DeleteOffsetsArgs {
    group: String,
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
    #[command(flatten)]
    pub(crate) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct RemoveMemberArgs {
    group: String,
    /// Member ids or instance ids [default: all members]
    #[arg(value_name = "MEMBER")]
    members: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &DeleteArgs) -> Result<Outcome, Failure> {
    let names: Vec<&str> = args.groups.iter().map(String::as_str).collect();
    let planned = Box::pin(plans::groups::plan_deletion(&session.cluster, &names)).await;
    let mut outcome = Outcome::default();
    let mut plan = Plan::default();
    let mut wanted = Vec::new();
    for (name, deletion) in names.into_iter().zip(planned) {
        match deletion.map(|deletion| deletion.plan) {
            Ok(Plan { refusal: Some(refusal), .. }) => outcome.fail(refusal),
            Ok(part) => {
                plan.include(part);
                wanted.push(name);
            }
            Err(error) => outcome.fail(error),
        }
    }
    plan.action = format!("delete {}", plural(wanted.len(), "group"));
    if !session.approve(&plan)? {
        for name in wanted {
            outcome.done(&format!("would delete {name}"), json!({ "group": name, "deleted": false }));
        }
        return Ok(outcome);
    }
    for (name, deleted) in groups::delete(&session.cluster, &wanted).await {
        match deleted {
            Ok(()) => outcome.done(&format!("deleted {name}"), json!({ "group": name, "deleted": true })),
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}

pub(super) async fn offsets(session: &Session, args: &DeleteOffsetsArgs) -> Result<Outcome, Failure> {
    let (name, requested) = &args.topic;
    let partitions = topic::partitions(session, name, requested.as_deref()).await?;
    let planned = plans::groups::plan_offset_deletion(&session.cluster, &args.group, name, &partitions);
    let (plan, partitions) = Box::pin(planned).await?;
    let mut outcome = Outcome::default();
    let is_approved = session.approve(&plan)?;
    if partitions.is_empty() {
        outcome.done(
            &format!("group {} has no such offsets", args.group),
            json!({ "topic": name, "deleted": false }),
        );
        return Ok(outcome);
    }
    if !is_approved {
        let line = format!("would delete offsets of {}", plural(partitions.len(), "partition"));
        outcome.done(&line, json!({ "topic": name, "deleted": false }));
        return Ok(outcome);
    }
    for (partition, deleted) in groups::delete_offsets(&session.cluster, &args.group, &partitions).await? {
        match deleted {
            Ok(()) => {
                let item = json!({ "partition": partition, "deleted": true });
                outcome.done(&format!("deleted the offset of {partition}"), item);
            }
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}

pub(super) async fn members(session: &Session, args: &RemoveMemberArgs) -> Result<Outcome, Failure> {
    let described = groups::describe(&session.cluster, &[&args.group]).await;
    let group = described.into_iter().next().map(|(_, group)| group).transpose()?;
    let known = group.map_or_default(|group| group.members);
    let is_named = |id: &String, instance: &Option<String>| {
        args.members.is_empty()
            || args.members.contains(id)
            || instance.iter().any(|i| args.members.contains(i))
    };
    let members: Vec<(String, Option<String>)> = known
        .into_iter()
        .filter(|member| is_named(&member.member_id, &member.instance_id))
        .map(|member| (member.member_id, member.instance_id))
        .collect();
    if members.is_empty() {
        return Err(Failure::new("UNKNOWN_MEMBER_ID", format!("group {} has no such member", args.group))
            .with_hint("ottla group describe lists its members"));
    }
    let mut outcome = Outcome::default();
    let mut plan = Plan::new(format!("remove {} from group {}", plural(members.len(), "member"), args.group));
    plan.require(&session.cluster, Permission::Group(Operation::Read, &args.group)).await;
    if !session.ask(&plan)? {
        for (member, _) in members {
            outcome.done(&format!("would remove {member}"), json!({ "member": member, "removed": false }));
        }
        return Ok(outcome);
    }
    let removed =
        groups::remove_members(&session.cluster, &args.group, &members, "ottla group remove-member").await?;
    for (member, removed) in removed {
        match removed {
            Ok(()) => {
                outcome.done(&format!("removed {member}"), json!({ "member": member, "removed": true }));
            }
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}
