//! Starts and ends maintenance, and starts and cancels a decommission.
//!
//! Leadership moves with the change itself. The replicas of a decommissioning broker move later, in batches (`move_replicas.rs`).

use std::collections::{BTreeMap, BTreeSet};

use metadata::{MetadataImage, MetadataRecord, MoveReason, NodeState, PartitionImage, node_state_record};
use model::{ApiError, BrokerId, ErrorCode, Millis};

use super::move_replicas::abandon;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{Election, change_all, image_with};
use crate::voters::{Voter, kraft_version};

/// An operator's request for a set of nodes. Repeating it changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeChange {
    StartMaintenance,
    EndMaintenance,
    /// Without a rate limit, a running decommission keeps its own, and a new one follows the cluster's default.
    StartDecommission {
        bytes_per_second: Option<i64>,
    },
    /// Also lets a node that was already removed join again.
    CancelDecommission,
}

/// Changes all of the nodes or none.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    voters: &[Voter],
    now: Millis,
    change: NodeChange,
    ids: &BTreeSet<BrokerId>,
) -> Decision<Result<(), ApiError>> {
    let states = match change {
        NodeChange::StartMaintenance => start_maintenance(image, now, ids),
        NodeChange::StartDecommission { bytes_per_second } => {
            start_decommission(image, voters, now, bytes_per_second, ids)
        }
        NodeChange::EndMaintenance | NodeChange::CancelDecommission => {
            let is_ended =
                |id: &BrokerId| image.is_in_maintenance(*id) == (change == NodeChange::EndMaintenance);
            Ok(ids.iter().copied().filter(is_ended).map(|id| (id, None)).collect())
        }
    };
    match states {
        Ok(mut states) => {
            states.retain(|id, state| image.node_state(*id) != state.as_ref());
            Decision { records: records(image, rules, &states), answer: Ok(()) }
        }
        Err(error) => Decision { records: Vec::new(), answer: Err(error) },
    }
}

/// The next state of each node. `None` is normal service.
type States = BTreeMap<BrokerId, Option<NodeState>>;

fn start_maintenance(
    image: &MetadataImage,
    now: Millis,
    ids: &BTreeSet<BrokerId>,
) -> Result<States, ApiError> {
    let mut states = States::new();
    for id in ids {
        if image.broker(*id).is_none() {
            let message = format!("Broker {id} is not registered.");
            return Err(ApiError::new(ErrorCode::BrokerIdNotRegistered, message));
        }
        if image.is_decommissioning(*id) {
            let message =
                format!("Broker {id} is being decommissioned, which already moves its leadership away.");
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        if !image.is_in_maintenance(*id) {
            states.insert(*id, Some(NodeState::Maintenance { since: now }));
        }
    }
    Ok(states)
}

fn start_decommission(
    image: &MetadataImage,
    voters: &[Voter],
    now: Millis,
    bytes_per_second: Option<i64>,
    ids: &BTreeSet<BrokerId>,
) -> Result<States, ApiError> {
    let replicas = replica_counts(image);
    let mut states = States::new();
    for id in ids {
        let state = match image.node_state(*id) {
            Some(NodeState::Decommissioning { since, replicas_at_start, bytes_per_second: before }) => {
                let bytes_per_second = bytes_per_second.or(*before);
                NodeState::Decommissioning {
                    since: *since,
                    replicas_at_start: *replicas_at_start,
                    bytes_per_second,
                }
            }
            _ if image.is_leaving(*id) => continue,
            _ => {
                let replicas_at_start = replicas.get(id).copied().unwrap_or(0);
                check_removable(image, voters, *id, replicas_at_start, ids)?;
                NodeState::Decommissioning { since: now, replicas_at_start, bytes_per_second }
            }
        };
        states.insert(*id, Some(state));
    }
    Ok(states)
}

/// Returns the number of replicas on each broker that has any, registered or not.
pub(super) fn replica_counts(image: &MetadataImage) -> BTreeMap<BrokerId, usize> {
    let mut counts = BTreeMap::new();
    for id in image.topics().flat_map(|topic| &topic.partitions).flat_map(|partition| &partition.replicas) {
        *counts.entry(*id).or_default() += 1;
    }
    counts
}

/// Checks that the node exists, and that the cluster can do without all of `leaving`.
fn check_removable(
    image: &MetadataImage,
    voters: &[Voter],
    id: BrokerId,
    replicas: usize,
    leaving: &BTreeSet<BrokerId>,
) -> Result<(), ApiError> {
    let refuse = |why: String| Err(ApiError::new(ErrorCode::InvalidRequest, format!("Node {id} {why}")));
    let stays = |other: BrokerId| !leaving.contains(&other) && !image.is_leaving(other);
    let (is_broker, is_voter) = (image.broker(id).is_some(), voters.iter().any(|voter| voter.id == id));
    if !is_broker && !is_voter && replicas == 0 {
        let message = format!("Node {id} is neither a registered broker nor a voter.");
        return Err(ApiError::new(ErrorCode::BrokerIdNotRegistered, message));
    }
    if is_broker && !image.brokers().any(|broker| stays(broker.id)) {
        return refuse(
            "cannot be decommissioned, because no broker would remain. Add a broker first.".to_owned(),
        );
    }
    if is_voter && !voters.iter().any(|voter| stays(voter.id)) {
        return refuse(
            "cannot be decommissioned, because no voter would remain. Add one with `ottla cluster add-controller` first.".to_owned(),
        );
    }
    if is_voter && kraft_version(voters) == 0 {
        return refuse(
            "is a voter of a static quorum, which the controller cannot change. First remove it from controller.quorum.voters \
             on the other controllers and restart them, or make the quorum dynamic with `ottla feature upgrade kraft.version=1`."
                .to_owned(),
        );
    }
    Ok(())
}

/// Returns the records of the states, and of the partitions that they affect at once.
fn records(image: &MetadataImage, rules: &dyn ConfigRules, states: &States) -> Vec<MetadataRecord> {
    let mut records: Vec<_> =
        states.iter().map(|(id, state)| node_state_record(*id, state.as_ref())).collect();
    if records.is_empty() {
        return records;
    }
    let after = image_with(image, &records);
    let returns = |id: &BrokerId| states.get(id).is_some_and(Option::is_none);
    let is_cancelled = |partition: &PartitionImage| {
        partition.move_terms.reason == MoveReason::Decommission && partition.removing.iter().any(returns)
    };
    let is_restored = |partition: &PartitionImage| {
        is_cancelled(partition) || partition.replicas.first().is_some_and(returns)
    };
    let is_affected = |partition: &PartitionImage| {
        partition.leader.is_some_and(|leader| after.avoids_leadership(leader) || is_restored(partition))
    };
    records.extend(change_all(&after, rules, is_affected, |change| {
        let before = change.before();
        let change = if is_cancelled(before) { abandon(change) } else { change };
        if is_restored(before) { change.election(Election::Preferred) } else { change }
    }));
    records
}

/// Refuses to make a voter of a node that is being decommissioned, or that was and still has its directory.
pub(crate) fn check_new_voter(image: &MetadataImage, new: &Voter) -> Result<(), ApiError> {
    if image.is_decommissioning(new.id) || image.is_decommissioned(new.id, &[new.directory_id]) {
        return Err(ApiError::new(ErrorCode::InvalidRequest, decommissioned_message(new.id)));
    }
    Ok(())
}

/// Drops the state of a decommissioned node whose id now belongs to a new voter.
pub(crate) fn forget_decommission(image: &MetadataImage, id: BrokerId) -> Decision<()> {
    let is_removed = matches!(image.node_state(id), Some(NodeState::Decommissioned { .. }));
    Decision { records: is_removed.then(|| node_state_record(id, None)).into_iter().collect(), answer: () }
}

/// Drops the states that no longer describe their nodes, and returns those nodes. A failover right after a voter was added
/// leaves them behind. They would otherwise apply again, to a broker that is in normal service.
pub(crate) fn drop_obsolete(image: &MetadataImage, voters: &[Voter]) -> Decision<Vec<BrokerId>> {
    let is_obsolete = |(id, state): &(BrokerId, &NodeState)| match state {
        NodeState::Maintenance { .. } => image.broker(*id).is_none(),
        NodeState::Decommissioning { .. } => false,
        NodeState::Decommissioned { directories, .. } => {
            let is_new = |voter: &Voter| voter.id == *id && !directories.contains(&voter.directory_id);
            image.broker(*id).is_some() || voters.iter().any(is_new)
        }
    };
    let ids: Vec<BrokerId> = image.node_states().filter(is_obsolete).map(|(id, _)| id).collect();
    Decision { records: ids.iter().map(|id| node_state_record(*id, None)).collect(), answer: ids }
}

pub(super) fn decommissioned_message(id: BrokerId) -> String {
    format!(
        "Node {id} is decommissioned. To let it join again, run `ottla broker decommission {id} --cancel`."
    )
}
