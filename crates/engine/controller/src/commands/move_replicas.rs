//! Starts and supervises the reassignments that the controller makes by itself, for a decommission or for self-balancing.
//!
//! They are ordinary reassignments whose terms name the reason. A client can therefore replace or cancel one, and the controller
//! never touches a reassignment that a client has made.

use std::collections::BTreeSet;

use balancer::BrokerState;
use metadata::{MetadataImage, MetadataRecord, MoveReason, MoveTerms, NodeState, PartitionImage};
use model::{BrokerId, Uuid};

use super::reassign_partitions;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{Election, PartitionChange, change_all};

/// A reassignment that was planned from an earlier image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedMove {
    pub topic_id: Uuid,
    pub partition: i32,
    /// The replicas that the planner saw.
    pub from: Vec<BrokerId>,
    pub to: Vec<BrokerId>,
    pub reason: MoveReason,
}

/// Starts the moves that are still valid, and returns their number. Each must be for a different partition. `default_rate` is
/// `ottla.balance.throttle.bytes.per.second`.
pub(crate) fn start(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    moves: &[PlannedMove],
    default_rate: i64,
) -> Decision<usize> {
    let records: Vec<_> =
        moves.iter().filter_map(|planned| start_one(image, rules, planned, default_rate)).collect();
    Decision { answer: records.len(), records }
}

fn start_one(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    PlannedMove { topic_id, partition: index, from, to, reason }: &PlannedMove,
    default_rate: i64,
) -> Option<MetadataRecord> {
    let topic = image.topic_by_id(*topic_id)?;
    let partition = topic.partition(*index)?;
    let removing: Vec<BrokerId> = from.iter().copied().filter(|id| !to.contains(id)).collect();
    let can_receive = |id: &BrokerId| image.broker_state(*id) == BrokerState::Active;
    let is_valid = partition.replicas == *from
        && partition.leader.is_some()
        && !partition.is_moving()
        && to.len() == from.len()
        && to.iter().filter(|id| !from.contains(id)).all(can_receive)
        && (*reason != MoveReason::Decommission || removing.iter().any(|id| image.is_leaving(*id)));
    if !is_valid {
        return None;
    }
    let change =
        PartitionChange::of(image, rules.topic_rules(image, &topic.name), (topic.id, *index), partition)
            .move_terms(MoveTerms {
                reason: *reason,
                bytes_per_second: rate(image, &removing, default_rate),
            });
    let change = if removing.is_empty() { change.election(Election::Preferred) } else { change };
    reassign_partitions::start(change, to)
}

/// Returns the throttle of a move: the lowest that was set for a decommission that it serves, or else the default.
fn rate(image: &MetadataImage, removing: &[BrokerId], default_rate: i64) -> i64 {
    let own_rate = |id: &BrokerId| match image.node_state(*id) {
        Some(NodeState::Decommissioning { bytes_per_second, .. }) => *bytes_per_second,
        _ => None,
    };
    removing.iter().filter_map(own_rate).min().unwrap_or(default_rate)
}

/// Abandons the controller's moves that cannot finish, and returns their number. `lost` are the brokers that have been down for too
/// long to wait for.
///
/// Also applies a changed throttle to the running moves, and takes away any leadership that a broker in maintenance still has.
pub(crate) fn supervise(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    lost: &BTreeSet<BrokerId>,
    default_rate: i64,
) -> Decision<usize> {
    let is_hopeless = |partition: &PartitionImage| {
        let cannot_join = |id: &BrokerId| {
            image.broker(*id).is_none()
                || lost.contains(id)
                || image.is_leaving(*id)
                || image.is_replica_full(partition, *id)
                || image.is_directory_missing(partition, *id)
        };
        partition.is_moved_by_controller()
            && partition.adding.iter().filter(|id| !partition.isr.contains(id)).any(cannot_join)
    };
    // In a partition without a leader, a new replica may be the only one that has all records.
    let is_selected = |partition: &PartitionImage| {
        partition
            .leader
            .is_some_and(|leader| partition.is_moved_by_controller() || image.avoids_leadership(leader))
    };
    let abandoned = std::cell::Cell::new(0);
    let records = change_all(image, rules, is_selected, |change| {
        let before = change.before();
        if is_hopeless(before) {
            abandoned.set(abandoned.get() + 1);
            abandon(change)
        } else if before.is_moved_by_controller() {
            let bytes_per_second = rate(image, &before.removing, default_rate);
            change.move_terms(MoveTerms { bytes_per_second, ..before.move_terms })
        } else {
            change
        }
    });
    Decision { records, answer: abandoned.get() }
}

/// Ends a move of a partition that has a leader. The old replicas stay, except that a new replica that is in sync replaces an old one
/// that is not, so the ISR never becomes empty.
pub(super) fn abandon(change: PartitionChange<'_>) -> PartitionChange<'_> {
    let before = change.before();
    let mut arrived = before.adding.iter().copied().filter(|id| before.isr.contains(id));
    let kept = |id: BrokerId| {
        let is_replaceable = before.removing.contains(&id) && !before.isr.contains(&id);
        if is_replaceable { arrived.next().unwrap_or(id) } else { id }
    };
    let replicas = before.original_replicas().into_iter().map(kept).collect();
    change.replicas(replicas, Vec::new(), Vec::new())
}
