//! Offsets that outlast their retention time while their records remain.

use model::{LeaderEpoch, Offset, TopicPartition};

use super::topics::{cluster, topic_id};
use super::world::World;
use crate::group::request::{CommitOffsets, GroupRequest, GroupResponse, Membership, OffsetToCommit};
use crate::group::{ConsumerGroupConfig, GroupConfig, GroupSnapshot, LogStarts};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

fn world(keeps_dormant_offsets: bool) -> World {
    let config = GroupConfig {
        keeps_dormant_offsets,
        offsets_retention_check_interval_ms: DAY_MS,
        ..GroupConfig::default()
    };
    let mut world = World::new(config);
    world.checks = false;
    world.cluster = cluster(&[("t", 2)], ConsumerGroupConfig::default());
    world.ask_now(GroupRequest::ClusterChanged(world.cluster.clone()));
    world
}

/// Commits offset 10 in both partitions.
fn commit(world: &mut World, group_id: &str, topic: &str, retention_ms: Option<i64>) {
    let offset = |partition| OffsetToCommit {
        topic: topic.into(),
        topic_id: topic_id(topic),
        partition,
        offset: Offset(10),
        leader_epoch: LeaderEpoch::NONE,
        metadata: None,
    };
    let member = Membership {
        group_id: group_id.into(),
        member_id: "".into(),
        group_instance_id: None,
        generation_or_member_epoch: -1,
    };
    let commit = CommitOffsets {
        member,
        retention_ms,
        reports_unknown_group: false,
        partitions: vec![offset(0), offset(1)],
    };
    world.ask_now(GroupRequest::CommitOffsets(commit));
}

fn group(world: &mut World, group_id: &str) -> Option<GroupSnapshot> {
    let response = world.ask_now(GroupRequest::Snapshot { group_ids: vec![group_id.into()] });
    let GroupResponse::Snapshot(mut snapshot) = response else { panic!("{response:?}") };
    snapshot.groups.pop()
}

#[test]
fn an_offset_stays_until_its_log_starts_after_it_or_a_year_has_passed() {
    let mut world = world(true);
    commit(&mut world, "monthly", "t", None);
    let partition = |partition| TopicPartition { topic: "t".into(), partition };
    let starts = LogStarts::from([
        (partition(0), (topic_id("t"), Offset(10))),
        (partition(1), (topic_id("t"), Offset(11))),
    ]);
    world.pass(6 * DAY_MS);
    world.ask_now(GroupRequest::ExpireOffsets(starts.clone()));
    assert_eq!(group(&mut world, "monthly").map(|it| (it.offsets.len(), it.is_dormant)), Some((2, false)));

    world.pass(24 * DAY_MS);
    assert_eq!(group(&mut world, "monthly").map(|it| (it.offsets.len(), it.is_dormant)), Some((2, true)));
    let listed = world.ask_now(GroupRequest::DormantPartitions);
    assert_eq!(listed, GroupResponse::DormantPartitions([partition(0), partition(1)].into()));
    world.ask_now(GroupRequest::ExpireOffsets(starts));
    world.pass(334 * DAY_MS);
    assert_eq!(group(&mut world, "monthly").unwrap().offsets, [("t".into(), 0, Offset(10))]);
    world.pass(2 * DAY_MS);
    assert_eq!(group(&mut world, "monthly"), None);
}

#[test]
fn a_retention_that_somebody_has_set_applies_and_so_does_that_of_a_missing_topic() {
    for (is_unset, topic, retention_ms) in
        [(false, "t", None), (true, "t", Some(DAY_MS)), (true, "gone", None)]
    {
        let mut world = world(is_unset);
        commit(&mut world, "g", topic, retention_ms);
        assert!(group(&mut world, "g").is_some());
        world.pass(8 * DAY_MS);
        assert_eq!(group(&mut world, "g"), None, "{is_unset} {topic} {retention_ms:?}");
    }
}

#[test]
fn beyond_the_limit_the_oldest_group_expires() {
    let mut world = world(true);
    for index in 0..=1_000 {
        commit(&mut world, &format!("g{index}"), "t", None);
        world.pass(1);
    }
    world.pass(9 * DAY_MS);
    assert_eq!(["g0", "g1", "g1000"].map(|id| group(&mut world, id).is_some()), [false, true, true]);
}
