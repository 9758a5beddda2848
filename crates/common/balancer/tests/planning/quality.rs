//! How even the result is, and how many bytes it costs.

use balancer::{BrokerState, Options};
use rand::RngExt;

use crate::fixture::{Fixture, GIB};

/// Returns the smallest value in percent of the largest.
fn evenness(values: &[u64]) -> u64 {
    values.iter().min().unwrap() * 100 / values.iter().max().unwrap()
}

/// Returns the bytes that any plan must copy to give the brokers these sizes.
fn lower_bound(before: &[u64], after: &[u64]) -> u64 {
    before.iter().zip(after).map(|(before, after)| after.saturating_sub(*before)).sum()
}

/// Returns 20 topics of 24 partitions on the first `old` brokers. A topic's partitions have similar sizes.
fn with_topics(racks: &str, old: usize, seed: u64) -> Fixture {
    let mut cluster = Fixture::new(racks);
    cluster.random = rand::SeedableRng::seed_from_u64(seed);
    for topic in 0..20 {
        let typical = cluster.skewed_size();
        for _ in 0..24 {
            let size = typical + cluster.random.random_range(0..typical / 5);
            cluster.scatter(topic, 3, old, Some(size));
        }
    }
    cluster
}

#[test]
fn growth_evens_out_the_brokers_and_copies_little_more_than_the_lower_bound() {
    for (seed, (racks, old)) in
        (0..).zip([("------", 3), ("abcabc", 3), ("-------", 6), ("abcabcabcabc", 9)].repeat(2))
    {
        for batch in [usize::MAX, 25] {
            let mut cluster = with_topics(racks, old, seed);
            let before = cluster.bytes();
            let copied = cluster.converge(|moves| moves.truncate(batch));
            let cost = copied * 100 / lower_bound(&before, &cluster.bytes());
            let even = [cluster.bytes(), cluster.counts(), cluster.leaders()].map(|it| evenness(&it));
            assert!(
                cost <= 105 && even.iter().all(|it| *it >= 90),
                "{racks}: {cost} % of the bound, {even:?}"
            );
        }
    }
}

#[test]
fn new_brokers_get_a_share_of_every_topic() {
    for has_sizes in [true, false] {
        let mut cluster = with_topics("------", 3, 0);
        cluster.partitions.iter_mut().for_each(|it| it.size_bytes = it.size_bytes.filter(|_| has_sizes));
        cluster.run(&Options::BALANCE);
        for counts in (0..20).map(|topic| cluster.topic_counts(topic)) {
            assert!(counts.iter().all(|it| (8..=16).contains(it)), "the mean is 12: {counts:?}");
        }
    }
}

#[test]
fn a_decommission_copies_only_its_replicas_and_leaves_the_rest_even() {
    let mut cluster = with_topics("------", 6, 0);
    cluster.converge(|_| {});
    cluster.set_state(5, BrokerState::Decommissioning);
    let bytes = cluster.bytes()[5];
    assert_eq!(cluster.converge(|_| {}), bytes);
    assert!(evenness(&cluster.bytes()[..5]) >= 90 && evenness(&cluster.counts()[..5]) >= 90);
}

#[test]
fn disks_of_different_sizes_fill_to_the_same_level() {
    let mut cluster = with_topics("--------", 8, 0);
    let unit = cluster.bytes().iter().sum::<u64>() / 7;
    let capacities = [1, 1, 1, 1, 2, 2, 3, 3];
    cluster.brokers.iter_mut().zip(capacities).for_each(|(it, size)| it.capacity_bytes = Some(size * unit));
    cluster.converge(|_| {});
    let levels: Vec<u64> = cluster.bytes().iter().zip(capacities).map(|(bytes, size)| bytes / size).collect();
    assert!(evenness(&levels) >= 90, "{levels:?}");
}

#[test]
fn equal_counts_do_not_hide_unequal_disks() {
    let mut cluster = Fixture::new("--").with(40, &[0], Some(GIB)).with(40, &[1], Some(1 << 20));
    let copied = cluster.converge(|_| {});
    assert!(evenness(&cluster.bytes()) >= 90 && evenness(&cluster.counts()) >= 90, "{:?}", cluster.counts());
    assert!(copied <= 21 * GIB);
}

#[test]
fn counts_are_evened_out_with_the_empty_partitions() {
    let mut cluster =
        Fixture::new("--").with(10, &[0], Some(GIB)).with(10, &[1], Some(GIB)).with(100, &[0], Some(0));
    assert_eq!(cluster.converge(|_| {}), 0);
    assert!(evenness(&cluster.counts()) >= 95);
}

#[test]
fn huge_partitions_are_separated_and_then_stay() {
    let mut cluster = Fixture::new("----").with(2, &[0], Some(1000 * GIB));
    for broker in 0..4 {
        cluster = cluster.with(20, &[broker], Some(GIB));
    }
    let copied = cluster.converge(|moves| moves.truncate(1));
    assert_ne!(cluster.partitions[0].replicas, cluster.partitions[1].replicas);
    assert!(copied <= 1060 * GIB, "{} GiB", copied / GIB);
}
