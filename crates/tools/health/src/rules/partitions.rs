//! Rules about partitions and topic settings.

use std::collections::{BTreeMap, BTreeSet};

use client::text::plural;
use client::{Partition, Topic};
use model::BrokerId;

use crate::Finding;
use crate::checks;
use crate::snapshot::Snapshot;

const NAMES_MAX: usize = 5;
const SCHEMAS: &str = "_schemas";
const INTERNAL_TOPICS: [&str; 4] =
    ["__consumer_offsets", "__transaction_state", "__share_group_state", SCHEMAS];
const INTERNAL_REPLICAS: usize = 3;

/// Returns the names (`topic-0`) of the partitions without a leader.
#[must_use]
pub fn offline_partitions(snapshot: &Snapshot) -> Vec<String> {
    names(snapshot, |_, partition| partition.leader.is_none())
}

/// Returns the names of the partitions that have a leader and fewer in-sync replicas than their replication factor.
#[must_use]
pub fn under_replicated_partitions(snapshot: &Snapshot) -> Vec<String> {
    names(snapshot, |topic, partition| is_under_replicated(snapshot, topic, partition))
}

pub(super) fn is_under_replicated(snapshot: &Snapshot, topic: &Topic, partition: &Partition) -> bool {
    partition.leader.is_some() && snapshot.adding.is_under_replicated(&topic.name, partition)
}

/// Returns whether the partition has a leader that refuses writes with `acks=all`.
pub(super) fn refuses_writes(snapshot: &Snapshot, topic: &Topic, partition: &Partition) -> bool {
    let min_isr = snapshot.min_isr.get(&*topic.name).copied().unwrap_or_default();
    // A broker caps min.insync.replicas at the replication factor.
    let min_isr = min_isr.min(replication_factor(snapshot, topic, partition));
    partition.leader.is_some() && partition.isr.len() < min_isr
}

pub(super) fn availability(snapshot: &Snapshot) -> Vec<Finding> {
    let mut findings = Vec::new();
    let offline = offline_partitions(snapshot);
    if !offline.is_empty() {
        let message = format!("{} without a leader: {}", plural(offline.len(), "partition"), list(&offline));
        findings.push(checks::PARTITIONS_OFFLINE.finding("leaders", message));
    }
    findings.extend(snapshot.metadata.topics.iter().filter_map(|topic| under_min_isr(snapshot, topic)));
    let lacking = under_replicated_partitions(snapshot);
    if !lacking.is_empty() {
        let partitions = plural(lacking.len(), "partition");
        let message = format!("{partitions} with fewer replicas in sync than assigned: {}", list(&lacking));
        findings.push(checks::UNDER_REPLICATED.finding("replicas", message));
    }
    findings
}

/// Appends the brokers' reasons for their out-of-sync replicas to the finding about under-replicated partitions. Without that finding,
/// the reasons are outdated.
pub(super) fn merge_out_of_sync_reasons(findings: &mut Vec<Finding>) {
    let is_of_check = |finding: &Finding| finding.check == checks::UNDER_REPLICATED.name;
    let reasons: Vec<Finding> =
        findings.extract_if(.., |it| is_of_check(it) && it.subject.starts_with("broker ")).collect();
    let Some(finding) = findings.iter_mut().find(|it| is_of_check(it)) else { return };
    for reason in reasons.iter().take(NAMES_MAX) {
        finding.message += ". ";
        finding.message += &reason.message;
    }
}

fn under_min_isr(snapshot: &Snapshot, topic: &Topic) -> Option<Finding> {
    let min_isr = *snapshot.min_isr.get(&*topic.name)?;
    let refuses = |partition: &&Partition| refuses_writes(snapshot, topic, partition);
    let in_sync: Vec<usize> = topic.partitions.iter().filter(refuses).map(|p| p.isr.len()).collect();
    let fewest = (*in_sync.iter().min()?).max(1);
    let message = format!(
        "Topic {} refuses writes with acks=all: {} below min.insync.replicas={min_isr}",
        topic.name,
        plural(in_sync.len(), "partition")
    );
    Some(
        checks::UNDER_MIN_ISR.finding(&*topic.name, message).with("COUNT", fewest).with("TOPIC", &topic.name),
    )
}

/// Finds partitions that use fewer racks than they could.
pub(super) fn racks(snapshot: &Snapshot) -> Option<Finding> {
    let brokers = snapshot.metadata.brokers.iter();
    let rack_of: BTreeMap<BrokerId, &str> =
        brokers.filter_map(|b| Some((b.id, b.rack.as_deref()?))).collect();
    let rack_count = rack_of.values().collect::<BTreeSet<_>>().len();
    let crowded = names(snapshot, |topic, partition| {
        let used: Option<BTreeSet<_>> = partition.replicas.iter().map(|id| rack_of.get(id)).collect();
        used.is_some_and(|used| used.len() < replication_factor(snapshot, topic, partition).min(rack_count))
    });
    let message = format!(
        "{} with several replicas in one rack: {}",
        plural(crowded.len(), "partition"),
        list(&crowded)
    );
    (!crowded.is_empty()).then(|| checks::RACK_VIOLATION.finding("racks", message))
}

/// Finds topics that the restart of one broker would make unavailable. `min_isr` covers all topics.
pub(crate) fn topic_settings(snapshot: &Snapshot, min_isr: &BTreeMap<String, usize>) -> Vec<Finding> {
    let brokers = &snapshot.metadata.brokers;
    let wanted = INTERNAL_REPLICAS.min(brokers.len());
    let mut findings = Vec::new();
    for topic in &snapshot.metadata.topics {
        let name = &*topic.name;
        let Some(replicas) = topic.partitions.iter().map(|p| p.replicas.len()).min() else { continue };
        let min_isr = min_isr.get(name).copied().unwrap_or(1);
        if INTERNAL_TOPICS.contains(&name) && replicas < wanted {
            let users = if name == SCHEMAS { "the schema registry" } else { "groups or transactions" };
            let message = format!(
                "Topic {name} has {} in a cluster of {} brokers: a failure can stop {users}",
                plural(replicas, "replica"),
                brokers.len()
            );
            let finding = checks::INTERNAL_TOPIC_REPLICAS.finding(name, message);
            findings.push(finding.with("FACTOR", wanted).with("TOPIC", name));
        } else if replicas < min_isr.min(brokers.len()) {
            let message = format!(
                "Topic {name} has {}, fewer than min.insync.replicas={min_isr}: it acknowledges records that fewer brokers have",
                plural(replicas, "replica")
            );
            let factor = (min_isr + 1).min(brokers.len());
            findings.push(
                checks::TOO_FEW_REPLICAS.finding(name, message).with("FACTOR", factor).with("TOPIC", name),
            );
        } else if replicas > 1 && min_isr >= replicas {
            let message = format!(
                "Topic {name} has {replicas} replicas and min.insync.replicas={min_isr}: restarting one broker stops its producers"
            );
            let mut finding = checks::MIN_ISR_TOO_HIGH.finding(name, message);
            if min_isr >= brokers.len() {
                finding =
                    finding.with_remedy("Run `ottla config set topic:TOPIC min.insync.replicas=COUNT`.");
            }
            findings
                .push(finding.with("COUNT", replicas - 1).with("FACTOR", min_isr + 1).with("TOPIC", name));
        }
    }
    findings
}

/// Returns the number of replicas, without those that a reassignment is still adding.
fn replication_factor(snapshot: &Snapshot, topic: &Topic, partition: &Partition) -> usize {
    snapshot.adding.replication_factor(&topic.name, partition.index, partition.replicas.len())
}

fn names(snapshot: &Snapshot, matches: impl Fn(&Topic, &Partition) -> bool) -> Vec<String> {
    let mut names = Vec::new();
    for topic in &snapshot.metadata.topics {
        let partitions = topic.partitions.iter().filter(|partition| matches(topic, partition));
        names.extend(partitions.map(|partition| format!("{}-{}", topic.name, partition.index)));
    }
    names
}

pub(super) fn list(names: &[String]) -> String {
    let first = names.iter().take(NAMES_MAX).map(String::as_str).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(NAMES_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
