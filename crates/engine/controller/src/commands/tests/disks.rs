//! Disks are replaced, fill up and are cordoned, and clusters grow.

use metadata::{ConfigResource, LeaderRecoveryState, MetadataImage};
use model::{BrokerEpoch, BrokerId, ErrorCode, Uuid};

use super::brokers::internal;
use super::{World, assigned, broker, topic};
use crate::commands::alter_configs::{self, CORDONED_LOG_DIRS, MIN_INSYNC_REPLICAS};
use crate::commands::alter_partition::{self, IsrChange};
use crate::commands::assign_replicas_to_dirs::{self, DirectoryAssignment};
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::commands::{
    balance_leaders, cordon_log_dirs, full_log_dirs, raise_internal_topics, unregister_broker,
};
use crate::test_rules::TestRules;
use crate::{BrokerRegistration, NewTopic};

const NEW_DISK: Uuid = Uuid([200; 16]);

impl World {
    fn returns_with_new_disk(&mut self, id: u8) {
        let log_dirs = vec![NEW_DISK];
        self.register(&BrokerRegistration { log_dirs, is_fenced: true, ..broker(id, 200, None) }).unwrap();
        self.catches_up(id.into());
        self.elect_automatically(&[]);
    }

    pub(super) fn reports_directory(&mut self, id: i32, directory: Uuid) {
        let topic_id = self.image.topics().next().unwrap().id;
        let assignment = DirectoryAssignment { topic_id, partition: 0, directory };
        self.run(|image| assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id), &[assignment]));
    }

    fn reports_full(&mut self, id: u8, is_full: bool) {
        let broker = (BrokerId(id.into()), self.epoch(id.into()));
        let full = if is_full { vec![Uuid([id; 16])] } else { Vec::new() };
        self.run(|image| full_log_dirs::decide(image, &TestRules, broker, &full));
    }

    /// Does what the controller does when the leader of a partition proposes an ISR.
    fn propose(&mut self, index: i32, isr: &[i32]) -> Result<(), ErrorCode> {
        let topic = self.image.topics().next().unwrap();
        let partition = topic.partition(index).unwrap();
        let change = IsrChange {
            topic_id: topic.id,
            partition: index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: isr.iter().map(|id| (BrokerId(*id), BrokerEpoch(-1))).collect(),
            recovery: LeaderRecoveryState::Recovered,
            may_hand_over: false,
            successor: None,
        };
        let leader = partition.leader.unwrap();
        let leader = (leader, self.epoch(leader.0));
        let decide = |image: &MetadataImage| {
            let mut decision =
                alter_partition::decide(image, &TestRules, leader, &[change], &Default::default());
            let raised = raise_internal_topics::raise_min_isr(image, &[internal("t")], &decision.records);
            decision.records.extend(raised);
            decision
        };
        self.run(decide).unwrap().remove(0).map(drop).map_err(|error| error.code)
    }
}

#[test]
fn a_single_replica_leads_again_once_it_reports_its_new_disk() {
    for mut world in [World::of("t", &[1]), World::with_elr("t", &[1])] {
        world.silent(&[1]);
        world.returns_with_new_disk(1);
        assert_eq!(world.partition().leader, None);
        world.reports_directory(1, NEW_DISK);
        assert_eq!(world.partition().leader, Some(BrokerId(1)));
    }
}

#[test]
fn a_replica_without_a_known_directory_is_missing_if_any_disk_was_replaced() {
    let [kept, other] = [Uuid([1; 16]), Uuid([100; 16])];
    let cases = [(vec![kept, NEW_DISK], false), (vec![kept], true), (vec![kept, other, NEW_DISK], true)];
    for (log_dirs, leads) in cases {
        let mut world = World::of("t", &[1]);
        world.register(&BrokerRegistration { log_dirs: vec![kept, other], ..broker(1, 100, None) }).unwrap();
        world.reports_directory(1, Uuid::UNASSIGNED_DIR);
        world.register(&BrokerRegistration { log_dirs, is_fenced: true, ..broker(1, 200, None) }).unwrap();
        world.catches_up(1);
        assert_eq!(world.partition().leader.is_some(), leads);
        world.reports_directory(1, kept);
        assert_eq!(world.partition().leader, Some(BrokerId(1)), "the log is on the disk that was kept");
    }
}

#[test]
fn an_eligible_replica_takes_over_when_the_last_isr_member_returns_empty() {
    let mut world = World::with_elr("min2", &[1, 2]);
    world.silent(&[2]);
    world.silent(&[1]);
    world.returns_with_new_disk(1);
    assert_eq!(world.state(), "none/1 isr  elr 2 last 1");
    world.catches_up(2);
    assert_eq!(world.state(), "2/2 isr 2 elr  last ");
}

#[test]
fn an_empty_replica_is_elected_only_by_an_operator_and_only_as_a_last_resort() {
    let worlds = || [World::of("t", &[1, 2]), World::with_elr("t", &[1, 2])];
    for directory in [Uuid([1; 16]), Uuid::UNASSIGNED_DIR, Uuid::LOST_DIR] {
        for (mut world, is_other_up) in [false, true].into_iter().flat_map(|up| worlds().map(|it| (it, up))) {
            world.silent(&[2]);
            world.reports_directory(1, directory);
            world.silent(&[1]);
            world.returns_with_new_disk(1);
            assert_eq!(world.partition().leader, None, "broker 2 may hold acknowledged records");
            let refused = world.force_election(&[], &[]);
            assert_eq!(refused, Err(ErrorCode::EligibleLeadersNotAvailable), "the disk may just be offline");
            if is_other_up {
                world.catches_up(2);
            }
            world.force_election(&[], &[BrokerId(1), BrokerId(2)]).unwrap();
            let partition = world.partition();
            assert_eq!(partition.leader, Some(BrokerId(if is_other_up { 2 } else { 1 })));
            assert_eq!(partition.directories[0] == NEW_DISK, !is_other_up);
        }
    }
}

#[test]
fn a_failed_unclean_election_keeps_the_eligible_replicas() {
    let mut world = World::with_elr("min2", &[1, 2]);
    world.silent(&[1, 2]);
    assert_eq!(world.force_election(&[], &[]), Err(ErrorCode::EligibleLeadersNotAvailable));
    assert_eq!(world.state(), "none/1 isr  elr 1,2 last 1");
}

#[test]
fn a_replica_that_restarts_in_another_directory_is_no_longer_eligible() {
    let mut world = World::with_elr("min2", &[1, 2]);
    world.silent(&[2]);
    // A clean stop, after which the replica's directory is left out of `log.dirs`.
    let previous_epoch = Some(world.epoch(2));
    let log_dirs = vec![NEW_DISK];
    world.register(&BrokerRegistration { log_dirs, previous_epoch, ..broker(2, 200, None) }).unwrap();
    assert_eq!(world.state(), "1/0 isr 1 elr 2 last ");
    world.reports_directory(2, NEW_DISK);
    assert_eq!(world.state(), "1/0 isr 1 elr  last ");
}

#[test]
fn a_replica_with_a_lost_log_joins_the_isr_once_its_directory_is_reported_again() {
    let mut world = World::with_elr("min2", &[1, 2, 3]);
    world.reports_directory(3, Uuid::LOST_DIR);
    assert_eq!(world.propose(0, &[1, 2, 3]), Err(ErrorCode::IneligibleReplica));
    world.reports_directory(3, Uuid([3; 16]));
    world.propose(0, &[1, 2, 3]).unwrap();
}

#[test]
fn a_full_leader_hands_over_and_returns_when_it_has_space() {
    let mut world = World::with_elr("min2", &[1, 2, 3]);
    world.reports_full(1, true);
    assert_eq!(world.state(), "2/1 isr 2,3 elr  last ");
    // The state survives a snapshot.
    let mut image = MetadataImage::default();
    image.apply(&world.image.records().collect::<Vec<_>>(), world.image.offset()).unwrap();
    world.image = image;
    assert_eq!(world.propose(0, &[1, 2, 3]), Err(ErrorCode::IneligibleReplica));
    world.reports_full(1, false);
    world.propose(0, &[1, 2, 3]).unwrap();
    world.run(|image| balance_leaders::decide(image, &TestRules, &Default::default(), 1000));
    assert_eq!(world.state(), "1/2 isr 1,2,3 elr  last ");
}

#[test]
fn a_full_replica_stays_in_an_isr_that_needs_it_but_is_not_preferred() {
    let mut world = World::with_elr("min2", &[1, 2, 3]);
    world.reports_full(1, true);
    world.silent(&[3]);
    world.propose(0, &[1, 2]).unwrap();
    world.reports_full(1, true);
    assert_eq!(world.run(|image| balance_leaders::decide(image, &TestRules, &Default::default(), 1000)), 0);
    assert_eq!(world.state(), "2/1 isr 1,2 elr  last ");
    world.catches_up(3);
    world.propose(0, &[1, 2, 3]).unwrap();
    world.reports_full(1, true);
    assert_eq!(world.state(), "2/1 isr 2,3 elr  last ");

    let mut single = World::of("t", &[1]);
    single.reports_full(1, true);
    assert_eq!(single.state(), "1/0 isr 1 elr  last ");
}

#[test]
fn a_cordoned_broker_keeps_its_replicas_and_gets_no_new_ones() {
    let mut world = World::of("t", &[1, 3]);
    let third = (BrokerId(3), world.epoch(3));
    let resource = ConfigResource::broker(third.0);
    world.apply(&[alter_configs::record(&resource, CORDONED_LOG_DIRS, Some("*"))]);
    world.run(|image| cordon_log_dirs::decide(image, third, &[Uuid([3; 16])]));
    let manual = NewTopic { name: "manual".into(), ..assigned(&[(0, &[3])]) };
    assert_eq!(world.create(manual).unwrap_err().code, ErrorCode::InvalidReplicaAssignment);
    let grown = world.grow(2, Some(vec![vec![BrokerId(1), BrokerId(3)]]));
    assert_eq!(grown.unwrap_err().code, ErrorCode::InvalidReplicaAssignment);
    let mut reassign = |ids: &[i32]| {
        let replicas = Some(ids.iter().copied().map(BrokerId).collect());
        let moved = Reassignment { topic: "t".into(), partition: 0, replicas, throttle: None };
        world.run(|image| reassign_partitions::decide(image, &TestRules, &[moved], true)).remove(0).is_ok()
    };
    assert_eq!([reassign(&[3, 1]), reassign(&[1]), reassign(&[1, 3])], [true, true, false]);
    world.run(|image| unregister_broker::decide(image, &TestRules, third.0)).unwrap();
    assert_eq!(world.image.configs(&resource).and_then(|configs| configs.get(CORDONED_LOG_DIRS)), None);
}

#[test]
fn the_min_isr_of_an_internal_topic_rises_when_all_new_replicas_are_in_sync() {
    let mut world = World::with_brokers(&[None]);
    let configs = vec![(MIN_INSYNC_REPLICAS.to_owned(), Some("1".to_owned()))];
    world.create(NewTopic { configs, ..topic("t", 2, 1) }).unwrap();
    let resource = ConfigResource::topic("t");
    let minimum =
        |world: &World| world.image.configs(&resource).unwrap().get(MIN_INSYNC_REPLICAS).unwrap().to_owned();
    let add_broker = |world: &mut World, id| {
        world.register(&broker(id, id, None)).unwrap();
        world.run(|image| raise_internal_topics::decide(image, &TestRules, &[internal("t")], rand::random));
    };
    add_broker(&mut world, 2);
    world.propose(0, &[1, 2]).unwrap();
    assert_eq!(minimum(&world), "1", "partition 1 would reject writes");
    world.propose(1, &[1, 2]).unwrap();
    assert_eq!(minimum(&world), "2");

    world.apply(&[alter_configs::record(&resource, MIN_INSYNC_REPLICAS, Some("1"))]);
    add_broker(&mut world, 3);
    world.propose(0, &[1, 2, 3]).unwrap();
    world.propose(1, &[1, 2, 3]).unwrap();
    assert_eq!(minimum(&world), "1", "an operator has lowered it");
}

#[test]
fn a_full_broker_gets_no_new_replica_and_leads_no_new_partition() {
    let mut world = World::with_brokers(&[None; 3]);
    world.reports_full(2, true);
    world.create(topic("placed", 12, 2)).unwrap();
    assert!(
        world.image.topic("placed").unwrap().partitions.iter().all(|it| !it.replicas.contains(&BrokerId(2)))
    );
    world.create(assigned(&[(0, &[2, 3])])).unwrap();
    assert_eq!(world.image.topic("t").unwrap().partitions[0].leader, Some(BrokerId(3)));
}

#[test]
fn a_growing_internal_topic_uses_the_racks_and_shares_its_leaderships() {
    let mut world = World::with_brokers(&[Some("a")]);
    world.create(topic("t", 30, 1)).unwrap();
    for (id, rack) in [(2, "a"), (3, "b"), (4, "c")] {
        world.register(&broker(id, id, Some(rack))).unwrap();
    }
    world.run(|image| raise_internal_topics::decide(image, &TestRules, &[internal("t")], rand::random));
    (0..30).for_each(|index| world.propose(index, &[1, 3, 4]).unwrap());
    let mut elect = || world.run(|image| balance_leaders::decide(image, &TestRules, &Default::default(), 15));
    assert_eq!([elect(), elect(), elect()], [15, 5, 0]);
}
