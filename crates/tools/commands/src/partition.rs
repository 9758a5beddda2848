//! `ottla partition`: replica placement and leadership.

mod elect;
mod kafka_throttle;
mod mover;
pub(crate) mod placement;
mod plan;
mod skip_damaged;
mod unclean;

use std::collections::BTreeSet;
use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::Topics;
use client::admin::PartitionAnswers;
use client::admin::partitions::{self, ReassignOptions};
use model::BrokerId;
use plans::moves::Assignment;
use serde_json::json;

use super::common::{Common, Session};
use super::throttle::ThrottleArg;
use super::topic;
use super::ui::{Column, Failure, Outcome, col, print_stderr};
use super::words::{parse_partitions, plural};
pub(crate) use mover::Mover;
pub(crate) use plan::Placement;

#[derive(Subcommand, Debug)]
pub(crate) enum PartitionVerb {
    /// List partitions, or only the unhealthy ones
    #[command(visible_alias = "ls", after_help = "Examples:\n  ottla partition list --unhealthy")]
    List(ListArgs),
    /// Reassign partitions to other brokers, or change their replication factor
    #[command(after_help = "Examples:\n  ottla partition move orders:0 --to 2,3,1 --wait\n  \
                            ottla partition move orders --replicas 3 --wait\n  \
                            ottla partition move orders --cancel")]
    Move(MoveArgs),
    /// List the reassignments in progress
    Moves(PlainArgs),
    /// Balance replicas and leaders across the racks and brokers, once; ottla cluster balance shows self-balancing
    #[command(
        after_help = "Examples:\n  ottla partition balance --dry-run\n  ottla partition balance --wait"
    )]
    Balance(BalanceArgs),
    /// Elect the preferred replicas as leaders
    #[command(after_help = "Examples:\n  ottla partition elect\n  ottla partition elect orders")]
    Elect(elect::ElectArgs),
    /// Give up damaged records that have no intact copy, so that consumers can continue
    #[command(after_help = "Examples:\n  ottla partition skip-damaged orders --dry-run\n  \
                            ottla partition skip-damaged orders:3")]
    SkipDamaged(SkipDamagedArgs),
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
    unhealthy: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct MoveArgs {
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
    /// The brokers for the new replicas; the first is the preferred leader
    #[arg(long, value_name = "ID,…", value_delimiter = ',', required_unless_present_any = ["cancel", "replicas"])]
    to: Vec<i32>,
    /// The new replication factor; the brokers are chosen by rack and load
    #[arg(long, alias = "replication-factor", value_name = "COUNT", conflicts_with = "to", value_parser = clap::value_parser!(u16).range(1..))]
    replicas: Option<u16>,
    /// Cancel a reassignment in progress
    #[arg(long, conflicts_with_all = ["to", "replicas", "throttle"])]
    cancel: bool,
    /// Wait until the reassignment is complete
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    rate: ThrottleArg,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct BalanceArgs {
    /// Wait until the reassignments are complete, then elect the preferred leaders
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    rate: ThrottleArg,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct SkipDamagedArgs {
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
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
            args.common.clone().run("partition balance", async |s| balance(s, &args).await)
        }
        PartitionVerb::Elect(args) => {
            args.common.clone().run("partition elect", async |s| elect::run(s, &args).await)
        }
        PartitionVerb::SkipDamaged(SkipDamagedArgs { topic: (name, requested), common }) => common
            .run("partition skip-damaged", async |s| skip_damaged::run(s, &name, requested.as_deref()).await),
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
    let added =
        health::AddedReplicas::of_topics(&session.cluster, if args.unhealthy { &topics } else { &[] }).await;
    let is_unhealthy =
        |topic: &str, p: &client::Partition| p.leader.is_none() || added.is_under_replicated(topic, p);
    let items = all.filter(|(topic, partition)| !args.unhealthy || is_unhealthy(&topic.name, partition)).map(
        |(topic, partition)| {
            json!({
                "partition": format!("{}-{}", topic.name, partition.index),
                "leader": partition.leader.map(|id| id.0),
                "replicas": numbers(&partition.replicas),
                "isr": numbers(&partition.isr),
                "offline": numbers(&partition.offline),
            })
        },
    );
    let outcome = Outcome::table(COLUMNS, items.collect());
    Ok(missing.into_iter().fold(outcome, Outcome::failed))
}

async fn relocate(session: &Session, args: &MoveArgs) -> Result<Outcome, Failure> {
    let (name, requested) = &args.topic;
    let wanted = topic::partitions(session, name, requested.as_deref()).await?;
    if args.cancel {
        return cancel(session, name, &wanted.into_iter().map(|(_, index)| index).collect()).await;
    }
    let mover = Mover::new(session, args.rate, args.wait).await?.resizing();
    if let Some(factor) = args.replicas.map(usize::from) {
        let wanted = wanted.into_iter().map(|(_, index)| index).collect();
        let moves = placement::load(session).await?.resize(name, &wanted, factor)?;
        let is_approved = mover.approve(&moves).await?;
        return mover.throttled(&moves, mover.carry_out(&moves, is_approved)).await;
    }
    let assignment = |(topic, index)| Assignment { topic, index, replicas: args.to.clone() };
    let moves: Vec<Assignment> = wanted.into_iter().map(assignment).collect();
    if !mover.approve(&moves).await? {
        return mover.carry_out(&moves, false).await;
    }
    let work = async { Ok(report_moves(mover.reassign(&moves).await?, Some(&args.to))) };
    mover.throttled(&moves, work).await
}

async fn cancel(session: &Session, name: &str, indexes: &BTreeSet<i32>) -> Result<Outcome, Failure> {
    let (plan, moves) = plans::moves::plan_cancellation(&session.cluster, name, Some(indexes)).await?;
    if !session.ask(&plan)? {
        let mut outcome = Outcome::default();
        for (topic, index) in moves.into_keys() {
            let partition = format!("{topic}-{index}");
            outcome.done(
                &format!("{partition} would stay"),
                json!({ "partition": partition, "to": null, "moved": false }),
            );
        }
        return Ok(outcome);
    }
    let wanted: Vec<_> = moves.into_keys().map(|(topic, index)| (topic, index, None)).collect();
    Ok(report_moves(
        partitions::reassign_with(&session.cluster, &wanted, ReassignOptions::default()).await?,
        None,
    ))
}

/// Reports the moves to `target` or, without one, their cancellation.
fn report_moves(answers: PartitionAnswers<()>, target: Option<&[i32]>) -> Outcome {
    let mut outcome = Outcome::default();
    let verb = if target.is_some() { "moves" } else { "stays" };
    for ((topic, index), begun) in answers {
        match begun {
            Ok(()) => {
                let partition = format!("{topic}-{index}");
                outcome.done(&format!("{partition} {verb}"), json!({ "partition": partition, "to": target }));
            }
            Err(error) => outcome.fail(error),
        }
    }
    outcome
}

async fn balance(session: &Session, args: &BalanceArgs) -> Result<Outcome, Failure> {
    let mover = Mover::new(session, args.rate, args.wait).await?;
    let current = placement::load(session).await?;
    let (plan, unsettled) = (current.balance(), current.unsettled());
    if unsettled > 0 {
        print_stderr(&format!(
            "warning: skipping {}: moving, or not fully in sync",
            plural(unsettled, "partition")
        ));
    }
    let is_confirmed = mover.approve(&plan).await?;
    mover.throttled(&plan, mover.carry_out(&plan, is_confirmed)).await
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
