//! Orders the balancing moves so that each one improves on the ones before it.
//!
//! The search may change a partition several times, but the plan has one move for it, at the position of its first
//! change. That move may help only after later ones. A caller that carries out the start of each plan could then
//! move the same replicas back and forth forever.
//!
//! A move may also need disk space that the search gained by redirecting a required move, so it must wait for that one.

use super::Step;
use crate::cluster::Cluster;
use crate::output::Reason;

/// How often a move that does not help yet is tried. After that it is left to the next plan.
const ATTEMPTS_MAX: usize = 8;
/// A smaller gain is a rounding error.
const GAIN_MIN: f64 = 1e-6;

/// Changes `cluster` towards `goal`, which is the result of `steps`. Makes at least one change if there are steps.
pub(super) fn apply(cluster: &mut Cluster, goal: &Cluster, steps: &[(Step, Reason)]) {
    let mut is_listed = vec![false; cluster.partitions.len()];
    let mut pending: Vec<&(Step, Reason)> =
        steps.iter().filter(|(step, _)| !std::mem::replace(&mut is_listed[step.partition], true)).collect();
    let count = pending.len();
    for _ in 0..ATTEMPTS_MAX {
        pending.retain(|(step, reason)| !apply_if_better(cluster, goal, step.partition, *reason));
    }
    // The first step was chosen for the unchanged cluster, so it always helps.
    if let Some((step, reason)) = steps.first().filter(|_| pending.len() == count) {
        cluster.replace(step.partition, step.from, step.to, *reason);
    }
}

/// Gives the partition its replicas in `goal` if they fit and lower the sum of squared loads, and returns whether it did.
fn apply_if_better(cluster: &mut Cluster, goal: &Cluster, partition: usize, reason: Reason) -> bool {
    let (old, new) = (&cluster.partitions[partition].replicas, &goal.partitions[partition].replicas);
    let removed = old.iter().copied().filter(|it| !new.contains(it));
    let pairs: Vec<(usize, usize)> =
        removed.zip(new.iter().copied().filter(|it| !old.contains(it))).collect();
    let cost = |(from, to): &(usize, usize)| {
        cluster.cost(partition, *from, -1.0) + cluster.cost(partition, *to, 1.0)
    };
    let is_better = pairs.iter().map(cost).sum::<f64>() < -GAIN_MIN
        && pairs.iter().all(|(_, to)| cluster.has_room(partition, *to));
    if is_better {
        for (from, to) in pairs {
            cluster.replace(partition, from, to, reason);
        }
    }
    is_better
}

#[cfg(test)]
mod tests {
    use model::BrokerId;

    use super::*;
    use crate::input::{Broker, BrokerState, Options, Partition};

    #[test]
    fn a_move_does_not_use_the_space_of_a_move_that_is_dropped() {
        let broker = |id| Broker {
            id: BrokerId(id),
            rack: None,
            capacity_bytes: Some(if id == 1 { 2 << 30 } else { 20 << 30 }),
            state: if id == 0 { BrokerState::Decommissioning } else { BrokerState::Active },
        };
        let partition = |id| Partition {
            replicas: vec![BrokerId(id)],
            in_sync: vec![BrokerId(id)],
            size_bytes: Some(1 << 30),
            ..Partition::default()
        };
        let partitions: Vec<Partition> = [0].into_iter().chain([2; 40]).map(partition).collect();
        let mut cluster = Cluster::new(&[0, 1, 2].map(broker), &partitions, &Options::BALANCE);
        // Broker 1 has room for one replica. Passing it on to broker 2 does not help, but replacing it with another does.
        cluster.replace(0, 0, 1, Reason::Decommission);
        let steps =
            [(0, 1, 2), (1, 2, 1)].map(|(partition, from, to)| (Step { partition, from, to }, Reason::Disk));
        let mut goal = cluster.clone();
        for (step, reason) in &steps {
            goal.replace(step.partition, step.from, step.to, *reason);
        }
        apply(&mut cluster, &goal, &steps);
        assert!(cluster.brokers[1].room(0.0) >= 0.0);
    }
}
