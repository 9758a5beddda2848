//! The metrics and health findings of the tables that this broker owns.

use std::sync::Arc;

use client::admin::tables::TableReport;
use findings::{Finding, checks};
use metric_catalog::families::Families;
use metric_catalog::names::Named;
use metric_catalog::{Collector, catalog};
use model::clamp;
use node::failures::RECENT;
use node::{clock, table_topics};
use timebase::Now;

use crate::directory::Entry;
use crate::report::summary;
use crate::{Tables, erasure};

/// Iterates over the enabled tables.
fn owned_entries(tables: &Tables) -> impl Iterator<Item = Entry> {
    let node = &tables.host.node;
    let entries = tables.directory.entries(&node.image()).into_iter();
    entries.filter(|it| it.owner == Some(node.node_id) && (it.is_enabled || it.rival.is_some()))
}

/// Returns the report of each enabled table, and when it last met an invalid record or a gap.
fn owned(tables: &Tables) -> Vec<(TableReport, Option<i64>)> {
    let statuses = tables.directory.statuses();
    let report = |entry: Entry| {
        let status = statuses.get(&entry.name).filter(|_| entry.rival.is_none());
        (summary(&entry, status), status.and_then(|status| status.incident_ms))
    };
    owned_entries(tables).map(report).collect()
}

pub(crate) fn findings(tables: &Tables) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (TableReport { name, state, error, notes, .. }, incident_ms) in owned(tables) {
        let subject = format!("table {name}");
        // A waiting table is reported with its cluster.
        let failing = error.filter(|_| state != "waiting").map(|error| {
            checks::TABLE_FAILING.finding(&subject, format!("Table {name} is {state}: {error}"))
        });
        let is_recent = incident_ms.is_some_and(|at| clock::now().0 - at < clamp::millis_i64(RECENT));
        let incomplete = is_recent.then(|| {
            checks::TABLE_INCOMPLETE.finding(&subject, format!("Table {name}: {}", notes.join("; ")))
        });
        findings.extend(failing.into_iter().chain(incomplete).map(|finding| finding.with("TABLE", &name)));
    }
    for entry in owned_entries(tables) {
        let flaws =
            entry.state.iter().flat_map(|state| &state.column_flaws).filter(|flaw| flaw.is_misleading);
        let descriptions: Vec<&str> = flaws.map(|flaw| &*flaw.description).collect();
        if !descriptions.is_empty() {
            let message = format!("Table {}: {}.", entry.name, descriptions.join("; "));
            findings.push(
                checks::TABLE_COLUMNS
                    .finding(format!("table {}", entry.name), message)
                    .with("TABLE", &entry.name),
            );
        }
    }
    findings.extend(erasure_findings(tables));
    findings
}

/// Reports the tables that keep values which their topic's deadline erases. A table that is stopped or failing has a finding already.
fn erasure_findings(tables: &Tables) -> Vec<Finding> {
    let node = &tables.host.node;
    let statuses = tables.directory.statuses();
    let finding = |Entry { name, topic, state, is_enabled, owner, .. }: Entry| {
        let state = state.filter(|state| owner == Some(node.node_id) && !state.is_dropping)?;
        erasure::deadline(node, &topic)?;
        let notes = statuses.get(&name).map(|status| &status.notes);
        let cause = if state.mode != "upsert" {
            "it is an append table, which keeps every record"
        } else if is_enabled {
            ["maintenance", "sweep"].iter().find_map(|kind| notes?.get(*kind))?
        } else {
            "it is disabled"
        };
        let message = format!(
            "Table {name} keeps values that max.compaction.lag.ms erases from topic {topic}: {cause}."
        );
        Some(checks::TABLE_ERASURE.finding(format!("table {name}"), message).with("TABLE", &name))
    };
    tables.directory.entries(&node.image()).into_iter().filter_map(finding).collect()
}

#[derive(Debug)]
pub(crate) struct TableCollector(pub(crate) Arc<Tables>);

impl Collector for TableCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        let node = &self.0.host.node;
        for (report, incident_ms) in owned(&self.0) {
            if !families.admits(Named::Topic(&report.topic)) {
                continue;
            }
            let name = &*report.name;
            families.set(catalog::TABLE_STATE, &[name, &report.state], 1_u64);
            if let Some(at) = incident_ms {
                let age = clamp::timeout(clock::now().0 - at);
                families.set(catalog::TABLE_INCIDENT_AGE, &[name], age.as_secs_f64());
            }
            let Some(lag_ms) = report.lag_ms else { continue };
            families.set(catalog::TABLE_LAG, &[name], clamp::timeout(lag_ms).as_secs_f64());
            let settings = table_topics::settings(&node.config, &node.image(), &report.topic);
            let is_due = !["backfilling", "rewriting", "waiting", "read-only"].contains(&&*report.state);
            let overdue = settings
                .filter(|_| is_due)
                .map(|it| clamp::timeout(lag_ms).saturating_sub(it.commit_interval));
            families.set(catalog::TABLE_OVERDUE, &[name], overdue.unwrap_or_default().as_secs_f64());
            families.set(catalog::TABLE_ROWS, &[name], report.rows);
            families.set(catalog::TABLE_FILES, &[name], report.files);
            families.set(catalog::TABLE_INVALID, &[name], report.invalid_records);
            families.set(catalog::TABLE_LOST, &[name], report.lost_offsets);
        }
    }
}
