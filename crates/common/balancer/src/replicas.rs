//! Evens out bytes and replica counts.
//!
//! The most loaded broker gives one replica to the broker that is furthest below it and can take one. Working from
//! the extremes inwards means that brokers rarely both give and receive, so few bytes move.

mod candidates;
mod rule;
mod sequence;

use std::collections::BTreeMap;

use crate::cluster::{Cluster, scramble};
use crate::input::Options;
use crate::output::Reason;
use candidates::Candidates;
use rule::{Rule, gap};

/// Bounds the planning time. Late passes find few moves, and the next plan finds the rest.
const PASSES_MAX: usize = 12;
/// Number of pseudo-random replicas that compete with those of the ideal size, so that topics are spread.
const SAMPLES: usize = 6;

/// Plans the moves, and returns whether there are any.
pub(crate) fn balance(cluster: &mut Cluster, options: &Options) -> bool {
    let start = Rule::to_start(options.tolerance_percent);
    if !options.was_balancing && Pass::new(cluster, start).next_step(cluster).is_none() {
        return false;
    }
    let mut goal = cluster.clone();
    let steps = search(&mut goal, Rule::to_continue(options.tolerance_percent));
    sequence::apply(cluster, &goal, &steps);
    !steps.is_empty()
}

/// Makes and returns every step that the rule allows.
fn search(cluster: &mut Cluster, rule: Rule) -> Vec<(Step, Reason)> {
    let mut steps = Vec::new();
    // A step can enable one that the pass has already ruled out, so passes are repeated.
    for _ in 0..PASSES_MAX {
        let steps_before = steps.len();
        let mut pass = Pass::new(cluster, rule);
        while let Some(step) = pass.next_step(cluster) {
            let (bytes, count) = gap(&cluster.brokers[step.from], &cluster.brokers[step.to], 0.0);
            let is_for_bytes = cluster.partitions[step.partition].size * bytes > count;
            let reason = if is_for_bytes { Reason::Disk } else { Reason::ReplicaCount };
            cluster.replace(step.partition, step.from, step.to, reason);
            steps.push((step, reason));
        }
        if steps.len() == steps_before {
            break;
        }
    }
    steps
}

struct Step {
    partition: usize,
    from: usize,
    to: usize,
}

/// A search in which a pair of brokers is dropped as soon as it has no move.
struct Pass {
    rule: Rule,
    sources: Vec<Source>,
    /// Number of samples drawn, which seeds the next one.
    draws: usize,
}

/// A broker that may have replicas to give.
struct Source {
    broker: usize,
    /// The replicas that could move when the pass began, the smallest first.
    replicas: Vec<Replica>,
    /// The brokers that may still take one.
    targets: Vec<usize>,
    /// By target, the positions in `replicas` that it may still take.
    candidates: BTreeMap<usize, Candidates>,
    /// By [`rack_bit`], the positions in `replicas` that may move to the rack. A target's candidates start as these.
    open_by_rack: BTreeMap<u64, Candidates>,
}

/// Most replicas do not fit most targets. This rules them out, and rates the others, without the cache miss of reading their partition.
#[derive(Clone)]
struct Replica {
    size: f64,
    partition: usize,
    topic_row: usize,
    /// The [`rack_bit`]s of the racks that it may not move to.
    closed_racks: u64,
    has_moved: bool,
}

/// Returns the [`rack_bit`]s of the racks in which the replica on `broker` would be more crowded than it is.
fn closed_racks(cluster: &Cluster, partition: usize, broker: usize) -> u64 {
    let own = cluster.crowding(partition, broker, broker);
    let replicas = cluster.partitions[partition].replicas.iter();
    let closed = replicas.filter(|it| cluster.crowding(partition, broker, **it) > own);
    closed.fold(0, |bits, it| bits | rack_bit(cluster, *it))
}

/// Returns the bit of a broker's rack. Only the first 64 racks have one.
fn rack_bit(cluster: &Cluster, broker: usize) -> u64 {
    cluster.brokers[broker].rack.filter(|rack| *rack < 64).map_or(0, |rack| 1 << rack)
}

impl Pass {
    fn new(cluster: &Cluster, rule: Rule) -> Self {
        let mut by_broker = vec![Vec::new(); cluster.brokers.len()];
        for (partition, placement) in cluster.partitions.iter().enumerate().filter(|(_, it)| it.is_healthy())
        {
            let racks = placement.replicas.iter().fold(0, |bits, it| bits | rack_bit(cluster, *it));
            // The usual cases: no racks, or one for each replica.
            let is_simple = racks == 0 || racks.count_ones() as usize == placement.replicas.len();
            for &broker in &placement.replicas {
                let closed_racks = if is_simple {
                    racks & !rack_bit(cluster, broker)
                } else {
                    closed_racks(cluster, partition, broker)
                };
                let (size, topic_row) = (placement.size, placement.topic_row);
                by_broker[broker].push(Replica {
                    size,
                    partition,
                    topic_row,
                    closed_racks,
                    has_moved: false,
                });
            }
        }
        let active: Vec<usize> = (0..by_broker.len()).filter(|it| cluster.brokers[*it].is_active()).collect();
        let source = |broker: usize| {
            let mut replicas = std::mem::take(&mut by_broker[broker]);
            replicas.sort_by(|a, b| a.size.total_cmp(&b.size));
            Source {
                broker,
                replicas,
                targets: active.clone(),
                candidates: BTreeMap::new(),
                open_by_rack: BTreeMap::new(),
            }
        };
        let sources = (0..cluster.brokers.len()).filter(|it| cluster.brokers[*it].may_give());
        Self { rule, sources: sources.map(source).collect(), draws: 0 }
    }

    fn next_step(&mut self, cluster: &Cluster) -> Option<Step> {
        loop {
            let loads = self.sources.iter().map(|it| cluster.brokers[it.broker].load());
            let (at, _) = greatest(loads.map(|(bytes, count)| bytes * bytes + count * count).enumerate())?;
            if let Some(step) = self.sources[at].next_step(cluster, self.rule, &mut self.draws) {
                return Some(step);
            }
            self.sources.remove(at);
        }
    }
}

impl Source {
    fn next_step(&mut self, cluster: &Cluster, rule: Rule, draws: &mut usize) -> Option<Step> {
        let from = self.broker;
        loop {
            let excess =
                self.targets.iter().map(|to| rule.excess(&cluster.brokers[from], &cluster.brokers[*to]));
            let (at, _) = greatest(excess.enumerate()).filter(|(_, excess)| *excess > 0.0)?;
            let to = self.targets[at];
            if let Some(chosen) = self.choose(cluster, rule, to, draws) {
                self.replicas[chosen].has_moved = true;
                return Some(Step { partition: self.replicas[chosen].partition, from, to });
            }
            self.targets.remove(at);
            self.candidates.remove(&to);
        }
    }

    /// Returns the position of the replica that is best moved to `to`, if any is worth moving.
    fn choose(&mut self, cluster: &Cluster, rule: Rule, to: usize, draws: &mut usize) -> Option<usize> {
        let (from, replicas) = (self.broker, &self.replicas);
        let sizes = rule.sizes(&cluster.brokers[from], &cluster.brokers[to])?;
        let start_of = |size: f64| replicas.partition_point(|it| it.size < size);
        let end_of = |size: f64| replicas.partition_point(|it| it.size <= size);
        let rack = rack_bit(cluster, to);
        let fits = |at: usize| {
            let Replica { partition, has_moved, .. } = replicas[at];
            if has_moved {
                return false;
            }
            let brokers = &cluster.partitions[partition].replicas;
            !brokers.contains(&to)
                && cluster.crowding(partition, from, to) <= cluster.crowding(partition, from, from)
        };
        let candidates = self.candidates.entry(to).or_insert_with(|| {
            let open = || Candidates::among(replicas, |it| it.closed_racks & rack == 0);
            self.open_by_rack.entry(rack).or_insert_with(open).clone()
        });
        let (start, ideal) = (start_of(sizes.min), start_of(sizes.ideal));
        let below = candidates.last(start..ideal, fits);
        let above = candidates.first(ideal..end_of(sizes.max), fits);
        // A sample may not copy more than the disks call for, unless the nearest sizes do too.
        let end = end_of(sizes.levelling.min(sizes.max).max(replicas[below.or(above)?].size));
        let samples = (0..SAMPLES).filter_map(|_| {
            *draws += 1;
            candidates.first(start + scramble(*draws) % (end - start)..end, fits)
        });
        let rate = |at: usize| (at, merit(cluster, &replicas[at], from, to));
        greatest(below.into_iter().chain(above).chain(samples).map(rate)).map(|(at, _)| at)
    }
}

/// Rates a step by how well its size suits the two brokers' difference (up to 1), and by how much it evens out the
/// partition's topic (-1 to 1).
fn merit(cluster: &Cluster, &Replica { size, topic_row, .. }: &Replica, from: usize, to: usize) -> f64 {
    let (bytes, count) = gap(&cluster.brokers[from], &cluster.brokers[to], 0.0);
    let cosine = (size * bytes + count) / ((size * size + 1.0) * (bytes * bytes + count * count)).sqrt();
    let (here, there) = (cluster.topic_load(topic_row, from), cluster.topic_load(topic_row, to));
    let left = here - cluster.brokers[from].scale;
    cosine + (left - there) / (here + there)
}

/// Returns the first item with the greatest value.
fn greatest(items: impl Iterator<Item = (usize, f64)>) -> Option<(usize, f64)> {
    items.reduce(|best, item| if item.1 > best.1 { item } else { best })
}
