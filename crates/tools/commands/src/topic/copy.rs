//! `ottla topic copy`
//!
//! ```text
//! plan: target ─▶ source offsets ─▶ survey of the records ─▶ schemas ─▶ placement
//! run:  create the topic ─▶ register the schemas ─▶ read the same records again, and produce them
//! ```

mod args;
mod placement;
mod plan;
mod rest;
mod scan;
mod source;
mod survey;
mod target;
mod writer;

use std::sync::Arc;

use client::{Producer, ProducerOptions};
use query::Filter;
use serde_json::{Value, json};

use crate::common::Session;
use crate::copier::schemas::carry::Carrier;
use crate::copier::{Route, Site};
use crate::interrupt::Interrupts;
use crate::load;
use crate::ui::{Column, Failure, Outcome, Output, col};
use crate::unavailable::failures;
use crate::words::{count, parse_partitions, records};
pub(crate) use args::CopyArgs;
use plan::CopyPlan;
use rest::Tally;
use scan::Scan;
use writer::{COMPRESSION, Writer};

pub(super) async fn run(session: &Session, args: &CopyArgs) -> Result<Outcome, Failure> {
    let (name, requested) = parse_partitions(&args.from_topic).map_err(Failure::usage)?;
    let route = route(session, args)?;
    if name == args.to_topic && (route.is_within_site() || route.has_one_cluster_id().await?) {
        return Err(Failure::usage(format!("{name} cannot be copied onto itself")));
    }
    let source = session.cluster.topic(&name).await?;
    session.cluster.pin_topic(&name, source.id);
    let mut wanted = args.resume.clone().unwrap_or_default();
    let requested = args.resume.as_ref().map(|rest| rest.0.keys().copied().collect()).or(requested);
    for index in super::select_partitions(&source, requested.as_deref())? {
        wanted.0.entry(index).or_default();
    }
    let CopyPlan { plan, extent, records, target, schemas, placement } =
        Box::pin(plan::plan(session, args, &route, &source, wanted)).await?;
    let mut tally = Tally { rest: extent.wanted, ..Tally::default() };
    let mut obstacles = extent.obstacles;
    if !session.approve(&plan)? {
        let created = if target.is_new() { ", which would be created" } else { "" };
        let line = format!("would copy {} records from {name} to {}{created}", count(records), args.to_topic);
        let item = json!({ "from": name, "to": args.to_topic, "records": records });
        return Ok(report(session, tally, obstacles, &line, item));
    }
    let message_bytes_max = target.create(&route.to.cluster).await?;
    let translation = Box::pin(Carrier::new(&route, &name, &args.to_topic, &schemas).carry()).await?;
    let usual = load::producer_options(&route.to.cluster, message_bytes_max);
    let options = ProducerOptions { compression: COMPRESSION, ..usual };
    let producer = Producer::new(Arc::clone(&route.to.cluster), options).stopping_on_failure();
    let writer = Writer { producer, topic: args.to_topic.as_str().into(), translation, placement };
    let mut scan = Scan::new(session, &name, &extent.readable, args.filter.as_ref()).await?;
    let mut interrupts = Interrupts::new();
    let stopped = interrupts.until_signal(Box::pin(writer.copy(&mut scan, &mut tally))).await.flatten().err();
    load::wind_down(&writer.producer, &mut interrupts).await;
    tally.count();
    obstacles.extend(failures(&scan.unavailable().collect::<Vec<_>>()));
    obstacles.extend(stopped.filter(|_| !tally.rest.to_string().is_empty()));
    if obstacles.is_empty() && tally.failure.is_none() && tally.copied < records {
        obstacles.push(missing(records - tally.copied, args));
    }
    let line = format!("copied {} records from {name} to {}", count(tally.copied), args.to_topic);
    let item =
        json!({ "from": name, "to": args.to_topic, "records": tally.copied, "unknown": tally.unknown });
    Ok(report(session, tally, obstacles, &line, item))
}

/// Explains why the copy has found fewer records than its plan.
fn missing(number: u64, args: &CopyArgs) -> Failure {
    let omitted = args.filter.as_ref().filter(|_| !args.skip_unreadable).and_then(Filter::omitted);
    let cause = omitted.unwrap_or_else(|| "the source has deleted or compacted them meanwhile".to_owned());
    Failure::new("INCOMPLETE", format!("the copy lacks {} of its plan: {cause}", records(number)))
}

fn route(session: &Session, args: &CopyArgs) -> Result<Route, Failure> {
    let from = Site::own(session);
    let to = match (args.to_brokers.as_deref(), args.to_config.as_deref().or(args.to_profile.as_deref())) {
        (None, None) => from.clone(),
        (brokers, file) => Site::other(session, brokers, file)?,
    };
    Ok(Route { from, to })
}

/// Reports a copy or a dry run. One that is incomplete fails, and says how to resume it if that is possible.
fn report(session: &Session, tally: Tally, obstacles: Vec<Failure>, line: &str, mut item: Value) -> Outcome {
    let mut outcome = new_outcome(session);
    let is_complete = obstacles.is_empty() && tally.failure.is_none();
    item["complete"] = is_complete.into();
    if is_complete {
        outcome.done(line, item);
        return outcome;
    }
    let rest = if session.common.dry_run { String::new() } else { tally.rest.to_string() };
    let line = format!("incomplete: {line}");
    if load::hides_text(&session.common) {
        outcome.note(&line);
    }
    if !rest.is_empty() {
        outcome.note(&format!("to copy the rest, repeat the command with --resume {rest}"));
    }
    let duplicates = tally.unknown + tally.after_gap;
    if duplicates > 0 {
        outcome.note(&format!("that may duplicate up to {}", records(duplicates)));
    }
    item["resume"] = rest.into();
    item["duplicates_max"] = duplicates.into();
    outcome.done(&line, item);
    tally.failure.into_iter().chain(obstacles).fold(outcome, Outcome::failed)
}

/// Only `-o csv` and `-o name` get columns, because a table would be printed despite `--quiet`.
fn new_outcome(session: &Session) -> Outcome {
    const COLUMNS: &[Column] = &[
        col("RECORDS", "records"),
        col("FROM", "from"),
        col("TO", "to"),
        col("UNKNOWN", "unknown"),
        col("COMPLETE", "complete"),
        col("RESUME", "resume"),
    ];
    let has_columns = matches!(session.common.output, Output::Csv | Output::Name);
    Outcome::table(if has_columns { COLUMNS } else { &[] }, Vec::new())
}
