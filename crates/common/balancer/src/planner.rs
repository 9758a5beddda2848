//! Runs the planning steps in order, and turns their changes into moves.

use crate::cluster::Cluster;
use crate::input::{Broker, Options, Partition};
use crate::output::{Move, Plan, Reason};
use crate::{leaders, replicas, required, successors};

/// Returns the moves that bring the cluster to the goals in `options`. The same input gives the same plan.
///
/// A large cluster can take two seconds, so do not call this on a thread that serves requests.
pub fn plan(brokers: &[Broker], partitions: &[Partition], options: &Options) -> Plan {
    let mut cluster = Cluster::new(brokers, partitions, options);
    let stuck = required::plan(&mut cluster, options);
    if !options.is_drain {
        leaders::keep_acting_leaders(&mut cluster);
    }
    let moves_replicas = options.balance_replicas && replicas::balance(&mut cluster, options);
    let leader_tolerance =
        if moves_replicas || options.was_balancing { 0 } else { options.tolerance_percent };
    let moves_leaders = options.balance_leaders && leaders::balance(&mut cluster, leader_tolerance);
    if options.balance_leaders {
        successors::spread(&mut cluster, options.balance_replicas);
    }
    // A running move hides its partition from the planner, so there may be more to do when it ends. Leadership alone
    // never starts balancing, because that would lower the threshold for copying data.
    let is_unfinished = moves_leaders || cluster.partitions.iter().any(|it| it.is_moving);
    let is_balancing = moves_replicas || (options.was_balancing && is_unfinished);
    Plan { moves: moves(&cluster, partitions), stuck, is_balancing }
}

fn moves(cluster: &Cluster, partitions: &[Partition]) -> Vec<Move> {
    let mut moves = Vec::new();
    for (partition, (placement, input)) in cluster.partitions.iter().zip(partitions).enumerate() {
        let Some((reason, position)) = placement.change else { continue };
        if placement.replicas == placement.original {
            continue;
        }
        let added = placement.replicas.iter().filter(|it| !placement.original.contains(it)).count();
        let reason = if added == 0 { Reason::Leader } else { reason };
        let priority = match reason {
            // The partitions that are closest to losing data go first.
            Reason::Rebuild | Reason::Decommission => (reason, placement.in_sync.len(), position),
            // Balancing keeps its order, in which each step improves on the ones before it.
            Reason::Disk | Reason::ReplicaCount => (Reason::Disk, 0, position),
            Reason::Rack | Reason::Leader | Reason::Successor => (reason, 0, position),
        };
        let replicas = placement.replicas.iter().map(|it| cluster.brokers[*it].id).collect();
        let bytes = input.size_bytes.unwrap_or(0).saturating_mul(added as u64);
        moves.push((priority, Move { partition, replicas, reason, bytes }));
    }
    moves.sort_unstable_by_key(|(priority, _)| *priority);
    moves.into_iter().map(|(_, it)| it).collect()
}
