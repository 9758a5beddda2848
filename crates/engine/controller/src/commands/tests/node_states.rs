//! Maintenance, decommission, and the moves that the controller makes by itself.

use std::collections::BTreeSet;

use metadata::{ConfigResource, MetadataImage, MoveReason, MoveTerms, NodeState, node_state_record};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, Uuid};

use super::brokers::internal;
use super::{NOW, World, assigned, broker, topic};
use crate::commands::alter_configs::MIN_INSYNC_REPLICAS;
use crate::commands::change_node_state::NodeChange::{CancelDecommission, EndMaintenance, StartMaintenance};
use crate::commands::change_node_state::{self, NodeChange};
use crate::commands::create_topics::NewTopic;
use crate::commands::move_replicas::{self, PlannedMove};
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::commands::register_broker::BrokerRegistration;
use crate::commands::{
    allocate_producer_ids, balance_leaders, finish_decommission, raise_internal_topics, unregister_broker,
};
use crate::test_rules::TestRules;
use crate::voters::Voter;

const DECOMMISSION: NodeChange = NodeChange::StartDecommission { bytes_per_second: None };
const DEFAULT_RATE: i64 = 1000;

fn ids<T: FromIterator<BrokerId>>(ids: &[i32]) -> T {
    ids.iter().copied().map(BrokerId).collect()
}

fn voter(id: u8, kraft_version: i16) -> Voter {
    Voter {
        id: BrokerId(id.into()),
        directory_id: Uuid([id + 100; 16]),
        listeners: Vec::new(),
        kraft_version,
    }
}

/// Creates five brokers and the topic `t`, with one partition on `replicas`.
fn world(replicas: &[i32]) -> World {
    let mut world = World::with_brokers(&[None; 5]);
    world.create(assigned(&[(0, replicas)])).unwrap();
    world
}

impl World {
    fn change_with(&mut self, voters: &[Voter], change: NodeChange, nodes: &[i32]) -> Result<(), ApiError> {
        self.run(|image| change_node_state::decide(image, &TestRules, voters, NOW, change, &ids(nodes)))
    }

    fn change(&mut self, change: NodeChange, nodes: &[i32]) {
        self.change_with(&[], change, nodes).unwrap();
    }

    /// Returns whether the move was started.
    fn start_move(&mut self, reason: MoveReason, from: &[i32], to: &[i32]) -> bool {
        let topic_id = self.image.topic("t").unwrap().id;
        let planned = PlannedMove { topic_id, partition: 0, from: ids(from), to: ids(to), reason };
        self.run(|image| move_replicas::start(image, &TestRules, &[planned], DEFAULT_RATE)) == 1
    }

    fn move_manually(&mut self, to: &[i32], throttle: Option<i64>) -> Result<(), ApiError> {
        let wanted = Reassignment { topic: "t".into(), partition: 0, replicas: Some(ids(to)), throttle };
        self.run(|image| reassign_partitions::decide(image, &TestRules, &[wanted], true)).remove(0)
    }

    fn supervise(&mut self, lost: &[i32], default_rate: i64) -> usize {
        self.run(|image| move_replicas::supervise(image, &TestRules, &ids(lost), default_rate))
    }

    fn finish(&mut self, voters: &[Voter]) -> Vec<BrokerId> {
        self.run(|image| finish_decommission::decide(image, &TestRules, voters, NOW))
    }

    fn leader(&self) -> Option<i32> {
        self.partition().leader.map(|id| id.0)
    }

    fn throttle(&self, id: i32) -> Option<i64> {
        self.partition().move_throttle(BrokerId(id))
    }

    /// Replaces the image with one that was read from its snapshot.
    fn reload(&mut self) {
        let mut restored = MetadataImage::default();
        restored.apply(&self.image.records().collect::<Vec<_>>(), self.image.offset()).unwrap();
        assert_eq!(restored, self.image);
        self.image = restored;
    }
}

#[test]
fn leadership_stays_away_during_maintenance_and_returns_after_it() {
    let mut world = world(&[1, 2, 3]);
    world.change(StartMaintenance, &[1]);
    assert_eq!(world.shown(), "1,2,3 + - isr 1,2,3 leader 2");
    world.restarts(1, None);
    world.catches_up(1);
    world.joins(&[1, 2, 3]);
    world.reload();
    assert_eq!(world.run(|image| balance_leaders::decide(image, &TestRules, &Default::default(), 1000)), 0);
    world.silent(&[2]);
    assert_eq!(world.leader(), Some(3));
    world.create(topic("new", 5, 4)).unwrap();
    let new = &world.image.topic("new").unwrap().partitions;
    assert!(
        new.iter()
            .all(|partition| partition.isr.contains(&BrokerId(1)) && partition.leader != Some(BrokerId(1)))
    );
    world.change(CancelDecommission, &[1]);
    assert_eq!(world.leader(), Some(3), "only the matching operation ends a state");
    world.change(EndMaintenance, &[1]);
    assert_eq!((world.leader(), world.image.node_states().count()), (Some(1), 0));
}

#[test]
fn a_broker_in_maintenance_leads_only_until_another_replica_can() {
    let mut world = world(&[1, 2]);
    world.change(StartMaintenance, &[1]);
    world.silent(&[2]);
    assert_eq!(world.leader(), Some(1));
    world.catches_up(2);
    world.joins(&[1, 2]);
    assert_eq!(world.leader(), Some(2));
    world.change(StartMaintenance, &[2]);
    assert_eq!(world.leader(), Some(2), "no replica is better than the leader");
}

#[test]
fn maintenance_ends_with_the_registration() {
    let mut world = world(&[1, 2]);
    world.change(StartMaintenance, &[3]);
    world.run(|image| unregister_broker::decide(image, &TestRules, BrokerId(3))).unwrap();
    assert_eq!(world.image.node_states().count(), 0);
}

#[test]
fn impossible_changes_are_refused_for_all_nodes() {
    let mut world = world(&[1, 2]);
    world.change(DECOMMISSION, &[5]);
    let (dynamic, fixed) = ([voter(1, 1), voter(5, 1)], [voter(1, 0), voter(2, 0)]);
    for (voters, change, nodes, code, text) in [
        (&[][..], StartMaintenance, &[1, 9][..], ErrorCode::BrokerIdNotRegistered, "Broker 9"),
        (&[], StartMaintenance, &[1, 5], ErrorCode::InvalidRequest, "being decommissioned"),
        (&[], DECOMMISSION, &[1, 9], ErrorCode::BrokerIdNotRegistered, "Node 9"),
        (&[], DECOMMISSION, &[1, 2, 3, 4], ErrorCode::InvalidRequest, "no broker would remain"),
        (&dynamic, DECOMMISSION, &[1], ErrorCode::InvalidRequest, "no voter would remain"),
        (&fixed, DECOMMISSION, &[1], ErrorCode::InvalidRequest, "kraft.version=1"),
    ] {
        let error = world.change_with(voters, change, nodes).unwrap_err();
        assert!(error.code == code && error.to_string().contains(text), "{error}");
        assert_eq!(world.image.node_states().count(), 1);
    }
}

#[test]
fn a_decommissioning_broker_gets_no_new_replicas() {
    let mut world = world(&[1, 2]);
    world.change(DECOMMISSION, &[3]);
    world.create(topic("new", 10, 4)).unwrap();
    let new = &world.image.topic("new").unwrap().partitions;
    assert!(new.iter().all(|partition| !partition.replicas.contains(&BrokerId(3))));
    for refused in [
        world.create(topic("wide", 1, 5)).map(drop),
        world.create(NewTopic { name: "manual".into(), ..assigned(&[(0, &[3])]) }).map(drop),
        world.move_manually(&[1, 3], None),
    ] {
        assert!(refused.unwrap_err().to_string().contains("being decommissioned"));
    }
    assert!(!world.start_move(MoveReason::Disk, &[1, 2], &[1, 3]));
}

#[test]
fn a_broker_is_removed_only_when_it_is_empty_and_stays_out_until_that_is_cancelled() {
    let mut world = world(&[1, 2]);
    world.change(DECOMMISSION, &[1]);
    assert!(world.start_move(MoveReason::Decommission, &[1, 2], &[3, 2]));
    assert_eq!((world.shown().as_str(), world.finish(&[])), ("3,2,1 +3 -1 isr 1,2 leader 2", vec![]));
    world.joins(&[1, 2, 3]);
    assert_eq!(world.shown(), "3,2 + - isr 2,3 leader 3");
    assert!(!world.partition().is_placed_by_operator);
    assert_eq!(world.finish(&[voter(1, 1), voter(2, 1)]), [BrokerId(1)]);
    world.reload();
    world.change(DECOMMISSION, &[1]);
    let directories = vec![Uuid([1; 16]), Uuid([101; 16])];
    assert_eq!(
        world.image.node_state(BrokerId(1)),
        Some(&NodeState::Decommissioned { since: NOW, directories })
    );

    assert_eq!(world.register(&broker(1, 50, None)).unwrap_err().code, ErrorCode::BrokerIdNotRegistered);
    assert!(change_node_state::check_new_voter(&world.image, &voter(1, 1)).is_err());
    let allocates =
        |id| allocate_producer_ids::decide(&world.image, BrokerId(id), BrokerEpoch(-1), 0).answer.is_ok();
    assert_eq!([1, 2, 9].map(allocates), [true, false, false]);
    world.change(CancelDecommission, &[1]);
    world.register(&broker(1, 50, None)).unwrap();
    change_node_state::check_new_voter(&world.image, &voter(1, 1)).unwrap();
}

#[test]
fn the_id_of_a_decommissioned_node_is_free_for_a_new_disk() {
    let mut world = world(&[1, 2]);
    let voters = [voter(1, 1), voter(7, 1)];
    world.change_with(&voters, DECOMMISSION, &[3, 7]).unwrap();
    assert!(change_node_state::check_new_voter(&world.image, &voter(3, 1)).is_err());
    assert_eq!(world.finish(&voters), [BrokerId(3), BrokerId(7)]);
    world.register(&BrokerRegistration { log_dirs: vec![Uuid([33; 16])], ..broker(3, 50, None) }).unwrap();
    change_node_state::check_new_voter(&world.image, &Voter { directory_id: Uuid([77; 16]), ..voter(7, 1) })
        .unwrap();
    world.run(|image| change_node_state::forget_decommission(image, BrokerId(7)));
    assert_eq!(world.image.node_states().count(), 0);
}

#[test]
fn cancelling_a_decommission_ends_its_moves_and_invalidates_its_plan() {
    let mut world = world(&[1, 2]);
    world.change(DECOMMISSION, &[2]);
    assert!(world.start_move(MoveReason::Decommission, &[1, 2], &[1, 3]));
    world.change(CancelDecommission, &[2]);
    assert_eq!(world.shown(), "1,2 + - isr 1,2 leader 1");
    assert_eq!(world.partition().move_terms, MoveTerms::default());
    assert!(!world.start_move(MoveReason::Decommission, &[1, 2], &[1, 3]));
}

#[test]
fn an_outdated_plan_starts_nothing() {
    let mut world = world(&[1, 2]);
    world.silent(&[4]);
    assert!(!world.start_move(MoveReason::Disk, &[2, 1], &[2, 3]), "the replicas have changed");
    assert!(!world.start_move(MoveReason::Disk, &[1, 2], &[1, 4]), "the target is down");
    assert!(!world.start_move(MoveReason::Disk, &[1, 2], &[1]), "redundancy would be lower");
    assert!(world.start_move(MoveReason::Leader, &[1, 2], &[2, 1]));
    assert_eq!(world.shown(), "2,1 + - isr 1,2 leader 2");
    world.silent(&[1, 2]);
    assert!(!world.start_move(MoveReason::Rebuild, &[2, 1], &[2, 3]), "there is nothing to copy from");
}

#[test]
fn a_throttle_applies_only_to_new_replicas_and_ends_with_its_move() {
    let mut world = world(&[1, 2]);
    world.joins(&[1]);
    world.move_manually(&[1, 2, 3], Some(5)).unwrap();
    world.reload();
    assert_eq!([2, 3].map(|id| world.throttle(id)), [None, Some(5)]);
    world.move_manually(&[1, 2, 3], Some(7)).unwrap();
    world.joins(&[1, 2]);
    assert_eq!(world.throttle(3), Some(7));
    world.move_manually(&[1, 2, 3], None).unwrap();
    assert_eq!(world.throttle(3), None);
    world.move_manually(&[1, 2, 4], Some(9)).unwrap();
    world.joins(&[1, 2, 4]);
    assert_eq!(world.partition().move_terms, MoveTerms::default());
}

#[test]
fn running_moves_follow_the_current_throttle() {
    let mut world = world(&[1, 2]);
    world.change(DECOMMISSION, &[2]);
    world.start_move(MoveReason::Decommission, &[1, 2], &[1, 3]);
    assert_eq!(world.throttle(3), Some(DEFAULT_RATE));
    world.supervise(&[], 20);
    assert_eq!(world.throttle(3), Some(20));
    world.change(NodeChange::StartDecommission { bytes_per_second: Some(30) }, &[2]);
    world.change(DECOMMISSION, &[2]);
    world.supervise(&[], 20);
    assert_eq!(world.throttle(3), Some(30));
    assert!(move_replicas::supervise(&world.image, &TestRules, &BTreeSet::new(), 20).records.is_empty());
}

#[test]
fn a_move_to_a_lost_broker_is_abandoned_and_keeps_what_it_has_rebuilt() {
    let mut world = world(&[1, 2, 3]);
    world.silent(&[2, 3]);
    world.start_move(MoveReason::Rebuild, &[1, 2, 3], &[1, 4, 5]);
    world.joins(&[1, 4]);
    world.silent(&[1, 5]);
    assert_eq!(world.supervise(&[2, 3], DEFAULT_RATE), 0, "the target may only be restarting");
    assert_eq!(world.supervise(&[2, 3, 5], DEFAULT_RATE), 1);
    assert_eq!(world.shown(), "1,4,3 + - isr 4 leader 4");
}

#[test]
fn a_manual_move_replaces_the_controllers_and_is_left_alone() {
    let mut world = world(&[1, 2]);
    world.change(DECOMMISSION, &[2]);
    world.start_move(MoveReason::Decommission, &[1, 2], &[1, 3]);
    world.move_manually(&[1, 3], Some(5)).unwrap();
    world.silent(&[3]);
    assert_eq!(world.supervise(&[3], DEFAULT_RATE), 0);
    world.change(CancelDecommission, &[2]);
    assert_eq!((world.shown().as_str(), world.throttle(3)), ("1,3,2 +3 -2 isr 1,2 leader 1", Some(5)));
}

#[test]
fn states_that_an_older_controller_left_behind_are_dropped() {
    let mut world = world(&[1, 2]);
    let removed = |id| NodeState::Decommissioned { since: NOW, directories: vec![voter(id, 1).directory_id] };
    world.change(StartMaintenance, &[1]);
    world.change(DECOMMISSION, &[2]);
    // Broker 3 has registered again, broker 6 was unregistered, voter 7 has a new disk, and voter 8 has yet to be removed.
    let maintenance = NodeState::Maintenance { since: NOW };
    for (id, state) in [(3, removed(3)), (6, maintenance), (7, removed(17)), (8, removed(8)), (9, removed(9))]
    {
        world.apply(&[node_state_record(BrokerId(id), Some(&state))]);
    }
    let dropped = world.run(|image| change_node_state::drop_obsolete(image, &[voter(7, 1), voter(8, 1)]));
    assert_eq!(dropped, [3, 6, 7].map(BrokerId));
    assert!(world.image.node_states().map(|(id, _)| id.0).eq([1, 2, 8, 9]));
}

#[test]
fn an_internal_topic_stops_growing_onto_a_broker_that_leaves() {
    let mut world = World::with_brokers(&[None; 3]);
    let configs = vec![(MIN_INSYNC_REPLICAS.to_owned(), Some("1".to_owned()))];
    world.create(NewTopic { configs, ..assigned(&[(0, &[1])]) }).unwrap();
    let wanted = [internal("t")];
    let raise = |world: &mut World| {
        world.run(|image| raise_internal_topics::decide(image, &TestRules, &wanted, || 0));
    };
    let drop_leaving = |world: &mut World| {
        world.run(|image| raise_internal_topics::drop_leaving_additions(image, &TestRules, &wanted))
    };
    raise(&mut world);
    world.joins(&[1, 2]);
    world.silent(&[3]);
    assert_eq!(drop_leaving(&mut world), 0, "the broker may only be restarting");
    world.change(DECOMMISSION, &[3]);
    assert_eq!((drop_leaving(&mut world), world.shown().as_str()), (1, "1,2 + - isr 1,2 leader 1"));
    assert_eq!(world.image.configs(&ConfigResource::topic("t")).unwrap().get(MIN_INSYNC_REPLICAS), Some("2"));
    assert_eq!(world.finish(&[]), [BrokerId(3)]);

    world.register(&broker(4, 4, None)).unwrap();
    raise(&mut world);
    assert_eq!(world.shown(), "1,2,4 +4 - isr 1,2 leader 1");
    world.move_manually(&[2, 1, 4], None).unwrap();
    world.change(DECOMMISSION, &[4]);
    assert_eq!(drop_leaving(&mut world), 0, "the move is now an operator's");
}
