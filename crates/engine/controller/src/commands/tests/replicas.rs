//! Commands that move replicas and leaders.

use metadata::PartitionImage;
use protocol::records::metadata::fence_broker_record::FenceBrokerRecord;

use super::{World, assigned};
use crate::commands::elect_leaders;
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::commands::unregister_broker;
use crate::config_rules::ConfigRules;
use crate::partition_change::PartitionChange;
use crate::test_rules::TestRules;
use model::{ApiError, BrokerId, ErrorCode};

impl World {
    pub(super) fn partition(&self) -> &PartitionImage {
        &self.image.topic("t").or_else(|| self.image.topics().next()).unwrap().partitions[0]
    }

    /// Formats the replicas, the adding and removing replicas, the ISR and the leader.
    pub(super) fn shown(&self) -> String {
        let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0.to_string()).collect::<Vec<_>>().join(",");
        let p = self.partition();
        let leader = p.leader.map_or("none".to_owned(), |id| id.0.to_string());
        format!(
            "{} +{} -{} isr {} leader {leader}",
            ids(&p.replicas),
            ids(&p.adding),
            ids(&p.removing),
            ids(&p.isr)
        )
    }

    fn reassign(&mut self, replicas: Option<&[i32]>, allow_factor_change: bool) -> Result<(), ApiError> {
        let replicas = replicas.map(|ids| ids.iter().copied().map(BrokerId).collect());
        let wanted = Reassignment { topic: "t".into(), partition: 0, replicas, throttle: None };
        self.run(|image| reassign_partitions::decide(image, &TestRules, &[wanted], allow_factor_change))
            .remove(0)
    }

    fn elect_preferred(&mut self) -> Result<(), ErrorCode> {
        let elected = self.run(|image| elect_leaders::preferred(image, &TestRules, &[("t".into(), 0)]));
        elected.into_iter().next().unwrap().map_err(|error| error.code)
    }

    fn fence(&mut self, id: i32) {
        let epoch = self.image.broker(BrokerId(id)).unwrap().epoch.0;
        self.apply(&[FenceBrokerRecord { id, epoch, ..FenceBrokerRecord::default() }.into()]);
    }
}

fn world(replicas: &[i32]) -> World {
    let mut world = World::with_brokers(&[None, None, None]);
    world.create(assigned(&[(0, replicas)])).unwrap();
    world
}

#[test]
fn reassignment_adds_replicas_first_and_can_be_cancelled() {
    let mut world = world(&[1]);
    world.reassign(Some(&[2]), true).unwrap();
    assert_eq!(world.shown(), "2,1 +2 -1 isr 1 leader 1");
    world.reassign(None, true).unwrap();
    assert_eq!(world.shown(), "1 + - isr 1 leader 1");
    let refused = world.reassign(None, true).unwrap_err();
    assert_eq!(refused.code, ErrorCode::NoReassignmentInProgress);
}

#[test]
fn reassignment_without_new_replicas_completes_immediately() {
    let mut world = world(&[1, 2]);
    world.reassign(Some(&[2]), true).unwrap();
    assert_eq!(world.shown(), "2 + - isr 2 leader 2");
    let refused = world.reassign(Some(&[2, 3]), false).unwrap_err();
    assert_eq!(refused.message.unwrap(), "The replication factor is changed from 1 to 2");
}

#[test]
fn preferred_election_picks_the_first_replica_if_possible() {
    let mut world = world(&[1, 2]);
    assert_eq!(world.elect_preferred(), Err(ErrorCode::ElectionNotNeeded));
    world.reassign(Some(&[2, 1]), true).unwrap();
    world.fence(2);
    assert_eq!(world.elect_preferred(), Err(ErrorCode::PreferredLeaderNotAvailable));
    world.register(&super::broker(2, 9, None)).unwrap();
    world.elect_preferred().unwrap();
    assert_eq!(world.shown(), "2,1 + - isr 1,2 leader 2");
}

#[test]
fn unclean_election_gives_a_leaderless_partition_a_leader() {
    let mut world = world(&[1, 2]);
    world.reassign(Some(&[1]), true).unwrap();
    world.reassign(Some(&[1, 2]), true).unwrap();
    world.run(|image| unregister_broker::decide(image, &TestRules, BrokerId(1))).unwrap();
    assert_eq!(world.shown(), "1,2 +2 - isr 1 leader none");
    world.force_election(&[], &[]).unwrap();
    assert_eq!(world.shown(), "1,2 +2 - isr 2 leader 2");
    assert_eq!(world.partition().leader_recovery_state, metadata::LeaderRecoveryState::Recovering);
    assert_eq!(world.force_election(&[], &[]), Err(ErrorCode::ElectionNotNeeded));
}

#[test]
fn unregistered_broker_leaves_its_partitions() {
    let mut world = world(&[1, 2]);
    world.run(|image| unregister_broker::decide(image, &TestRules, BrokerId(1))).unwrap();
    assert_eq!(world.shown(), "1,2 + - isr 2 leader 2");
    assert!(world.image.broker(BrokerId(1)).is_none());
    let again = world.run(|image| unregister_broker::decide(image, &TestRules, BrokerId(1)));
    assert_eq!(again.unwrap_err().code, ErrorCode::BrokerIdNotRegistered);
}

#[test]
fn new_replica_is_not_eligible_while_the_leader_can_commit_without_it() {
    let mut world = World::with_elr("min2", &[1]);
    let change = |world: &mut World, edit: fn(PartitionChange<'_>) -> PartitionChange<'_>| {
        let (topic, rules) =
            (world.image.topic("min2").unwrap(), TestRules.topic_rules(&world.image, "min2"));
        let record =
            edit(PartitionChange::of(&world.image, rules, (topic.id, 0), &topic.partitions[0])).build();
        world.apply(&[record.unwrap()]);
    };
    change(&mut world, |change| {
        change.replicas([1, 2, 3].map(BrokerId).into(), [2, 3].map(BrokerId).into(), Vec::new())
    });
    change(&mut world, |change| change.isr(vec![BrokerId(1), BrokerId(2)]));
    world.silent(&[2]);
    assert_eq!(world.state(), "1/0 isr 1 elr  last ");
}

#[test]
fn partitions_that_are_added_during_a_move_get_its_final_replica_count() {
    let mut world = World::with_brokers(&[None; 4]);
    world.create(assigned(&[(0, &[1, 2])])).unwrap();
    world.reassign(Some(&[3, 4]), false).unwrap();
    world.grow(2, None).unwrap();
    let mut added = world.image.topic("t").unwrap().partitions[1].replicas.clone();
    added.sort_unstable();
    assert_eq!(added, [BrokerId(1), BrokerId(2)], "the brokers that the move frees");
}
