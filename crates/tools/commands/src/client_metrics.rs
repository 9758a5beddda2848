//! `ottla client-metrics`: subscriptions to the metrics that clients push (KIP-714).
//!
//! A subscription is a configuration resource, and exists for as long as one of its keys is set.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use clap::{ArgGroup, Args, Subcommand};
use client::admin::configs::{self, Change, Details, KeyChange, Resource, ResourceKind};
use plans::Plan;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col};
use super::words::{parse_span, plural};

const METRICS: &str = "metrics";
const INTERVAL_MS: &str = "interval.ms";
const MATCH: &str = "match";

#[derive(Subcommand, Debug)]
pub(crate) enum ClientMetricsVerb {
    /// List subscriptions with their settings
    #[command(visible_aliases = ["ls", "describe"])]
    List(ListArgs),
    /// Create a subscription, or change the given settings of one
    #[command(after_help = "Examples:\n  ottla client-metrics set everything --metrics '*'\n  \
                            ottla client-metrics set shop --metrics org.apache.kafka.producer. --match 'client_id=shop-.*'\n  \
                            ottla client-metrics set shop --interval 30s")]
    Set(SetArgs),
    /// Delete subscriptions
    #[command(visible_alias = "rm")]
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only these subscriptions
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("settings").required(true).multiple(true)))]
pub(crate) struct SetArgs {
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    name: String,
    /// Prefixes of the metric names, or '*' for all metrics; repeatable
    #[arg(long, value_name = "PREFIX,…", group = "settings", value_parser = NonEmptyStringValueParser::new())]
    metrics: Vec<String>,
    /// How often clients push, from 100ms to 1h [default: 5m]
    #[arg(long, value_name = "TIME", group = "settings", value_parser = parse_interval)]
    interval: Option<Duration>,
    /// Only clients whose client_id, client_instance_id, client_software_name, client_software_version,
    /// client_source_address or client_source_port matches; repeatable, and '' for all clients
    #[arg(long = "match", value_name = "KEY=REGEX", group = "settings")]
    conditions: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    common: Common,
}

/// Requires a unit, because Kafka's tool takes a bare number as milliseconds and our other options take it as seconds.
fn parse_interval(text: &str) -> Result<Duration, String> {
    match text.trim().parse::<u64>() {
        Ok(number) => Err(format!("add a unit, such as {number}ms or {number}s")),
        Err(_) => parse_span(text),
    }
}

pub(crate) fn run(verb: ClientMetricsVerb) -> ExitCode {
    match verb {
        ClientMetricsVerb::List(args) => {
            args.common.clone().run("client-metrics list", async |s| list(s, &args.names).await)
        }
        ClientMetricsVerb::Set(args) => {
            args.common.clone().run("client-metrics set", async |s| set(s, &args).await)
        }
        ClientMetricsVerb::Delete(args) => {
            args.common.clone().run("client-metrics delete", async |s| delete(s, &args.names).await)
        }
    }
}

const COLUMNS: &[Column] = &[
    col("NAME", "name"),
    col("INTERVAL-MS", "interval_ms"),
    col("METRICS", "metrics"),
    col("MATCH", "match"),
];

/// Returns the subscriptions with these names, or all if there are no names, and a failure for each one that does not exist.
async fn find(session: &Session, names: &[String]) -> Result<(Vec<Resource>, Vec<Failure>), Failure> {
    let mut found = configs::list(&session.cluster, ResourceKind::ClientMetrics).await?;
    let mut missing: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    found.retain(|resource| names.is_empty() || missing.remove(&*resource.name));
    found.sort();
    let missing = missing.into_iter().map(|name| {
        Failure::new("RESOURCE_NOT_FOUND", format!("there is no client metrics subscription {name}"))
            .with_hint("ottla client-metrics list shows the existing subscriptions")
    });
    Ok((found, missing.collect()))
}

async fn list(session: &Session, names: &[String]) -> Result<Outcome, Failure> {
    let (found, mut failures) = find(session, names).await?;
    let mut items = Vec::new();
    for (resource, settings) in configs::describe_with(&session.cluster, &found, Details::default()).await {
        match settings {
            Ok(settings) => items.push(item(&resource.name, &settings)),
            Err(error) => failures.push(error.into()),
        }
    }
    Ok(failures.into_iter().fold(Outcome::table(COLUMNS, items), Outcome::failed))
}

fn item(name: &str, settings: &[DescribeConfigsResourceResult]) -> Value {
    let value = |key: &str| settings.iter().find(|setting| setting.name == key)?.value.as_deref();
    let list = |key: &str| {
        let items = value(key).unwrap_or_default().split(',').map(str::trim);
        items.filter(|item| !item.is_empty()).collect::<Vec<_>>()
    };
    json!({
        "name": name,
        "interval_ms": value(INTERVAL_MS).and_then(|ms| ms.parse::<i64>().ok()),
        "metrics": list(METRICS),
        "match": list(MATCH),
    })
}

async fn set(session: &Session, args: &SetArgs) -> Result<Outcome, Failure> {
    let name = &args.name;
    if args.metrics.is_empty() && find(session, std::slice::from_ref(name)).await?.0.is_empty() {
        return Err(Failure::usage(format!(
            "{name} is a new subscription, so it needs --metrics; '*' selects all metrics"
        )));
    }
    let list = |items: &[String]| (!items.is_empty()).then(|| items.join(","));
    let values = [
        (METRICS, list(&args.metrics)),
        (INTERVAL_MS, args.interval.map(|interval| interval.as_millis().to_string())),
        (MATCH, list(&args.conditions)),
    ];
    let changes = values.into_iter().filter_map(|(key, value)| {
        let value = Some(value?).filter(|value| !value.is_empty());
        Some((key.to_owned(), if value.is_some() { Change::Set } else { Change::Delete }, value))
    });
    let changes = [(Resource::new(ResourceKind::ClientMetrics, name), changes.collect())];
    let is_dry_run = session.common.dry_run;
    for (_, altered) in configs::alter(&session.cluster, &changes, is_dry_run).await {
        altered?;
    }
    let mut outcome = Outcome::default();
    let verb = if is_dry_run { "would set" } else { "set" };
    outcome.done(&format!("{verb} subscription {name}"), json!({ "name": name, "altered": !is_dry_run }));
    Ok(outcome)
}

async fn delete(session: &Session, names: &[String]) -> Result<Outcome, Failure> {
    let (found, missing) = find(session, names).await?;
    let mut outcome = missing.into_iter().fold(Outcome::default(), Outcome::failed);
    if found.is_empty() {
        return Ok(outcome);
    }
    let names: Vec<&str> = found.iter().map(|resource| &*resource.name).collect();
    let mut plan = Plan::new(format!("delete {}", plural(names.len(), "subscription")));
    plan.destroys(format!("Clients stop pushing the metrics of {}.", names.join(", ")));
    let unset: Vec<KeyChange> =
        [METRICS, INTERVAL_MS, MATCH].map(|key| (key.to_owned(), Change::Delete, None)).into();
    let changes: Vec<_> = found.into_iter().map(|resource| (resource, unset.clone())).collect();
    let mut answers = configs::alter(&session.cluster, &changes, true).await;
    let is_confirmed = answers.iter().any(|(_, answer)| answer.is_ok()) && session.approve(&plan)?;
    if is_confirmed {
        answers = configs::alter(&session.cluster, &changes, false).await;
    }
    let verb = if is_confirmed { "deleted" } else { "would delete" };
    for (Resource { name, .. }, deleted) in answers {
        match deleted {
            Ok(()) => {
                outcome.done(&format!("{verb} {name}"), json!({ "name": name, "deleted": is_confirmed }));
            }
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}
