//! The overview: the health findings, the groups that are furthest behind, totals and the largest topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::text::plural;
use health::{Area, Finding, Problem, Severity, Snapshot, checks};
use model::BrokerId;
use protocol::balancing::{NodeProgress, state};
use serde_json::{Value, json};

use super::log_dirs::{LogDir, log_dirs, sizes};
use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::finding::{problem_to_json, to_json};
use crate::lag::{GROUPS_AT_ONCE, Listed, committed, groups};
use crate::lag_ranking::{FAR_BEHIND_MINUTES, Ranking};
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

const ALL_IS_WELL: &str = "All is well.";
const LARGEST: usize = 5;
const FURTHEST_BEHIND: usize = 5;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let snapshot = Arc::new(Snapshot::collect(&user.cluster, &user.controllers, BROKER_TIMEOUT).await?);
    let (metadata, mut findings) = (&snapshot.metadata, health::evaluate(&snapshot));
    let mut missing = Missing::ignoring_denials();
    for (what, reason) in &snapshot.skipped {
        missing.add_detail(what, snapshot.denied.contains(what), reason);
    }
    for (id, error) in &snapshot.unreachable {
        missing.add(format!("broker {id}"), error);
    }
    let alive: Vec<BrokerId> = metadata.brokers.iter().map(|broker| broker.id).collect();
    let dirs = log_dirs(user, &alive, &mut missing).await;
    let topology = Topology::new(metadata.clone());
    let listed = groups(user, &alive, &mut missing).await;
    if findings.iter().any(|finding| finding.check == checks::PARTITIONS_OFFLINE.name) {
        findings.extend(blocked_groups(user, &snapshot, &topology, &listed, &mut missing).await);
    }
    let group_ids: BTreeSet<String> = listed.iter().map(|group| group.id.clone()).collect();
    let mut ranking = Box::pin(Ranking::measure(user, &topology, listed, &mut missing)).await;
    let (cluster, shared) = (Arc::clone(&user.cluster), Arc::clone(&snapshot));
    let diagnosis =
        crate::compute::drive(Box::pin(
            async move { health::diagnose(&cluster, &shared, BROKER_TIMEOUT).await },
        ))
        .await?;
    findings.extend(lag_findings(&ranking, &diagnosis));
    for group in &mut ranking.lagging {
        let is_about_it = |it: &&Finding| it.subject.strip_prefix("group ") == Some(&group.id);
        let has_finding =
            diagnosis.findings.iter().filter(is_about_it).any(|it| it.severity < Severity::Note);
        group.is_healthy = diagnosis.coordinators.contains(&group.coordinator) && !has_finding;
    }
    findings.extend(diagnosis.findings);
    findings.sort_by_key(|finding| finding.severity);
    let names: BTreeSet<&str> = metadata.topics.iter().map(|topic| &*topic.name).collect();
    let is_restricted = !snapshot.denied.is_empty();
    let modes: Vec<String> = snapshot.modes.iter().filter_map(describe_mode).collect();
    let sentence = match summary(&findings, &ranking, missing.is_empty()) {
        ALL_IS_WELL if !modes.is_empty() => "No problem found.",
        ALL_IS_WELL if is_restricted => "No problem found in your topics and groups.",
        sentence => sentence,
    };
    let body = json!({
        "sentence": modes.iter().fold(sentence.to_owned(), |all, mode| format!("{all} {mode}")),
        "is_restricted": is_restricted,
        "is_well": findings.iter().all(|it| it.severity == Severity::Note) && missing.is_empty() && modes.is_empty(),
        "findings": findings.iter().map(to_json).collect::<Value>(),
        "problems": health::by_cause(&snapshot, &findings).iter().map(|it| problem_json(it, &group_ids)).collect::<Value>(),
        "cluster_id": metadata.cluster_id.as_deref().unwrap_or_default(),
        "brokers": alive.iter().chain(&snapshot.fenced).collect::<BTreeSet<_>>().len(),
        "brokers_up": alive.iter().filter(|id| !missing.has_broker(**id)).count(),
        "topics": metadata.topics.iter().filter(|topic| !topic.is_internal).count(),
        "partitions": metadata.topics.iter().filter(|topic| !topic.is_internal).map(|topic| topic.partitions.len()).sum::<usize>(),
        "largest": largest(&names, &dirs),
        "lag": {
            "groups": ranking.groups,
            "measured": ranking.measured,
            "lagging": ranking.lagging.len(),
            "is_partial": ranking.is_partial(),
            "furthest_behind": ranking.lagging.iter().take(FURTHEST_BEHIND).collect::<Vec<_>>(),
        },
    });
    Ok(Page::new(body, user.ottla_command("doctor"), missing))
}

async fn blocked_groups(
    user: &User,
    snapshot: &Snapshot,
    topology: &Topology,
    listed: &[Listed],
    missing: &mut Missing,
) -> Option<Finding> {
    let offline = health::leaderless(snapshot);
    let mut blocked = Vec::new();
    for batch in listed.chunks(GROUPS_AT_ONCE) {
        let mut groups = committed(user, topology, batch.to_vec(), missing).await;
        groups.retain(|group| group.positions.iter().any(|it| offline.contains(&(&*it.topic, it.partition))));
        blocked.extend(groups.into_iter().map(|group| group.id));
    }
    health::blocked_groups(blocked.iter().map(String::as_str))
}

/// Reports the groups that are far behind and whose history is unknown: in one finding for those with members, and one for those without.
fn lag_findings(ranking: &Ranking, diagnosis: &health::Diagnosis) -> Vec<Finding> {
    let far_behind = ranking
        .lagging
        .iter()
        .filter(|group| group.is_far_behind && !diagnosis.coordinators.contains(&group.coordinator));
    let (empty, active): (Vec<_>, Vec<_>) = far_behind.partition(|group| group.state == "Empty");
    let at_least = if ranking.is_partial() { "at least " } else { "" };
    let mut findings = Vec::new();
    for (check, groups, suffix) in
        [(checks::GROUP_BEHIND, active, ""), (checks::GROUP_ABANDONED, empty, ", with no members")]
    {
        let [first, others @ ..] = &*groups else { continue };
        let subject = match others.len() {
            0 => format!("Group {} is", first.id),
            count => format!("Group {} and {at_least}{} are", first.id, plural(count, "other")),
        };
        let message = format!("{subject} over {FAR_BEHIND_MINUTES} minutes behind{suffix}");
        findings.push(check.finding("groups", message).with("GROUP", &first.id));
    }
    findings
}

fn summary(findings: &[Finding], ranking: &Ranking, is_complete: bool) -> &'static str {
    match findings.iter().map(|finding| finding.severity).min() {
        None if !is_complete => "No problem found, but some checks could not run.",
        None if ranking.is_partial() => "No problem found. Lag was checked in part.",
        None => ALL_IS_WELL,
        Some(Severity::Note) => "No problem found, but see the notes.",
        Some(worst) if findings.iter().all(|it| it.area == Area::Clients || it.severity != worst) => {
            "The cluster works, but applications need attention."
        }
        Some(Severity::Warning) => "The cluster works, with warnings.",
        Some(Severity::Degraded) => "The cluster works, with reduced redundancy.",
        Some(Severity::Critical) => "Part of the cluster does not work.",
    }
}

fn describe_mode(node: &NodeProgress) -> Option<String> {
    match &*node.state {
        state::MAINTENANCE => Some(format!("Broker {} is in maintenance.", node.node_id)),
        state::DECOMMISSIONING => Some(format!("Broker {} is being decommissioned.", node.node_id)),
        _ => None,
    }
}

/// A finding can outlast its group, which then has no page to link to.
fn problem_json(problem: &Problem, group_ids: &BTreeSet<String>) -> Value {
    let linked = |finding: &Finding| {
        let mut shown = to_json(finding);
        match finding.subject.strip_prefix("group ") {
            Some(id) if group_ids.contains(id) => shown["group"] = id.into(),
            Some(_) => shown["page"] = Value::Null,
            None => {}
        }
        shown
    };
    problem_to_json(problem, &linked)
}

/// Returns those of `topics` that use the most disk space, summed over all replicas.
fn largest(topics: &BTreeSet<&str>, dirs: &[LogDir]) -> Value {
    let mut bytes: BTreeMap<&str, i64> = BTreeMap::new();
    for ((topic, _), replicas) in sizes(dirs) {
        *bytes.entry(topic).or_default() += replicas.values().sum::<i64>();
    }
    let mut topics: Vec<(&str, i64)> =
        bytes.into_iter().filter(|(topic, bytes)| *bytes > 0 && topics.contains(topic)).collect();
    topics.sort_by_key(|(topic, bytes)| (-bytes, *topic));
    topics.into_iter().take(LARGEST).map(|(topic, bytes)| json!({ "topic": topic, "bytes": bytes })).collect()
}

#[cfg(test)]
mod tests {
    use super::super::log_dirs::Log;
    use super::*;
    use crate::lag_ranking::LaggingGroup;

    #[test]
    fn the_largest_topics_count_all_their_replicas() {
        let log = |topic: &str, bytes| Log { topic: topic.to_owned(), partition: 0, bytes, is_future: false };
        let dir = |broker, logs| LogDir { broker: BrokerId(broker), logs, ..LogDir::default() };
        let dirs = [
            dir(1, vec![log("a", 10), log("b", 15), log("gone", 99)]),
            dir(2, vec![log("a", 10), log("c", 0)]),
        ];
        assert_eq!(
            largest(&BTreeSet::from(["a", "b", "c"]), &dirs),
            json!([{ "topic": "a", "bytes": 20 }, { "topic": "b", "bytes": 15 }])
        );
    }

    #[test]
    fn lag_alone_is_a_warning_only_for_groups_without_history() {
        let mut lagging = vec![
            LaggingGroup::example("diagnosed", "Stable", true),
            LaggingGroup::example("slow", "Stable", true),
            LaggingGroup::example("late", "Stable", true),
            LaggingGroup::example("unused", "Empty", true),
            LaggingGroup::example("current", "Stable", false),
        ];
        let mut diagnosis = health::Diagnosis::default();
        lagging[0].coordinator = BrokerId(2);
        diagnosis.coordinators.insert(BrokerId(2));
        let findings = lag_findings(&Ranking { groups: 5, measured: 5, lagging }, &diagnosis);
        let found: Vec<_> = findings.iter().map(|it| (&*it.check, &*it.message)).collect();
        assert_eq!(
            found,
            [
                (checks::GROUP_BEHIND.name, "Group slow and 1 other are over 10 minutes behind"),
                (checks::GROUP_ABANDONED.name, "Group unused is over 10 minutes behind, with no members"),
            ]
        );
    }

    #[test]
    fn the_summary_follows_the_most_urgent_finding() {
        let ranking = |measured| Ranking { groups: 2, measured, lagging: Vec::new() };
        assert_ne!(summary(&[], &ranking(1), true), "All is well.");
        assert_eq!(summary(&[], &ranking(2), true), "All is well.");
        assert_ne!(summary(&[], &ranking(2), false), "All is well.");
        let findings =
            [checks::DISK_SPACE_LOW, checks::PARTITIONS_OFFLINE].map(|check| check.finding("", ""));
        assert_eq!(summary(&findings, &ranking(2), true), "Part of the cluster does not work.");
    }
}
