//! Consumer groups (KIP-848) with many members and partitions.

use std::time::{Duration, Instant};

use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, RequestTopicPartitions};

use super::topics::cluster;
use super::world::World;
use crate::group::{
    ClientContext, ConsumerGroupConfig, GroupConfig, GroupRequest, GroupResponse, VisibleTopics,
};

/// A well-behaved member.
struct Member {
    member_id: String,
    epoch: i32,
    owned: Vec<RequestTopicPartitions>,
    has_update: bool,
}

impl Member {
    fn join(world: &mut World, number: usize) -> Self {
        let member_id = format!("member-{number:05}");
        let mut member = Self { member_id, epoch: 0, owned: Vec::new(), has_update: true };
        member.ask(
            world,
            ConsumerGroupHeartbeatRequest {
                rebalance_timeout_ms: 60_000,
                subscribed_topic_names: Some(vec!["t".into()]),
                ..Default::default()
            },
        );
        member
    }

    fn beat(&mut self, world: &mut World) {
        self.ask(world, ConsumerGroupHeartbeatRequest::default());
    }

    fn ask(&mut self, world: &mut World, request: ConsumerGroupHeartbeatRequest) {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: self.member_id.as_str().into(),
            member_epoch: self.epoch,
            topic_partitions: std::mem::take(&mut self.has_update).then(|| self.owned.clone()),
            ..request
        };
        let client = ClientContext { client_id: "c".into(), client_host: "/host".into() };
        let heartbeat = GroupRequest::ConsumerGroupHeartbeat {
            client,
            request,
            requires_member_id: true,
            visible_topics: VisibleTopics::default(),
        };
        let GroupResponse::ConsumerGroupHeartbeat(response) = world.ask_now(heartbeat) else { panic!() };
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter().map(|topic| RequestTopicPartitions {
                topic_id: topic.topic_id,
                partitions: topic.partitions,
                ..Default::default()
            });
            (self.owned, self.has_update) = (topics.collect(), true);
        }
    }

    fn partitions(&self) -> usize {
        self.owned.iter().map(|topic| topic.partitions.len()).sum()
    }
}

/// Builds a stable group of `members` members that share the partitions of topic `t`.
fn settled(members: usize, partitions: i32) -> (World, Vec<Member>) {
    let mut world = World::new(GroupConfig::default());
    world.checks = false;
    world.cluster = cluster(&[("t", partitions)], ConsumerGroupConfig::default());
    world.ask_now(GroupRequest::ClusterChanged(world.cluster.clone()));
    let mut members: Vec<Member> = (0..members).map(|number| Member::join(&mut world, number)).collect();
    world.pass(1_000);
    // Three rounds: learn what to revoke, confirm the revocation, and receive the released partitions.
    for _ in 0..3 {
        members.iter_mut().for_each(|member| member.beat(&mut world));
    }
    (world, members)
}

/// Takes a few seconds in a debug build. Work that is quadratic in the members would take minutes.
#[test]
fn ten_thousand_consumers_share_ten_thousand_partitions_and_expire() {
    let (mut world, members) = settled(10_000, 10_000);
    assert!(members.iter().all(|member| member.partitions() == 1));
    world.shard.check();
    world.pass(60_000);
    assert_eq!(world.shard.consumer("g").unwrap().hard.member_count(), 0, "all sessions expired");
    world.shard.check();
}

/// Run with `cargo test --release -p coordinator speed_of_an_assignment -- --ignored --nocapture`.
#[test]
#[ignore = "measures; says nothing in a debug build"]
fn speed_of_an_assignment() {
    let (mut world, mut members) = settled(1_000, 10_000);
    let mut times: Vec<Duration> = (0..20)
        .map(|_| {
            let (joined, time) = timed(|| Member::join(&mut world, members.len()));
            members.push(joined);
            world.pass(1_000);
            time
        })
        .collect();
    times.sort();
    println!("one joins 1,000 members over 10,000 partitions: {:.2?} ({:.2?})", times[10], times[0]);
}

#[expect(clippy::disallowed_methods, reason = "a measurement")]
fn timed<T>(act: impl FnOnce() -> T) -> (T, Duration) {
    let started = Instant::now();
    (act(), started.elapsed())
}
