//! Scripted tests in `testdata/<name>.txt`, with virtual time and exact output. `UPDATE=1` rewrites the
//! output.
//!
//! An unindented line is a command. The indented lines after it are its output: the records written, then the
//! responses. Commands (`key=` marks an optional argument):
//!
//! ```text
//! config initial_delay=3000 max_size=2 …           settings; if repeated, those of a new leader
//! A join id= instance= v=9 protocols=range:m,… topics=t,u owned=t:0:1 type= session= rebalance= group=
//! A sync A#1=assignment B#2=@t:0:1 … generation= id= instance= type= protocol=      `@`: as a consumer encodes it
//! A heartbeat|commit|leave id= instance= generation= …
//! A commit t-0=42 t-1=7:metadata v=9 retention= producer=
//! A fetch t-0 …            all partitions if none is given; `stable`
//! describe g v=6 | list states= types= | delete g | delete-offsets g t-0 … | topics-deleted t …
//! end-transaction 7 commit|abort
//! pass 3000                milliseconds
//! restart                  a new leader loads the log, which is compacted every second time
//! miss some words          the next load misses the records that were printed with these words
//! fail NOT_ENOUGH_REPLICAS | fail nothing
//! other share g [gone]     a record of a group type that is not served
//! show                     groups, members, deadlines
//! ```
//! `tests/comparison/kafka/conversations.py` runs the same scripts against a live broker, Apache Kafka or Ottla.
//!
//! A client remembers the member id and the generation that it was given. `A#1` is the member id with the number 1 that
//! begins with `A`; `-` stands for none.

mod command;
mod consumer;
mod print;
mod share;
mod streams;

use std::collections::BTreeMap;

use model::{ErrorCode, ProducerId};

use self::command::Command;
use self::consumer::MemberView;
use super::world::{Answer, World};
use crate::group::{GroupConfig, GroupRequest, GroupResponse};
use crate::shard::{Shard, Ticket};
use crate::test_scripts::scripts;

scripts! {
    "", player();
    two_eager_members_share_a_topic,
    cooperative_members_rebalance_twice,
    a_static_member_restarts_without_a_rebalance,
    the_leader_dies_between_join_and_sync,
    a_member_that_never_syncs_is_removed,
    a_pending_member_expires,
    the_initial_delay_is_extended_while_members_arrive,
    a_full_group_refuses_members,
    whoever_only_commits_needs_no_membership,
    offsets_expire,
    a_new_leader_finds_the_group_as_it_was,
    sessions_expire,
    clock_steps_change_no_timeout,
    joins_are_refused,
    syncs_and_heartbeats_are_refused,
    members_leave,
    commits_are_refused,
    offsets_of_transactions_are_pending,
    offsets_are_deleted,
    groups_are_deleted,
    the_assignment_cannot_be_written,
    members_join_again_without_need,
    late_members_are_removed,
    members_vote_for_a_protocol,
    groups_are_described_and_listed,
    a_rebalancing_group_is_described_without_assignments,
    a_fresh_offset_outlives_its_empty_group,
    a_static_member_returns_with_other_topics,
    a_loaded_group_asks_for_its_protocols,
    groups_of_other_kinds_are_left_alone,
}

/// Returns the function that executes a script's commands.
fn player() -> impl FnMut(&str) -> Vec<String> {
    let mut script = Script::default();
    move |line| {
        script.execute(line);
        std::mem::take(&mut script.output)
    }
}

#[derive(Default)]
struct Script {
    world: Option<World>,
    clients: BTreeMap<String, Client>,
    /// The client and request name for each ticket.
    asked: BTreeMap<Ticket, (String, &'static str)>,
    /// Share partition states that the server was asked to initialise.
    states: share::RequestedStates,
    logged: usize,
    output: Vec<String>,
}

/// A client's state from its latest responses.
#[derive(Clone, Debug)]
struct Client {
    member_id: String,
    generation_id: i32,
    view: MemberView,
    streams: streams::MemberView,
}

impl Default for Client {
    fn default() -> Self {
        Self {
            member_id: String::new(),
            generation_id: -1,
            view: MemberView::default(),
            streams: streams::MemberView::default(),
        }
    }
}

impl Script {
    fn world(&mut self) -> &mut World {
        self.world.get_or_insert_with(|| World::new(GroupConfig::default()))
    }

    #[expect(clippy::too_many_lines, reason = "a table")]
    fn execute(&mut self, line: &str) {
        let command = Command::parse(line);
        match command.verb {
            "config" => match &mut self.world {
                None => self.world = Some(World::new(command.config())),
                Some(world) => {
                    world.shard.config = command.config();
                    world.restart();
                    self.asked.clear();
                }
            },
            "step" => self.world().wall_offset_ms += command.word(0).parse::<i64>().unwrap(),
            "pass" => self.pass(command.word(0).parse().unwrap()),
            "restart" => {
                self.world().restart();
                self.asked.clear();
            }
            "miss" => {
                let words = command.words().join(" ");
                self.world().log.retain(|logged| !print::logged(logged).contains(&words));
                let missed = self.logged - self.world().log.len();
                self.logged -= missed;
                self.output.push(format!("records missed: {missed}"));
            }
            "fail" => {
                let named = |code: &&ErrorCode| code.name() == command.word(0);
                self.world().failing = ErrorCode::ALL.iter().find(named).copied();
            }
            "end-transaction" => {
                let producer_id = ProducerId(command.word(0).parse().unwrap());
                self.world().end_transaction(producer_id, command.word(1) == "commit");
            }
            "other" => {
                let kind = match command.word(0) {
                    "share" => 11i16,
                    _ => 17,
                };
                let exists = !command.words().contains(&"gone");
                self.world().append_other_group(kind, command.word(1), exists);
            }
            "topics" => {
                self.world().cluster = command.cluster();
                let ticket = self.world().ask(GroupRequest::ClusterChanged(command.cluster()));
                self.asked.insert(ticket, (String::new(), "topics"));
            }
            "joins" | "beats" | "keeps" | "leaves" => {
                let view = &mut self.clients.entry(command.who.to_owned()).or_default().view;
                let request = command.consumer_heartbeat(view);
                let ticket = self.world().ask(request);
                self.asked.insert(ticket, (command.who.to_owned(), "heartbeat"));
            }
            "starts" | "runs" | "holds" | "stops" => {
                let view = &mut self.clients.entry(command.who.to_owned()).or_default().streams;
                let request = command.streams_heartbeat(view);
                let ticket = self.world().ask(request);
                self.asked.insert(ticket, (command.who.to_owned(), "heartbeat"));
            }
            "share-joins" | "share-beats" | "share-leaves" => {
                let epoch = self.clients.entry(command.who.to_owned()).or_default().view.epoch;
                let ticket = self.world().ask(command.share_heartbeat(epoch));
                self.asked.insert(ticket, (command.who.to_owned(), "heartbeat"));
            }
            "states" => {
                for request in share::outcome_requests(&mut self.states, command.word(0)) {
                    let ticket = self.world().ask(request);
                    self.asked.insert(ticket, (String::new(), "states"));
                }
            }
            "show" => {
                let shown = print::shard(&self.world().shard);
                self.output.extend(shown);
            }
            _ => {
                let client = self.clients.entry(command.who.to_owned()).or_default().clone();
                let (what, request) = command.request(&client);
                let ticket = self.world().ask(request);
                self.asked.insert(ticket, (command.who.to_owned(), what));
            }
        }
        self.print("");
    }

    /// Advances time and prints each event with its time.
    fn pass(&mut self, ms: i64) {
        let start = self.world().now.0;
        let mut passed = 0;
        while passed < ms {
            let next = self.world().shard.next_deadline().map_or(i64::MAX, |at| at.0 - start);
            let step = next.clamp(passed, ms) - passed;
            self.world().pass(step);
            passed += step;
            self.print(&format!("after {passed} ms: "));
        }
    }

    fn print(&mut self, front: &str) {
        let world = self.world.get_or_insert_with(|| World::new(GroupConfig::default()));
        for logged in &world.log[self.logged..] {
            self.output.push(format!("{front}wrote {}", print::logged(logged)));
        }
        self.logged = world.log.len();
        for (ticket, answer) in std::mem::take(&mut world.answers) {
            let (who, what) = self.asked.remove(&ticket).unwrap();
            let who = if who.is_empty() { who } else { format!("{who} ") };
            match answer {
                Answer::Failed(error) => {
                    self.output.push(format!("{front}{who}{what} failed: {}", error.name()));
                }
                Answer::Given(response) => {
                    self.remember(who.trim(), &response);
                    for line in print::response(&response) {
                        self.output.push(format!("{front}{who}{what}: {line}"));
                    }
                }
            }
        }
    }

    fn remember(&mut self, who: &str, response: &GroupResponse) {
        if let GroupResponse::ConsumerGroupHeartbeat(response) = response {
            self.clients.get_mut(who).unwrap().view.hear(response);
        }
        if let GroupResponse::StreamsGroupHeartbeat(heartbeat) = response {
            self.clients.get_mut(who).unwrap().streams.hear(heartbeat);
        }
        if let Some(states) = share::asked_for(response) {
            share::remember(&mut self.states, states);
        }
        if let GroupResponse::ShareGroupHeartbeat(heartbeat) = response
            && heartbeat.response.error_code == 0
        {
            self.clients.get_mut(who).unwrap().view.epoch = heartbeat.response.member_epoch;
        }
        if let GroupResponse::JoinGroup(joined) = response {
            let client = self.clients.get_mut(who).unwrap();
            let was_given_one = joined.error_code == ErrorCode::MemberIdRequired.code();
            if joined.error_code == 0 || was_given_one {
                client.member_id = joined.member_id.to_string();
            }
            if joined.error_code == 0 {
                client.generation_id = joined.generation_id;
            }
        }
    }
}
