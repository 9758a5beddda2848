//! Properties of plans for random clusters. [`Fixture::plan`] checks the safety of every plan.
//!
//! `SEEDS=100000` tries more clusters. A failing test prints its seed.

use std::collections::BTreeSet;

use balancer::{BrokerState, Options, Reason};
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use crate::fixture::{EXACT, Fixture, GIB};

fn for_random_clusters(test: impl Fn(Fixture)) {
    // In cluster 1304, merged moves cycle in small batches unless they are reordered.
    for seed in (0..std::env::var("SEEDS").map_or(150, |it| it.parse().unwrap())).chain([1304]) {
        let run = std::panic::AssertUnwindSafe(|| test(random_cluster(seed)));
        assert!(std::panic::catch_unwind(run).is_ok(), "seed {seed}");
    }
}

/// Returns a cluster of active brokers, of which some may be new.
fn random_cluster(seed: u64) -> Fixture {
    let mut random = SmallRng::seed_from_u64(seed);
    let names = ["-", "ab", "abc", "aaabc", "abcde", "ab-", "abc--"].choose(&mut random).unwrap().as_bytes();
    let count = random.random_range(1..=10);
    let mut cluster = Fixture::new(
        &(0..count).map(|_| char::from(*names.choose(&mut random).unwrap())).collect::<String>(),
    );
    cluster.random = SmallRng::seed_from_u64(random.random());
    let (old, sizes) = (random.random_range(1..=count), random.random_range(0..6));
    for topic in 0..random.random_range(1..8) {
        let (factor, typical) = (random.random_range(1..=old.min(4)), cluster.skewed_size());
        for _ in 0..random.random_range(1..16) {
            let size = match sizes {
                0 => None,
                1 => Some(GIB),
                2 => Some(typical + random.random_range(0..=typical / 10)),
                3 => Some(cluster.skewed_size()),
                4 => Some(if random.random_bool(0.05) { 500 * GIB } else { random.random_range(0..2) * GIB }),
                _ => random.random_bool(0.9).then_some(typical),
            };
            cluster.scatter(topic, factor, old, size);
            if random.random_bool(0.1) {
                // Ignores the racks.
                let mut replicas: Vec<_> = cluster.brokers[..old].iter().map(|it| it.id).collect();
                replicas.shuffle(&mut random);
                replicas.truncate(factor);
                let partition = cluster.partitions.last_mut().unwrap();
                (partition.in_sync, partition.replicas) = (replicas.clone(), replicas);
            }
        }
    }
    if random.random_bool(0.6) {
        let bytes = cluster.bytes();
        let mean = bytes.iter().sum::<u64>() / count as u64 + GIB;
        for (broker, used) in cluster.brokers.iter_mut().zip(bytes) {
            let capacity = used.max(mean * random.random_range(10..40) / 10);
            broker.capacity_bytes = random.random_bool(0.95).then_some(capacity);
        }
    }
    cluster
}

/// Gives some brokers another state, and makes some partitions lag or move.
fn disturb(cluster: &mut Fixture) {
    use BrokerState::{Cordoned, Decommissioning, Down, Full, Gone, Maintenance};
    for broker in 0..cluster.brokers.len() {
        if cluster.random.random_bool(0.3) {
            let state = [Full, Cordoned, Maintenance, Down, Gone, Decommissioning]
                .choose(&mut cluster.random)
                .unwrap();
            cluster.set_state(broker, *state);
        }
    }
    for partition in &mut cluster.partitions {
        match cluster.random.random_range(0..20) {
            0 => partition.in_sync.truncate(1),
            1 => partition.moving_to = Some(vec![cluster.brokers.choose(&mut cluster.random).unwrap().id]),
            _ => {}
        }
    }
}

#[test]
fn plans_are_safe_and_independent_of_the_order_of_the_brokers() {
    for_random_clusters(|mut cluster| {
        disturb(&mut cluster);
        let mut reversed = cluster.brokers.clone();
        reversed.reverse();
        let drain = Options { is_drain: true, ..Options::EVACUATE };
        for options in [Options::BALANCE, Options::EVACUATE, EXACT, drain] {
            assert_eq!(cluster.plan(&options), balancer::plan(&reversed, &cluster.partitions, &options));
        }
    });
}

#[test]
fn no_disk_is_overfilled_when_required_moves_and_balancing_compete_for_space() {
    for_random_clusters(|mut cluster| {
        let leaving = cluster.random.random_range(0..cluster.brokers.len());
        cluster.set_state(leaving, BrokerState::Decommissioning);
        let bytes = cluster.bytes();
        let mean = bytes.iter().sum::<u64>() / bytes.len() as u64;
        for _ in 0..3 {
            for (broker, used) in cluster.brokers.iter_mut().zip(&bytes) {
                broker.capacity_bytes = Some((used + cluster.random.random_range(0..=mean)) * 100 / 85);
            }
            cluster.plan(&EXACT);
        }
    });
}

#[test]
fn each_replica_on_a_leaving_broker_moves_or_is_reported_and_no_other_moves() {
    for_random_clusters(|mut cluster| {
        disturb(&mut cluster);
        let before = cluster.partitions.clone();
        let plan = cluster.run(&Options::EVACUATE);
        for (at, (old, new)) in before.iter().zip(&cluster.partitions).enumerate() {
            for id in &old.replicas {
                let is_leaving =
                    matches!(cluster.broker(*id).state, BrokerState::Gone | BrokerState::Decommissioning);
                let is_stuck = plan.stuck.iter().any(|it| (it.partition, it.broker) == (at, *id));
                let outcomes = usize::from(is_stuck) + usize::from(!new.replicas.contains(id));
                assert_eq!(outcomes, usize::from(is_leaving && old.moving_to.is_none()));
            }
        }
    });
}

#[test]
fn planning_converges_whichever_moves_are_carried_out() {
    for_random_clusters(|mut cluster| {
        if cluster.random.random_bool(0.5) {
            disturb(&mut cluster);
        }
        let mut random = cluster.random.clone();
        cluster.clone().converge(|_| {});
        let batch = random.random_range(1..8);
        cluster.clone().converge(|moves| moves.truncate(batch));
        cluster.converge(|moves| {
            moves.shuffle(&mut random);
            moves.truncate(moves.len().div_ceil(3));
        });
    });
}

#[test]
fn balancing_in_batches_never_returns_to_an_earlier_placement() {
    for_random_clusters(|mut cluster| {
        let batch = cluster.random.random_range(2..10);
        let (mut options, mut earlier) = (Options::BALANCE, BTreeSet::new());
        loop {
            let placement: Vec<_> = cluster.partitions.iter().map(|it| it.replicas.clone()).collect();
            assert!(earlier.insert(placement), "a cycle after {} batches", earlier.len());
            let plan = cluster.plan(&options);
            if plan.moves.is_empty() {
                break;
            }
            options.was_balancing = plan.is_balancing;
            plan.moves.iter().take(batch).for_each(|it| cluster.apply(it));
        }
    });
}

#[test]
fn without_racks_equal_partitions_end_even_with_the_fewest_copies() {
    for_random_clusters(|mut cluster| {
        cluster.brokers.iter_mut().for_each(|it| (it.rack, it.capacity_bytes) = (None, None));
        cluster.partitions.iter_mut().for_each(|it| it.size_bytes = Some(GIB));
        let before = cluster.counts();
        let copies = cluster.converge_from(EXACT, |_| {}) / GIB;
        let after = cluster.counts();
        assert!(after.iter().max().unwrap() - after.iter().min().unwrap() <= 1, "{after:?}");
        let gained: u64 = before.iter().zip(&after).map(|(old, new)| new.saturating_sub(*old)).sum();
        assert_eq!(copies, gained, "{before:?} to {after:?}");
    });
}

#[test]
fn convergence_copies_fewer_bytes_than_the_cluster_holds() {
    for_random_clusters(|mut cluster| {
        let total: u64 = cluster.bytes().iter().sum();
        let copied = cluster.converge(|moves| moves.truncate(10));
        assert!(copied <= total, "{copied} of {total}");
    });
}

#[test]
fn after_convergence_each_partition_is_in_as_many_racks_as_possible() {
    for_random_clusters(|mut cluster| {
        if cluster.brokers.iter().any(|it| it.rack.is_none()) {
            return;
        }
        cluster.brokers.iter_mut().for_each(|it| it.capacity_bytes = None);
        cluster.converge(|_| {});
        let racks = cluster.racks(&cluster.brokers.iter().map(|it| it.id).collect::<Vec<_>>());
        for partition in &cluster.partitions {
            assert_eq!(cluster.racks(&partition.replicas), racks.min(partition.replicas.len()));
        }
    });
}

#[test]
fn after_convergence_small_size_changes_move_nothing() {
    for_random_clusters(|mut cluster| {
        // A cluster that was never balanced may be just below the threshold.
        cluster
            .converge_from(Options { was_balancing: true, ..Options::BALANCE }, |moves| moves.truncate(10));
        // A repair that waits for disk space rightly starts as soon as it fits.
        let options =
            Options { repair_racks: cluster.plan(&Options::BALANCE).stuck.is_empty(), ..Options::BALANCE };
        for _ in 0..5 {
            let mut changed = cluster.clone();
            for size in changed.partitions.iter_mut().filter_map(|it| it.size_bytes.as_mut()) {
                *size = *size * cluster.random.random_range(990..=1010) / 1000;
            }
            assert_eq!(changed.plan(&options).moves, []);
        }
    });
}

#[test]
fn after_convergence_a_restart_or_maintenance_moves_nothing() {
    for_random_clusters(|mut cluster| {
        cluster.converge(|_| {});
        let reports_capacity = cluster.brokers.iter().all(|it| it.capacity_bytes.is_some());
        for broker in 0..cluster.brokers.len() {
            for state in [BrokerState::Down, BrokerState::Maintenance] {
                let mut changed = cluster.clone();
                changed.set_state(broker, state);
                if reports_capacity {
                    changed.brokers[broker].capacity_bytes = None;
                }
                assert_eq!(changed.plan(&Options::BALANCE).moves, []);
            }
        }
    });
}

#[test]
fn a_disabled_goal_causes_no_move() {
    for_random_clusters(|cluster| {
        let reasons = |options| cluster.plan(&options).moves.into_iter().map(|it| it.reason);
        assert_eq!(reasons(Options::EVACUATE).count(), 0);
        assert!(reasons(Options { repair_racks: true, ..Options::EVACUATE }).all(|it| it == Reason::Rack));
        assert!(
            reasons(Options { balance_leaders: true, ..Options::EVACUATE }).all(|it| it == Reason::Leader)
        );
    });
}
