//! Joins the brokers' evidence into findings that name the cause, the client and the remedy. The rules are pure.
//!
//! None of these findings counts in `ottla cluster health`: an application must not be able to block a rolling restart.

mod error_remedies;
mod facts;
mod groups;
mod members;
#[cfg(test)]
mod replay;
mod resources;
mod standstill;
mod stops;
#[cfg(test)]
mod tests;
mod transactions;
mod troubles;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::Duration;

use client::Cluster;
use client::text::plural;
use diagnosis::clients::{Client, Reason};
use diagnosis::progress::Group;
use model::BrokerId;

use crate::evidence::Brokers;
use crate::snapshot::Snapshot;
use crate::{Finding, checks};
use facts::Facts;
use members::Members;

/// Findings of one check and severity beyond this number are only counted.
const FINDINGS_MAX: usize = 30;

#[derive(Debug, Default)]
pub struct Diagnosis {
    pub findings: Vec<Finding>,
    /// The coordinators that judge their groups from a history. The groups of the others can be judged only by their current lag.
    pub coordinators: HashSet<BrokerId>,
    /// The brokers that have reported their certificates.
    pub(crate) certified: HashSet<BrokerId>,
}

/// Diagnoses the cluster's applications. `timeout` limits each request.
pub async fn diagnose(cluster: &Cluster, snapshot: &Snapshot, timeout: Duration) -> Diagnosis {
    let ids: Vec<BrokerId> = snapshot
        .metadata
        .brokers
        .iter()
        .map(|it| it.id)
        .filter(|id| !snapshot.unreachable.contains_key(id))
        .collect();
    let brokers = Brokers { cluster, ids: &ids, timeout };
    let (clients, mut groups, resources) = tokio::join!(
        brokers.clients(None),
        brokers.groups(&[]),
        brokers.read(diagnosis::resources::SECTION, &[])
    );
    let failed = clients.errors.iter().chain(&groups.errors).chain(&resources.errors).next();
    let skipped = failed.map(|(id, error)| {
        checks::CHECK_SKIPPED
            .finding("clients", format!("Could not check the clients of broker {id}: {error}"))
    });
    let unfollowed = (groups.unfollowed > 0).then(|| {
        let message = format!(
            "Could not check the progress of {}: their history does not fit the memory budget",
            plural(groups.unfollowed, "group")
        );
        checks::CHECK_SKIPPED.finding("groups", message).with_remedy("Raise ottla.memory.budget.bytes.")
    });
    let merged = clients.merged();
    let unlisted = unlisted_unstable_groups(&merged, &groups.groups);
    if !unlisted.is_empty() {
        groups.groups.extend(brokers.groups(&unlisted).await.groups);
    }
    let facts = Facts {
        transactions: transactions::blocking(brokers, &groups.groups).await,
        has_all_clients: clients.of_brokers.len() == snapshot.metadata.brokers.len(),
        clients: merged,
        clients_of_brokers: clients.of_brokers,
        groups: groups.groups,
        read_topics: groups.read_topics,
        resources: resources.of_brokers,
        topics: snapshot.metadata.topics.iter().map(|topic| topic.name.to_string()).collect(),
        brokers_of_topics: brokers_of_topics(snapshot),
        time_s: snapshot.time_ms / 1_000,
    };
    Diagnosis {
        findings: limited(evaluate(&facts), groups.is_cut)
            .into_iter()
            .chain(skipped)
            .chain(unfollowed)
            .collect(),
        certified: facts
            .resources
            .iter()
            .filter(|(_, it)| !it.certificates.is_empty())
            .map(|(id, _)| *id)
            .collect(),
        coordinators: groups.coordinators,
    }
}

/// Returns the doctor's findings about `groups`, by group id, the most urgent first. A group that has any also gets the troubles of its
/// members. `brokers` must be all of the cluster's.
pub async fn diagnose_groups(brokers: Brokers<'_>, groups: Vec<Group>) -> HashMap<String, Vec<Finding>> {
    let (clients, transactions) =
        tokio::join!(brokers.clients(None), transactions::blocking(brokers, &groups));
    let facts = Facts {
        transactions,
        has_all_clients: clients.of_brokers.len() == brokers.ids.len(),
        clients: clients.merged(),
        groups,
        time_s: client::now_ms() / 1_000,
        ..Facts::default()
    };
    let findings = evaluate(&facts);
    let ids = findings.iter().filter_map(|it| it.subject.strip_prefix("group "));
    let mut by_group: HashMap<String, Vec<Finding>> = ids.map(|id| (id.to_owned(), Vec::new())).collect();
    for finding in &findings {
        let ids: BTreeSet<&str> =
            finding.groups.iter().map(String::as_str).chain(finding.subject.strip_prefix("group ")).collect();
        for id in ids {
            if let Some(own) = by_group.get_mut(id) {
                own.push(finding.clone());
            }
        }
    }
    by_group
}

/// Returns groups whose members keep leaving, and that a listing has omitted, as it does when they have no member at the moment.
fn unlisted_unstable_groups<'a>(clients: &'a [Client], listed: &[Group]) -> Vec<&'a str> {
    let troubles = clients.iter().flat_map(|client| &client.troubles);
    let unstable =
        troubles.filter(|it| it.reason == Reason::LeftGroup && it.count >= troubles::DEPARTURES_MIN);
    let mut ids: BTreeSet<&str> = unstable.map(|it| it.resource.parts().1).collect();
    listed.iter().for_each(|group| _ = ids.remove(&*group.id));
    ids.into_iter().take(FINDINGS_MAX).collect()
}

fn brokers_of_topics(snapshot: &Snapshot) -> HashMap<String, HashSet<BrokerId>> {
    let mut brokers = HashMap::new();
    for topic in &snapshot.metadata.topics {
        let replicas = topic.partitions.iter().flat_map(|it| &it.replicas);
        brokers.insert(topic.name.to_string(), replicas.copied().collect());
    }
    brokers
}

/// Returns the findings, the most urgent first.
fn evaluate(facts: &Facts) -> Vec<Finding> {
    let members = Members::new(facts);
    let mut findings =
        [groups::evaluate(facts, &members), troubles::evaluate(facts, &members), resources::evaluate(facts)]
            .concat();
    findings.sort_by_key(|finding| finding.severity);
    findings
}

/// Keeps the first findings of each check and severity, and counts the others. `is_cut` says that not all groups were read.
fn limited(mut findings: Vec<Finding>, is_cut: bool) -> Vec<Finding> {
    let mut counts = BTreeMap::<_, usize>::new();
    findings.retain(|finding| {
        let count = counts.entry((finding.check.clone(), finding.severity)).or_default();
        *count += 1;
        *count <= FINDINGS_MAX
    });
    let at_least = if is_cut { "at least " } else { "" };
    for finding in findings.iter_mut().rev() {
        if let Some(count) =
            counts.remove(&(finding.check.clone(), finding.severity)).filter(|count| *count > FINDINGS_MAX)
        {
            let more = count - FINDINGS_MAX;
            finding
                .message
                .push_str(&format!(" ({at_least}{more} more findings of this kind are not shown)"));
        }
    }
    findings
}
