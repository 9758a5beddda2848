//! Reassigns partitions to other replicas (KIP-455).
//!
//! New replicas are added first. The old ones are removed by the ISR change that brings the last new replica
//! into the ISR. A reassignment that lowers the replication factor also waits until all remaining replicas are in
//! the ISR. If there is nothing to wait for, it completes immediately.

use metadata::{MetadataImage, MetadataRecord, MoveReason, MoveTerms};
use model::{ApiError, BrokerId, ErrorCode};

use super::create_topics::check_assignment;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::PartitionChange;
use crate::placement::check_not_cordoned;
use crate::tenant_rules::TenantRules;

/// The target replicas of a partition. `None` cancels a reassignment in progress.
#[derive(Clone, Debug)]
pub struct Reassignment {
    pub topic: String,
    pub partition: i32,
    pub replicas: Option<Vec<BrokerId>>,
    /// Rate limit for copying the new replicas, in bytes per second.
    pub throttle: Option<i64>,
}

/// Validates the throttle of a request. Returns `None` if it asks for the cluster's default.
///
/// # Errors
/// INVALID_REQUEST
pub fn requested_throttle(bytes_per_second: i64) -> Result<Option<i64>, ApiError> {
    match bytes_per_second {
        protocol::balancing::DEFAULT_THROTTLE => Ok(None),
        1.. => Ok(Some(bytes_per_second)),
        _ => {
            let message =
                format!("The throttle must be at least 1 byte per second, but is {bytes_per_second}.");
            Err(ApiError::new(ErrorCode::InvalidRequest, message))
        }
    }
}

/// One result for each reassignment.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    reassignments: &[Reassignment],
    allow_replication_factor_change: bool,
) -> Decision<Vec<Result<(), ApiError>>> {
    let (mut records, tenants) = (Vec::new(), TenantRules::new(image, rules));
    let moved = reassignments.iter().map(|wanted| {
        records.extend(reassign(&tenants, wanted, allow_replication_factor_change)?);
        Ok(())
    });
    let answer = moved.collect();
    Decision { records, answer }
}

fn reassign(
    tenants: &TenantRules<'_>,
    wanted: &Reassignment,
    allow_replication_factor_change: bool,
) -> Result<Option<MetadataRecord>, ApiError> {
    let (image, rules) = (tenants.image, tenants.config);
    let (name, index) = (&wanted.topic, wanted.partition);
    let unknown = |what: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, what);
    let topic = image.topic(name).ok_or_else(|| unknown(format!("Unable to find a topic named {name}.")))?;
    let partition = topic.partition(index);
    let partition = partition.ok_or_else(|| unknown(format!("Unable to find partition {name}:{index}.")))?;
    let change = PartitionChange::of(image, rules.topic_rules(image, name), (topic.id, index), partition)
        .placed_by_operator();
    match &wanted.replicas {
        None => cancel(change, name, index),
        Some(target) => {
            check_assignment(image, target, None)?;
            check_not_cordoned(image, target.iter().filter(|id| !partition.replicas.contains(id)))?;
            let (old, new) = (partition.target_replicas().len(), target.len());
            if !allow_replication_factor_change && old != new {
                let message = format!("The replication factor is changed from {old} to {new}");
                return Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
            }
            if old != new {
                tenants.check(name, tenancy::REPLICAS, new)?;
            }
            let bytes_per_second = wanted.throttle.unwrap_or(i64::MAX);
            Ok(start(change.move_terms(MoveTerms { reason: MoveReason::Manual, bytes_per_second }), target))
        }
    }
}

/// Returns the record that starts a reassignment, in place of any that is running.
pub(super) fn start(change: PartitionChange<'_>, target: &[BrokerId]) -> Option<MetadataRecord> {
    let before = change.before().original_replicas();
    let adding: Vec<BrokerId> = target.iter().filter(|id| !before.contains(id)).copied().collect();
    let mut removing: Vec<BrokerId> = before.iter().filter(|id| !target.contains(id)).copied().collect();
    let partition = change.before();
    let is_abandoned = |id: &&BrokerId| !target.contains(id) && !before.contains(id);
    let staying = partition.isr.iter().filter(|id| !is_abandoned(id)).count();
    // An automatic minimum counts as two for any partition, so that a replaced move does not leave a single copy.
    if staying < change.rules().min_insync_replicas.for_factor(usize::MAX) {
        // Writes need the replicas that the replaced reassignment added, and they may have the only copies of committed
        // records. Keep them until the new replicas have caught up. Without a leader, any of them may have the longest log.
        let is_needed = |id: &&BrokerId| partition.leader.is_none() || partition.is_electable(**id);
        removing.extend(partition.replicas.iter().filter(is_abandoned).filter(is_needed));
    }
    let replicas: Vec<BrokerId> = target.iter().chain(&removing).copied().collect();
    change.replicas(replicas, adding, removing).build()
}

fn cancel(change: PartitionChange<'_>, name: &str, index: i32) -> Result<Option<MetadataRecord>, ApiError> {
    let partition = change.before();
    if !partition.is_moving() {
        return Err(ErrorCode::NoReassignmentInProgress.into());
    }
    let replicas = partition.original_replicas();
    // If only new replicas are in sync, the partition loses its leader until an unclean election has compared the old ones.
    if !partition.isr.iter().any(|id| replicas.contains(id)) && !change.rules().unclean_leader_election {
        let message = format!(
            "Unable to revert partition assignment for {name}:{index} because it would require an unclean leader election."
        );
        return Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
    }
    Ok(change.replicas(replicas, Vec::new(), Vec::new()).build())
}
