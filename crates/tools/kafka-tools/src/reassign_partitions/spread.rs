//! Replica placement: spreads leaders evenly over the brokers, and each partition's replicas over as many
//! racks as possible.

use std::collections::{BTreeMap, BTreeSet};

use crate::admin::Node;

/// Returns the replicas for each of `count` partitions. `start` selects the first partition's leader.
pub(super) fn spread(brokers: &[Node], count: usize, factor: usize, start: usize) -> Vec<Vec<i32>> {
    let order = alternating(brokers);
    let brokers = order.len();
    let others = brokers.saturating_sub(1).max(1);
    let partition = |index: usize| {
        let first = start + index;
        // Shift the followers in every round, so that a failed broker's partitions are spread over all other
        // brokers.
        let shift = index / brokers.max(1);
        let followers = (0..others).map(|place| order.get((first + 1 + (place + shift) % others) % brokers));
        let candidates: Vec<&Node> =
            std::iter::once(order.get(first % brokers)).chain(followers).flatten().copied().collect();
        chosen(&candidates, factor)
    };
    if brokers == 0 { Vec::new() } else { (0..count).map(partition).collect() }
}

/// Orders brokers so that the racks alternate.
fn alternating(brokers: &[Node]) -> Vec<&Node> {
    let mut racks: BTreeMap<Option<&str>, Vec<&Node>> = BTreeMap::new();
    for broker in brokers {
        racks.entry(broker.rack.as_deref()).or_default().push(broker);
    }
    let longest = racks.values().map(Vec::len).max().unwrap_or(0);
    (0..longest).flat_map(|place| racks.values().filter_map(move |rack| rack.get(place).copied())).collect()
}

/// Picks the first `factor` candidates, preferring racks that have no replica yet.
fn chosen(candidates: &[&Node], factor: usize) -> Vec<i32> {
    let mut chosen: Vec<i32> = Vec::new();
    let mut racks = BTreeSet::new();
    for is_second_round in [false, true] {
        for broker in candidates {
            let is_new_rack = broker.rack.is_none() || racks.insert(broker.rack.as_deref());
            if chosen.len() < factor && !chosen.contains(&broker.id) && (is_new_rack || is_second_round) {
                chosen.push(broker.id);
            }
        }
    }
    chosen
}

#[test]
fn replicas_are_in_different_racks_and_leaders_on_all_brokers() {
    let broker = |id, rack: &str| Node {
        id,
        host: String::new(),
        port: 0,
        rack: Some(rack.to_owned()),
        is_fenced: false,
    };
    let brokers = [broker(1, "a"), broker(2, "a"), broker(3, "b"), broker(4, "b")];
    for start in 0..5 {
        let partitions = spread(&brokers, 8, 2, start);
        let leaders: BTreeSet<i32> = partitions[..4].iter().map(|replicas| replicas[0]).collect();
        assert_eq!(leaders.len(), 4);
        assert!(partitions.iter().all(|replicas| (replicas[0] <= 2) != (replicas[1] <= 2)), "{partitions:?}");
    }
    assert_eq!(spread(&brokers[..1], 2, 1, 3), [[1], [1]]);
}
