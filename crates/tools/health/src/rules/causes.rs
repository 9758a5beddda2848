//! Groups findings under their root cause. Pure.
//!
//! A finding counts as a consequence only if the snapshot links all of it to a failed broker. Otherwise it stands alone, so that a
//! second, independent fault is never presented as the result of the first.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use client::text::plural;
use client::{Partition, Topic};
use model::BrokerId;

use super::partitions::{is_under_replicated, list, refuses_writes};
use super::problem::Problem;
use super::related::by_client;
use crate::checks;
use crate::snapshot::Snapshot;
use crate::{Check, Finding};

/// The checks that mean that a broker cannot serve or replicate some of its partitions.
const BROKER_FAILURES: [&Check; 6] = [
    checks::BROKER_DOWN,
    checks::BROKER_UNREACHABLE,
    checks::WRONG_ADDRESS,
    checks::LOG_DIR_OFFLINE,
    checks::DISK_FULL,
    checks::DISK_STALLED,
];
/// The checks that fail while an internal topic is unavailable, with that topic.
const NEEDED_TOPICS: [(&Check, &str); 4] = [
    (checks::GROUP_STALLED, "__consumer_offsets"),
    (checks::GROUP_BEHIND, "__consumer_offsets"),
    (checks::TRANSACTION_HANGING, "__transaction_state"),
    (checks::SCHEMAS_UNREADABLE, "_schemas"),
];
/// The subject of the finding from [`blocked_groups`].
const BLOCKED_GROUPS: &str = "groups";

/// Arranges `findings`, which were made from `snapshot`, into problems, the most urgent first. Each finding appears exactly once, and
/// findings keep their order within a problem.
#[must_use]
pub fn by_cause(snapshot: &Snapshot, findings: &[Finding]) -> Vec<Problem> {
    let failures = Failures::new(snapshot, findings);
    let blamed: Vec<BTreeSet<BrokerId>> =
        findings.iter().map(|finding| failures.behind(finding).unwrap_or_default()).collect();
    // Brokers that share a consequence get the same label.
    let mut labels: BTreeMap<BrokerId, BrokerId> = failures.brokers.iter().map(|id| (*id, *id)).collect();
    for brokers in &blamed {
        let merged: BTreeSet<BrokerId> = brokers.iter().filter_map(|id| labels.get(id).copied()).collect();
        if let Some(first) = merged.first().filter(|_| merged.len() > 1) {
            labels.values_mut().filter(|label| merged.contains(*label)).for_each(|label| *label = *first);
        }
    }
    let mut of_brokers: BTreeMap<BrokerId, Problem> = BTreeMap::new();
    let mut alone = Vec::new();
    for (finding, brokers) in findings.iter().zip(&blamed) {
        let label = |id: &BrokerId| labels.get(id).copied();
        if let Some(label) = failed_broker(finding).as_ref().and_then(label) {
            of_brokers.entry(label).or_default().causes.push(finding.clone());
        } else if let Some(label) = brokers.first().and_then(label) {
            of_brokers.entry(label).or_default().consequences.push(finding.clone());
        } else {
            alone.push(finding.clone());
        }
    }
    let mut problems: Vec<Problem> = of_brokers.into_values().chain(by_client(alone)).collect();
    problems.sort_by_cached_key(Problem::severity);
    problems
}

/// Returns the topic and index of each partition without a leader.
#[must_use]
pub fn leaderless(snapshot: &Snapshot) -> HashSet<(&str, i32)> {
    partitions(&snapshot.metadata.topics)
        .filter(|(_, partition)| partition.leader.is_none())
        .map(|(topic, partition)| (&*topic.name, partition.index))
        .collect()
}

/// Reports the groups that have a committed offset in a [`leaderless`] partition.
#[must_use]
pub fn blocked_groups<'a>(groups: impl IntoIterator<Item = &'a str>) -> Option<Finding> {
    let groups: BTreeSet<&str> = groups.into_iter().collect();
    let groups: Vec<String> = groups.into_iter().map(str::to_owned).collect();
    let message =
        format!("{} cannot read the offline partitions: {}", plural(groups.len(), "group"), list(&groups));
    let remedy = "Consumers resume by themselves when the partitions have a leader.".to_owned();
    (!groups.is_empty()).then(|| Finding { remedy, ..checks::GROUP_STALLED.finding(BLOCKED_GROUPS, message) })
}

struct Failures<'a> {
    snapshot: &'a Snapshot,
    topics: HashMap<&'a str, &'a Topic>,
    /// The brokers that have one of the [`BROKER_FAILURES`].
    brokers: BTreeSet<BrokerId>,
    /// The subset of `brokers` that are down or unreachable.
    stopped: BTreeSet<BrokerId>,
}

impl<'a> Failures<'a> {
    fn new(snapshot: &'a Snapshot, findings: &[Finding]) -> Self {
        let is_stopped = |f: &&Finding| is(f, checks::BROKER_DOWN) || is(f, checks::BROKER_UNREACHABLE);
        Self {
            snapshot,
            topics: snapshot.metadata.topics.iter().map(|topic| (&*topic.name, topic)).collect(),
            brokers: findings.iter().filter_map(failed_broker).collect(),
            stopped: findings.iter().filter(is_stopped).filter_map(failed_broker).collect(),
        }
    }

    /// Returns the failed brokers that explain `finding`. The result is empty or `None` if they do not.
    fn behind(&self, finding: &Finding) -> Option<BTreeSet<BrokerId>> {
        let snapshot = self.snapshot;
        let all = || partitions(&snapshot.metadata.topics);
        let of_topic = |name: &str| partitions(self.topics.get(name).copied());
        let is_blocked = is(finding, checks::GROUP_STALLED) && finding.subject == BLOCKED_GROUPS;
        if is(finding, checks::PARTITIONS_OFFLINE) || is_blocked {
            self.behind_partitions(all().filter(|(_, partition)| partition.leader.is_none()))
        } else if is(finding, checks::UNDER_REPLICATED) {
            self.behind_partitions(all().filter(|(t, p)| is_under_replicated(snapshot, t, p)))
        } else if is(finding, checks::UNDER_MIN_ISR) {
            self.behind_partitions(of_topic(&finding.subject).filter(|(t, p)| refuses_writes(snapshot, t, p)))
        } else if is(finding, checks::CONTROLLER_DOWN) {
            let id = leading_id(&finding.message, "Controller ")?;
            self.stopped.contains(&id).then(|| BTreeSet::from([id]))
        } else if is(finding, checks::BROKER_CUT_OFF) {
            let (_, leader) = finding.message.split_once(" cannot reach ")?;
            let id = leading_id(leader.split(',').next()?, "broker ")?;
            self.stopped.contains(&id).then(|| BTreeSet::from([id]))
        } else if is(finding, checks::NO_ACTIVE_CONTROLLER) {
            // Without a leader the voters cannot be listed. Where brokers are the voters, it takes half of them to lose the quorum.
            let running =
                snapshot.metadata.brokers.iter().filter(|broker| !self.stopped.contains(&broker.id));
            (self.stopped.len() >= running.count()).then(|| self.stopped.clone())
        } else if is(finding, checks::CHECK_SKIPPED) && finding.message.contains("does not respond") {
            Some(snapshot.unreachable.keys().copied().filter(|id| self.stopped.contains(id)).collect())
        } else {
            let (_, topic) = NEEDED_TOPICS.iter().find(|(check, _)| is(finding, check))?;
            self.behind_partitions(
                of_topic(topic).filter(|(t, p)| p.leader.is_none() || refuses_writes(snapshot, t, p)),
            )
        }
    }

    /// Returns the failed brokers that the partitions lack, or `None` if one of the partitions lacks none.
    fn behind_partitions(
        &self,
        partitions: impl Iterator<Item = (&'a Topic, &'a Partition)>,
    ) -> Option<BTreeSet<BrokerId>> {
        let mut blamed = BTreeSet::new();
        for (_, partition) in partitions {
            // The ISR of an offline partition can still name its last leader.
            let is_lacking = |id: &&BrokerId| partition.leader.is_none() || !partition.isr.contains(id);
            let lacking = partition.replicas.iter().filter(is_lacking);
            let mut failed = lacking.filter(|id| self.brokers.contains(id)).peekable();
            failed.peek()?;
            blamed.extend(failed.copied());
        }
        Some(blamed)
    }
}

fn partitions<'a>(
    topics: impl IntoIterator<Item = &'a Topic>,
) -> impl Iterator<Item = (&'a Topic, &'a Partition)> {
    topics.into_iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)))
}

fn is(finding: &Finding, check: &Check) -> bool {
    finding.check == check.name
}

fn failed_broker(finding: &Finding) -> Option<BrokerId> {
    leading_id(&finding.subject, "broker ").filter(|_| BROKER_FAILURES.iter().any(|check| is(finding, check)))
}

/// Parses the node id that follows `prefix` at the start of `text`.
fn leading_id(text: &str, prefix: &str) -> Option<BrokerId> {
    text.strip_prefix(prefix)?.split(' ').next()?.parse().ok().map(BrokerId)
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_quorum::{ReplicaState, ResponsePartitionData};

    use super::super::evaluate;
    use super::super::tests::cluster;
    use super::*;
    use crate::Severity;
    use crate::snapshot::Quorum;

    /// Returns one line per finding, with consequences indented, and without the lists of names.
    fn outline(snapshot: &Snapshot, more: impl IntoIterator<Item = Finding>) -> Vec<String> {
        let findings: Vec<Finding> = evaluate(snapshot).into_iter().chain(more).collect();
        let head = |finding: &Finding| finding.message.split(':').next().unwrap().to_owned();
        let mut lines = Vec::new();
        for problem in by_cause(snapshot, &findings) {
            lines.push(problem.causes.iter().map(head).collect::<Vec<_>>().join(" + "));
            lines.extend(problem.consequences.iter().map(|finding| format!("  {}", head(finding))));
        }
        lines
    }

    #[test]
    fn a_broker_that_is_down_comes_before_its_more_urgent_consequences() {
        let mut snapshot = cluster(&["a", "a"], &[(&[1, 2, 3], &[1, 2]), (&[3], &[]), (&[1, 3], &[1])]);
        snapshot.min_isr.insert("orders".to_owned(), 2);
        let voter = |replica_id, last_fetch_timestamp| ReplicaState {
            replica_id,
            log_end_offset: 0,
            last_fetch_timestamp,
            ..ReplicaState::default()
        };
        snapshot.quorum = Quorum::Active(ResponsePartitionData {
            leader_id: 1,
            current_voters: vec![voter(1, 60_000), voter(3, 0), voter(30, 0)],
            ..ResponsePartitionData::default()
        });
        let blocked = blocked_groups(["billing"]);
        let stalled = checks::GROUP_STALLED.finding("group audit", "Group audit commits nothing");
        assert_eq!(
            outline(&snapshot, blocked.into_iter().chain([stalled])),
            [
                "Broker 3 is down",
                "  1 partition without a leader",
                "  Topic orders refuses writes with acks=all",
                "  Controller 3 does not respond to the active controller",
                "  2 partitions with fewer replicas in sync than assigned",
                "  1 group cannot read the offline partitions",
                "Controller 30 does not respond to the active controller",
                "Group audit commits nothing",
            ]
        );
        assert_eq!(by_cause(&snapshot, &evaluate(&snapshot))[0].severity(), Severity::Critical);
        assert!(
            leaderless(&snapshot).contains(&("orders", 1)) && !leaderless(&snapshot).contains(&("orders", 0))
        );
        assert_eq!(blocked_groups([]), None);
    }

    #[test]
    fn only_brokers_that_share_a_consequence_share_a_problem() {
        let mut snapshot = cluster(&["a"], &[(&[1, 3], &[1]), (&[1, 4], &[1])]);
        snapshot.fenced.push(BrokerId(2));
        assert_eq!(
            outline(&snapshot, None),
            [
                "Broker 2 is down",
                "Broker 3 is down + Broker 4 is down",
                "  2 partitions with fewer replicas in sync than assigned",
            ]
        );
    }

    #[test]
    fn a_finding_that_a_failure_explains_only_in_part_stands_alone() {
        let snapshot = cluster(&["a", "a"], &[(&[1, 3], &[1]), (&[1, 2], &[1])]);
        let expected = ["Broker 3 is down", "2 partitions with fewer replicas in sync than assigned"];
        assert_eq!(outline(&snapshot, None), expected);
        let full = checks::DISK_FULL.finding("broker 2", "Disk 2 is full");
        assert_eq!(outline(&snapshot, [full])[0], "Broker 3 is down + Disk 2 is full");
    }

    #[test]
    fn a_lost_quorum_is_a_consequence_only_if_half_of_the_brokers_have_stopped() {
        let mut snapshot = cluster(&["a", "a", "a"], &[]);
        snapshot.quorum = Quorum::Leaderless;
        snapshot.unreachable.insert(BrokerId(3), "refused".to_owned());
        assert_eq!(outline(&snapshot, None), ["Broker 3 does not respond", "There is no active controller"]);
        snapshot.unreachable.insert(BrokerId(2), "refused".to_owned());
        assert_eq!(
            outline(&snapshot, None),
            ["Broker 2 does not respond + Broker 3 does not respond", "  There is no active controller"]
        );
    }

    #[test]
    fn groups_stall_because_of_a_broker_if_their_offsets_topic_is_offline() {
        let mut snapshot = cluster(&["a"], &[(&[2], &[])]);
        snapshot.metadata.topics[0].name = "__consumer_offsets".into();
        let stalled = checks::GROUP_STALLED.finding("group audit", "Group audit commits nothing");
        assert_eq!(
            outline(&snapshot, [stalled]),
            ["Broker 2 is down", "  1 partition without a leader", "  Group audit commits nothing"]
        );
    }
}
