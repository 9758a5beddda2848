//! `ottla partition`: replica placement and leadership.

pub(crate) mod plan;

use std::collections::{HashMap, HashSet};
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::Topics;
use client::admin::{log_dirs, partitions};
use model::BrokerId;
use serde_json::json;

use super::common::{Common, Session};
use super::topic;
use super::ui::{Column, Failure, Outcome, col, print_stderr};
use super::words::{parse_partitions, plural};
use plan::Assignment;

#[derive(Subcommand, Debug)]
pub(crate) enum PartitionVerb {
    /// List partitions, or only the unhealthy ones
    #[command(visible_alias = "ls", after_help = "Examples:\n  ottla partition list --ailing")]
    List(ListArgs),
    /// Reassign partitions to other brokers
    #[command(after_help = "Examples:\n  ottla partition move orders:0 --to 2,3,1 --wait\n  \
                            ottla partition move orders --cancel")]
    Move(MoveArgs),
    /// List the reassignments in progress
    Moves(PlainArgs),
    /// Balance the number of replicas and leaders across the brokers
    #[command(
        after_help = "Examples:\n  ottla partition balance --dry-run\n  ottla partition balance --wait"
    )]
    Balance(BalanceArgs),
    /// Elect the preferred replicas as leaders
    #[command(after_help = "Examples:\n  ottla partition elect\n  ottla partition elect orders")]
    Elect(ElectArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only partitions of these topics
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
    /// Only partitions that are offline or under-replicated
    #[arg(long)]
    ailing: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct MoveArgs {
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
    /// The brokers for the new replicas; the first is the preferred leader
    #[arg(long, value_name = "ID,…", value_delimiter = ',', required_unless_present = "cancel")]
    to: Vec<i32>,
    /// Cancel a reassignment in progress
    #[arg(long, conflicts_with = "to")]
    cancel: bool,
    /// Wait until the reassignment is complete
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct BalanceArgs {
    /// Wait until the reassignments are complete, then elect the preferred leaders
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct ElectArgs {
    /// Only partitions of these topics
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topics: Vec<(String, Option<Vec<i32>>)>,
    /// Elect any live replica, even an out-of-sync one, which may lose records
    #[arg(long, requires = "topics")]
    unclean: bool,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(verb: PartitionVerb) -> ExitCode {
    match verb {
        PartitionVerb::List(args) => {
            args.common.clone().run("partition list", async |s| list(s, &args).await)
        }
        PartitionVerb::Move(args) => {
            args.common.clone().run("partition move", async |s| relocate(s, &args).await)
        }
        PartitionVerb::Moves(args) => args.common.run("partition moves", moves),
        PartitionVerb::Balance(args) => {
            args.common.clone().run("partition balance", async |s| balance(s, args.wait).await)
        }
        PartitionVerb::Elect(args) => {
            args.common.clone().run("partition elect", async |s| elect(s, &args).await)
        }
    }
}

const COLUMNS: &[Column] = &[
    col("PARTITION", "partition"),
    col("LEADER", "leader"),
    col("REPLICAS", "replicas"),
    col("ISR", "isr"),
    col("OFFLINE", "offline"),
];

fn numbers(ids: &[BrokerId]) -> Vec<i32> {
    ids.iter().map(|id| id.0).collect()
}

async fn list(session: &Session, args: &ListArgs) -> Result<Outcome, Failure> {
    let (topics, missing) = if args.topics.is_empty() {
        (session.cluster.metadata(Topics::All).await?.topics, Vec::new())
    } else {
        topic::find(session, &args.topics).await?
    };
    let all =
        topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
    let is_unhealthy = |p: &client::Partition| p.leader.is_none() || p.isr.len() < p.replicas.len();
    let items =
        all.filter(|(_, partition)| !args.ailing || is_unhealthy(partition)).map(|(topic, partition)| {
            json!({
                "partition": format!("{}-{}", topic.name, partition.index),
                "leader": partition.leader.map(|id| id.0),
                "replicas": numbers(&partition.replicas),
                "isr": numbers(&partition.isr),
                "offline": numbers(&partition.offline),
            })
        });
    let outcome = Outcome::table(COLUMNS, items.collect());
    Ok(missing.into_iter().fold(outcome, Outcome::failed))
}

async fn relocate(session: &Session, args: &MoveArgs) -> Result<Outcome, Failure> {
    let (name, requested) = &args.topic;
    let wanted = topic::partitions(session, name, requested.as_deref()).await?;
    let target = Some(args.to.clone()).filter(|_| !args.cancel);
    let mut outcome = Outcome::default();
    let what = if args.cancel { "Cancel the reassignment of" } else { "Move" };
    if !session.confirm_destructive(&format!("{what} {} of {name}?", plural(wanted.len(), "partition")))? {
        for (topic, index) in wanted {
            let item = json!({ "partition": format!("{topic}-{index}"), "to": target, "moved": false });
            outcome.done(&format!("would move {topic}-{index}"), item);
        }
        return Ok(outcome);
    }
    let wanted: Vec<_> = wanted.into_iter().map(|(topic, index)| (topic, index, target.clone())).collect();
    for (partition, begun) in partitions::reassign(&session.cluster, &wanted).await? {
        match begun {
            Ok(()) => {
                let verb = if args.cancel { "stays" } else { "moves" };
                outcome.done(&format!("{partition} {verb}"), json!({ "partition": partition, "to": target }));
            }
            Err(error) => outcome.fail(error),
        }
    }
    if args.wait && !args.cancel {
        wait(session, &[name]).await?;
    }
    Ok(outcome)
}

async fn balance(session: &Session, waits: bool) -> Result<Outcome, Failure> {
    let (all, brokers) = placed(session).await?;
    execute_plan(session, &plan::balance(&all, &brokers), waits).await
}

/// Returns all partitions, and the live brokers that accept new replicas.
pub(crate) async fn placed(session: &Session) -> Result<(Vec<Assignment>, plan::Brokers), Failure> {
    let cordoned = log_dirs::cordoned_brokers(&session.cluster).await?;
    let metadata = session.cluster.metadata(Topics::All).await?;
    let all = metadata.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| Assignment {
            topic: topic.name.to_string(),
            index: partition.index,
            replicas: numbers(&partition.replicas),
        })
    });
    Ok((
        all.collect(),
        metadata
            .brokers
            .iter()
            .filter(|broker| !cordoned.contains(&broker.id))
            .map(|broker| (broker.id.0, broker.rack.as_deref().map(str::to_owned)))
            .collect(),
    ))
}

/// Reassigns the partitions according to the plan.
async fn execute_plan(session: &Session, plan: &[Assignment], waits: bool) -> Result<Outcome, Failure> {
    let is_confirmed = !plan.is_empty()
        && session.confirm_destructive(&format!("Move {}?", plural(plan.len(), "partition")))?;
    reassign(session, plan, is_confirmed, waits).await
}

/// Starts the planned moves, or only lists them if `is_confirmed` is false.
pub(crate) async fn reassign(
    session: &Session,
    plan: &[Assignment],
    is_confirmed: bool,
    waits: bool,
) -> Result<Outcome, Failure> {
    let mut outcome = Outcome::default();
    if plan.is_empty() {
        outcome.done("no partitions need to move", json!({ "moved": false }));
        return Ok(outcome);
    }
    let verb = if is_confirmed { "moves" } else { "would move" };
    let wanted: Vec<_> = plan
        .iter()
        .map(|placed| (placed.topic.clone(), placed.index, Some(placed.replicas.clone())))
        .collect();
    let begun =
        if is_confirmed { partitions::reassign(&session.cluster, &wanted).await? } else { Vec::new() };
    let begun: HashMap<_, _> = begun.into_iter().collect();
    for placed in plan {
        let name = format!("{}-{}", placed.topic, placed.index);
        if let Some(Err(error)) = begun.get(&name) {
            outcome.fail(error.clone());
            continue;
        }
        let to: Vec<String> = placed.replicas.iter().map(ToString::to_string).collect();
        let item = json!({ "partition": name, "to": placed.replicas, "moved": is_confirmed });
        outcome.done(&format!("{name} {verb} to {}", to.join(",")), item);
    }
    if is_confirmed && waits {
        wait(session, &plan.iter().map(|placed| placed.topic.as_str()).collect::<Vec<_>>()).await?;
        partitions::elect(&session.cluster, None, false).await?;
    }
    Ok(outcome)
}

/// Waits until these topics have no reassignment in progress.
async fn wait(session: &Session, topics: &[&str]) -> Result<(), Failure> {
    let topics: HashSet<&str> = topics.iter().copied().collect();
    let mut before = usize::MAX;
    loop {
        let in_progress = partitions::reassignments(&session.cluster).await?;
        let left = in_progress
            .iter()
            .filter(|moving| topics.contains(&*moving.name))
            .map(|moving| moving.partitions.len());
        let left: usize = left.sum();
        if left == 0 {
            return Ok(());
        }
        if left != before && !session.common.quiet {
            print_stderr(&format!("{} still moving", plural(left, "partition")));
        }
        before = left;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

const MOVES: &[Column] = &[
    col("PARTITION", "partition"),
    col("REPLICAS", "replicas"),
    col("ADDING", "adding"),
    col("REMOVING", "removing"),
];

async fn moves(session: &Session) -> Result<Outcome, Failure> {
    let in_progress = partitions::reassignments(&session.cluster).await?;
    let items = in_progress.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            json!({
                "partition": format!("{}-{}", topic.name, partition.partition_index),
                "replicas": partition.replicas,
                "adding": partition.adding_replicas,
                "removing": partition.removing_replicas,
            })
        })
    });
    Ok(Outcome::table(MOVES, items.collect()))
}

async fn elect(session: &Session, args: &ElectArgs) -> Result<Outcome, Failure> {
    let wanted = topic::partitions_of_all(session, &args.topics).await?;
    let mut outcome = Outcome::default();
    let is_dangerous = args.unclean;
    if session.common.dry_run || is_dangerous {
        let prompt = format!("Elect leaders that may lack records in {}?", plural(wanted.len(), "partition"));
        if !session.confirm_destructive(&prompt)? {
            outcome.done("no leader was elected", json!({ "elected": false }));
            return Ok(outcome);
        }
    }
    let wanted = Some(&wanted[..]).filter(|wanted| !wanted.is_empty());
    let elected = partitions::elect(&session.cluster, wanted, args.unclean).await?;
    if elected.is_empty() {
        outcome.done("no partition needs an election", json!({ "elected": false }));
    }
    for (partition, elected) in elected {
        match elected {
            Ok(()) => {
                outcome
                    .done(&format!("elected the leader of {partition}"), json!({ "partition": partition }));
            }
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}
