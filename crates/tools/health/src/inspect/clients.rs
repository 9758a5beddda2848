//! The checks of groups and transactions that need only the Kafka protocol.

use std::time::Duration;

use client::admin::{Wait, groups, transactions};
use client::lag::{self, Backlog};
use client::text::{count, plural, span};
use client::{ClientError, Cluster, now_ms};
use model::{ErrorCode, shell};

use crate::snapshot::{Snapshot, within};
use crate::{Diagnosis, Finding};
use crate::{checks, rules};

/// The groups whose offsets are in memory together.
const GROUPS_AT_ONCE: usize = 1_000;
/// Time for the coordinator to abort an expired transaction, which Apache Kafka does only periodically.
const ABORT_GRACE_MS: i64 = 60_000;

pub(super) async fn groups(
    cluster: &Cluster,
    snapshot: &Snapshot,
    diagnosis: &Diagnosis,
    timeout: Duration,
) -> Result<Vec<Finding>, ClientError> {
    let listed = within(timeout, groups::list(cluster, &[])).await?;
    let wait = Wait::AtMost(timeout);
    let offline = rules::leaderless(snapshot);
    let mut findings = Vec::new();
    let mut blocked = Vec::new();
    let mut errors = Vec::new();
    for batch in listed.chunks(GROUPS_AT_ONCE) {
        let names: Vec<&str> = batch.iter().map(|group| &*group.group_id).collect();
        if !offline.is_empty() {
            for (name, commits) in names.iter().zip(lag::commits(cluster, &names, wait).await) {
                let is_blocked =
                    commits.iter().flatten().any(|it| offline.contains(&(&*it.topic, it.partition)));
                blocked.extend(is_blocked.then_some(*name));
            }
        }
        // Apache Kafka's coordinators do not judge their groups.
        if diagnosis.coordinators.is_empty() {
            for (group, lag) in batch.iter().zip(lag::backlogs(cluster, &names, wait).await) {
                match lag {
                    Ok(lag) if is_far_behind(&lag) => {
                        findings.push(finding(&group.group_id, group.group_state == *"Empty", &lag));
                    }
                    Err(error) if error.code() != Some(ErrorCode::LeaderNotAvailable) => errors.push(error),
                    _ => {}
                }
            }
        }
    }
    findings.extend(rules::blocked_groups(blocked));
    findings.extend(errors.first().map(|error| {
        checks::CHECK_SKIPPED
            .finding("groups", format!("Could not check {}: {error}", plural(errors.len(), "group")))
    }));
    Ok(findings)
}

fn is_far_behind(lag: &Backlog) -> bool {
    lag.seconds() >= diagnosis::progress::FAR_BEHIND_MS.unsigned_abs() / 1_000
}

/// Without a group's history, old records prove neither that it is stuck nor that it is unused.
fn finding(group: &str, is_empty: bool, lag: &Backlog) -> Finding {
    let (check, suffix) =
        if is_empty { (checks::GROUP_ABANDONED, " and has no members") } else { (checks::GROUP_BEHIND, "") };
    let records = lag.records().unsigned_abs();
    let noun = if records == 1 { "record" } else { "records" };
    let message =
        format!("Group {group} is {} {noun} and {} behind{suffix}", count(records), span(lag.seconds()));
    check.finding(format!("group {group}"), message).with("GROUP", group)
}

pub(super) async fn transactions(cluster: &Cluster) -> Result<Vec<Finding>, ClientError> {
    let listed = transactions::list(cluster).await?;
    let open = listed.iter().filter(|(_, state)| state.transaction_state == *"Ongoing");
    let ids: Vec<&str> = open.map(|(_, state)| &*state.transactional_id).collect();
    let mut findings = Vec::new();
    for (id, state) in transactions::describe(cluster, &ids).await {
        let Ok(state) = state else { continue };
        let age_ms = now_ms().saturating_sub(state.transaction_start_time_ms);
        if state.transaction_start_time_ms > 0
            && age_ms > i64::from(state.transaction_timeout_ms) + ABORT_GRACE_MS
        {
            let age = span(age_ms.unsigned_abs() / 1_000);
            let message = format!("Transaction {id} has been open for {age}, longer than its timeout");
            let terminate = shell::with_operand("ottla txn terminate", &id, "");
            let remedy = format!(
                "Its coordinator should have aborted it. `{terminate}` does so, which discards its records and fences its producer."
            );
            findings.push(
                checks::TRANSACTION_HANGING
                    .finding(format!("transactional id {id}"), message)
                    .with_remedy(remedy),
            );
        }
    }
    Ok(findings)
}
