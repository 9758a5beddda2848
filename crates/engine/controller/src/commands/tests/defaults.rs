//! The replication factor and the minimum ISR of a cluster in which nobody has set them.

use metadata::{ConfigResource, MinIsrMode};
use model::{BrokerId, ErrorCode};

use super::{World, assigned, broker, topic};
use crate::commands::alter_configs::{self, ConfigChange, ConfigOperation, MIN_INSYNC_REPLICAS, Nodes};
use crate::commands::automatic_min_isr;
use crate::commands::create_topics::{self, Defaults, NewTopic};
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::commands::register_broker::BrokerRegistration;
use crate::test_rules::TestRules;

impl World {
    /// Returns the topic's replication factor, and whether it counts as somebody's choice.
    fn create_by_default(&mut self, topic: NewTopic) -> (i16, bool) {
        let name = topic.name.clone();
        let defaults = Defaults { num_partitions: 1, replication_factor: None };
        let mut created =
            self.run(|image| create_topics::decide(image, &[topic], defaults, &TestRules, rand::random));
        let factor = created.remove(0).unwrap().replication_factor;
        (factor, self.image.topic(&name).unwrap().partitions[0].is_placed_by_operator)
    }

    fn update_mode(&mut self) -> MinIsrMode {
        self.run(|image| automatic_min_isr::decide(image, &TestRules, false));
        self.image.min_isr_mode()
    }

    /// Returns three brokers of this release, and one partition.
    fn upgraded(replicas: &[i32]) -> Self {
        let mut world = Self::with_brokers(&[]);
        for id in 1..=3 {
            world.register(&of_this_release(id, id)).unwrap();
        }
        world.create(assigned(&[(0, replicas)])).unwrap();
        world.eligible_leader_replicas(1);
        world
    }

    fn with_automatic_minimum(replicas: &[i32]) -> Self {
        let mut world = Self::upgraded(replicas);
        assert_eq!(world.update_mode(), MinIsrMode::Automatic);
        world
    }
}

fn of_this_release(id: u8, incarnation: u8) -> BrokerRegistration {
    let mut broker = broker(id, incarnation, None);
    broker.features.push(metadata::level_feature());
    broker
}

fn of_release_0_5(id: u8) -> BrokerRegistration {
    let mut broker = of_this_release(id, id);
    broker.features.iter_mut().find(|it| &*it.name == "ottla.level").unwrap().max_supported_version = 7;
    broker
}

#[test]
fn a_topic_gets_up_to_three_replicas_also_on_brokers_that_are_down() {
    for (brokers, expected) in [(1, 1), (2, 2), (3, 3), (5, 3)] {
        let mut world = World::with_brokers(&vec![None; brokers]);
        world.silent(&(2..=brokers as i32).collect::<Vec<_>>());
        assert_eq!(world.create_by_default(NewTopic::with_defaults("t".into())), (expected, false));
        assert_eq!(world.create_by_default(topic("single", 1, 1)), (1, true));
    }
}

#[test]
fn only_three_replicas_need_two_in_sync() {
    let mut three = World::with_automatic_minimum(&[1, 2, 3]);
    three.silent(&[3]);
    three.silent(&[2]);
    assert_eq!(three.state(), "1/0 isr 1 elr 2 last ");
    let mut two = World::with_automatic_minimum(&[1, 2]);
    two.silent(&[2]);
    assert_eq!(two.state(), "1/0 isr 1 elr  last ");
}

#[test]
fn an_upgraded_cluster_waits_for_its_last_broker_and_for_partitions_that_would_stop() {
    let mut world = World::upgraded(&[1, 2, 3]);
    world.register(&of_release_0_5(4)).unwrap();
    assert_eq!(world.update_mode(), MinIsrMode::Plain);
    world.silent(&[2, 3, 4]);
    world.register(&of_this_release(4, 44)).unwrap();
    assert_eq!(world.update_mode(), MinIsrMode::Plain);
    world.catches_up(2);
    world.joins(&[1, 2]);
    assert_eq!(world.update_mode(), MinIsrMode::Automatic);
}

#[test]
fn no_replica_stays_eligible_beside_a_broker_that_commits_alone() {
    let mut world = World::with_automatic_minimum(&[1, 2, 3]);
    world.register(&of_release_0_5(4)).unwrap();
    world.silent(&[3]);
    world.silent(&[2]);
    assert_eq!(world.state(), "1/0 isr 1 elr  last ", "even before the mode has changed");

    let mut world = World::with_automatic_minimum(&[1, 2, 3]);
    world.silent(&[3]);
    world.silent(&[2]);
    let topic_defaults = [(MIN_INSYNC_REPLICAS, "1")].into_iter().collect();
    world.register(&BrokerRegistration { topic_defaults, ..of_this_release(4, 4) }).unwrap();
    assert_eq!(world.update_mode(), MinIsrMode::Plain);
    assert_eq!(world.state(), "1/0 isr 1 elr  last ");
}

#[test]
fn replacing_a_move_does_not_leave_a_single_replica_in_sync() {
    let mut world = World::with_automatic_minimum(&[1]);
    let reassign = |world: &mut World, ids: &[i32]| {
        let replicas = Some(ids.iter().copied().map(BrokerId).collect());
        let moved = Reassignment { topic: "t".into(), partition: 0, replicas, throttle: None };
        world.run(|image| reassign_partitions::decide(image, &TestRules, &[moved], true)).remove(0).unwrap();
    };
    reassign(&mut world, &[2, 3]);
    world.joins(&[1, 2]);
    reassign(&mut world, &[1, 3]);
    assert!(world.state().contains("isr 1,2 "), "{}", world.state());
}

fn minimum_of_one() -> ConfigChange {
    ConfigChange {
        name: MIN_INSYNC_REPLICAS.to_owned(),
        operation: ConfigOperation::Set,
        value: Some("1".to_owned()),
    }
}

#[test]
fn neither_repeating_all_settings_nor_enabling_eligible_replicas_ends_the_automatic_minimum() {
    let mut world = World::with_automatic_minimum(&[1, 2, 3]);
    let nodes = Nodes { image: &world.image, controllers: &[BrokerId(1)] };
    let records =
        alter_configs::replace(&nodes, &ConfigResource::default_broker(), &[minimum_of_one()], &TestRules);
    world.apply(&records.unwrap());
    assert_eq!(world.image.min_isr_mode(), MinIsrMode::Automatic);
    world.eligible_leader_replicas(0);
    world.eligible_leader_replicas(1);
    assert_eq!(world.image.min_isr_mode(), MinIsrMode::Automatic);
}

#[test]
fn setting_the_stored_value_makes_it_explicit() {
    let mut world = World::with_automatic_minimum(&[1, 2, 3]);
    world.silent(&[3]);
    world.silent(&[2]);
    let set = minimum_of_one();
    let nodes = Nodes { image: &world.image, controllers: &[BrokerId(1)] };
    let mut records =
        alter_configs::incremental(&nodes, &ConfigResource::default_broker(), &[set], &TestRules).unwrap();
    records.extend(alter_configs::eligible_after(&world.image, &TestRules, &records));
    world.apply(&records);
    assert_eq!(world.update_mode(), MinIsrMode::Explicit);
    assert_eq!(world.state(), "1/0 isr 1 elr  last ");
}

#[test]
fn a_broker_before_release_0_5_cannot_join() {
    let mut world = World::upgraded(&[1, 2, 3]);
    assert_eq!(world.register(&broker(4, 4, None)).unwrap_err().code, ErrorCode::UnsupportedVersion);
    world.register(&of_release_0_5(4)).unwrap();
}
