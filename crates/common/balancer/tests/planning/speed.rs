//! Planning time for 200,000 replicas.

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

fn scenarios() -> Vec<(&'static str, Fixture)> {
    let skewed = |cluster: &mut Fixture| Some(cluster.skewed_size());
    let racks = &"abc".repeat(34)[..100];
    let changed = |change: &dyn Fn(&mut Fixture, usize)| {
        let mut cluster = large(racks, 100, skewed);
        (0..100).for_each(|broker| change(&mut cluster, broker));
        cluster
    };
    let leaving = |state, step: usize| {
        changed(&|it, broker| {
            if broker % step == 0 {
                it.set_state(broker, state);
            }
        })
    };
    let mean = large(racks, 100, skewed).bytes().iter().sum::<u64>() / 100;
    let huge = |it: &mut Fixture| {
        Some(it.skewed_size() << if it.partitions.len().is_multiple_of(2000) { 12 } else { 0 })
    };
    let mut one_leader = large(racks, 100, skewed);
    one_leader.partitions.iter_mut().for_each(|it| it.replicas.sort());
    vec![
        ("random placement", large(racks, 100, skewed)),
        ("half the brokers new", large(racks, 50, skewed)),
        ("half the brokers new, no sizes", large(racks, 50, |_| None)),
        ("97 brokers new", large(racks, 3, skewed)),
        ("3 of 6 brokers new, no racks or sizes", large("------", 3, |_| None)),
        ("a rack gone", leaving(BrokerState::Gone, 3)),
        ("half the brokers decommissioning", leaving(BrokerState::Decommissioning, 2)),
        ("a new rack", large(&("ab".repeat(35) + &"c".repeat(30)), 70, skewed)),
        (
            "unequal racks, 40 brokers new",
            large(&("abc".repeat(15) + &"ab".repeat(10) + &"a".repeat(35)), 60, skewed),
        ),
        (
            "unequal, nearly full disks",
            changed(&|it, at| it.brokers[at].capacity_bytes = Some(mean * (10 + at as u64 % 7) / 10)),
        ),
        ("a few huge partitions", large(racks, 90, huge)),
        ("skewed leadership", one_leader),
    ]
}

#[test]
#[ignore = "a benchmark: needs a release build"]
#[allow(clippy::disallowed_methods, reason = "measures real time")]
fn large_clusters_are_planned_within_two_seconds() {
    let mut slowest = Duration::ZERO;
    for (name, cluster) in scenarios() {
        for options in [Options::BALANCE, EXACT] {
            let start = Instant::now();
            let plan = balancer::plan(&cluster.brokers, &cluster.partitions, &options);
            let time = start.elapsed();
            println!(
                "{name:40} tolerance {:2} %: {:6} moves in {time:.2?}",
                options.tolerance_percent,
                plan.moves.len()
            );
            assert_eq!(plan, cluster.plan(&options));
            slowest = slowest.max(time);
        }
    }
    assert!(slowest <= Duration::from_secs(2), "{slowest:?}");
}
