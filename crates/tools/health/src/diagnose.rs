//! Joins the brokers' evidence into findings that name the cause, the client and the remedy. The rules are pure.
//!
//! None of these findings counts in `ottla cluster health`: an application must not be able to block a rolling restart.

mod error_remedies;
mod facts;
mod groups;
mod resources;
#[cfg(test)]
mod tests;
mod troubles;

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use client::admin::transactions;
use client::{ClientError, Cluster};
use diagnosis::progress::{self, Group, State};
use model::BrokerId;
use protocol::messages::list_transactions::TransactionState;

use crate::evidence::Brokers;
use crate::snapshot::{Snapshot, within};
use crate::{Finding, checks};
use facts::Facts;
pub(crate) use resources::CERTIFICATE_WARNING_S;

/// Findings of one check beyond this number are only counted.
const FINDINGS_MAX: usize = 20;

#[derive(Debug, Default)]
pub struct Diagnosis {
    pub findings: Vec<Finding>,
    /// The groups whose coordinators know their history. The others can be judged only by their current lag.
    pub groups: HashSet<String>,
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
    let (clients, groups, resources) = tokio::join!(
        brokers.clients(None),
        brokers.read::<Vec<Group>>(progress::SECTION, &[]),
        brokers.read(diagnosis::resources::SECTION, &[])
    );
    let skipped =
        clients.errors.iter().chain(&groups.errors).chain(&resources.errors).next().map(|(id, error)| {
            checks::CHECK_SKIPPED
                .finding("clients", format!("Could not check the clients of broker {id}: {error}"))
        });
    let groups: Vec<Group> = groups.of_brokers.into_iter().flat_map(|(_, groups)| groups).collect();
    let facts = Facts {
        transactions: within(timeout, Box::pin(blocking_transactions(cluster, &groups)))
            .await
            .unwrap_or_default(),
        clients: clients.merged(),
        clients_of_brokers: clients.of_brokers,
        groups,
        resources: resources.of_brokers,
        topics: snapshot.metadata.topics.iter().map(|topic| topic.name.to_string()).collect(),
        brokers_of_topics: brokers_of_topics(snapshot),
        time_s: snapshot.time_ms / 1_000,
    };
    Diagnosis {
        findings: evaluate(&facts).into_iter().chain(skipped).collect(),
        certified: facts
            .resources
            .iter()
            .filter(|(_, it)| !it.certificates.is_empty())
            .map(|(id, _)| *id)
            .collect(),
        groups: facts.groups.into_iter().map(|group| group.id).collect(),
    }
}

fn brokers_of_topics(snapshot: &Snapshot) -> HashMap<String, HashSet<BrokerId>> {
    let mut brokers = HashMap::new();
    for topic in &snapshot.metadata.topics {
        let replicas = topic.partitions.iter().flat_map(|it| &it.replicas);
        brokers.insert(topic.name.to_string(), replicas.copied().collect());
    }
    brokers
}

fn evaluate(facts: &Facts) -> Vec<Finding> {
    let mut findings =
        [groups::evaluate(facts), troubles::evaluate(facts), resources::evaluate(facts)].concat();
    let mut counts = HashMap::<String, usize>::new();
    findings.retain(|finding| {
        let count = counts.entry(finding.check.clone()).or_default();
        *count += 1;
        *count <= FINDINGS_MAX
    });
    for finding in findings.iter_mut().rev() {
        if let Some(count) = counts.remove(&finding.check).filter(|count| *count > FINDINGS_MAX) {
            finding
                .message
                .push_str(&format!(" ({} more findings of this kind are not shown)", count - FINDINGS_MAX));
        }
    }
    findings
}

/// Finds the oldest open transaction of each partition in which a group is blocked: its producer id, and its transactional id if a
/// coordinator has yet to finish it.
async fn blocking_transactions(
    cluster: &Cluster,
    groups: &[Group],
) -> Result<facts::Transactions, ClientError> {
    let mut blocked = std::collections::BTreeSet::new();
    for group in groups {
        blocked.extend(
            group
                .partitions
                .iter()
                .filter(|it| it.state == State::Blocked)
                .map(|it| (it.topic.clone(), it.partition)),
        );
    }
    if blocked.is_empty() {
        return Ok(HashMap::new());
    }
    let blocked = Vec::from_iter(blocked);
    let (producers, listed) =
        tokio::join!(transactions::producers(cluster, &blocked), transactions::list(cluster));
    let ids = unfinished_ids(listed?.into_iter().map(|(_, it)| it));
    let found = blocked.into_iter().zip(producers).filter_map(|(partition, producers)| {
        let open = producers.ok()?.into_iter().filter(|it| it.current_txn_start_offset >= 0);
        let oldest = open.min_by_key(|it| it.current_txn_start_offset)?.producer_id;
        Some((partition, (oldest, ids.get(&oldest).cloned())))
    });
    Ok(found.collect())
}

/// Returns the transactional ids of the unfinished transactions, by producer id. The remedy for any other is an abort in its partition,
/// which would discard committed records of one in `PrepareCommit`.
fn unfinished_ids(listed: impl IntoIterator<Item = TransactionState>) -> HashMap<i64, String> {
    let unfinished = listed
        .into_iter()
        .filter(|it| it.transaction_state == *"Ongoing" || it.transaction_state.starts_with("Prepare"));
    unfinished.map(|it| (it.producer_id, it.transactional_id.to_string())).collect()
}
