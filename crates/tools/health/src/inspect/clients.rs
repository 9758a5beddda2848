//! The checks of groups and transactions that need only the Kafka protocol.

use std::time::Duration;

use client::admin::{Wait, groups, transactions};
use client::lag::{self, Backlog};
use client::text::{count, plural, span};
use client::{ClientError, Cluster, now_ms};
use model::ErrorCode;

use crate::snapshot::{Snapshot, within};
use crate::{Diagnosis, Finding};
use crate::{checks, rules};

/// Time for the coordinator to abort an expired transaction, which Apache Kafka does only periodically.
const ABORT_GRACE_MS: i64 = 60_000;

pub(super) async fn groups(
    cluster: &Cluster,
    snapshot: &Snapshot,
    diagnosis: &Diagnosis,
    timeout: Duration,
) -> Result<Vec<Finding>, ClientError> {
    let listed = within(timeout, groups::list(cluster, &[])).await?;
    let names: Vec<&str> = listed.iter().map(|group| &*group.group_id).collect();
    let wait = Wait::AtMost(timeout);
    let lags = lag::backlogs(cluster, &names, wait).await;
    let mut findings = unmeasured(cluster, snapshot, &names, &lags, wait).await;
    // Without a group's history, old records prove neither that it is stuck nor that it is unused.
    for (group, lag) in
        listed.iter().zip(lags).filter(|(group, _)| !diagnosis.groups.contains(&*group.group_id))
    {
        let Some(lag) = lag.ok().filter(is_far_behind) else { continue };
        findings.push(match &*group.group_state {
            "Empty" => finding(checks::GROUP_ABANDONED, &group.group_id, &lag, " and has no members")
                .without_last_resort(),
            _ => finding(checks::GROUP_BEHIND, &group.group_id, &lag, ""),
        });
    }
    Ok(findings)
}

/// Reports the groups whose lag could not be measured: those with an offline partition, and the others as not checked.
async fn unmeasured(
    cluster: &Cluster,
    snapshot: &Snapshot,
    names: &[&str],
    lags: &[Result<Backlog, ClientError>],
    wait: Wait,
) -> Vec<Finding> {
    let (mut blocked, mut errors) = (Vec::new(), Vec::new());
    for (name, lag) in names.iter().zip(lags) {
        match lag {
            Ok(_) => {}
            Err(error) if error.code() == Some(ErrorCode::LeaderNotAvailable) => blocked.push(*name),
            Err(error) => errors.push(error),
        }
    }
    let committed = lag::commits(cluster, &blocked, wait).await;
    let offsets = blocked.iter().zip(&committed).flat_map(|(name, offsets)| {
        offsets.iter().flatten().map(|offset| (*name, &*offset.topic, offset.partition))
    });
    let skipped = errors.first().map(|error| {
        checks::CHECK_SKIPPED
            .finding("groups", format!("Could not check {}: {error}", plural(errors.len(), "group")))
    });
    rules::blocked_groups(snapshot, offsets).into_iter().chain(skipped).collect()
}

fn is_far_behind(lag: &Backlog) -> bool {
    lag.seconds() >= diagnosis::progress::FAR_BEHIND_MS.unsigned_abs() / 1_000
}

fn finding(check: &crate::Check, group: &str, lag: &Backlog, suffix: &str) -> Finding {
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
            let topic = state.topics.first().map_or("TOPIC", |topic| &*topic.topic);
            let finding = checks::TRANSACTION_HANGING.finding(format!("transactional id {id}"), message);
            findings.push(finding.with("ID", state.producer_id).with("TOPIC", topic));
        }
    }
    Ok(findings)
}
