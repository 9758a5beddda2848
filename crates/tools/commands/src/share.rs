//! `ottla share`: share groups, which read a topic as a queue.

mod redrive;

use std::collections::{BTreeSet, HashMap};
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::admin::{groups, shares};
use diagnosis::jobs::list_offsets;
use health::evidence::{Brokers, Jobs};
use model::{ErrorCode, shell};
use plans::{Operation, Permission, Plan};
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::topic;
use super::ui::{Column, Failure, Outcome, col, escape, print_stderr, table};
use super::words::{Position, parse_partitions, plural};

#[derive(Subcommand, Debug)]
pub(crate) enum ShareVerb {
    /// List share groups
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Show the members and offsets of share groups, and what became of their jobs
    Describe(DescribeArgs),
    /// Reset the offsets of a share group that has no members
    #[command(visible_alias = "reset", after_help = "Examples:\n  ottla share seek jobs orders --to start")]
    Seek(SeekArgs),
    /// Make a share group's failed jobs available to it again
    #[command(
        after_help = "Examples:\n  ottla share redrive packers --dry-run\n  ottla share redrive packers --filter 'value.amount > 100'"
    )]
    Redrive(redrive::RedriveArgs),
    /// Delete a share group that has no members
    #[command(visible_alias = "rm")]
    Delete(GroupArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    pub(super) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct GroupArgs {
    pub(super) group: String,
    #[command(flatten)]
    pub(super) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DescribeArgs {
    /// The share group to show [default: all]
    group: Option<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct SeekArgs {
    group: String,
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
    /// The new position: start, end, -100, an offset, or a time
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true)]
    to: Position,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(verb: ShareVerb) -> ExitCode {
    match verb {
        ShareVerb::List(args) => args.common.run("share list", async |s| list(s, "share").await),
        ShareVerb::Describe(args) => {
            args.common.clone().run("share describe", async |s| describe(s, args.group.as_deref()).await)
        }
        ShareVerb::Seek(args) => args.common.clone().run("share seek", async |s| seek(s, &args).await),
        ShareVerb::Redrive(args) => {
            args.common.clone().run("share redrive", async |s| redrive::run(s, &args).await)
        }
        ShareVerb::Delete(args) => {
            args.common.clone().run("share delete", async |s| delete(s, &args.group).await)
        }
    }
}

const GROUPS: &[Column] = &[col("GROUP", "group"), col("STATE", "state")];

/// Lists the groups of one type.
pub(crate) async fn list(session: &Session, kind: &str) -> Result<Outcome, Failure> {
    let groups = groups::list(&session.cluster, &[kind]).await?;
    let items = groups.iter().map(|group| json!({ "group": &*group.group_id, "state": &*group.group_state }));
    Ok(Outcome::table(GROUPS, items.collect()))
}

const MEMBERS: &[Column] =
    &[col("CLIENT", "client"), col("HOST", "host"), col("MEMBER", "member"), col("TOPICS", "topics")];
const OFFSETS: &[Column] = &[col("PARTITION", "partition"), col("START", "start"), col("LAG", "lag")];
const JOBS: &[Column] = &[
    col("PARTITION", "partition"),
    col("START", "start"),
    col("LAG", "lag"),
    col("WAITING", "waiting"),
    col("IN FLIGHT", "in_flight"),
    col("DELAYED", "delayed"),
    col("FAILED", "failed"),
];
const OUTCOMES: &[Column] = &[
    col("PARTITION", "partition"),
    col("DONE", "done"),
    col("RETRIED", "retried"),
    col("TIMED OUT", "timed_out"),
    col("DEAD-LETTERED", "dead_lettered"),
    col("DISCARDED", "discarded"),
    col("EXPIRED", "expired"),
    col("DELETED", "deleted"),
];
const JOBS_TIMEOUT: Duration = Duration::from_secs(3);

async fn describe(session: &Session, name: Option<&str>) -> Result<Outcome, Failure> {
    let listed = if name.is_none() { groups::list(&session.cluster, &["share"]).await? } else { Vec::new() };
    let (mut items, mut texts) = (Vec::new(), Vec::new());
    for name in name.into_iter().chain(listed.iter().map(|group| &*group.group_id)) {
        let (item, text) = description(session, name).await?;
        items.push(item);
        texts.push(text);
    }
    Ok(Outcome::table(GROUPS, items).text(texts.join("\n")))
}

/// Returns a share group as JSON and as text.
async fn description(session: &Session, name: &str) -> Result<(Value, String), Failure> {
    let group = shares::describe(&session.cluster, name).await?;
    let offsets = shares::offsets(&session.cluster, name).await?;
    let jobs =
        jobs(session, name, &offsets.iter().map(|topic| &*topic.topic_name).collect::<Vec<_>>()).await?;
    let members = group.members.iter().map(|member| {
        json!({
            "member": &*member.member_id,
            "client": &*member.client_id,
            "host": member.client_host.trim_start_matches('/'),
            "topics": member.subscribed_topic_names.iter().map(|topic| &**topic).collect::<Vec<_>>(),
        })
    });
    let members: Vec<Value> = members.collect();
    let partitions = offsets.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let known = |number: i64| Some(number).filter(|number| *number >= 0);
            let mut item = json!({
                "partition": format!("{}-{}", topic.topic_name, partition.partition_index),
                "start": known(partition.start_offset),
                "lag": known(partition.lag),
            });
            jobs.add_to(&mut item, &topic.topic_name, partition.partition_index);
            item
        })
    });
    let partitions: Vec<Value> = partitions.collect();
    let mut text = format!("{}  {}\n", escape(name), group.group_state);
    let counted: Vec<Value> = partitions.iter().filter(|item| item["done"].is_u64()).cloned().collect();
    let position_columns = if counted.is_empty() { OFFSETS } else { JOBS };
    for (columns, rows) in [(MEMBERS, &members), (position_columns, &partitions), (OUTCOMES, &counted)] {
        if !rows.is_empty() {
            text.push_str(&table(columns, rows, false));
        }
    }
    for item in &counted {
        let ranges: Vec<(i64, i64)> =
            serde_json::from_value(item["discarded_offsets"].clone()).unwrap_or_default();
        if let (Some(partition), false) = (item["partition"].as_str(), ranges.is_empty()) {
            text.push_str(&format!("Latest discarded offsets of {partition}: {}\n", list_offsets(&ranges)));
        }
    }
    text.push_str(&failed_jobs(session, name, &partitions));
    let item =
        json!({ "group": name, "state": &*group.group_state, "members": members, "partitions": partitions });
    Ok((item, text))
}

/// Returns the lines that count the failed jobs, and name the commands for them.
fn failed_jobs(session: &Session, group: &str, partitions: &[Value]) -> String {
    let sum = |field: &str| partitions.iter().filter_map(|item| item[field].as_u64()).sum::<u64>();
    let mut text = String::new();
    let cluster = session.common.same_cluster();
    let failed = partitions.iter().filter(|item| item["failed"].as_u64() > Some(0));
    let topics: BTreeSet<&str> =
        failed.filter_map(|item| Some(item["partition"].as_str()?.rsplit_once('-')?.0)).collect();
    for topic in topics {
        let options = format!(" {}{cluster}", shell::option("--failed", group));
        let command = shell::with_operand("ottla consume", topic, &options);
        text.push_str(&format!("To read the failed jobs: {}\n", escape(&command)));
    }
    if partitions.iter().any(|item| item["failed_is_approximate"] == true) {
        text.push_str(
            "The failures are too scattered to be stored exactly, so FAILED includes finished jobs.\n",
        );
    }
    let deleted = sum("failed_deleted");
    if deleted > 0 {
        text.push_str(&format!("Failed jobs that remain only as dead letters, if at all: {deleted}\n"));
    }
    if sum("failed") + deleted > 0 {
        let command = shell::with_operand("ottla share redrive", group, &cluster);
        text.push_str(&format!("To send them back: {}\n", escape(&command)));
    }
    text
}

async fn jobs(session: &Session, group: &str, topics: &[&str]) -> Result<Jobs, Failure> {
    let ids: Vec<_> = session
        .cluster
        .metadata(client::Topics::None)
        .await?
        .brokers
        .iter()
        .map(|broker| broker.id)
        .collect();
    let jobs =
        Brokers { cluster: &session.cluster, ids: &ids, timeout: JOBS_TIMEOUT }.jobs(group, topics).await;
    for (broker, error) in &jobs.errors {
        print_stderr(&format!(
            "warning: the jobs that broker {broker} has counted are missing: {}",
            escape(&error.to_string())
        ));
    }
    Ok(jobs)
}

async fn seek(session: &Session, args: &SeekArgs) -> Result<Outcome, Failure> {
    let cluster = &session.cluster;
    let group = &args.group;
    let (topic, requested) = &args.topic;
    let partitions = topic::partitions(session, topic, requested.as_deref()).await?;
    let offsets = topic::targets_of(session, &partitions, args.to).await?;
    let moves: Vec<(String, i32, i64)> =
        partitions.into_iter().zip(offsets).map(|((topic, index), offset)| (topic, index, offset)).collect();
    let mut plan = Plan::new(format!("reset the offsets of share group {group} in {topic}"));
    plan.require(cluster, Permission::Group(Operation::Read, group)).await;
    plan.require(cluster, Permission::Topic(Operation::Read, topic)).await;
    match shares::describe(cluster, group).await {
        Ok(found) => {
            require_no_members(&mut plan, group, found.members.len());
            plan.destroys(
                "The group forgets which jobs it has finished, and skips those before the new position.",
            );
        }
        Err(error) if error.code() != Some(ErrorCode::GroupIdNotFound) => return Err(error.into()),
        Err(_) if groups::list(cluster, &[]).await?.iter().any(|it| *it.group_id == **group) => {
            plan.refuse(
                ErrorCode::GroupIdNotFound,
                format!("group {group} is not a share group: use `ottla group seek`"),
            );
        }
        Err(_) => plan.warn(format!("Share group {group} does not exist, so this creates it.")),
    }
    let is_confirmed = session.ask(&plan)?;
    let mut answers = HashMap::new();
    if is_confirmed {
        answers.extend(shares::alter_offsets(cluster, group, &moves).await?);
    }
    let mut outcome = Outcome::default();
    let verb = if is_confirmed { "is" } else { "would be" };
    for (topic, index, offset) in moves {
        let partition = format!("{topic}-{index}");
        let item = json!({ "partition": partition, "start": offset, "moved": is_confirmed });
        match answers.remove(&partition) {
            Some(Err(error)) => outcome.fail(error),
            _ => outcome.done(&format!("{partition} {verb} at {offset}"), item),
        }
    }
    Ok(outcome)
}

fn require_no_members(plan: &mut Plan, group: &str, members: usize) {
    if members > 0 {
        plan.refuse(
            ErrorCode::NonEmptyGroup,
            format!("share group {group} has {}", plural(members, "member")),
        );
    }
}

async fn delete(session: &Session, group: &str) -> Result<Outcome, Failure> {
    let members = shares::describe(&session.cluster, group).await?.members.len();
    let mut plan = Plan::new(format!("delete share group {group}"));
    plan.require(&session.cluster, Permission::Group(Operation::Delete, group)).await;
    require_no_members(&mut plan, group, members);
    plan.destroys("The group forgets which jobs it has finished. Its failed jobs can no longer be redriven, not even from their dead letters.");
    let is_confirmed = session.approve(&plan)?;
    if is_confirmed {
        for (_, deleted) in groups::delete(&session.cluster, &[group]).await {
            deleted?;
        }
    }
    let mut outcome = Outcome::default();
    let verb = if is_confirmed { "deleted" } else { "would delete" };
    outcome.done(&format!("{verb} {group}"), json!({ "group": group, "deleted": is_confirmed }));
    Ok(outcome)
}
