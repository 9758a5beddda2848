//! Turns a [`Snapshot`] into findings. Pure.

mod causes;
mod leadership;
mod nodes;
mod partitions;
mod problem;
mod related;
#[cfg(test)]
mod tests;

pub use causes::{blocked_groups, by_cause, leaderless};
pub(crate) use leadership::uneven_leadership;
pub(crate) use partitions::topic_settings;
pub use partitions::{offline_partitions, under_replicated_partitions};
pub use problem::Problem;
pub use related::by_client;

use std::collections::HashSet;

use crate::checks;
use crate::snapshot::{Quorum, Snapshot};
use crate::{Check, Finding};

/// Returns the findings about controllers, brokers, partitions and disks, the most urgent first.
#[must_use]
pub fn evaluate(snapshot: &Snapshot) -> Vec<Finding> {
    let mut findings = nodes::controllers(snapshot);
    findings.extend(nodes::brokers(snapshot));
    findings.extend(nodes::modes(snapshot));
    findings.extend(partitions::availability(snapshot));
    findings.extend(partitions::racks(snapshot));
    findings.extend(nodes::disks(snapshot));
    findings.extend(nodes::clock_skew(snapshot));
    partitions::merge_out_of_sync_reasons(&mut findings);
    if matches!(snapshot.quorum, Quorum::Leaderless) {
        // The metadata may be outdated, so it proves nothing, and no controller could act on it.
        let destructive = [checks::BROKER_DOWN.name, checks::PARTITIONS_OFFLINE.name];
        for finding in findings.iter_mut().filter(|finding| destructive.contains(&&*finding.check)) {
            *finding = finding.clone().without_last_resort();
        }
    }
    let has = |check: &Check| findings.iter().any(|finding| finding.check == check.name);
    if has(checks::REPLICA_OFFLINE) && !has(checks::BROKER_DOWN) && !has(checks::LOG_DIR_OFFLINE) {
        // Such a replica may still have every record. Its own finding says whether an election can help.
        for finding in findings.iter_mut().filter(|finding| finding.check == checks::PARTITIONS_OFFLINE.name)
        {
            "Follow the remedies for the offline replicas.".clone_into(&mut finding.remedy);
        }
    }
    // Several brokers can report the same problem.
    let mut messages = HashSet::new();
    findings.retain(|finding| messages.insert(finding.message.clone()));
    findings.sort_by_key(|finding| finding.severity);
    findings
}
