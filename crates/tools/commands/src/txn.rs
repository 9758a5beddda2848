//! `ottla txn`: inspects transactions and ends hanging ones.

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::termination::{self, OpenTransaction, Termination};
use client::admin::transactions;
use client::now_ms;
use plans::transactions::{Open, plan_abort, plan_termination, still_open};
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::topic;
use super::ui::{Column, Failure, Outcome, col, wide};
use super::words::{iso, parse_partitions, plural, span};

#[derive(Subcommand, Debug)]
pub(crate) enum TxnVerb {
    /// List transactional ids
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Show the state of transactional ids
    Describe(DescribeArgs),
    /// Show the producers of partitions, and where their open transactions start
    Producers(PartitionsArgs),
    /// Abort the transactions that are open in partitions, each as a whole, to unblock read_committed consumers
    #[command(after_help = "Examples:\n  ottla txn abort orders:0 --dry-run")]
    Abort(PartitionsArgs),
    /// Abort the open transaction of a transactional id in all its partitions, and fence its producer
    #[command(after_help = "Examples:\n  ottla txn terminate payments-7")]
    Terminate(TerminateArgs),
}

#[derive(Args, Debug)]
pub(crate) struct TerminateArgs {
    #[arg(value_name = "TRANSACTIONAL-ID")]
    id: String,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DescribeArgs {
    /// The transactional ids to show [default: those with a transaction in progress]
    #[arg(value_name = "TRANSACTIONAL-ID")]
    ids: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct PartitionsArgs {
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
    /// Only transactions of this producer id
    #[arg(long, value_name = "PRODUCER-ID")]
    producer: Option<i64>,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(verb: TxnVerb) -> ExitCode {
    match verb {
        TxnVerb::List(args) => args.common.run("txn list", list),
        TxnVerb::Describe(args) => {
            args.common.clone().run("txn describe", async |s| describe(s, &args.ids).await)
        }
        TxnVerb::Producers(args) => {
            args.common.clone().run("txn producers", async |s| producers(s, &args).await)
        }
        TxnVerb::Abort(args) => args.common.clone().run("txn abort", async |s| abort(s, &args).await),
        TxnVerb::Terminate(args) => {
            args.common.clone().run("txn terminate", async |s| terminate(s, &args.id).await)
        }
    }
}

const COLUMNS: &[Column] = &[
    col("TRANSACTIONAL-ID", "transactional_id"),
    col("STATE", "state"),
    col("PRODUCER-ID", "producer_id"),
    col("COORDINATOR", "coordinator"),
];

async fn list(session: &Session) -> Result<Outcome, Failure> {
    let found = transactions::list(&session.cluster).await?;
    let items = found.iter().map(|(broker, state)| {
        json!({
            "transactional_id": &*state.transactional_id,
            "state": &*state.transaction_state,
            "producer_id": state.producer_id,
            "coordinator": broker.0,
        })
    });
    Ok(Outcome::table(COLUMNS, items.collect()))
}

const DETAILS: &[Column] = &[
    col("TRANSACTIONAL-ID", "transactional_id"),
    col("STATE", "state"),
    col("OPEN-FOR", "open_for"),
    col("TIMEOUT-MS", "timeout_ms"),
    col("PARTITIONS", "partitions"),
    wide("PRODUCER-ID", "producer_id"),
    wide("EPOCH", "epoch"),
];

async fn describe(session: &Session, ids: &[String]) -> Result<Outcome, Failure> {
    let listed = if ids.is_empty() { transactions::list(&session.cluster).await? } else { Vec::new() };
    let open =
        listed.iter().filter(|(_, state)| termination::IN_PROGRESS.contains(&&*state.transaction_state));
    let ids: Vec<&str> =
        ids.iter().map(String::as_str).chain(open.map(|(_, state)| &*state.transactional_id)).collect();
    let (mut items, mut failures) = (Vec::new(), Vec::new());
    for (id, found) in transactions::describe(&session.cluster, &ids).await {
        let state = match found {
            Ok(state) => state,
            Err(error) => {
                failures.push(error);
                continue;
            }
        };
        let started = Some(state.transaction_start_time_ms).filter(|ms| *ms > 0);
        let partitions =
            state.topics.iter().flat_map(|t| t.partitions.iter().map(|p| format!("{}-{p}", t.topic)));
        items.push(json!({
            "transactional_id": id,
            "state": &*state.transaction_state,
            "started": started.map(iso),
            "open_for": started.map(|ms| span((now_ms() - ms).max(0).unsigned_abs() / 1_000)),
            "timeout_ms": state.transaction_timeout_ms,
            "producer_id": state.producer_id,
            "epoch": state.producer_epoch,
            "partitions": partitions.collect::<Vec<_>>(),
        }));
    }
    Ok(failures.into_iter().fold(Outcome::table(DETAILS, items), Outcome::failed))
}

const PRODUCERS: &[Column] = &[
    col("PARTITION", "partition"),
    col("PRODUCER-ID", "producer_id"),
    col("EPOCH", "epoch"),
    col("LAST-WRITE", "last_write"),
    col("OPEN-SINCE-OFFSET", "open_since_offset"),
    wide("LAST-SEQUENCE", "last_sequence"),
    wide("COORDINATOR-EPOCH", "coordinator_epoch"),
];

type Producers = Vec<(String, i32, protocol::messages::describe_producers::ProducerState)>;

async fn find(session: &Session, args: &PartitionsArgs) -> Result<(Producers, Vec<Failure>), Failure> {
    let partitions = topic::partitions(session, &args.topic.0, args.topic.1.as_deref()).await?;
    let found = transactions::producers(&session.cluster, &partitions).await;
    let (mut producers, mut failures) = (Vec::new(), Vec::new());
    for ((topic, index), found) in partitions.into_iter().zip(found) {
        match found {
            Ok(found) => {
                let is_wanted = |id: i64| args.producer.is_none_or(|wanted| wanted == id);
                let found = found.into_iter().filter(|producer| is_wanted(producer.producer_id));
                producers.extend(found.map(|producer| (topic.clone(), index, producer)));
            }
            Err(error) => failures.push(error.into()),
        }
    }
    Ok((producers, failures))
}

fn item(
    (topic, index, producer): &(String, i32, protocol::messages::describe_producers::ProducerState),
) -> Value {
    json!({
        "partition": format!("{topic}-{index}"),
        "producer_id": producer.producer_id,
        "epoch": producer.producer_epoch,
        "last_write": iso(producer.last_timestamp),
        "last_sequence": producer.last_sequence,
        "coordinator_epoch": producer.coordinator_epoch,
        "open_since_offset": Some(producer.current_txn_start_offset).filter(|offset| *offset >= 0),
    })
}

async fn producers(session: &Session, args: &PartitionsArgs) -> Result<Outcome, Failure> {
    let (found, failures) = find(session, args).await?;
    let outcome = Outcome::table(PRODUCERS, found.iter().map(item).collect());
    Ok(failures.into_iter().fold(outcome, Outcome::failed))
}

async fn abort(session: &Session, args: &PartitionsArgs) -> Result<Outcome, Failure> {
    let cluster = &session.cluster;
    let partitions = topic::partitions(session, &args.topic.0, args.topic.1.as_deref()).await?;
    let abort = Box::pin(plan_abort(cluster, &partitions, args.producer)).await?;
    let items = abort
        .open
        .iter()
        .map(|open| item(&(open.partition.0.clone(), open.partition.1, open.producer.clone())));
    let mut outcome =
        abort.errors.into_iter().fold(Outcome::table(PRODUCERS, items.collect()), Outcome::failed);
    if !session.approve(&abort.plan)? {
        return Ok(outcome);
    }
    for (id, open) in abort.live {
        if let Err(failure) = end(session, &id, open).await {
            outcome.fail(failure);
        }
    }
    // A marker would otherwise hit a transaction that the producer has begun during the question.
    for Open { partition: (topic, index), producer } in still_open(cluster, &abort.hanging).await? {
        if let Err(error) = transactions::abort(cluster, (&topic, index), &producer).await {
            outcome.fail(error);
        }
    }
    if outcome.failures_mut().is_empty()
        && let Some(open) = still_open(cluster, &abort.open).await?.first()
    {
        let (topic, index) = &open.partition;
        let message = format!(
            "the transaction of producer {} is still open in {topic}-{index}",
            open.producer.producer_id
        );
        outcome.fail(Failure::new("INVALID_TXN_STATE", message));
    }
    Ok(outcome)
}

async fn terminate(session: &Session, id: &str) -> Result<Outcome, Failure> {
    let planned = plan_termination(&session.cluster, id).await?;
    let is_approved = session.approve(&planned.plan)?;
    if let Some(open) = OpenTransaction::of(&planned.state).filter(|_| is_approved) {
        end(session, id, open).await?;
    }
    let verb = if is_approved { "aborted" } else { "would abort" };
    let partitions = plural(planned.partitions.len(), "partition");
    let item =
        json!({ "transactional_id": id, "producer_id": planned.state.producer_id, "aborted": is_approved });
    let mut outcome = Outcome::default();
    outcome.done(&format!("{verb} the transaction of {id} in {partitions}"), item);
    Ok(outcome)
}

/// Aborts a transaction through its coordinator.
async fn end(session: &Session, id: &str, open: OpenTransaction) -> Result<(), Failure> {
    let what = match termination::terminate(&session.cluster, id, open).await? {
        Termination::Aborted => return Ok(()),
        Termination::AlreadyEnded => "has ended its transaction; nothing was changed",
        Termination::Raced => "has just ended its transaction, and may have committed it",
    };
    Err(Failure::new("INVALID_TXN_STATE", format!("transactional id {id} {what}")))
}
