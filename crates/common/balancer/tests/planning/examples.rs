//! Small clusters with known plans.

use balancer::{BrokerState, Obstacle, Options, Partition, Plan, Reason};

use crate::fixture::{EXACT, Fixture, GIB, ids};

fn targets(plan: &Plan) -> Vec<Vec<i32>> {
    plan.moves.iter().map(|it| it.replicas.iter().map(|id| id.0).collect()).collect()
}

fn obstacles(plan: &Plan) -> Vec<Obstacle> {
    plan.stuck.iter().map(|it| it.obstacle).collect()
}

#[test]
fn a_new_broker_is_filled_by_count_with_the_fewest_moves() {
    let mut cluster = Fixture::new("---").with(6, &[0, 1], None);
    let plan = cluster.run(&EXACT);
    assert_eq!((cluster.counts(), cluster.leaders()), (vec![4, 4, 4], vec![2, 2, 2]));
    assert_eq!(plan.moves.iter().filter(|it| it.reason == Reason::ReplicaCount).count(), 4);
    assert_eq!(cluster.plan(&EXACT), Plan::default());
}

#[test]
fn unequal_racks_are_each_balanced_within() {
    let mut cluster =
        Fixture::new("abcabca").with(6, &[0, 1, 2], None).with(6, &[1, 2, 3], None).with(6, &[0, 4, 2], None);
    cluster.run(&EXACT);
    assert_eq!(cluster.counts(), [6, 9, 9, 6, 9, 9, 6]);
}

#[test]
fn with_a_replica_on_every_broker_only_leadership_moves() {
    let mut cluster = Fixture::new("---").with(3, &[0, 1, 2], Some(GIB));
    let plan = cluster.run(&Options::BALANCE);
    assert_eq!((plan.moves.len(), plan.is_balancing, cluster.leaders()), (2, false, vec![1, 1, 1]));
}

#[test]
fn a_difference_within_the_tolerance_is_evened_out_only_while_balancing() {
    let cluster = Fixture::new("--").with(104, &[0], Some(GIB)).with(96, &[1], Some(GIB));
    assert_eq!(cluster.plan(&Options::BALANCE), Plan::default());
    assert_eq!(cluster.plan(&Options { was_balancing: true, ..Options::BALANCE }).moves.len(), 2);
}

#[test]
fn a_full_broker_gives_replicas_away_and_a_cordoned_one_keeps_them() {
    for (state, counts) in [(BrokerState::Full, [2, 2]), (BrokerState::Cordoned, [4, 0])] {
        let mut cluster = Fixture::new("--").with(4, &[0], Some(GIB));
        cluster.set_state(0, state);
        cluster.run(&Options::BALANCE);
        assert_eq!(cluster.counts(), counts);
    }
}

#[test]
fn a_nearly_empty_cluster_ignores_sizes() {
    let cluster = Fixture::new("--").with(10, &[0], Some(1 << 20)).with(10, &[1], Some(0));
    assert_eq!(cluster.plan(&Options::BALANCE), Plan::default());
}

#[test]
fn a_running_reassignment_counts_at_its_target() {
    let mut cluster = Fixture::new("--").with(4, &[0], None);
    cluster.partitions[..2].iter_mut().for_each(|it| it.moving_to = Some(ids(&[1])));
    let plan = cluster.plan(&Options { was_balancing: true, ..EXACT });
    assert_eq!(plan, Plan { is_balancing: true, ..Plan::default() });
}

#[test]
fn a_running_reassignment_takes_disk_space_on_both_brokers() {
    for (from, to) in [(0, 1), (1, 0)] {
        let mut cluster = Fixture::new("--").with(1, &[from], Some(5 * GIB)).with(1, &[0], Some(5 * GIB));
        cluster.partitions[0].moving_to = Some(ids(&[to]));
        cluster.brokers[1].capacity_bytes = Some(10 * GIB);
        cluster.set_state(0, BrokerState::Decommissioning);
        assert_eq!(obstacles(&cluster.plan(&Options::EVACUATE)), [Obstacle::DiskFull]);
    }
}

#[test]
fn a_decommission_prefers_the_least_loaded_broker_and_keeps_the_order() {
    let mut cluster =
        Fixture::new("----").with(1, &[2, 0], None).with(1, &[1, 2], None).with(3, &[0, 1], None);
    cluster.set_state(2, BrokerState::Decommissioning);
    let mut targets = targets(&cluster.plan(&Options::EVACUATE));
    targets.sort();
    assert_eq!(targets, [[1, 3], [3, 0]]);
}

#[test]
fn a_stuck_replica_names_its_obstacle() {
    let stuck = |racks, change: fn(&mut Fixture)| {
        let mut cluster = Fixture::new(racks).with(1, &[0, 1], Some(GIB));
        cluster.set_state(0, BrokerState::Decommissioning);
        change(&mut cluster);
        obstacles(&cluster.plan(&Options::EVACUATE))
    };
    assert_eq!(stuck("aba", |_| {}), []);
    assert_eq!(stuck("ab", |_| {}), [Obstacle::NoBroker]);
    assert_eq!(stuck("aba", |it| it.set_state(2, BrokerState::Cordoned)), [Obstacle::NoBroker]);
    assert_eq!(stuck("abb", |_| {}), [Obstacle::Rack]);
    assert_eq!(stuck("ab-", |_| {}), [Obstacle::Rack]);
    assert_eq!(stuck("abab", |it| it.set_state(2, BrokerState::Down)), [Obstacle::BrokerUnavailable]);
    assert_eq!(stuck("abab", |it| it.brokers[2].capacity_bytes = Some(GIB)), [Obstacle::DiskFull]);
    assert_eq!(stuck("aba", |it| it.set_state(2, BrokerState::Full)), [Obstacle::DiskFull]);
    assert_eq!(stuck("aba", |it| it.partitions[0].in_sync.clear()), [Obstacle::Offline]);
}

#[test]
fn a_rack_is_given_up_only_on_request_and_as_a_last_resort() {
    let options = Options { is_drain: true, ..Options::EVACUATE };
    let mut cluster = Fixture::new("abba").with(1, &[0, 1], None).with(5, &[3], None);
    cluster.set_state(0, BrokerState::Decommissioning);
    assert_eq!(targets(&cluster.plan(&options)), [[3, 1]]);
    cluster.set_state(3, BrokerState::Down);
    assert_eq!(targets(&cluster.plan(&options)), [[2, 1]]);
}

#[test]
fn a_gone_rack_is_rebuilt_in_the_others_and_repaired_when_it_returns() {
    let mut cluster = Fixture::new("abcab").with(4, &[0, 1, 2], Some(GIB));
    let options = Options { repair_racks: true, ..Options::EVACUATE };
    cluster.set_state(2, BrokerState::Gone);
    assert_eq!(cluster.run(&options).stuck, []);
    assert_eq!(cluster.counts(), [4, 4, 0, 2, 2]);
    cluster.set_state(2, BrokerState::Maintenance);
    assert_eq!(obstacles(&cluster.plan(&options)), [Obstacle::BrokerUnavailable; 4]);
    cluster.set_state(2, BrokerState::Active);
    cluster.run(&options);
    assert_eq!(cluster.counts()[2], 4);
}

#[test]
fn the_partition_with_the_fewest_replicas_left_is_rebuilt_first() {
    let mut cluster = Fixture::new("------").with(3, &[0, 2, 3], Some(GIB)).with(1, &[0, 1, 2], Some(1));
    cluster.set_state(0, BrokerState::Gone);
    cluster.set_state(1, BrokerState::Gone);
    let first = cluster.plan(&Options::BALANCE).moves.remove(0);
    assert_eq!((first.partition, first.reason, first.bytes), (3, Reason::Rebuild, 2));
}

#[test]
fn naming_the_racks_one_broker_at_a_time_moves_nothing() {
    for racks in ["----", "a---", "ab--", "aba-", "abab"] {
        let cluster = Fixture::new(racks)
            .with(2, &[0, 1], None)
            .with(2, &[1, 2], None)
            .with(2, &[2, 3], None)
            .with(2, &[3, 0], None);
        assert_eq!(cluster.plan(&Options::BALANCE), Plan::default(), "{racks}");
    }
}

#[test]
fn a_broker_that_is_not_listed_keeps_its_replicas() {
    let cluster = Fixture::new("--").with(4, &[7, 0], None);
    assert_eq!(balancer::plan(&cluster.brokers, &cluster.partitions, &EXACT), Plan::default());
}

#[test]
fn degenerate_input_does_not_panic() {
    assert_eq!(balancer::plan(&[], &[], &EXACT), Plan::default());
    let mut cluster = Fixture::new("aab-c")
        .with(9, &[0, 1], Some(u64::MAX))
        .with(9, &[0, 0, 3], Some(0))
        .with(9, &[1], None);
    cluster.partitions.push(Partition::default());
    cluster.set_state(3, BrokerState::Decommissioning);
    cluster.brokers.push(cluster.brokers[0].clone());
    for capacity_bytes in [None, Some(0), Some(u64::MAX)] {
        cluster.brokers[2].capacity_bytes = capacity_bytes;
        cluster.brokers[1].capacity_bytes = Some(1);
        for percent in [0, 100, u8::MAX] {
            let options =
                Options { tolerance_percent: percent, disk_percent_max: percent, ..Options::BALANCE };
            balancer::plan(&cluster.brokers, &cluster.partitions, &options);
        }
    }
}
