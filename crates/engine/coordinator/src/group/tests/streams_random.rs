//! Random test in which the threads of a Kafka Streams application, several per process, start, crash,
//! restart and stop while writes fail and the coordinator moves. No task may ever be active on two members,
//! no two members of a process may hold the same task, and once the group settles every task must run, with
//! its standbys.

use std::collections::BTreeMap;

use model::ErrorCode;
use protocol::Str;
use protocol::messages::streams_group_heartbeat::{
    RequestTaskIds, ResponseTaskIds, StreamsGroupHeartbeatRequest, Subtopology, TopicInfo, Topology,
};

use super::random::Random;
use super::topics::cluster;
use super::world::{Answer, World};
use crate::group::group_shard::GroupShard;
use crate::group::kind::Group;
use crate::group::streams::HardState;
use crate::group::streams::task::{Task, TaskSet, Tasks, lists, tasks};
use crate::group::{
    ClientContext, Cluster, ConsumerGroupConfig, GroupConfig, GroupConfigs, GroupRequest, GroupResponse,
    StreamsGroupConfig,
};
use crate::shard::Ticket;

const MEMBERS: u64 = 6;
const STEPS: usize = 400;
const SEEDS: u64 = 60;
const SESSION_TIMEOUT_MS: i64 = 45_000;

#[test]
fn tasks_run_at_most_once_and_are_eventually_assigned() {
    let mut shared = 0;
    for seed in 0..super::random::seeds(SEEDS) {
        match std::panic::catch_unwind(|| run(seed)) {
            Ok(of_run) => shared += of_run,
            Err(problem) => {
                eprintln!("seed {seed}");
                std::panic::resume_unwind(problem);
            }
        }
    }
    assert!(shared > 2_000, "tasks were shared after {shared} steps only");
}

/// Returns the number of steps after which several members had tasks.
fn run(seed: u64) -> usize {
    let mut random = Random::new(seed);
    let config = GroupConfig { streams_max_size: 3 + random.below(4) as usize, ..GroupConfig::default() };
    let (standby, processes) = (random.below(3) as i32, 1 + random.below(4));
    let members = (0..MEMBERS).map(|number| Member {
        name: format!("m{number}"),
        process: format!("p{}", number % processes).into(),
        ..Member::default()
    });
    let mut test = Test {
        members: members.collect(),
        world: World::new(config),
        random,
        asked: BTreeMap::new(),
        topics: vec![("t", 4), ("u", 2), ("s", 4)],
        standby,
        shared: 0,
    };
    test.change_cluster();
    for _ in 0..STEPS {
        test.step();
        test.check();
    }
    test.stop_faults();
    test.shared
}

/// A simulated stream thread. It follows the protocol whatever responses it gets.
#[derive(Clone, Debug, Default)]
struct Member {
    name: String,
    process: Str,
    is_alive: bool,
    /// A restarted thread gets a new id.
    member_id: Str,
    epoch: i32,
    runs: Tasks,
    /// The last assignment received, if it has not been applied yet.
    received: Option<Tasks>,
    heard_at: i64,
}

impl Member {
    /// Drops all tasks and prepares to rejoin.
    fn lose(&mut self) {
        (self.epoch, self.runs, self.received) = (0, Tasks::default(), None);
    }
}

struct Test {
    members: Vec<Member>,
    world: World,
    random: Random,
    asked: BTreeMap<Ticket, usize>,
    topics: Vec<(&'static str, i32)>,
    standby: i32,
    shared: usize,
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
            76..81 => self.start(who),
            81..83 => self.members[who].is_alive = false,
            83..86 => self.leave(who),
            86..89 => {
                self.standby = self.random.below(3) as i32;
                self.change_cluster();
            }
            89..95 => {
                self.world.failing = (self.random.below(2) == 0).then_some(ErrorCode::NotEnoughReplicas);
            }
            95..98 => {
                self.world.failing = None;
                self.world.restart();
                self.asked.clear();
                self.members.iter_mut().for_each(|member| member.heard_at = self.world.now.0);
            }
            _ => self.world.failing = None,
        }
        self.listen();
    }

    fn change_cluster(&mut self) {
        let default = StreamsGroupConfig {
            assignment_interval_ms: self.random.below(2) as i32 * 1_000,
            initial_rebalance_delay_ms: self.random.below(2) as i32 * 3_000,
            standby_replicas: self.standby,
            ..StreamsGroupConfig::default()
        };
        let streams = GroupConfigs { default, ..GroupConfigs::default() };
        let cluster = cluster(&self.topics, ConsumerGroupConfig::default());
        self.world.cluster = Cluster { streams: streams.into(), ..cluster };
        self.world.ask_now(GroupRequest::ClusterChanged(self.world.cluster.clone()));
    }

    fn start(&mut self, who: usize) {
        let id = self.random.below(1 << 40);
        let member = &mut self.members[who];
        if !member.is_alive {
            member.lose();
            (member.is_alive, member.member_id) = (true, format!("{id:x}").into());
        }
    }

    fn leave(&mut self, who: usize) {
        let member = self.members[who].clone();
        if member.is_alive {
            self.members[who].is_alive = false;
            self.members[who].lose();
            let ticket = self.world.ask(heartbeat(&Member { epoch: -1, ..member }));
            self.asked.insert(ticket, usize::MAX);
        }
    }

    /// Advances time. A thread drops its tasks when its session expires on its own clock.
    fn pass(&mut self, ms: i64) {
        self.world.pass(ms);
        let now = self.world.now.0;
        let late = self.members.iter_mut().filter(|member| now - member.heard_at >= SESSION_TIMEOUT_MS);
        late.for_each(Member::lose);
        self.listen();
    }

    fn act(&mut self, who: usize) {
        let member = &mut self.members[who];
        if !member.is_alive {
            return;
        }
        if let Some(received) = member.received.take() {
            member.runs = received;
        }
        let request = heartbeat(member);
        let ticket = self.world.ask(request);
        self.asked.insert(ticket, who);
    }

    fn listen(&mut self) {
        let now = self.world.now.0;
        for (ticket, answer) in std::mem::take(&mut self.world.answers) {
            let Some(who) = self.asked.remove(&ticket).filter(|who| *who != usize::MAX) else { continue };
            let member = &mut self.members[who];
            let Answer::Given(GroupResponse::StreamsGroupHeartbeat(heard)) = answer else { continue };
            let response = heard.response;
            if response.error_code != 0 {
                member.lose();
                continue;
            }
            (member.heard_at, member.epoch) = (now, response.member_epoch);
            let of = |ids: Vec<ResponseTaskIds>| {
                tasks(ids.iter().map(|ids| (&ids.subtopology_id, &ids.partitions)))
            };
            if let (Some(active), Some(standby), Some(warmup)) =
                (response.active_tasks, response.standby_tasks, response.warmup_tasks)
            {
                member.received =
                    Some(Tasks { active: of(active), standby: of(standby), warmup: of(warmup) });
            }
        }
    }

    /// Checks the invariants against the tasks that the live threads believe they own.
    fn check(&mut self) {
        let mut active: BTreeMap<&Task, &str> = BTreeMap::new();
        let mut in_process: BTreeMap<(&Str, &Task), &str> = BTreeMap::new();
        for member in self.members.iter().filter(|member| member.is_alive) {
            for task in &member.runs.active {
                let other = active.insert(task, &member.name);
                assert_eq!(other, None, "{task:?} runs at {} too", member.name);
            }
            for task in member.runs.active.iter().chain(&member.runs.standby) {
                let other = in_process.insert((&member.process, task), &member.name);
                assert_eq!(other, None, "{task:?} is open at {} too, in one process", member.name);
            }
        }
        let runners = self.members.iter().filter(|member| member.is_alive && !member.runs.active.is_empty());
        self.shared += usize::from(runners.count() > 1);
    }

    /// Lets all threads behave correctly, and checks that every task soon runs.
    fn stop_faults(&mut self) {
        self.world.failing = None;
        if self.members.iter().all(|member| !member.is_alive) {
            self.start(0);
        }
        for _ in 0..60 {
            for who in 0..self.members.len() {
                self.act(who);
                self.listen();
                self.check();
            }
            self.pass(3_000);
        }
        let alive = || self.members.iter().filter(|member| member.is_alive && member.epoch > 0);
        let active: TaskSet = alive().flat_map(|member| member.runs.active.clone()).collect();
        assert_eq!(active.len(), 6, "every task runs: {:#?}", self.members);
        let processes: std::collections::BTreeSet<&Str> = alive().map(|member| &member.process).collect();
        let copies = alive().map(|member| member.runs.standby.len()).sum::<usize>();
        // One process has the active task. Only subtopology 0 has state.
        let expected = 4 * (processes.len() - 1).min(self.standby as usize);
        assert_eq!(copies, expected, "copies in {processes:?}: {:#?}", self.members);
        let fresh = self.world.fresh();
        assert_eq!(group(&self.world.shard), group(&fresh), "what the log says");
    }
}

fn group(shard: &GroupShard) -> Option<&HardState> {
    match shard.groups.get("g") {
        Some(Group::Streams(group)) => Some(&group.hard),
        _ => None,
    }
}

/// Subtopology 0 reads t, and keeps its state in s; subtopology 1 reads u.
fn topology() -> Topology {
    let subtopology = |id: &str, source: &str| Subtopology {
        subtopology_id: id.into(),
        source_topics: vec![source.into()],
        ..Default::default()
    };
    let changelog = TopicInfo { name: "s".into(), ..Default::default() };
    let stateful = Subtopology { state_changelog_topics: vec![changelog], ..subtopology("0", "t") };
    Topology { subtopologies: vec![stateful, subtopology("1", "u")], ..Default::default() }
}

fn heartbeat(member: &Member) -> GroupRequest {
    let ids = |tasks: &TaskSet| {
        Some(lists(tasks, |subtopology_id, partitions| RequestTaskIds {
            subtopology_id,
            partitions,
            ..Default::default()
        }))
    };
    let request = StreamsGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: member.member_id.clone(),
        member_epoch: member.epoch,
        rebalance_timeout_ms: 60_000,
        topology: (member.epoch == 0).then(|| Box::new(topology())),
        process_id: Some(member.process.clone()),
        active_tasks: ids(&member.runs.active),
        standby_tasks: ids(&member.runs.standby),
        warmup_tasks: ids(&member.runs.warmup),
        ..Default::default()
    };
    let client = ClientContext { client_id: "c".into(), client_host: "/host".into() };
    GroupRequest::StreamsGroupHeartbeat { client, request, knows_missing_tags: true }
}
