//! `ottla table`: keeps a topic as an Apache Iceberg table. The brokers do the work; these verbs only steer it.

mod connect;
mod describe;
mod enable;

use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::tables::{self, Action, Change, TableReport};
use config::keys::topic::OTTLA_TABLE_MODE;
use model::ErrorCode;
use plans::{Operation, Permission, Plan};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::common::{Common, Session};
use super::ui::{Failure, Outcome, escape};
use super::words::{count, parse_assignment, parse_span, span};

const ENABLE_HELP: &str = "Examples:\n  ottla table enable orders\n  ottla table enable customers mode=upsert unwrap=debezium\n  \
     ottla table enable clicks 'partition.by=hour(_kafka_time)' --dry-run\n\n\
     Settings: mode, name, value, key, partition.by, types, unwrap, commit.ms, from, invalid, snapshot.retention.ms, hold.ms";
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A flush is requested again after this many polls, in case the table has changed its owner.
const POLLS_PER_FLUSH: usize = 20;

#[derive(Subcommand, Debug)]
pub(crate) enum TableVerb {
    /// Start writing a topic to a table, or change its settings
    #[command(after_help = ENABLE_HELP)]
    Enable(EnableArgs),
    /// List tables
    #[command(visible_alias = "ls")]
    List(ListArgs),
    /// Show a table's location, lag and latest problems
    Describe(NameArgs),
    /// Print what a query engine needs to reach the tables
    Connect(ConnectArgs),
    /// Commit the topic's records now, and wait for that
    Flush(WaitArgs),
    /// Remove deleted rows from a table's files, and apply the setting `types`
    Rewrite(WaitArgs),
    /// Commit the topic's records, stop writing the table, and keep it
    Disable(NameArgs),
    /// Continue a stopped table
    Resume(ResumeArgs),
    /// Delete a table and its files, and keep its topic
    Drop(WaitArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct EnableArgs {
    topic: String,
    /// The topic's settings ottla.table.*, with or without that prefix
    #[arg(value_name = "KEY=VALUE", value_parser = parse_assignment)]
    settings: Vec<(String, String)>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    /// The name of the table or of its topic
    table: String,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct WaitArgs {
    #[command(flatten)]
    name: NameArgs,
    /// Stop waiting after this long; the brokers continue
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = parse_span)]
    wait: Duration,
}

#[derive(Args, Debug)]
pub(crate) struct ResumeArgs {
    #[command(flatten)]
    table: WaitArgs,
    /// Where to continue if the histories of the table and its topic disagree
    #[arg(long, value_parser = ["earliest", "latest", "snapshot"])]
    from: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct ConnectArgs {
    /// The query engine
    #[arg(long = "for", value_enum, value_name = "ENGINE", default_value_t = connect::Engine::Duckdb)]
    engine: connect::Engine,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(verb: TableVerb) -> ExitCode {
    match verb {
        TableVerb::Enable(args) => {
            args.common.clone().run("table enable", async |s| enable::enable(s, &args).await)
        }
        TableVerb::List(args) => args.common.run("table list", async |s| describe::list(s).await),
        TableVerb::Describe(args) => {
            args.common.run("table describe", async |s| describe::describe(s, &args.table).await)
        }
        TableVerb::Connect(args) => {
            args.common.run("table connect", async |s| connect::connect(s, args.engine).await)
        }
        TableVerb::Flush(args) => {
            args.name.common.clone().run("table flush", async |s| flush(s, &args).await)
        }
        TableVerb::Rewrite(args) => {
            args.name.common.clone().run("table rewrite", async |s| rewrite(s, &args).await)
        }
        TableVerb::Disable(args) => args.common.run("table disable", async |s| disable(s, &args.table).await),
        TableVerb::Resume(args) => {
            args.table.name.common.clone().run("table resume", async |s| resume(s, &args).await)
        }
        TableVerb::Drop(args) => {
            args.name.common.clone().run("table drop", async |s| drop_table(s, &args).await)
        }
    }
}

/// Finds a table by its name, with or without the namespace, or else by its topic.
async fn find(session: &Session, name: &str) -> Result<TableReport, Failure> {
    let mut found = tables::describe(&session.cluster, Some(name)).await?.tables;
    if let Some((namespace, table)) = name.split_once('.').filter(|_| found.is_empty()) {
        found = tables::describe(&session.cluster, Some(table)).await?.tables;
        found.retain(|it| (&*it.namespace, &*it.name) == (namespace, table));
    }
    found.sort_by_key(|it| (it.name != name, it.state == "disabled"));
    let missing = || {
        Failure::new("RESOURCE_NOT_FOUND", format!("there is no table {name}"))
            .with_hint("`ottla table list` shows the tables")
    };
    found.into_iter().next().ok_or_else(missing)
}

async fn change(session: &Session, table: &str, action: Action) -> Result<(), Failure> {
    Ok(tables::change(&session.cluster, &Change { table: table.to_owned(), action }).await?)
}

async fn set(
    session: &Session,
    topic: &str,
    change: configs::Change,
    settings: impl IntoIterator<Item = (String, String)>,
) -> Result<(), Failure> {
    let changes = settings.into_iter().map(|(key, value)| (key, change, Some(value))).collect();
    let answers = configs::alter(
        &session.cluster,
        &[(Resource::new(ResourceKind::Topic, topic), changes)],
        session.common.dry_run,
    )
    .await;
    Ok(answers.into_iter().try_for_each(|(_, answer)| answer)?)
}

fn done(session: &Session, report: &TableReport, (past, present): (&str, &str), detail: &str) -> Outcome {
    let verb = if session.common.dry_run { format!("would {present}") } else { past.to_owned() };
    let mut outcome = Outcome::default();
    let item = json!({ "namespace": report.namespace, "name": report.name, "topic": report.topic, "rows": report.rows, "cleanup_ms": report.cleanup_ms });
    outcome.done(&format!("{verb} table {}.{}{detail}", report.namespace, report.name), item);
    outcome
}

/// Returns why the table commits nothing until an operator acts.
fn why_idle(report: &TableReport) -> Option<String> {
    let TableReport { name, state, error, .. } = report;
    let cause = error.as_ref().filter(|_| state != "disabled").map_or_default(|error| format!(": {error}"));
    ["disabled", "stopped", "waiting"].contains(&&**state).then(|| format!("table {name} is {state}{cause}"))
}

/// Returns the plan for a change that needs `operation` on the table's topic.
async fn plan(session: &Session, verb: &str, report: &TableReport, operation: Operation) -> Plan {
    let mut plan = Plan::new(format!("{verb} table {}", report.name));
    plan.require(&session.cluster, Permission::Topic(operation, &report.topic)).await;
    plan
}

/// Like [`plan`] for a change that needs a running table.
async fn plan_commit(session: &Session, verb: &str, report: &TableReport) -> Plan {
    let mut plan = plan(session, verb, report, Operation::AlterConfigs).await;
    if let Some(reason) = why_idle(report) {
        plan.refuse(ErrorCode::OperationNotAttempted, reason);
    }
    plan
}

/// Waits until the table has the records that its topic has now. Returns its last report, and whether it does.
async fn catch_up(session: &Session, table: &str, wait: Duration) -> Result<(TableReport, bool), Failure> {
    let (deadline, mut target) = (Instant::now() + wait, None);
    let mut polls = 0;
    loop {
        let report = find(session, table).await?;
        if let Some(reason) = why_idle(&report) {
            return Err(Failure::new(ErrorCode::OperationNotAttempted.name(), reason));
        }
        target = target.or_else(|| {
            report.end_offsets.iter().copied().collect::<Option<Vec<i64>>>().filter(|ends| !ends.is_empty())
        });
        let has = |ends: &Vec<i64>| {
            report.offsets.len() >= ends.len()
                && report.offsets.iter().zip(ends).all(|(offset, end)| offset >= end)
        };
        let has_caught_up =
            target.as_ref().is_some_and(has) && !["resuming", "rewriting"].contains(&&*report.state);
        if has_caught_up || Instant::now() >= deadline {
            return Ok((report, has_caught_up));
        } else if polls % POLLS_PER_FLUSH == 0 {
            change(session, table, Action::Flush).await?;
        }
        polls += 1;
        sleep(POLL_INTERVAL).await;
    }
}

fn timed_out(report: &TableReport, what: &str) -> Failure {
    let cause = report.error.as_ref().map_or_default(|error| format!(": {error}"));
    Failure::new("REQUEST_TIMED_OUT", format!("table {} has not {what} yet{cause}", report.name))
        .with_hint("the brokers continue; see `ottla table list`")
}

async fn flushed(
    session: &Session,
    report: TableReport,
    wait: Duration,
    wording: (&str, &str),
) -> Result<Outcome, Failure> {
    if session.common.dry_run {
        return Ok(done(session, &report, wording, ""));
    }
    match catch_up(session, &report.name, wait).await? {
        (report, true) => Ok(done(session, &report, wording, &format!(": {} rows", count(report.rows)))),
        (report, false) => Err(timed_out(&report, "caught up")),
    }
}

async fn flush(session: &Session, args: &WaitArgs) -> Result<Outcome, Failure> {
    let report = find(session, &args.name.table).await?;
    session.approve(&plan_commit(session, "flush", &report).await)?;
    flushed(session, report, args.wait, ("flushed", "flush")).await
}

async fn resume(session: &Session, args: &ResumeArgs) -> Result<Outcome, Failure> {
    let report = find(session, &args.table.name.table).await?;
    let mut plan = plan(session, "resume", &report, Operation::AlterConfigs).await;
    // The error of a table whose history disagrees with its topic's lists the choices.
    let choice = format!("--from {}`", args.from.as_deref().unwrap_or_default());
    let is_undecided = |reason: &str| reason.contains("--from ") && !reason.contains(&choice);
    match why_idle(&report) {
        Some(reason) if report.state == "disabled" || is_undecided(&reason) => {
            plan.refuse(ErrorCode::OperationNotAttempted, reason);
        }
        Some(_) => {}
        None => plan.refuse(ErrorCode::InvalidRequest, format!("table {} is not stopped", report.name)),
    }
    if session.approve(&plan)? {
        change(session, &report.name, Action::Resume { from: args.from.clone() }).await?;
    }
    flushed(session, report, args.table.wait, ("resumed", "resume")).await
}

async fn rewrite(session: &Session, args: &WaitArgs) -> Result<Outcome, Failure> {
    let report = find(session, &args.name.table).await?;
    let wording = ("rewrote", "rewrite");
    let mut plan = plan_commit(session, "rewrite", &report).await;
    if report.location.is_empty() {
        plan.refuse(ErrorCode::InvalidRequest, format!("table {} has not been created yet", report.name));
    }
    if !session.approve(&plan)? {
        return Ok(done(session, &report, wording, ""));
    }
    change(session, &report.name, Action::Rewrite).await?;
    let (report, has_ended) = catch_up(session, &report.name, args.wait).await?;
    if !has_ended {
        return Err(timed_out(&report, "been rewritten"));
    }
    let (left, others): (Vec<&str>, Vec<&str>) =
        report.notes.iter().map(String::as_str).partition(|note| note.contains("`ottla table rewrite "));
    if !left.is_empty() {
        return Err(Failure::new(
            "OPERATION_NOT_ATTEMPTED",
            format!("table {}: {}", report.name, left.join("; ")),
        ));
    }
    let cleanup = report.cleanup_ms.map_or_default(|ms| {
        // `span` rounds down to its second unit.
        let seconds = ms.unsigned_abs().div_ceil(1000);
        let unit = if seconds >= 86_400 { 3_600 } else { 60 };
        format!("; the replaced files will be gone within {}", span(seconds.next_multiple_of(unit)))
    });
    let mut outcome = done(session, &report, wording, &format!(": {} rows{cleanup}", count(report.rows)));
    others.iter().for_each(|note| outcome.note(&escape(note)));
    Ok(outcome)
}

async fn turn_off(session: &Session, report: &TableReport) -> Result<(), Failure> {
    // The topic of a disabled table may be gone, or have another table.
    if ["disabled", "dropping"].contains(&&*report.state) {
        return Ok(());
    }
    set(session, &report.topic, configs::Change::Set, [(OTTLA_TABLE_MODE.to_string(), "off".to_owned())])
        .await
}

async fn disable(session: &Session, name: &str) -> Result<Outcome, Failure> {
    let report = find(session, name).await?;
    turn_off(session, &report).await?;
    // The broker has waited for the table, but not beyond a limit.
    let after = find(session, &report.name).await.ok().filter(|_| !session.common.dry_run);
    let lag = after.and_then(|after| after.lag_records).filter(|lag| *lag > 0);
    let detail = lag
        .map_or_default(|lag| format!(": it lacks the topic's last {} offsets", count(lag.unsigned_abs())));
    Ok(done(session, &report, ("disabled", "disable"), &detail))
}

/// Requests a drop. The brokers check last whether the table is enabled, so a drop that they refuse for another reason changes nothing.
async fn is_refused_as_enabled(session: &Session, table: &str) -> Result<bool, Failure> {
    match tables::change(&session.cluster, &Change { table: table.to_owned(), action: Action::Drop }).await {
        Err(error) if error.code() == Some(ErrorCode::InvalidRequest) => Ok(true),
        dropped => Ok(dropped.map(|()| false)?),
    }
}

async fn drop_table(session: &Session, args: &WaitArgs) -> Result<Outcome, Failure> {
    let report = find(session, &args.name.table).await?;
    let mut plan = plan(session, "drop", &report, Operation::Delete).await;
    if !["disabled", "dropping"].contains(&&*report.state) {
        plan.require(&session.cluster, Permission::Topic(Operation::AlterConfigs, &report.topic)).await;
    }
    if let Some(reason) = why_idle(&report).filter(|_| report.state == "waiting") {
        plan.refuse(ErrorCode::PolicyViolation, reason);
    }
    plan.destroys(format!("Its files are deleted, with {} rows.", count(report.rows)));
    if session.approve(&plan)? {
        let deadline = Instant::now() + args.wait;
        // A table that was never created is gone with its setting, and its name may belong to another topic's table.
        let is_created = !report.location.is_empty();
        if !is_created || is_refused_as_enabled(session, &report.name).await? {
            turn_off(session, &report).await?;
        }
        let remaining = async || {
            let all = tables::describe(&session.cluster, Some(&report.name)).await?.tables;
            Ok::<_, Failure>(
                all.into_iter().find(|it| (&it.name, &it.topic) == (&report.name, &report.topic)),
            )
        };
        if remaining().await?.is_some_and(|it| it.state == "disabled") {
            change(session, &report.name, Action::Drop).await?;
        }
        while let Some(left) = remaining().await?.filter(|it| it.state == "dropping") {
            if Instant::now() >= deadline {
                return Err(timed_out(&left, "been dropped"));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(done(session, &report, ("dropped", "drop"), ""))
}
