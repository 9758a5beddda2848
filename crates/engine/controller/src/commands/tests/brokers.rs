//! Tests how partitions change as brokers register, miss heartbeats, stop and return.

use metadata::{
    ConfigResource, ELIGIBLE_LEADER_REPLICAS_VERSION, FeatureRange, LeaderRecoveryState, MetadataImage,
};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, Uuid};
use protocol::records::metadata::feature_level_record::FeatureLevelRecord;

use super::{World, broker, topic};
use crate::commands::alter_configs::{ConfigChange, ConfigOperation, Nodes};
use crate::commands::create_topics::NewTopic;
use crate::commands::reassign_partitions::Reassignment;
use crate::commands::register_broker::BrokerRegistration;
use crate::commands::update_features::{FeatureUpdate, UpgradeType};
use crate::commands::{
    alter_configs, balance_leaders, controlled_shutdown, fence_brokers, raise_internal_topics,
    reassign_partitions, unfence_broker, unregister_broker, update_features,
};
use crate::test_rules::TestRules;

impl World {
    /// Creates three brokers and the topic `name`, with one partition on `replicas`.
    pub(super) fn of(name: &str, replicas: &[i32]) -> Self {
        let mut world = Self::with_brokers(&[None, None, None]);
        let replicas = replicas.iter().copied().map(BrokerId).collect();
        let assignments = vec![(0, replicas)];
        world.create(NewTopic { assignments, ..NewTopic::with_defaults(name.into()) }).unwrap();
        world
    }

    /// Like [`Self::of`], with eligible leader replicas (KIP-966) enabled.
    pub(super) fn with_elr(name: &str, replicas: &[i32]) -> Self {
        let mut world = Self::of(name, replicas);
        world.eligible_leader_replicas(1);
        world
    }

    pub(super) fn eligible_leader_replicas(&mut self, level: i16) {
        let upgrade_type = Some(if level > 0 { UpgradeType::Upgrade } else { UpgradeType::SafeDowngrade });
        let name = ELIGIBLE_LEADER_REPLICAS_VERSION.to_owned();
        let update = FeatureUpdate { name, level, upgrade_type };
        let needed = FeatureUpdate {
            name: metadata::METADATA_VERSION.to_owned(),
            level: 30,
            upgrade_type: Some(UpgradeType::Upgrade),
        };
        let here = update_features::LocalController {
            node_id: BrokerId(1),
            kraft_version: 0,
            others: &[],
            levels: metadata::FeatureLevels::Final,
        };
        self.run(|image| update_features::decide(image, &TestRules, here, &[needed, update])).unwrap();
    }

    pub(super) fn epoch(&self, id: i32) -> BrokerEpoch {
        self.image.broker(BrokerId(id)).unwrap().epoch
    }

    pub(super) fn silent(&mut self, ids: &[i32]) {
        let brokers: Vec<_> = ids.iter().map(|id| (BrokerId(*id), self.epoch(*id))).collect();
        self.run(|image| fence_brokers::decide(image, &TestRules, &brokers));
    }

    pub(super) fn catches_up(&mut self, id: i32) {
        let broker = (BrokerId(id), self.epoch(id));
        self.run(|image| unfence_broker::decide(image, &TestRules, broker));
    }

    pub(super) fn stops(&mut self, id: i32) {
        let broker = (BrokerId(id), self.epoch(id));
        self.run(|image| controlled_shutdown::decide(image, &TestRules, broker));
    }

    pub(super) fn restarts(&mut self, id: i32, previous_epoch: Option<BrokerEpoch>) {
        let id = u8::try_from(id).unwrap();
        let incarnation = u8::try_from(self.image.offset().0 % 100).unwrap() + 100;
        let is_taken = self
            .image
            .broker(BrokerId(id.into()))
            .is_some_and(|it| it.incarnation_id == broker(id, incarnation, None).incarnation_id);
        let incarnation = incarnation + u8::from(is_taken);
        let again = BrokerRegistration { previous_epoch, is_fenced: true, ..broker(id, incarnation, None) };
        self.register(&again).unwrap();
    }

    /// `leader/epoch isr elr last`
    pub(super) fn state(&self) -> String {
        let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0.to_string()).collect::<Vec<_>>().join(",");
        let p = &self.image.topics().next().unwrap().partitions[0];
        let leader = p.leader.map_or("none".to_owned(), |id| id.0.to_string());
        let recovering = if p.leader_recovery_state == LeaderRecoveryState::Recovering { "!" } else { "" };
        let (isr, elr, last) = (ids(&p.isr), ids(&p.elr), ids(&p.last_known_elr));
        format!("{leader}{recovering}/{} isr {isr} elr {elr} last {last}", p.leader_epoch.0)
    }
}

#[test]
fn fenced_broker_loses_its_leaderships() {
    let mut world = World::of("t", &[1, 2, 3]);
    assert_eq!(world.state(), "1/0 isr 1,2,3 elr  last ");
    world.silent(&[3]);
    assert_eq!(world.state(), "1/0 isr 1,2 elr  last ", "a follower that goes ends no leadership");
    world.silent(&[1]);
    assert_eq!(world.state(), "2/1 isr 2 elr  last ");
    world.silent(&[2]);
    assert_eq!(world.state(), "none/2 isr 2 elr  last ", "without a leader the ISR stays");
    world.catches_up(1);
    assert_eq!(world.state(), "none/2 isr 2 elr  last ", "who is not in the ISR waits");
    world.catches_up(2);
    assert_eq!(world.state(), "2/3 isr 2 elr  last ");
}

#[test]
fn brokers_fenced_together_do_not_succeed_each_other() {
    let mut world = World::of("t", &[1, 2, 3]);
    world.silent(&[1, 2]);
    assert_eq!(world.state(), "3/1 isr 3 elr  last ");
    let stale = [(BrokerId(3), BrokerEpoch(0))];
    let late = fence_brokers::decide(&world.image, &TestRules, &stale);
    assert_eq!(late.records.len(), 0, "an older registration was silent");
}

#[test]
fn controlled_shutdown_hands_over_leadership() {
    let mut world = World::of("t", &[1, 2]);
    world.stops(1);
    assert_eq!(world.state(), "2/1 isr 2 elr  last ");
    assert!(!world.image.broker(BrokerId(1)).unwrap().fenced, "it still answers");
    world.stops(1);
    assert_eq!(world.state(), "2/1 isr 2 elr  last ", "once is enough");
    world.restarts(1, Some(world.epoch(1)));
    assert!(world.image.broker(BrokerId(1)).unwrap().fenced);
    world.catches_up(1);
    assert!(world.image.broker(BrokerId(1)).unwrap().is_active());
}

#[test]
fn replica_leaving_isr_below_min_isr_stays_eligible() {
    let mut world = World::with_elr("min2", &[1, 2, 3]);
    world.silent(&[3]);
    assert_eq!(world.state(), "1/0 isr 1,2 elr  last ", "two are enough");
    world.silent(&[2]);
    assert_eq!(world.state(), "1/0 isr 1 elr 2 last ");
    world.silent(&[1]);
    assert_eq!(world.state(), "none/1 isr  elr 2,1 last 1");
    world.catches_up(3);
    assert_eq!(world.state(), "none/1 isr  elr 2,1 last 1", "3 lacks what was committed without it");
    world.catches_up(2);
    assert_eq!(world.state(), "2/2 isr 2 elr 1 last ");
}

#[test]
fn unclean_shutdown_removes_replica_from_elr() {
    let mut world = World::with_elr("cached-min2", &[1, 2]);
    world.silent(&[2]);
    world.silent(&[1]);
    assert_eq!(world.state(), "none/1 isr  elr 2,1 last 1");
    world.restarts(2, None);
    world.catches_up(2);
    assert_eq!(world.state(), "none/1 isr  elr 1 last 1");
    world.restarts(1, None);
    assert_eq!(world.state(), "none/1 isr  elr  last 1");
    world.catches_up(1);
    world.elect_automatically(&[]);
    assert_eq!(world.state(), "1!/2 isr 1 elr  last ", "the last leader is the best that is left");
}

#[test]
fn acknowledgements_that_were_on_disk_survive_an_unclean_stop() {
    let mut world = World::with_elr("min2", &[1, 2]);
    world.silent(&[2]);
    world.silent(&[1]);
    world.restarts(2, None);
    world.catches_up(2);
    assert_eq!(world.state(), "2/2 isr 2 elr 1 last ");
}

#[test]
fn restart_before_fencing_moves_leadership_immediately() {
    let mut world = World::of("cached", &[1, 2]);
    world.restarts(1, None);
    assert_eq!(world.state(), "2/1 isr 2 elr  last ");
    let mut alone = World::of("t", &[1]);
    alone.restarts(1, None);
    assert_eq!(alone.state(), "none/1 isr 1 elr  last ");
    alone.catches_up(1);
    assert_eq!(alone.state(), "1/2 isr 1 elr  last ");
}

#[test]
fn a_crash_is_judged_by_the_flush_setting_of_the_crashed_process() {
    for (crashed, restarted, expected) in [
        (Some(i64::MAX), Some(1), "2/2 isr 2 elr  last "),
        (Some(1), Some(i64::MAX), "1/2 isr 1,2 elr  last "),
        (None, Some(i64::MAX), "1/2 isr 1,2 elr  last "),
    ] {
        let mut world = World::of("t", &[1, 2]);
        let previous_epoch = Some(world.epoch(1));
        let first = BrokerRegistration { previous_epoch, flush_messages: crashed, ..broker(1, 50, None) };
        world.register(&first).unwrap();
        world.register(&BrokerRegistration { flush_messages: restarted, ..broker(1, 51, None) }).unwrap();
        assert_eq!(world.state(), expected, "{crashed:?}, then {restarted:?}");
    }
}

#[test]
fn combined_node_keeps_leadership_with_a_new_epoch() {
    let mut world = World::of("t", &[1, 2]);
    world.register(&broker(1, 50, None)).unwrap();
    assert_eq!(world.state(), "1/1 isr 1,2 elr  last ");
    let mut cached = World::of("cached", &[1, 2]);
    cached.register(&broker(1, 50, None)).unwrap();
    assert_eq!(cached.state(), "2/1 isr 2 elr  last ", "what it acknowledged may be lost");
    let clean = BrokerRegistration { previous_epoch: Some(cached.epoch(2)), ..broker(2, 51, None) };
    cached.register(&clean).unwrap();
    assert_eq!(cached.state(), "2/2 isr 2 elr  last ");
    let mut alone = World::with_elr("cached", &[1]);
    alone.register(&broker(1, 50, None)).unwrap();
    assert_eq!(alone.state(), "1/1 isr 1 elr  last ", "nobody else could know better");
}

#[test]
fn last_isr_member_keeps_leadership_after_unclean_shutdown() {
    let mut world = World::of("cached", &[1, 2]);
    world.silent(&[2]);
    // The broker shares its process with the controller, so it does not start fenced.
    world.register(&broker(1, 99, None)).unwrap();
    assert_eq!(world.image.topic("cached").unwrap().partitions[0].leader, Some(BrokerId(1)));
    let mut world = World::with_elr("cached", &[1, 2]);
    world.silent(&[2]);
    world.register(&broker(1, 99, None)).unwrap();
    world.elect_automatically(&[]);
    assert_eq!(world.state(), "1!/2 isr 1 elr  last ");
}

#[test]
fn repeated_registration_is_idempotent() {
    let mut world = World::with_brokers(&[None, None]);
    let epoch = world.register(&broker(2, 99, None)).unwrap();
    assert_eq!(world.register(&broker(2, 99, None)), Ok(epoch));
    assert_eq!(world.epoch(2), epoch);
}

#[test]
fn unclean_elections_happen_where_the_topic_allows_them() {
    let mut world = World::of("unclean", &[1, 2]);
    world.silent(&[2]);
    world.silent(&[1]);
    assert_eq!(world.state(), "none/1 isr 1 elr  last ");
    world.catches_up(2);
    world.elect_automatically(&[]);
    assert_eq!(world.state(), "2!/2 isr 2 elr  last ");
    assert_eq!(world.elect_automatically(&[]), 0);
}

#[test]
fn leadership_returns_to_the_preferred_replica() {
    let mut world = World::of("t", &[1, 2]);
    world.silent(&[1]);
    world.catches_up(1);
    let wait = world.run(|image| balance_leaders::decide(image, &TestRules, &Default::default(), 1000));
    assert_eq!(wait, 0, "it is not in the ISR yet");
    world.register(&broker(2, 60, None)).unwrap();
    let mut swapped = World::of("t", &[1, 2]);
    swapped.stops(1);
    swapped.restarts(1, Some(swapped.epoch(1)));
    swapped.catches_up(1);
    swapped.joins(&[2, 1]);
    assert_eq!(swapped.run(|image| balance_leaders::decide(image, &TestRules, &Default::default(), 1000)), 1);
    assert_eq!(swapped.state(), "1/2 isr 2,1 elr  last ");
}

impl World {
    /// Makes the leader report `isr` as in sync.
    pub(super) fn joins(&mut self, isr: &[i32]) {
        use crate::ConfigRules as _;
        let topic = self.image.topics().next().unwrap();
        let rules = TestRules.topic_rules(&self.image, &topic.name);
        let partition = &topic.partitions[0];
        let change =
            crate::partition_change::PartitionChange::of(&self.image, rules, (topic.id, 0), partition);
        let record = change.isr(isr.iter().copied().map(BrokerId).collect()).build().unwrap();
        self.apply(&[record]);
    }
}

#[test]
fn reassignment_completes_when_new_replicas_are_in_sync() {
    let mut world = World::of("t", &[1, 2]);
    let target = crate::Reassignment {
        topic: "t".into(),
        partition: 0,
        replicas: Some(vec![BrokerId(3), BrokerId(2)]),
        throttle: None,
    };
    let decide = |image: &metadata::MetadataImage| {
        crate::commands::reassign_partitions::decide(image, &TestRules, &[target], true)
    };
    world.run(decide).remove(0).unwrap();
    assert_eq!(world.shown(), "3,2,1 +3 -1 isr 1,2 leader 1");
    world.joins(&[1, 2, 3]);
    assert_eq!(world.shown(), "3,2 + - isr 2,3 leader 3");
    assert_eq!(world.partition().directories, [Uuid([3; 16]), Uuid([2; 16])]);
}

#[test]
fn invalid_registrations_are_rejected() {
    let mut world = World::with_brokers(&[None, None]);
    let refused = |result: Result<BrokerEpoch, ApiError>| result.unwrap_err().code;
    let moved = BrokerRegistration { id: BrokerId(3), ..broker(2, 9, None) };
    assert_eq!(refused(world.register(&moved)), ErrorCode::InvalidRegistration, "the disk of broker 2");
    let level = FeatureLevelRecord {
        name: metadata::METADATA_VERSION.into(),
        feature_level: 30,
        ..FeatureLevelRecord::default()
    };
    world.apply(&[level.into()]);
    let range = |max_supported_version| FeatureRange {
        name: metadata::METADATA_VERSION.into(),
        min_supported_version: 7,
        max_supported_version,
    };
    let older = BrokerRegistration { features: vec![range(29)], ..broker(3, 3, None) };
    assert_eq!(refused(world.register(&older)), ErrorCode::UnsupportedVersion);
    world.register(&BrokerRegistration { features: vec![range(30)], ..older }).unwrap();
}

#[test]
fn topics_are_created_while_a_broker_is_away() {
    let mut world = World::with_brokers(&[None, None, None]);
    world.silent(&[2]);
    world.create(topic("t", 6, 3)).unwrap();
    for partition in &world.image.topic("t").unwrap().partitions {
        assert_eq!((partition.replicas.len(), partition.isr.len()), (3, 2));
        assert!(partition.leader == Some(partition.replicas[0]) && !partition.isr.contains(&BrokerId(2)));
    }
    world.create(topic("u", 6, 2)).unwrap();
    let on_2 =
        |partition: &std::sync::Arc<metadata::PartitionImage>| partition.replicas.contains(&BrokerId(2));
    assert!(!world.image.topic("u").unwrap().partitions.iter().any(on_2));
    let message = |result: Result<crate::CreatedTopic, ApiError>| result.unwrap_err().message.unwrap();
    let assignments = vec![(0, vec![BrokerId(2)])];
    assert_eq!(
        message(world.create(NewTopic { assignments, ..NewTopic::with_defaults("v".into()) })),
        "All brokers specified in the manual partition assignment for partition 0 are fenced or in controlled shutdown."
    );
    world.silent(&[1, 3]);
    assert_eq!(
        message(world.create(topic("v", 1, 1))),
        "Unable to replicate the partition 1 time(s): All brokers are currently fenced."
    );
}

#[test]
fn unregistered_broker_leaves_no_trace() {
    let mut world = World::with_elr("min2", &[1, 2]);
    world.silent(&[2]);
    assert_eq!(world.state(), "1/0 isr 1 elr 2 last ");
    world.run(|image| unregister_broker::decide(image, &TestRules, BrokerId(2))).unwrap();
    assert_eq!(world.state(), "1/0 isr 1 elr  last ");
}

pub(super) fn internal(name: &'static str) -> crate::InternalTopic {
    crate::InternalTopic { name, replication_factor: 3, min_insync_replicas: Some(2) }
}

#[test]
fn internal_topics_grow_with_the_cluster() {
    let mut world = World::with_brokers(&[None]);
    world.create(topic("t", 3, 1)).unwrap();
    let raise = |world: &mut World| {
        world.run(|image| {
            raise_internal_topics::decide(image, &TestRules, &[internal("t"), internal("none")], rand::random)
        })
    };
    assert_eq!(raise(&mut world), 0);
    world.register(&broker(2, 2, None)).unwrap();
    assert_eq!(raise(&mut world), 3);
    assert_eq!(world.shown(), "2,1 +2 - isr 1 leader 1");
    world.register(&broker(3, 3, None)).unwrap();
    assert_eq!(raise(&mut world), 0, "one move at a time");
    let partitions = world.image.topic("t").unwrap().partitions.clone();
    assert_eq!(partitions.len(), 3);
    world.joins(&[1, 2]);
    assert_eq!(raise(&mut world), 1);
    assert_eq!(world.shown(), "2,1,3 +3 - isr 1,2 leader 1");
}

#[test]
fn internal_topics_stay_where_an_operator_has_moved_them() {
    let mut world = World::of("t", &[1, 2, 3]);
    let raise = |world: &mut World| {
        world.run(|image| raise_internal_topics::decide(image, &TestRules, &[internal("t")], rand::random))
    };
    let moved =
        Reassignment { topic: "t".into(), partition: 0, replicas: Some(vec![BrokerId(2)]), throttle: None };
    world.run(|image| reassign_partitions::decide(image, &TestRules, &[moved], true)).remove(0).unwrap();
    assert_eq!(world.shown(), "2 + - isr 2 leader 2");
    assert_eq!(raise(&mut world), 0);
    // Also after a restart from a snapshot.
    let mut image = MetadataImage::default();
    image.apply(&world.image.records().collect::<Vec<_>>(), world.image.offset()).unwrap();
    world.image = image;
    assert_eq!(raise(&mut world), 0);
}

#[test]
fn min_isr_is_cluster_wide_when_elr_is_enabled() {
    let mut world = World::with_elr("min2", &[1, 2]);
    let cluster = ConfigResource::default_broker();
    let minimum = |world: &World| {
        world.image.configs(&cluster).and_then(|c| c.get("min.insync.replicas")).map(str::to_owned)
    };
    assert_eq!(minimum(&world).as_deref(), Some("1"));
    let change = |operation| ConfigChange {
        name: "min.insync.replicas".to_owned(),
        operation,
        value: (operation == ConfigOperation::Set).then(|| "2".to_owned()),
    };
    let alter = |world: &World, resource: &ConfigResource, operation| {
        alter_configs::incremental(
            &Nodes { image: &world.image, controllers: &[] },
            resource,
            &[change(operation)],
            &TestRules,
        )
    };
    let message = |result: Result<Vec<_>, ApiError>| result.unwrap_err().message.unwrap();
    assert_eq!(
        message(alter(&world, &cluster, ConfigOperation::Delete)),
        "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
    );
    assert_eq!(
        message(alter(&world, &ConfigResource::broker(BrokerId(1)), ConfigOperation::Set)),
        "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
    );
    assert_eq!(alter(&world, &cluster, ConfigOperation::Set).unwrap().len(), 1);
    world.silent(&[2]);
    world.silent(&[1]);
    assert_eq!(world.state(), "none/1 isr  elr 2,1 last 1");
    world.eligible_leader_replicas(0);
    assert_eq!(
        world.state(),
        "none/1 isr 2,1 elr  last ",
        "they are the ISR of a cluster without the feature"
    );
    alter(&world, &cluster, ConfigOperation::Delete).unwrap();
}

#[test]
fn no_replica_stays_eligible_once_an_elected_one_can_commit_alone() {
    for (name, successor) in [("t", None), ("min2", Some(BrokerId(2)))] {
        let mut world = World::with_elr(name, &[1, 2, 3]);
        world.silent(&[1, 2, 3]);
        world.catches_up(1);
        // With `min.insync.replicas=1`, broker 1 commits records here that the others lack.
        world.silent(&[1]);
        world.catches_up(2);
        assert_eq!(world.partition().leader, successor, "{name}");
    }
}
