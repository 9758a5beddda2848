//! `ottla mirror list` and `describe`.

use client::admin::mirrors::{self, MirrorReport};
use regex::RegexSet;
use serde_json::{Value, json};

use super::TopicsArgs;
use crate::common::Session;
use crate::ui::{Column, Failure, Outcome, col, escape, table};
use crate::words::span;

const MIRRORS: &[Column] = &[
    col("MIRROR", "name"),
    col("SOURCE", "source"),
    col("STATE", "state"),
    col("TOPICS", "topics"),
    col("LAG", "lag"),
];
const TOPICS: &[Column] =
    &[col("TOPIC", "name"), col("STATE", "state"), col("PARTITIONS", "partitions"), col("LAG", "lag")];

pub(super) async fn report(session: &Session, mirror: &str) -> Result<MirrorReport, Failure> {
    let found = mirrors::describe(&session.cluster, Some(mirror)).await?.pop();
    found.ok_or_else(|| {
        Failure::new("UNKNOWN_SERVER_ERROR", format!("the broker has not described mirror {mirror}"))
    })
}

fn lag_cell(lag: Option<i64>) -> Value {
    lag.map_or_else(|| json!("unknown"), Value::from)
}

pub(super) async fn list(session: &Session) -> Result<Outcome, Failure> {
    let reports = mirrors::describe(&session.cluster, None).await?;
    let row = |it: &MirrorReport, lag: Value| {
        json!({
            "name": it.name, "source": it.source, "state": it.state, "topics": it.topics.len(), "lag": lag,
            "recovery_point_age_ms": it.recovery_point_age_ms,
        })
    };
    let shown: Vec<Value> = reports.iter().map(|it| row(it, lag_cell(it.lag()))).collect();
    let items = reports.iter().map(|it| row(it, json!(it.lag()))).collect();
    Ok(Outcome::table(MIRRORS, items).text(table(MIRRORS, &shown, false)))
}

pub(super) async fn describe(session: &Session, args: &TopicsArgs) -> Result<Outcome, Failure> {
    let patterns = RegexSet::new(args.patterns.iter().map(|pattern| format!("^(?:{pattern})$")));
    let patterns = patterns.map_err(|error| Failure::usage(format!("invalid topic pattern: {error}")))?;
    let mut report = report(session, &args.mirror).await?;
    report.topics.retain(|topic| patterns.is_empty() || patterns.is_match(&topic.name));
    let text = text(&report);
    Ok(Outcome::table(MIRRORS, vec![json!(report)]).text(text))
}

fn text(report: &MirrorReport) -> String {
    let standing = match (&*report.state, report.recovery_point_age_ms) {
        ("ended", None) => "ended".to_owned(),
        ("ended", Some(ms)) => format!("ended, recovery point {} ago", span(ms / 1000)),
        (_, Some(ms)) => format!("recovery point {} ago", span(ms / 1000)),
        (_, None) => "no recovery point".to_owned(),
    };
    let paused = if report.state == "paused" { ", paused" } else { "" };
    let rows = report.topics.iter().map(|topic| {
        let lag = if topic.is_writable { Value::Null } else { lag_cell(topic.lag) };
        json!({ "name": topic.name, "state": topic.state, "partitions": topic.partitions, "lag": lag })
    });
    let mut text = format!("source {}, {standing}{paused}\n", escape(&report.source));
    text.push_str(&table(TOPICS, &rows.collect::<Vec<_>>(), false));
    let left_out = report.topics.iter().filter(|it| !it.is_writable && !it.is_in_recovery_point).count();
    let uncopied = report.topics.iter().filter(|it| it.uncopied > 0);
    text.extend(
        uncopied
            .map(|it| format!("{}: at least {} records were not copied\n", escape(&it.name), it.uncopied)),
    );
    let left_out = (left_out > 0 && report.recovery_point_age_ms.is_some())
        .then(|| format!("the recovery point leaves out {left_out} of these topics, which are not being copied or have not caught up"));
    let errors = report.topics.iter().flat_map(|topic| &topic.errors);
    text.extend(
        left_out.iter().chain(&report.problems).chain(errors).map(|line| format!("{}\n", escape(line))),
    );
    text
}
