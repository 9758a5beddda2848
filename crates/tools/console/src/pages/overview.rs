//! The overview: the health findings, totals and the largest topics.

use std::collections::{BTreeMap, BTreeSet};

use health::{Area, Finding, Problem, Severity, Snapshot};
use model::BrokerId;
use serde_json::{Value, json};

use super::log_dirs::{LogDir, log_dirs, sizes};
use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::lag::{committed, groups};
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

const LARGEST: usize = 5;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let snapshot = Snapshot::collect(&user.cluster, &user.controllers, BROKER_TIMEOUT).await?;
    let (metadata, mut findings) = (&snapshot.metadata, health::evaluate(&snapshot));
    let mut missing = Missing::default();
    for (what, reason) in &snapshot.skipped {
        missing.add(what, reason);
    }
    for (id, error) in &snapshot.unreachable {
        missing.add(format!("broker {id}"), error);
    }
    let alive: Vec<BrokerId> = metadata.brokers.iter().map(|broker| broker.id).collect();
    let dirs = log_dirs(user, &alive, &mut missing).await;
    if findings.iter().any(|finding| finding.check == health::checks::PARTITIONS_OFFLINE.name) {
        findings.extend(blocked_groups(user, &snapshot, &mut missing).await);
        findings.sort_by_key(|finding| finding.severity);
    }
    let names: BTreeSet<&str> = metadata.topics.iter().map(|topic| &*topic.name).collect();
    let body = json!({
        "sentence": summary(&findings, missing.is_empty()),
        "is_well": findings.is_empty() && missing.is_empty(),
        "findings": findings.iter().map(to_json).collect::<Value>(),
        "problems": health::by_cause(&snapshot, &findings).iter().map(problem_json).collect::<Value>(),
        "cluster_id": metadata.cluster_id.as_deref().unwrap_or_default(),
        "brokers": alive.iter().chain(&snapshot.fenced).collect::<BTreeSet<_>>().len(),
        "brokers_up": alive.len(),
        "topics": metadata.topics.iter().filter(|topic| !topic.is_internal).count(),
        "partitions": metadata.topics.iter().filter(|topic| !topic.is_internal).map(|topic| topic.partitions.len()).sum::<usize>(),
        "largest": largest(&names, &dirs),
    });
    Ok(Page::new(body, user.ottla_command("doctor"), missing))
}

async fn blocked_groups(user: &User, snapshot: &Snapshot, missing: &mut Missing) -> Option<Finding> {
    let topology = Topology::new(snapshot.metadata.clone());
    let listed = groups(user, &topology.brokers, missing).await;
    let groups = committed(user, &topology, listed, missing).await;
    let offsets = groups.iter().flat_map(|group| {
        group.positions.iter().map(|position| (&*group.id, &*position.topic, position.partition))
    });
    health::blocked_groups(snapshot, offsets)
}

fn summary(findings: &[Finding], is_complete: bool) -> &'static str {
    match findings.iter().map(|finding| finding.severity).min() {
        None if is_complete => "All is well.",
        None => "No problem found, but some checks could not run.",
        Some(Severity::Warning) => "The cluster works, with warnings.",
        Some(Severity::Degraded) => "The cluster works, with reduced redundancy.",
        Some(Severity::Critical) => "Part of the cluster does not work.",
    }
}

fn level(severity: Severity) -> &'static str {
    if severity == Severity::Critical { "bad" } else { "warning" }
}

fn problem_json(problem: &Problem) -> Value {
    json!({
        "level": level(problem.severity()),
        "causes": problem.causes.iter().map(to_json).collect::<Value>(),
        "consequences": problem.consequences.iter().map(to_json).collect::<Value>(),
    })
}

fn to_json(finding: &Finding) -> Value {
    let level = level(finding.severity);
    let page = match finding.area {
        Area::Controllers => "/quorum",
        Area::Brokers | Area::Load => "/brokers",
        Area::Partitions => "/topics",
        Area::Disks => "/log-dirs",
        Area::Clients => "/groups",
    };
    json!({ "check": finding.check, "level": level, "what": finding.message, "remedy": finding.remedy, "page": page })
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
    use health::checks;

    use super::super::log_dirs::Log;
    use super::*;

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
    fn the_summary_follows_the_most_urgent_finding() {
        assert_eq!(summary(&[], true), "All is well.");
        assert_ne!(summary(&[], false), "All is well.");
        let findings =
            [checks::DISK_SPACE_LOW, checks::PARTITIONS_OFFLINE].map(|check| check.finding("", ""));
        assert_eq!(summary(&findings, true), "Part of the cluster does not work.");
    }
}
