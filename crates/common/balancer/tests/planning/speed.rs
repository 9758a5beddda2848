//! Planning time for 200,000 replicas. `SCENARIO=rack` runs only the scenarios with that word in their name.

use std::time::{Duration, Instant};

use balancer::{BrokerState, Options};

use crate::fixture::{EXACT, Fixture};

const REPLICAS: usize = 200_000;

/// Places topics of 50 partitions on the first `old` brokers. One topic in 20 has two replicas, the others three.
fn large(racks: &str, old: usize, size: fn(&mut Fixture) -> Option<u64>) -> Fixture {
    let mut cluster = Fixture::new(racks);
    let (mut replicas, mut topic) = (0, 0);
    while replicas < REPLICAS {
        let factor = if topic % 20 == 0 { 2 } else { 3 };
        for _ in 0..50 {
            let size = size(&mut cluster);
            cluster.scatter(topic, factor, old, size);
        }
        (replicas, topic) = (replicas + 50 * factor, topic + 1);
    }
    cluster
}

fn skewed(cluster: &mut Fixture) -> Option<u64> {
    Some(cluster.skewed_size())
}

/// Returns 100 brokers in three racks, of which the first `old` have replicas.
fn in_three_racks(old: usize, size: fn(&mut Fixture) -> Option<u64>) -> Fixture {
    large(&"abc".repeat(34)[..100], old, size)
}

fn leaving(state: BrokerState, step: usize) -> Fixture {
    let mut cluster = in_three_racks(100, skewed);
    (0..100).step_by(step).for_each(|broker| cluster.set_state(broker, state));
    cluster
}

fn nearly_full() -> Fixture {
    let mut cluster = in_three_racks(100, skewed);
    let mean = cluster.bytes().iter().sum::<u64>() / 100;
    for (at, broker) in (0..).zip(&mut cluster.brokers) {
        broker.capacity_bytes = Some(mean * (10 + at % 7) / 10);
    }
    cluster
}

fn sometimes_huge(cluster: &mut Fixture) -> Option<u64> {
    Some(cluster.skewed_size() << if cluster.partitions.len().is_multiple_of(2000) { 12 } else { 0 })
}

fn skewed_leadership() -> Fixture {
    let mut cluster = in_three_racks(100, skewed);
    cluster.partitions.iter_mut().for_each(|it| it.replicas.sort());
    cluster
}

type Scenario = (&'static str, fn() -> Fixture);

const SCENARIOS: &[Scenario] = &[
    ("random placement", || in_three_racks(100, skewed)),
    ("half the brokers new", || in_three_racks(50, skewed)),
    ("half the brokers new, no sizes", || in_three_racks(50, |_| None)),
    ("97 brokers new", || in_three_racks(3, skewed)),
    ("3 of 6 brokers new, no racks or sizes", || large("------", 3, |_| None)),
    ("a rack gone", || leaving(BrokerState::Gone, 3)),
    ("half the brokers decommissioning", || leaving(BrokerState::Decommissioning, 2)),
    ("a new rack", || large(&("ab".repeat(35) + &"c".repeat(30)), 70, skewed)),
    ("unequal racks, 40 brokers new", || {
        large(&("abc".repeat(15) + &"ab".repeat(10) + &"a".repeat(35)), 60, skewed)
    }),
    ("unequal, nearly full disks", nearly_full),
    ("a few huge partitions", || in_three_racks(90, sometimes_huge)),
    ("skewed leadership", skewed_leadership),
];

#[test]
#[ignore = "a benchmark: needs a release build"]
#[allow(clippy::disallowed_methods, reason = "measures real time")]
fn large_clusters_are_planned_within_two_seconds() {
    let wanted = std::env::var("SCENARIO").unwrap_or_default();
    let mut slowest = Duration::ZERO;
    for (name, build) in SCENARIOS.iter().filter(|(name, _)| name.contains(&wanted)) {
        let cluster = build();
        for options in [Options::BALANCE, EXACT] {
            let start = Instant::now();
            let plan = balancer::plan(&cluster.brokers, &cluster.partitions, &options);
            let time = start.elapsed();
            println!(
                "{name:40} tolerance {:2} %: {:6} moves in {time:.2?}",
                options.tolerance_percent,
                plan.moves.len()
            );
            cluster.check_plan(&plan, &options);
            slowest = slowest.max(time);
        }
    }
    assert!(slowest <= Duration::from_secs(2), "{slowest:?}");
}
