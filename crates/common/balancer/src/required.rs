//! The moves that no tolerance applies to: off gone and decommissioning brokers, and out of shared racks.

use crate::cluster::{Cluster, OWN_RACK, UNKNOWN_RACK, scramble};
use crate::input::{BrokerState, Options};
use crate::output::{Obstacle, Reason, Stuck};

const ANY_RACK: usize = usize::MAX;
/// Extra weight of a broker's replicas of the same topic. Below 1, so that a topic does not outweigh the total.
const TOPIC_WEIGHT: f64 = 0.5;

/// Plans the required moves, and returns the impossible ones.
pub(crate) fn plan(cluster: &mut Cluster, options: &Options) -> Vec<Stuck> {
    // The largest partitions go first, while there is room for them. The small ones then level the brokers.
    let mut order: Vec<usize> = (0..cluster.partitions.len()).collect();
    order.retain(|it| !cluster.partitions[*it].is_moving);
    order.sort_by_cached_key(|it| (std::cmp::Reverse(cluster.partitions[*it].size.to_bits()), scramble(*it)));
    let mut stuck = Vec::new();
    for (state, reason) in
        [(BrokerState::Gone, Reason::Rebuild), (BrokerState::Decommissioning, Reason::Decommission)]
    {
        for &partition in &order {
            for slot in 0..cluster.partitions[partition].replicas.len() {
                let from = cluster.partitions[partition].replicas[slot];
                if cluster.brokers[from].state != state {
                    continue;
                }
                match evacuation_target(cluster, partition, from, options) {
                    Ok(to) => cluster.replace(partition, from, to, reason),
                    Err(obstacle) => {
                        stuck.push(Stuck { partition, broker: cluster.brokers[from].id, reason, obstacle });
                    }
                }
            }
        }
    }
    if options.repair_racks {
        stuck.extend(order.iter().filter_map(|partition| repair_racks(cluster, *partition)));
    }
    stuck.sort_by_key(|it| (it.reason, it.partition));
    stuck
}

fn evacuation_target(
    cluster: &Cluster,
    partition: usize,
    from: usize,
    options: &Options,
) -> Result<usize, Obstacle> {
    if cluster.partitions[partition].in_sync.is_empty() {
        return Err(Obstacle::Offline);
    }
    // A gone replica protects nothing, so a new one in any rack is a gain.
    if cluster.brokers[from].state == BrokerState::Gone || cluster.crowding(partition, from, from) != OWN_RACK
    {
        return target(cluster, partition, from, ANY_RACK);
    }
    match target(cluster, partition, from, OWN_RACK) {
        Err(_) if options.is_drain => target(cluster, partition, from, ANY_RACK),
        result => result,
    }
}

/// Moves replicas from shared racks to unused ones, the replica on the fullest broker first.
fn repair_racks(cluster: &mut Cluster, partition: usize) -> Option<Stuck> {
    // Each round adds a rack to the partition, so this ends.
    while cluster.partitions[partition].is_healthy() {
        let placement = &cluster.partitions[partition];
        let load = |broker: &usize| cluster.cost(partition, *broker, 1.0);
        let from = (placement.replicas.iter().copied())
            .filter(|it| cluster.brokers[*it].may_give())
            .filter(|it| cluster.crowding(partition, *it, *it) > UNKNOWN_RACK)
            .max_by(|a, b| load(a).total_cmp(&load(b)).then(a.cmp(b)))?;
        match target(cluster, partition, from, OWN_RACK) {
            Ok(to) => cluster.replace(partition, from, to, Reason::Rack),
            // There are no more racks.
            Err(Obstacle::NoBroker | Obstacle::Rack) => break,
            Err(obstacle) => {
                return Some(Stuck {
                    partition,
                    broker: cluster.brokers[from].id,
                    reason: Reason::Rack,
                    obstacle,
                });
            }
        }
    }
    None
}

/// Returns the least loaded broker in the least crowded rack that can take the replica on `from`.
fn target(cluster: &Cluster, partition: usize, from: usize, crowding_max: usize) -> Result<usize, Obstacle> {
    let placement = &cluster.partitions[partition];
    let mut best: Option<((usize, f64), usize)> = None;
    let (mut is_full, mut is_unavailable, mut is_crowded) = (false, false, false);
    for (to, broker) in cluster.brokers.iter().enumerate() {
        let may_return = matches!(broker.state, BrokerState::Down | BrokerState::Maintenance);
        let is_in_service = matches!(broker.state, BrokerState::Active | BrokerState::Full);
        if !(is_in_service || may_return) || placement.replicas.contains(&to) {
            continue;
        }
        let crowding = cluster.crowding(partition, from, to);
        if crowding > crowding_max {
            is_crowded = true;
        } else if may_return {
            is_unavailable = true;
        } else if broker.state == BrokerState::Full || broker.room(0.0) < placement.size {
            is_full = true;
        } else {
            let is_better = |load| best.is_none_or(|(cost, _)| (crowding, load) < cost);
            let load = cluster.cost(partition, to, 1.0);
            // The first test saves most lookups of the topic.
            if is_better(load) {
                let weight = TOPIC_WEIGHT * (placement.size * placement.size + 1.0);
                let load = load + weight * cluster.topic_load(placement.topic_row, to);
                if is_better(load) {
                    best = Some(((crowding, load), to));
                }
            }
        }
    }
    match best {
        Some((_, to)) => Ok(to),
        None if is_unavailable => Err(Obstacle::BrokerUnavailable),
        None if is_full => Err(Obstacle::DiskFull),
        None if is_crowded => Err(Obstacle::Rack),
        None => Err(Obstacle::NoBroker),
    }
}
