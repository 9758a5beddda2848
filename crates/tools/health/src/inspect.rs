//! Checks that read the settings of all topics or the lag of all groups, or that depend on where the client runs.

mod clients;
mod listeners;

use std::sync::Arc;
use std::time::Duration;

use client::{Cluster, Topic};

use crate::Finding;
use crate::snapshot::{self, Snapshot, within};
use crate::{checks, rules};

/// Runs every check, and returns the findings with the most urgent first. `timeout` limits each request.
pub async fn inspect(cluster: &Arc<Cluster>, snapshot: &Snapshot, timeout: Duration) -> Vec<Finding> {
    let mut findings = rules::evaluate(snapshot);
    findings.extend(rules::uneven_leadership(snapshot));
    findings.extend(snapshot.skipped.iter().map(|(what, reason)| skipped(what, reason)));
    let mut diagnosis = Box::pin(crate::diagnose(cluster, snapshot, timeout)).await;
    // A full window is the cause of these, and their remedies would not help.
    let symptoms = [checks::GROUP_BEHIND.name, checks::GROUP_STALLED.name];
    let is_held_up = |subject: &str| {
        findings.iter().any(|it| it.check == checks::QUEUE_WINDOW_FULL.name && it.subject == subject)
    };
    diagnosis.findings.retain(|it| !(symptoms.contains(&&*it.check) && is_held_up(&it.subject)));
    findings.append(&mut diagnosis.findings);
    findings.extend(listeners::inspect(cluster, snapshot, &diagnosis, timeout).await);
    let topics: Vec<&Topic> = snapshot.metadata.topics.iter().collect();
    match snapshot::min_isr(cluster, &topics, timeout).await {
        Ok(min_isr) => findings.extend(rules::topic_settings(snapshot, &min_isr)),
        Err(error) => findings.push(skipped("topic settings", &error)),
    }
    // Every group would wait for the timeout.
    if snapshot.unreachable.is_empty() {
        findings.extend(
            clients::groups(cluster, snapshot, &diagnosis, timeout)
                .await
                .unwrap_or_else(|e| vec![skipped("groups", &e)]),
        );
        let transactions = within(timeout, clients::transactions(cluster)).await;
        findings.extend(transactions.unwrap_or_else(|error| vec![skipped("transactions", &error)]));
    } else {
        findings.push(skipped("groups and transactions", &"a broker does not respond"));
    }
    findings.sort_by_key(|finding| finding.severity);
    findings
}

fn skipped(what: &str, reason: &dyn std::fmt::Display) -> Finding {
    checks::CHECK_SKIPPED.finding(what, format!("Could not check {what}: {reason}"))
}
