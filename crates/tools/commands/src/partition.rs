//! `ottla partition`: replica placement and leadership.

pub(crate) mod plan;

use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::Topics;
use client::admin::{log_dirs, partitions};
use model::BrokerId;
use serde_json::json;

use super::common::{Common, Session};
use super::topic;
use super::ui::{Answer, Column, Failure, col, say};
use super::words::{parse_partitions, plural};
use plan::Placed;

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

async fn list(session: &Session, args: &ListArgs) -> Result<Answer, Failure> {
    let (topics, missing) = if args.topics.is_empty() {
        (session.cluster.metadata(Topics::All).await?.topics, Vec::new())
    } else {
        topic::find(session, &args.topics).await?
    };
    let all =
        topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
    let is_ailing = |p: &client::Partition| p.leader.is_none() || p.isr.len() < p.replicas.len();
    let items =
        all.filter(|(_, partition)| !args.ailing || is_ailing(partition)).map(|(topic, partition)| {
            json!({
                "partition": format!("{}-{}", topic.name, partition.index),
                "leader": partition.leader.map(|id| id.0),
                "replicas": numbers(&partition.replicas),
                "isr": numbers(&partition.isr),
                "offline": numbers(&partition.offline),
            })
        });
    let answer = Answer::table(COLUMNS, items.collect());
    Ok(missing.into_iter().fold(answer, Answer::failed))
}

async fn relocate(session: &Session, args: &MoveArgs) -> Result<Answer, Failure> {
    let (name, asked) = &args.topic;
    let wanted = topic::partitions(session, name, asked.as_deref()).await?;
    let target = Some(args.to.clone()).filter(|_| !args.cancel);
    let mut answer = Answer::default();
    let what = if args.cancel { "Cancel the reassignment of" } else { "Move" };
    if !session.may_destroy(&format!("{what} {} of {name}?", plural(wanted.len(), "partition")))? {
        for (topic, index) in wanted {
            let item = json!({ "partition": format!("{topic}-{index}"), "to": target, "moved": false });
            answer.done(&format!("would move {topic}-{index}"), item);
        }
        return Ok(answer);
    }
    let wanted: Vec<_> = wanted.into_iter().map(|(topic, index)| (topic, index, target.clone())).collect();
    for (partition, begun) in partitions::reassign(&session.cluster, &wanted).await? {
        match begun {
            Ok(()) => {
                let verb = if args.cancel { "stays" } else { "moves" };
                answer.done(&format!("{partition} {verb}"), json!({ "partition": partition, "to": target }));
            }
            Err(error) => answer.fail(error),
        }
    }
    if args.wait && !args.cancel {
        wait(session, &[name]).await?;
    }
    Ok(answer)
}

async fn balance(session: &Session, waits: bool) -> Result<Answer, Failure> {
    let (all, brokers) = placed(session).await?;
    carry_out(session, &plan::balance(&all, &brokers), waits).await
}

/// Returns all partitions, and the live brokers that accept new replicas.
pub(crate) async fn placed(session: &Session) -> Result<(Vec<Placed>, plan::Brokers), Failure> {
    let cordoned = log_dirs::cordoned_brokers(&session.cluster).await?;
    let metadata = session.cluster.metadata(Topics::All).await?;
    let all = metadata.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| Placed {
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
async fn carry_out(session: &Session, plan: &[Placed], waits: bool) -> Result<Answer, Failure> {
    let may =
        !plan.is_empty() && session.may_destroy(&format!("Move {}?", plural(plan.len(), "partition")))?;
    reassign(session, plan, may, waits).await
}

/// Starts the planned moves, or only lists them if `may` is false.
pub(crate) async fn reassign(
    session: &Session,
    plan: &[Placed],
    may: bool,
    waits: bool,
) -> Result<Answer, Failure> {
    let mut answer = Answer::default();
    if plan.is_empty() {
        answer.done("no partitions need to move", json!({ "moved": false }));
        return Ok(answer);
    }
    let verb = if may { "moves" } else { "would move" };
    let wanted: Vec<_> = plan
        .iter()
        .map(|placed| (placed.topic.clone(), placed.index, Some(placed.replicas.clone())))
        .collect();
    let begun = if may { partitions::reassign(&session.cluster, &wanted).await? } else { Vec::new() };
    for placed in plan {
        let name = format!("{}-{}", placed.topic, placed.index);
        if let Some((_, Err(error))) = begun.iter().find(|(known, begun)| *known == name && begun.is_err()) {
            answer.fail(error.clone());
            continue;
        }
        let to: Vec<String> = placed.replicas.iter().map(ToString::to_string).collect();
        let item = json!({ "partition": name, "to": placed.replicas, "moved": may });
        answer.done(&format!("{name} {verb} to {}", to.join(",")), item);
    }
    if may && waits {
        wait(session, &plan.iter().map(|placed| placed.topic.as_str()).collect::<Vec<_>>()).await?;
        partitions::elect(&session.cluster, None, false).await?;
    }
    Ok(answer)
}

/// Waits until these topics have no reassignment in progress.
async fn wait(session: &Session, topics: &[&str]) -> Result<(), Failure> {
    let mut before = usize::MAX;
    loop {
        let going_on = partitions::reassignments(&session.cluster).await?;
        let left = going_on
            .iter()
            .filter(|moving| topics.contains(&&*moving.name))
            .map(|moving| moving.partitions.len());
        let left: usize = left.sum();
        if left == 0 {
            return Ok(());
        }
        if left != before && !session.common.quiet {
            say(&format!("{} still moving", plural(left, "partition")));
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

async fn moves(session: &Session) -> Result<Answer, Failure> {
    let going_on = partitions::reassignments(&session.cluster).await?;
    let items = going_on.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            json!({
                "partition": format!("{}-{}", topic.name, partition.partition_index),
                "replicas": partition.replicas,
                "adding": partition.adding_replicas,
                "removing": partition.removing_replicas,
            })
        })
    });
    Ok(Answer::table(MOVES, items.collect()))
}

async fn elect(session: &Session, args: &ElectArgs) -> Result<Answer, Failure> {
    let mut wanted = Vec::new();
    for (name, asked) in &args.topics {
        wanted.extend(topic::partitions(session, name, asked.as_deref()).await?);
    }
    let mut answer = Answer::default();
    let is_dangerous = args.unclean;
    if session.common.dry_run || is_dangerous {
        let question =
            format!("Elect leaders that may lack records in {}?", plural(wanted.len(), "partition"));
        if !session.may_destroy(&question)? {
            answer.done("no leader was elected", json!({ "elected": false }));
            return Ok(answer);
        }
    }
    let wanted = Some(&wanted[..]).filter(|wanted| !wanted.is_empty());
    let elected = partitions::elect(&session.cluster, wanted, args.unclean).await?;
    if elected.is_empty() {
        answer.done("no partition needs an election", json!({ "elected": false }));
    }
    for (partition, elected) in elected {
        match elected {
            Ok(()) => {
                answer.done(&format!("elected the leader of {partition}"), json!({ "partition": partition }))
            }
            Err(error) => answer.fail(error),
        }
    }
    Ok(answer)
}
