//! Random test in which consumer group members, some using the classic protocol, join, crash, restart and
//! resubscribe while writes fail and the coordinator moves. No two members may ever read the same partition,
//! and once the group settles every partition must have a reader.

mod commits;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use model::{ErrorCode, Uuid};
use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, RequestTopicPartitions};
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponseMember};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use protocol::records::data::consumer_protocol_subscription::{ConsumerProtocolSubscription, TopicPartition};
use protocol::{Encoder, Message, Str};

use super::random::Random;
use super::topics::{cluster, topic_name};
use super::world::{Answer, World};
use crate::group::assignor::Partitions;
use crate::group::consumer::classic_members::embedded;
use crate::group::modern::Owned;
use crate::group::{
    ClientContext, ConsumerGroupConfig, GroupConfig, GroupRequest, GroupResponse, Membership, VisibleTopics,
};
use crate::shard::Ticket;

const MEMBERS: u64 = 6;
const STEPS: usize = 400;
const SEEDS: u64 = 60;
/// Session timeout of the classic members. Consumer-protocol members have 45 seconds.
const SESSION_TIMEOUT_MS: i32 = 45_000;

#[test]
fn partitions_have_at_most_one_owner_and_are_eventually_assigned() {
    let mut seen: Seen = BTreeMap::new();
    for seed in 0..super::random::seeds(SEEDS) {
        match std::panic::catch_unwind(|| run(seed)) {
            Ok(of_run) => {
                of_run.into_iter().for_each(|(what, count)| *seen.entry(what).or_default() += count);
            }
            Err(problem) => {
                eprintln!("seed {seed}");
                std::panic::resume_unwind(problem);
            }
        }
    }
    for what in ["classic", "consumer", "mixed", "two read"] {
        assert!(seen.get(what) > Some(&500), "{what} was seen too rarely: {seen:?}");
    }
}

/// Number of steps after which the group had each type, and after which several members were reading.
type Seen = BTreeMap<&'static str, usize>;

fn run(seed: u64) -> Seen {
    let mut random = Random::new(seed);
    let world = World::new(GroupConfig {
        initial_rebalance_delay_ms: 0,
        consumer_max_size: 4 + random.below(4) as usize,
        ..GroupConfig::default()
    });
    let kind = random.below(3);
    let members = (0..MEMBERS).map(|number| Member::new(number, number % 3 < kind)).collect();
    let mut test = Test {
        world,
        members,
        random,
        asked: BTreeMap::new(),
        topics: vec![("t", 4), ("u", 1)],
        seen: Seen::new(),
    };
    test.change_topics();
    for _ in 0..STEPS {
        test.step();
        test.check();
        test.see();
    }
    test.stop_faults();
    test.seen
}

/// A simulated client and the partitions it reads. It follows its protocol whatever responses it gets.
#[derive(Clone, Debug, Default)]
struct Member {
    name: String,
    is_classic: bool,
    is_alive: bool,
    /// Specific to the process: a restarted member gets a new id.
    member_id: Str,
    epoch: i32,
    reads: Partitions,
    /// The last assignment received, if it has not been applied yet.
    received: Option<Partitions>,
    topics: Vec<Str>,
    next: Next,
    heard_at: i64,
    /// The assignments it computed as the leader of a classic group.
    assigns: Vec<SyncGroupRequestAssignment>,
}

/// A classic member's next request.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Next {
    #[default]
    Join,
    Sync,
    Heartbeat,
    Nothing,
}

struct Test {
    world: World,
    members: Vec<Member>,
    random: Random,
    asked: BTreeMap<Ticket, usize>,
    topics: Vec<(&'static str, i32)>,
    seen: Seen,
}

impl Member {
    fn new(number: u64, is_classic: bool) -> Self {
        Self { name: format!("m{number}"), is_classic, topics: vec!["t".into()], ..Self::default() }
    }

    /// Drops all partitions and prepares to rejoin.
    fn lose(&mut self) {
        (self.epoch, self.reads, self.received) = (0, Partitions::new(), None);
        self.next = Next::Join;
    }
}

impl Test {
    fn step(&mut self) {
        let who = self.random.below(MEMBERS) as usize;
        match self.random.below(100) {
            0..70 => self.act(who),
            70..76 => {
                let ms = [1, 100, 1_000, 5_000, 20_000][self.random.below(5) as usize];
                self.pass(ms);
            }
            76..80 => self.start(who),
            80..82 => self.members[who].is_alive = false,
            82..85 => self.leave(who),
            85..88 => {
                let all = [vec!["t"], vec!["t", "u"], vec!["u"]];
                let topics = &all[self.random.below(3) as usize];
                let member = &mut self.members[who];
                member.topics = topics.iter().map(|topic| Str::from(*topic)).collect();
                if member.is_classic && member.next == Next::Heartbeat {
                    member.next = Next::Join;
                }
            }
            88..90 => {
                let idx = self.random.below(2) as usize;
                self.topics[idx].1 += 1;
                self.change_topics();
            }
            90..96 => {
                self.world.failing = (self.random.below(2) == 0).then_some(ErrorCode::NotEnoughReplicas);
            }
            96..98 => {
                self.world.failing = None;
                self.restart();
            }
            _ => self.world.failing = None,
        }
        self.listen();
    }

    fn change_topics(&mut self) {
        let config = ConsumerGroupConfig {
            assignment_interval_ms: self.random.below(2) as i32 * 1_000,
            ..ConsumerGroupConfig::default()
        };
        self.world.cluster = cluster(&self.topics, config);
        self.world.ask_now(GroupRequest::ClusterChanged(self.world.cluster.clone()));
    }

    fn restart(&mut self) {
        self.world.restart();
        self.asked.clear();
        for member in &mut self.members {
            if member.next == Next::Nothing {
                member.next = Next::Join;
            }
        }
        self.members.iter_mut().for_each(|member| member.heard_at = self.world.now.0);
    }

    fn image(&self) -> Arc<MetadataImage> {
        Arc::clone(&self.world.cluster.image)
    }

    fn start(&mut self, who: usize) {
        let process = self.random.below(1 << 40);
        let member = &mut self.members[who];
        if !member.is_alive {
            member.lose();
            member.is_alive = true;
            member.member_id = if member.is_classic { Str::default() } else { format!("{process:x}").into() };
        }
    }

    /// Advances time. A client stops reading when its session expires on its own clock, which does not happen
    /// while it waits for a response.
    fn pass(&mut self, ms: i64) {
        self.world.pass(ms);
        let now = self.world.now.0;
        for member in &mut self.members {
            if member.next != Next::Nothing && now - member.heard_at >= i64::from(SESSION_TIMEOUT_MS) {
                member.lose();
            }
        }
        self.listen();
    }

    fn act(&mut self, who: usize) {
        let member = &mut self.members[who];
        if !member.is_alive || member.next == Next::Nothing {
            return;
        }
        if let Some(received) = member.received.take() {
            member.reads = received;
        }
        let member = member.clone();
        let request = if member.is_classic { self.classic(&member) } else { heartbeat(&member) };
        if member.is_classic && member.next != Next::Heartbeat {
            self.members[who].next = Next::Nothing;
        }
        let ticket = self.world.ask(request);
        self.asked.insert(ticket, who);
    }

    fn classic(&self, member: &Member) -> GroupRequest {
        let client = ClientContext { client_id: "c".into(), client_host: "/host".into() };
        let (group_id, member_id) = (Str::from_static("g"), member.member_id.clone());
        match member.next {
            Next::Join | Next::Nothing => {
                let metadata = subscription(member);
                let protocol =
                    JoinGroupRequestProtocol { name: "cooperative".into(), metadata, ..Default::default() };
                let request = JoinGroupRequest {
                    group_id,
                    member_id,
                    session_timeout_ms: SESSION_TIMEOUT_MS,
                    rebalance_timeout_ms: 60_000,
                    protocol_type: "consumer".into(),
                    protocols: vec![protocol],
                    ..Default::default()
                };
                GroupRequest::JoinGroup {
                    client,
                    request,
                    requires_known_member_id: true,
                    supports_skipping_assignment: true,
                }
            }
            Next::Sync => {
                let generation_id = member.epoch;
                let assignments = member.assigns.clone();
                let request = SyncGroupRequest {
                    group_id,
                    member_id,
                    generation_id,
                    assignments,
                    ..Default::default()
                };
                GroupRequest::SyncGroup { client, request }
            }
            Next::Heartbeat => GroupRequest::Heartbeat(Membership {
                group_id,
                member_id,
                group_instance_id: None,
                generation_or_member_epoch: member.epoch,
            }),
        }
    }

    fn leave(&mut self, who: usize) {
        let member = self.members[who].clone();
        if member.is_alive && !member.is_classic {
            self.members[who].is_alive = false;
            self.members[who].lose();
            let ticket = self.world.ask(heartbeat(&Member { epoch: -1, ..member }));
            self.asked.insert(ticket, usize::MAX);
        }
    }

    fn listen(&mut self) {
        let now = self.world.now.0;
        for (ticket, answer) in std::mem::take(&mut self.world.answers) {
            let Some(who) = self.asked.remove(&ticket).filter(|who| *who != usize::MAX) else { continue };
            let image = self.image();
            let member = &mut self.members[who];
            match answer {
                Answer::Failed(_) if member.next == Next::Nothing => member.next = Next::Join,
                Answer::Given(GroupResponse::ConsumerGroupHeartbeat(response))
                    if response.error_code == 0 =>
                {
                    (member.heard_at, member.epoch) = (now, response.member_epoch);
                    if let Some(assignment) = response.assignment {
                        let topics = assignment.topic_partitions.into_iter();
                        let given =
                            topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect()));
                        member.received = Some(given.collect());
                    }
                }
                Answer::Given(GroupResponse::ConsumerGroupHeartbeat(_)) => member.lose(),
                Answer::Given(GroupResponse::JoinGroup(joined)) => {
                    member.next = Next::Join;
                    let code = ErrorCode::from_code(joined.error_code);
                    if matches!(code, ErrorCode::None | ErrorCode::MemberIdRequired) {
                        member.member_id = joined.member_id;
                    }
                    match code {
                        ErrorCode::None => {
                            member.assigns = assign(&joined.members, &image);
                            (member.heard_at, member.epoch, member.next) =
                                (now, joined.generation_id, Next::Sync);
                        }
                        ErrorCode::MemberIdRequired | ErrorCode::RebalanceInProgress => {}
                        _ => {
                            member.lose();
                            member.member_id = Str::default();
                        }
                    }
                }
                Answer::Given(GroupResponse::SyncGroup(synced)) => {
                    match ErrorCode::from_code(synced.error_code) {
                        ErrorCode::None => {
                            let given = embedded::assignment(&synced.assignment, &image).unwrap().partitions;
                            // A member that has to revoke partitions does so and rejoins.
                            let gives_up = member
                                .reads
                                .iter()
                                .any(|(id, had)| given.get(id).is_none_or(|has| !had.is_subset(has)));
                            (member.heard_at, member.reads) = (now, given);
                            member.next = if gives_up { Next::Join } else { Next::Heartbeat };
                        }
                        ErrorCode::RebalanceInProgress => member.next = Next::Join,
                        _ => member.lose(),
                    }
                }
                Answer::Given(GroupResponse::Heartbeat(ErrorCode::None)) => member.heard_at = now,
                Answer::Given(GroupResponse::Heartbeat(ErrorCode::RebalanceInProgress)) => {
                    (member.heard_at, member.next) = (now, Next::Join);
                }
                Answer::Given(GroupResponse::Heartbeat(_)) => member.lose(),
                _ => {}
            }
        }
    }

    fn see(&mut self) {
        let group = self.world.shard.consumer("g").map(|group| &group.hard);
        let counts = group.map(|group| (group.member_count(), group.classic_members()));
        let kind = match counts {
            Some((members, classic)) if classic > 0 && classic < members => "mixed",
            Some((1.., _)) => "consumer",
            _ if self.world.shard.classic("g").is_some_and(|group| !group.members.is_empty()) => "classic",
            _ => "nobody",
        };
        *self.seen.entry(kind).or_default() += 1;
        let readers =
            self.members.iter().filter(|member| member.is_alive && !member.reads.is_empty()).count();
        *self.seen.entry("two read").or_default() += usize::from(readers > 1);
    }

    /// Checks that no two live members believe they own the same partition.
    fn check(&self) {
        let mut readers: BTreeMap<(Uuid, i32), &str> = BTreeMap::new();
        for member in self.members.iter().filter(|member| member.is_alive) {
            for (topic_id, partitions) in &member.reads {
                for partition in partitions {
                    let other = readers.insert((*topic_id, *partition), &member.name);
                    let name = topic_name(*topic_id);
                    assert_eq!(other, None, "{name}-{partition} is read by {} too", member.name);
                }
            }
        }
    }

    /// Lets all members behave correctly, and checks that every subscribed partition soon has a reader.
    fn stop_faults(&mut self) {
        self.world.failing = None;
        if self.members.iter().all(|member| !member.is_alive) {
            self.start(0);
        }
        // Classic members watch the topics themselves and rejoin when they change.
        let classic =
            self.members.iter_mut().filter(|member| member.is_classic && member.next == Next::Heartbeat);
        classic.for_each(|member| member.next = Next::Join);
        for _ in 0..60 {
            for who in 0..self.members.len() {
                self.act(who);
                self.listen();
                self.check();
            }
            self.pass(3_000);
        }
        let alive = || self.members.iter().filter(|member| member.is_alive);
        let has_all_joined = alive().all(|member| member.epoch > 0);
        let wanted: BTreeSet<Str> =
            alive().filter(|member| member.epoch > 0).flat_map(|member| member.topics.clone()).collect();
        for (name, partitions) in &self.topics {
            let topic_id = super::topics::topic_id(name);
            let read = alive().filter_map(|member| member.reads.get(&topic_id)).flatten().count();
            let expected = if wanted.contains(&Str::from(*name)) { *partitions as usize } else { 0 };
            assert_eq!(
                read, expected,
                "partitions of {name}; all joined: {has_all_joined}; {:#?}",
                self.members
            );
        }
        let fresh = self.world.fresh();
        let (live, loaded) = (self.world.shard.consumer("g"), fresh.consumer("g"));
        assert_eq!(live.map(|group| &group.hard), loaded.map(|group| &group.hard), "what the log says");
    }
}

/// Computes a classic leader's assignment: members keep their partitions, and unowned ones go to the least
/// loaded member.
fn assign(members: &[JoinGroupResponseMember], image: &MetadataImage) -> Vec<SyncGroupRequestAssignment> {
    let subscriptions: Vec<_> =
        members.iter().map(|member| embedded::subscription(&member.metadata, image).unwrap()).collect();
    let mut given = vec![Owned::default(); members.len()];
    for topic in image.topics() {
        for partition in 0..topic.partitions.len() as i32 {
            let wants = |idx: &usize| subscriptions[*idx].subscription.topics.contains(&topic.name);
            let has = |idx: &usize| {
                subscriptions[*idx].owned.get(&topic.id).is_some_and(|owned| owned.contains(&partition))
            };
            let candidates: Vec<usize> = (0..members.len()).filter(wants).collect();
            // A revoked partition becomes free in the next rebalance, once no member reports it as owned.
            let is_owned = (0..members.len()).any(|idx| has(&idx));
            let owner = candidates.iter().copied().find(has);
            let least = candidates.iter().copied().min_by_key(|idx| given[*idx].iter().count());
            if let Some(idx) = owner.or(least.filter(|_| !is_owned)) {
                given[idx].insert(topic.id, partition, 0);
            }
        }
    }
    let assignments = members.iter().zip(given).map(|(member, given)| SyncGroupRequestAssignment {
        member_id: member.member_id.clone(),
        assignment: embedded::encode_assignment(&given, &member.metadata, image),
        ..Default::default()
    });
    assignments.collect()
}

fn heartbeat(member: &Member) -> GroupRequest {
    let owned = member.reads.iter().map(|(topic_id, partitions)| RequestTopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
        ..Default::default()
    });
    let request = ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: member.member_id.clone(),
        member_epoch: member.epoch,
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(member.topics.clone()),
        topic_partitions: Some(owned.collect()),
        ..Default::default()
    };
    let client = ClientContext { client_id: "c".into(), client_host: "/host".into() };
    GroupRequest::ConsumerGroupHeartbeat {
        client,
        request,
        requires_member_id: true,
        visible_topics: VisibleTopics::default(),
    }
}

fn subscription(member: &Member) -> Bytes {
    let owned = member.reads.iter().map(|(topic_id, partitions)| TopicPartition {
        topic: topic_name(*topic_id).into(),
        partitions: partitions.iter().copied().collect(),
        ..Default::default()
    });
    let value = ConsumerProtocolSubscription {
        topics: member.topics.clone(),
        owned_partitions: owned.collect(),
        ..Default::default()
    };
    let mut out = Encoder::default();
    out.put(&3i16.to_be_bytes());
    value.write(&mut out, 3).unwrap();
    out.into_bytes()
}
