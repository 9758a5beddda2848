//! Random test in which share group members join, crash, restart and resubscribe while writes fail, share
//! coordinators fail or do not respond, topics are created and deleted, and the group coordinator moves. Once
//! the group settles, every partition must have a reader and the load must be balanced.

use std::collections::{BTreeMap, BTreeSet};

use model::ErrorCode;
use protocol::Str;
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;

use super::random::Random;
use super::topics::{cluster, topic_id};
use super::world::{Answer, World};
use crate::group::assignor::Partitions;
use crate::group::request::{ShareHeartbeat, ShareStatesRequest};
use crate::group::{
    ClientContext, ConsumerGroupConfig, GroupConfig, GroupRequest, GroupResponse, InitializeStates,
};
use crate::shard::Ticket;

const MEMBERS: usize = 6;
const STEPS: usize = 300;
const SEEDS: u64 = 80;

#[test]
fn all_partitions_are_eventually_assigned_and_balanced() {
    let mut seen = BTreeMap::new();
    for seed in 0..super::random::seeds(SEEDS) {
        match std::panic::catch_unwind(|| run(seed)) {
            Ok(of_run) => {
                of_run.into_iter().for_each(|(what, count)| *seen.entry(what).or_insert(0) += count);
            }
            Err(problem) => {
                eprintln!("seed {seed}");
                std::panic::resume_unwind(problem);
            }
        }
    }
    for what in ["read by one", "read by many", "refused", "silent"] {
        assert!(seen.get(what) > Some(&100), "{what} was seen too rarely: {seen:?}");
    }
}

type Seen = BTreeMap<&'static str, usize>;

fn run(seed: u64) -> Seen {
    let mut random = Random::new(seed);
    let share_max_size = 3 + random.below(5) as usize;
    let world = World::new(GroupConfig { share_max_size, ..GroupConfig::default() });
    let members = (0..MEMBERS).map(|number| Member { id: format!("m{number}"), ..Member::default() });
    let mut test = Test {
        world,
        members: members.collect(),
        random,
        asked: BTreeMap::new(),
        states: Vec::new(),
        topics: BTreeMap::from([("t", 3), ("u", 1)]),
        seen: Seen::new(),
    };
    test.change_topics();
    for _ in 0..STEPS {
        test.step();
        test.listen();
        test.see();
    }
    test.stop_faults();
    test.seen
}

#[derive(Clone, Debug, Default)]
struct Member {
    id: String,
    is_alive: bool,
    epoch: i32,
    /// The last assignment received.
    reads: Partitions,
    topics: Vec<Str>,
    /// Whether the member has yet to report its subscription.
    has_update: bool,
}

struct Test {
    world: World,
    members: Vec<Member>,
    random: Random,
    asked: BTreeMap<Ticket, usize>,
    /// States that the server was asked to initialise.
    states: Vec<InitializeStates>,
    topics: BTreeMap<&'static str, i32>,
    seen: Seen,
}

impl Test {
    fn step(&mut self) {
        let who = self.random.below(MEMBERS as u64) as usize;
        match self.random.below(100) {
            0..55 => self.beat(who),
            55..62 => {
                let ms = [1, 1_000, 5_000, 30_000][self.random.below(4) as usize];
                self.world.pass(ms);
            }
            62..70 => self.start(who),
            70..72 => self.members[who].is_alive = false,
            72..75 => self.leave(who),
            75..78 => self.subscribe(who),
            78..81 => {
                let name = ["t", "u", "v"][self.random.below(3) as usize];
                let count = self.topics.get(name).copied().unwrap_or(0);
                self.topics.insert(name, count + 1);
                self.change_topics();
            }
            81 => self.delete_topic(),
            82..92 => self.answer_for_states(),
            92..96 => {
                self.world.failing = (self.random.below(2) == 0).then_some(ErrorCode::NotEnoughReplicas);
            }
            96..98 => {
                self.world.failing = None;
                self.world.restart();
                self.asked.clear();
            }
            _ => self.world.failing = None,
        }
    }

    fn change_topics(&mut self) {
        let topics: Vec<_> = self.topics.iter().map(|(name, partitions)| (*name, *partitions)).collect();
        let assignment_interval_ms = self.random.below(2) as i32 * 1_000;
        let config = ConsumerGroupConfig { assignment_interval_ms, ..ConsumerGroupConfig::default() };
        self.world.cluster = cluster(&topics, config);
        self.world.ask_now(GroupRequest::ClusterChanged(self.world.cluster.clone()));
    }

    fn delete_topic(&mut self) {
        if self.topics.remove("v").is_some() {
            self.change_topics();
            let topics = vec![("v".into(), topic_id("v"))];
            self.world.ask(GroupRequest::TopicsDeleted { topics });
        }
    }

    fn start(&mut self, who: usize) {
        if !self.members[who].is_alive {
            let member = &mut self.members[who];
            (member.is_alive, member.epoch, member.reads) = (true, 0, Partitions::new());
            self.subscribe(who);
        }
    }

    fn subscribe(&mut self, who: usize) {
        let all = [vec!["t"], vec!["t", "u"], vec!["t", "u", "v"], vec!["u"]];
        let topics = &all[self.random.below(4) as usize];
        let member = &mut self.members[who];
        member.topics = topics.iter().map(|topic| Str::from(*topic)).collect();
        member.has_update = true;
    }

    fn beat(&mut self, who: usize) {
        let member = &self.members[who];
        if member.is_alive {
            let tells = member.epoch == 0 || member.has_update;
            let ticket = self.world.ask(heartbeat(member, member.epoch, tells));
            self.asked.insert(ticket, who);
        }
    }

    fn leave(&mut self, who: usize) {
        if self.members[who].is_alive {
            self.members[who].is_alive = false;
            self.world.ask(heartbeat(&self.members[who], -1, false));
        }
    }

    /// Completes the pending initialisations: each succeeds, fails, or loses its response.
    fn answer_for_states(&mut self) {
        for states in std::mem::take(&mut self.states) {
            let (mut initialized, mut failed) = (Partitions::new(), Partitions::new());
            let outcome = self.random.below(4);
            *self.seen.entry(["refused", "silent", "made", "made"][outcome as usize]).or_default() += 1;
            for state in states.partitions {
                let is_refused = outcome == 0 && self.random.below(2) == 0;
                let half = if is_refused { &mut failed } else { &mut initialized };
                half.entry(state.topic_id).or_default().insert(state.partition);
            }
            if outcome != 1 {
                let request = ShareStatesRequest::Initialized { initialized, failed };
                self.world.ask(GroupRequest::ShareStates { group_id: "g".into(), request });
            }
        }
    }

    fn listen(&mut self) {
        for (ticket, answer) in std::mem::take(&mut self.world.answers) {
            let Some(who) = self.asked.remove(&ticket) else { continue };
            let Answer::Given(GroupResponse::ShareGroupHeartbeat(ShareHeartbeat { response, initialize })) =
                answer
            else {
                continue;
            };
            self.states.extend(initialize.map(|states| *states));
            let member = &mut self.members[who];
            if response.error_code != 0 {
                (member.epoch, member.reads) = (0, Partitions::new());
                continue;
            }
            (member.epoch, member.has_update) = (response.member_epoch, false);
            if let Some(assignment) = response.assignment {
                let topics = assignment.topic_partitions.into_iter();
                let given = topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect()));
                member.reads = given.collect();
            }
        }
    }

    fn joined(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.is_alive && member.epoch > 0)
    }

    fn see(&mut self) {
        let reading = self.joined().filter(|member| !member.reads.is_empty()).count();
        let what = match reading {
            0 => "read by nobody",
            1 => "read by one",
            _ => "read by many",
        };
        *self.seen.entry(what).or_default() += 1;
    }

    fn stop_faults(&mut self) {
        self.world.failing = None;
        self.start(0);
        let has_equal_subscriptions = self.random.below(2) == 0;
        if has_equal_subscriptions {
            for member in &mut self.members {
                (member.topics, member.has_update) = (vec!["t".into(), "u".into()], true);
            }
        }
        for _ in 0..30 {
            (0..MEMBERS).for_each(|who| self.beat(who));
            self.listen();
            for states in std::mem::take(&mut self.states) {
                let mut initialized = Partitions::new();
                for state in states.partitions {
                    initialized.entry(state.topic_id).or_default().insert(state.partition);
                }
                let request = ShareStatesRequest::Initialized { initialized, failed: Partitions::new() };
                self.world.ask(GroupRequest::ShareStates { group_id: "g".into(), request });
            }
            self.world.pass(5_000);
        }
        self.check_at_rest(has_equal_subscriptions);
    }

    fn check_at_rest(&self, has_equal_subscriptions: bool) {
        let joined: Vec<&Member> = self.joined().collect();
        let expected = self.members.iter().filter(|member| member.is_alive).count();
        assert_eq!(joined.len(), expected.min(self.world.shard.config.share_max_size), "{:#?}", self.members);
        let wanted: BTreeSet<&Str> = joined.iter().flat_map(|member| &member.topics).collect();
        for (name, partitions) in self.topics.iter().filter(|(name, _)| wanted.contains(&Str::from(**name))) {
            let id = topic_id(name);
            let read: BTreeSet<i32> =
                joined.iter().filter_map(|member| member.reads.get(&id)).flatten().copied().collect();
            assert!(read.into_iter().eq(0..*partitions), "{name} is not read whole: {joined:#?}");
        }
        for member in &joined {
            let is_wanted = |topic: &Str| member.reads.contains_key(&topic_id(topic));
            let topics = member.topics.iter().filter(|topic| is_wanted(topic)).count();
            assert_eq!(topics, member.reads.len(), "{} reads what it does not want", member.id);
        }
        if has_equal_subscriptions {
            let sizes = joined.iter().map(|member| member.reads.values().map(BTreeSet::len).sum::<usize>());
            let (min, max) = (sizes.clone().min().unwrap(), sizes.max().unwrap());
            assert!(max <= min + 1, "{joined:#?}");
        }
        let (live, loaded) = (&self.world.shard, &self.world.fresh());
        let hard = |shard: &crate::group::GroupShard| shard.share("g").map(|group| group.hard.clone()).ok();
        assert_eq!(hard(live), hard(loaded), "what the log says");
    }
}

fn heartbeat(member: &Member, member_epoch: i32, tells: bool) -> GroupRequest {
    let request = ShareGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: member.id.as_str().into(),
        member_epoch,
        subscribed_topic_names: tells.then(|| member.topics.clone()),
        ..Default::default()
    };
    let client = ClientContext { client_id: "c".into(), client_host: "/host".into() };
    GroupRequest::ShareGroupHeartbeat { client, request }
}
