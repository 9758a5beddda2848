//! Evens out the number of partitions that prefer each broker as their leader, by reordering replicas.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::cluster::{Cluster, scramble};

/// Plans the changes, and returns whether there are any. Once two brokers differ by more than the tolerance, all
/// are brought as close as possible, because that copies nothing.
pub(crate) fn balance(cluster: &mut Cluster, tolerance_percent: u8) -> bool {
    let mut leaders = Leaders::new(cluster);
    let mut by_count: Vec<usize> = (0..cluster.brokers.len()).collect();
    let mut has_changed = false;
    // Each change narrows the gap between two brokers, so this ends.
    loop {
        by_count.sort_by_key(|broker| Reverse(leaders.counts[*broker]));
        let tolerance = if has_changed { 0 } else { usize::from(tolerance_percent) };
        let step = by_count.iter().find_map(|from| leaders.next_step(cluster, *from, tolerance));
        let Some((partition, from, to)) = step else { return has_changed };
        cluster.reorder(partition, to, 0);
        leaders.counts[from] -= 1;
        leaders.counts[to] += 1;
        leaders.offer(cluster, partition);
        has_changed = true;
    }
}

/// Keeps a leadership from moving twice when its broker is replaced. A follower has taken it over already, and stays the preferred
/// leader, unless the new replica's broker leads clearly fewer partitions.
pub(crate) fn keep_acting_leaders(cluster: &mut Cluster) {
    let (mut counts, mut taken_over) = (vec![0_usize; cluster.brokers.len()], Vec::new());
    for (partition, placement) in cluster.partitions.iter().enumerate() {
        let (Some(&new), Some(&old)) = (placement.replicas.first(), placement.original.first()) else {
            continue;
        };
        let may_lead = |it: &&usize| cluster.brokers[**it].is_active() && placement.in_sync.contains(it);
        let is_replaced = !placement.is_moving && new != old && !cluster.brokers[old].is_active();
        let acting = placement.replicas.iter().find(may_lead).copied().filter(|_| is_replaced);
        counts[acting.unwrap_or(new)] += 1;
        taken_over.extend(acting.map(|acting| (partition, acting, new)));
    }
    for (partition, acting, new) in taken_over {
        if counts[acting] > counts[new] + 2 {
            counts[acting] -= 1;
            counts[new] += 1;
        } else {
            cluster.reorder(partition, acting, 0);
        }
    }
}

struct Leaders {
    /// Number of partitions that prefer each broker.
    counts: Vec<usize>,
    /// By preferred leader and follower, the partitions in which they can swap. May hold outdated entries.
    swaps: Vec<BTreeMap<usize, Vec<usize>>>,
}

impl Leaders {
    fn new(cluster: &Cluster) -> Self {
        let brokers = cluster.brokers.len();
        let mut leaders = Self { counts: vec![0; brokers], swaps: vec![BTreeMap::new(); brokers] };
        for leader in cluster.partitions.iter().filter_map(|it| it.replicas.first()) {
            leaders.counts[*leader] += 1;
        }
        // The last offer is taken first, and a partition that is reassigned anyway costs no further move.
        let mut order: Vec<usize> = (0..cluster.partitions.len()).collect();
        order.retain(|it| cluster.partitions[*it].is_healthy());
        order.sort_by_cached_key(|it| (cluster.partitions[*it].change.is_some(), scramble(*it)));
        for partition in order {
            leaders.offer(cluster, partition);
        }
        leaders
    }

    fn offer(&mut self, cluster: &Cluster, partition: usize) {
        let Some((leader, followers)) = cluster.partitions[partition].replicas.split_first() else { return };
        if cluster.brokers[*leader].is_active() {
            for follower in followers.iter().filter(|it| cluster.brokers[**it].is_active()) {
                self.swaps[*leader].entry(*follower).or_default().push(partition);
            }
        }
    }

    /// Returns a partition of `from`, `from` itself, and the follower with the fewest leaderships, if that follower is
    /// far enough below.
    fn next_step(
        &mut self,
        cluster: &Cluster,
        from: usize,
        tolerance_percent: usize,
    ) -> Option<(usize, usize, usize)> {
        loop {
            let (to, partitions) = self.swaps[from].iter_mut().min_by_key(|(to, _)| self.counts[**to])?;
            let (to, gap) = (*to, self.counts[from].saturating_sub(self.counts[*to]));
            if gap < 2 || gap * 100 <= self.counts[from] * tolerance_percent {
                return None;
            }
            let is_current = |partition: &usize| cluster.partitions[*partition].replicas[0] == from;
            if let Some(partition) = std::iter::from_fn(|| partitions.pop()).find(is_current) {
                return Some((partition, from, to));
            }
            self.swaps[from].remove(&to);
        }
    }
}
