//! Orders the balancing moves so that each one improves on the ones before it.
//!
//! The search may change a partition several times, but the plan has one move for it, at the position of its first
//! change. That move may help only after later ones. A caller that carries out the start of each plan could then
//! move the same replicas back and forth forever.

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

/// Gives the partition its replicas in `goal` if that lowers the sum of squared loads, and returns whether it did.
fn apply_if_better(cluster: &mut Cluster, goal: &Cluster, partition: usize, reason: Reason) -> bool {
    let (old, new) = (&cluster.partitions[partition].replicas, &goal.partitions[partition].replicas);
    let removed = old.iter().copied().filter(|it| !new.contains(it));
    let pairs: Vec<(usize, usize)> =
        removed.zip(new.iter().copied().filter(|it| !old.contains(it))).collect();
    let cost = |(from, to): &(usize, usize)| {
        cluster.cost(partition, *from, -1.0) + cluster.cost(partition, *to, 1.0)
    };
    let is_better = pairs.iter().map(cost).sum::<f64>() < -GAIN_MIN;
    if is_better {
        for (from, to) in pairs {
            cluster.replace(partition, from, to, reason);
        }
    }
    is_better
}
