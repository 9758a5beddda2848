//! Properties of new placements for up to 100 brokers, and the repair of placements on a ring.

use balancer::{BrokerState, Options, Partition, Placer, Reason, ReplicaCounts};
use model::BrokerId;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::fixture::{EXACT, Fixture, GIB, ids};

const EQUAL_RACKS: &[&str] = &["-", "abc", "abcd"];
const ANY_RACKS: &[&str] = &["-", "ab", "abc", "abca", "aaaabc", "aaaabbbcccdd", "abcde"];

impl Fixture {
    fn replica_counts(&self) -> ReplicaCounts {
        self.partitions.iter().map(|it| &it.replicas).collect()
    }

    fn placer(&mut self) -> Placer {
        Placer::new(&self.brokers, &self.replica_counts(), self.random.random_range(0..1 << 30))
    }

    /// Creates topics of one random size, with about this many partitions for each broker in total.
    fn populate(&mut self, per_broker: usize, factor: usize) {
        let (size, mut placer) = (*[1, 3, 12, 50, 1000].choose(&mut self.random).unwrap(), self.placer());
        for topic in 0..(per_broker * self.brokers.len()).div_ceil(size) as u32 {
            for replicas in placer.topic(&ReplicaCounts::default()).create(size, factor) {
                self.partitions.push(Partition {
                    topic,
                    in_sync: replicas.clone(),
                    replicas,
                    ..Partition::default()
                });
            }
        }
    }

    fn resize(&mut self, factor: usize) {
        let mut placer = self.placer();
        placer.topic(&self.replica_counts());
        for partition in &mut self.partitions {
            let (new, old) = (placer.resize(partition, factor), &partition.replicas);
            assert_eq!(new.len(), factor);
            assert_eq!(new.iter().filter(|id| old.contains(id)).count(), factor.min(old.len()));
            (partition.in_sync, partition.replicas) = (new.clone(), new);
        }
    }

    /// Returns the most leaderships of a broker while another is down, relative to an equal share.
    fn peak(&self) -> f64 {
        (self.replica_counts().peak_leaderships() * (self.brokers.len() - 1)) as f64
            / self.partitions.len() as f64
    }

    fn assert_uses_all_racks(&self) {
        let racks = self.racks(&self.brokers.iter().map(|it| it.id).collect::<Vec<_>>());
        for Partition { replicas, .. } in &self.partitions {
            assert_eq!(self.racks(replicas), racks.min(replicas.len()), "{replicas:?}");
        }
    }
}

fn for_empty_clusters(shapes: &[&str], test: impl Fn(Fixture)) {
    for seed in 0..std::env::var("SEEDS").map_or(24, |it| it.parse().unwrap()) {
        let mut random = SmallRng::seed_from_u64(seed);
        let shape = shapes.choose(&mut random).unwrap();
        let brokers: usize = if seed % 12 == 0 { 100 } else { random.random_range(4..30) };
        let racks = shape.repeat(brokers.div_ceil(shape.len()));
        let run = std::panic::AssertUnwindSafe(|| test(Fixture { random, ..Fixture::new(&racks) }));
        assert!(std::panic::catch_unwind(run).is_ok(), "seed {seed}: {racks}");
    }
}

fn range(counts: &[u64]) -> u64 {
    counts.iter().max().unwrap() - counts.iter().min().unwrap()
}

#[test]
fn new_partitions_use_all_racks_and_share_leadership_also_after_a_failure() {
    for_empty_clusters(ANY_RACKS, |mut cluster| {
        cluster.populate(40, 3);
        cluster.assert_uses_all_racks();
        assert!(range(&cluster.leaders()) <= 1, "{:?}", cluster.leaders());
        // The leaderships of a rack's broker can go only to the other racks.
        let is_lopsided = cluster.brokers.len() == 6 && cluster.racks(&ids(&[0, 1, 2, 3])) == 1;
        assert!(cluster.peak() <= if is_lopsided { 1.3 } else { 1.2 }, "{}", cluster.peak());
    });
}

#[test]
fn the_planner_agrees_with_new_placements() {
    for_empty_clusters(ANY_RACKS, |mut cluster| {
        let factor = cluster.random.random_range(1..=3);
        cluster.populate(40, factor);
        let copies =
            cluster.plan(&Options::BALANCE).moves.iter().filter(|it| it.reason != Reason::Leader).count();
        assert_eq!(copies, 0, "factor {factor}, {:?}", cluster.counts());
    });
}

#[test]
fn a_first_topic_whose_replicas_divide_evenly_is_placed_evenly() {
    let mut uneven = Vec::new();
    for (brokers, factor) in (3..10).flat_map(|brokers| [(brokers, 2), (brokers, 3)]) {
        let mut cluster = Fixture::new(&"-".repeat(brokers));
        for rounds in [1, 2, 3, 4, 10].repeat(20) {
            let placed = cluster.placer().create(rounds * brokers, factor).concat();
            let replicas_on = |id| placed.iter().filter(|it| **it == id).count();
            if cluster.brokers.iter().any(|it| replicas_on(it.id) != rounds * factor) {
                uneven.push((brokers, factor, rounds));
            }
        }
    }
    assert_eq!(uneven, []);
}

#[test]
fn equal_racks_get_even_replicas_of_each_topic_and_in_total() {
    for_empty_clusters(EQUAL_RACKS, |mut cluster| {
        cluster.populate(20, 3);
        assert!(range(&cluster.topic_counts(0)) <= 2, "{:?}", cluster.topic_counts(0));
        assert!(range(&cluster.counts()) <= 4, "{:?}", cluster.counts());
    });
}

#[test]
fn an_unfit_broker_leads_nothing_and_gets_replicas_only_for_its_rack() {
    for_empty_clusters(ANY_RACKS, |mut cluster| {
        let unfit = cluster.random.random_range(0..cluster.brokers.len());
        let states = [BrokerState::Down, BrokerState::Full, BrokerState::Maintenance];
        cluster.brokers[unfit].state = *states.choose(&mut cluster.random).unwrap();
        cluster.populate(5, 3);
        cluster.assert_uses_all_racks();
        let is_alone =
            cluster.brokers.iter().filter(|it| it.rack == cluster.brokers[unfit].rack).count() == 1;
        assert!(cluster.leaders()[unfit] == 0 && (is_alone || cluster.counts()[unfit] == 0));
    });
}

#[test]
fn racks_that_are_down_get_at_most_half_of_a_partition() {
    let mut cluster = Fixture::new("aaabc");
    (3..5).for_each(|broker| cluster.set_state(broker, BrokerState::Down));
    cluster.populate(5, 3);
    assert!(cluster.partitions.iter().all(|it| it.replicas.iter().filter(|id| id.0 >= 3).count() == 1));
}

#[test]
fn an_empty_broker_gets_a_double_share_of_small_topics_and_one_share_of_a_large_one() {
    let mut placer = Fixture::new("---").with(50, &[0, 1], None).with(50, &[1, 0], None).placer();
    for (topics, partitions, expected) in [(60, 1, [15, 15, 30]), (1, 30, [10, 10, 10])] {
        let placed: Vec<_> =
            (0..topics).flat_map(|_| placer.topic(&ReplicaCounts::default()).create(partitions, 1)).collect();
        assert_eq!([0, 1, 2].map(|id| placed.iter().filter(|it| **it == [BrokerId(id)]).count()), expected);
    }
}

#[test]
fn a_decommission_leaves_leaderships_with_the_brokers_that_took_them_over() {
    let mut cluster = Fixture::new("----");
    for replicas in cluster.placer().create(48, 3) {
        cluster = cluster.with(1, &replicas.iter().map(|id| id.0).collect::<Vec<_>>(), None);
    }
    cluster.set_state(3, BrokerState::Decommissioning);
    let acting = |cluster: &Fixture| -> Vec<_> {
        cluster.partitions.iter().map(|it| it.replicas.iter().copied().find(|id| id.0 != 3)).collect()
    };
    let before = acting(&cluster);
    cluster.run(&Options::EVACUATE);
    assert_eq!(acting(&cluster), before);
}

#[test]
fn a_changed_replication_factor_keeps_racks_and_leaders_even() {
    for_empty_clusters(ANY_RACKS, |mut cluster| {
        cluster.populate(10, 1);
        for factor in [3, 4, 2] {
            cluster.resize(factor);
            cluster.assert_uses_all_racks();
            assert!(range(&cluster.leaders()) <= 1, "{:?}", cluster.leaders());
        }
    });
}

#[test]
fn a_topic_that_grows_from_one_broker_shares_its_leaderships() {
    let mut cluster = Fixture::new("abca").with(51, &[0], None);
    cluster.resize(3);
    assert_eq!(cluster.leaders(), [17, 17, 17, 0]);
}

#[test]
fn a_lower_replication_factor_drops_the_replicas_that_are_out_of_sync() {
    for lagging in 0..3 {
        let mut cluster = Fixture::new("aab").with(6, &[0, 1, 2], None);
        cluster.partitions.iter_mut().for_each(|it| it.in_sync.retain(|id| id.0 != lagging));
        cluster.resize(2);
        assert_eq!(cluster.counts()[lagging as usize], 0);
    }
}

/// Returns a cluster in which the replicas of each partition are neighbours.
fn ring(racks: &str, factor: i32) -> Fixture {
    let count = racks.len() as i32;
    let replicas = |first: i32| (first..first + factor).map(|id| id % count).collect::<Vec<_>>();
    (0..count).fold(Fixture::new(racks), |cluster, first| cluster.with(60, &replicas(first), Some(GIB)))
}

#[test]
fn reordering_repairs_a_ring_of_three() {
    let mut cluster = ring("abc", 3);
    assert_eq!(cluster.converge(|_| {}), 0);
    assert_eq!(cluster.replica_counts().peak_leaderships(), 90);
}

#[test]
fn exchanges_repair_a_large_ring_and_keep_its_counts() {
    for (racks, factor) in [("-".repeat(6), 2), ("-".repeat(12), 3), ("abc".repeat(9), 3)] {
        for (options, batch) in [(EXACT, usize::MAX), (Options::BALANCE, 40)] {
            let mut cluster = ring(&racks, factor);
            let before = (cluster.counts(), cluster.leaders());
            let copies = cluster.converge_from(options, |moves| {
                let first = moves[0].reason;
                moves.retain(|it| it.reason == first);
                moves.truncate(batch);
            }) / GIB;
            assert!(cluster.peak() <= 1.2, "{racks}: {}", cluster.peak());
            assert!(copies < cluster.partitions.len() as u64, "{racks}: {copies}");
            assert_eq!((cluster.counts(), cluster.leaders()), before);
        }
    }
}

#[test]
fn exchanges_also_pair_partitions_of_unequal_sizes() {
    let mut cluster = ring(&"abc".repeat(4), 3);
    for partition in 0..cluster.partitions.len() {
        cluster.partitions[partition].size_bytes = Some(cluster.skewed_size());
    }
    cluster.converge(|_| {});
    assert!(cluster.peak() <= 1.2, "{}", cluster.peak());
}
