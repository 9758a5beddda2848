//! `ottla table list` and `describe`.

use client::admin::tables::{self, TableReport};
use serde_json::{Value, json};

use super::find;
use crate::common::Session;
use crate::ui::{Column, Failure, Outcome, col, escape, table};
use crate::words::{count, size, span};

const TABLES: &[Column] = &[
    col("TABLE", "name"),
    col("MODE", "mode"),
    col("STATE", "state"),
    col("ROWS", "rows"),
    col("LAG", "lag_ms"),
    col("FILES", "files"),
    col("INVALID", "invalid_records"),
];

fn lag(report: &TableReport) -> String {
    report.lag_ms.map_or_else(|| "unknown".to_owned(), |ms| span(ms.unsigned_abs() / 1000))
}

pub(super) async fn list(session: &Session) -> Result<Outcome, Failure> {
    let reports = tables::describe(&session.cluster, None).await?.tables;
    let shown = |report: &TableReport| {
        let mut row = json!(report);
        (row["name"], row["lag_ms"]) =
            (format!("{}.{}", report.namespace, report.name).into(), lag(report).into());
        row
    };
    let mut text = table(TABLES, &reports.iter().map(shown).collect::<Vec<Value>>(), false);
    text.extend(
        reports.iter().filter_map(|it| Some(format!("{}: {}\n", it.name, escape(it.error.as_ref()?)))),
    );
    Ok(Outcome::table(TABLES, reports.iter().map(|report| json!(report)).collect()).text(text))
}

pub(super) async fn describe(session: &Session, name: &str) -> Result<Outcome, Failure> {
    let report = find(session, name).await?;
    let behind = report.lag_records.map_or_default(|lag| format!(", {} offsets", count(lag.unsigned_abs())));
    let lines = [
        ("table", format!("{}.{}", report.namespace, report.name)),
        ("topic", report.topic.clone()),
        ("mode", report.mode.clone()),
        ("state", report.state.clone()),
        ("owner", report.owner.map_or_else(|| "none".to_owned(), |id| format!("broker {id}"))),
        ("catalog", if report.is_external { "external" } else { "built-in" }.to_owned()),
        ("location", report.location.clone()),
        ("rows", count(report.rows)),
        ("files", format!("{}, {}", count(report.files), size(report.bytes))),
        ("lag", lag(&report) + &behind),
        ("invalid", count(report.invalid_records)),
        ("lost", format!("{} offsets", count(report.lost_offsets))),
    ];
    let problems = report
        .error
        .iter()
        .map(|error| ("error", error.clone()))
        .chain(report.notes.iter().map(|note| ("note", note.clone())));
    let text = lines
        .into_iter()
        .chain(problems)
        .map(|(label, value)| format!("{label:<10}{}\n", escape(&value)))
        .collect::<Vec<_>>()
        .concat();
    Ok(Outcome::table(TABLES, vec![json!(report)]).text(text))
}
