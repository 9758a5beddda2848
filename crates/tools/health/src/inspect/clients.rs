//! Checks of consumer groups and transactions.

use std::sync::Arc;
use std::time::Duration;

use client::admin::{groups, transactions};
use client::lag::{self, GroupLag};
use client::text::{count, span};
use client::{ClientError, Cluster, now_ms};
use futures_util::future::join_all;

use crate::checks;
use crate::finding::Finding;
use crate::snapshot::within;

const LAG_MAX_S: u64 = 600;
/// How long a lagging group is watched for a commit: longer than the default `auto.commit.interval.ms`.
const PROGRESS_WINDOW: Duration = Duration::from_secs(6);
/// Groups and transactions beyond this number are not checked; each costs several requests.
const CHECKED_MAX: usize = 200;
const GROUPS_AT_ONCE: usize = 8;
/// Time for the coordinator to abort an expired transaction, which Apache Kafka does only periodically.
const ABORT_GRACE_MS: i64 = 60_000;

pub(super) async fn groups(cluster: &Arc<Cluster>, timeout: Duration) -> Result<Vec<Finding>, ClientError> {
    let mut listed = within(timeout, groups::list(cluster, &[])).await?;
    listed.retain(|group| !group.group_type.eq_ignore_ascii_case("share"));
    let mut findings = Vec::new();
    if listed.len() > CHECKED_MAX {
        let message = format!("Checked only {CHECKED_MAX} of {} groups", listed.len());
        let remedy = "Run `ottla group lag` to see all groups.".to_owned();
        findings.push(Finding { remedy, ..checks::CHECK_SKIPPED.finding("groups", message) });
        listed.truncate(CHECKED_MAX);
    }
    let names: Vec<&str> = listed.iter().map(|group| &*group.group_id).collect();
    let mut active = Vec::new();
    for (group, lag) in listed.iter().zip(measure(cluster, &names, timeout).await) {
        let Some(lag) = lag.filter(is_far_behind) else { continue };
        if &*group.group_state == "Empty" {
            findings.push(finding(checks::GROUP_ABANDONED, &group.group_id, &lag, " and has no members"));
        } else {
            active.push((&*group.group_id, lag));
        }
    }
    if active.is_empty() {
        return Ok(findings);
    }
    // Old timestamps alone prove nothing: the group may be replaying history at full speed.
    tokio::time::sleep(PROGRESS_WINDOW).await;
    let names: Vec<&str> = active.iter().map(|(name, _)| *name).collect();
    for ((name, before), after) in active.iter().zip(measure(cluster, &names, timeout).await) {
        let Some(after) = after.filter(is_far_behind) else { continue };
        let committed = |lag: &GroupLag| lag.partitions.iter().map(|p| p.committed).collect::<Vec<_>>();
        findings.push(if committed(before) == committed(&after) {
            finding(checks::GROUP_STALLED, name, &after, " and commits nothing")
        } else {
            finding(checks::GROUP_BEHIND, name, &after, "")
        });
    }
    Ok(findings)
}

async fn measure(cluster: &Arc<Cluster>, groups: &[&str], timeout: Duration) -> Vec<Option<GroupLag>> {
    let mut lags = Vec::new();
    for chunk in groups.chunks(GROUPS_AT_ONCE) {
        let measured =
            join_all(chunk.iter().map(|group| within(timeout, lag::measure(cluster, group)))).await;
        lags.extend(measured.into_iter().map(Result::ok));
    }
    lags
}

fn is_far_behind(lag: &GroupLag) -> bool {
    lag.seconds() >= LAG_MAX_S
}

fn finding(check: &crate::finding::Check, group: &str, lag: &GroupLag, suffix: &str) -> Finding {
    let records = lag.records().unsigned_abs();
    let noun = if records == 1 { "record" } else { "records" };
    let message =
        format!("Group {group} is {} {noun} and {} behind{suffix}", count(records), span(lag.seconds()));
    check.finding(format!("group {group}"), message).with("GROUP", group)
}

pub(super) async fn transactions(cluster: &Cluster) -> Result<Vec<Finding>, ClientError> {
    let listed = transactions::list(cluster).await?;
    let open = listed.iter().filter(|(_, state)| state.transaction_state == *"Ongoing");
    let ids: Vec<&str> = open.map(|(_, state)| &*state.transactional_id).take(CHECKED_MAX).collect();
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
