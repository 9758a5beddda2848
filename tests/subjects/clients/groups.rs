//! Runs group members of every client through a group's life cycle.
//!
//! Each client has a member program under `members/`: it joins a group, processes its records, commits after
//! each batch and on leaving, and prints one line per event. All clients go through the same scenario:
//!
//! ```text
//! A joins ─▶ B joins, they share ─▶ A is killed ─▶ C joins, B leaves ─▶ the broker is killed and comes back ─▶ C leaves
//! ```
//! Each phase produces records, and all of them must be read. After a clean handover, none may be read twice.
//! Committed offsets must survive and point to the end of each partition.

use std::cell::Cell;

use tests::subject::{Subject, unique};
use tests::tool::Tool;
use tests::wait::until;

use super::members::{Members, produce, type_of_group};

const PARTITIONS: u32 = 4;
/// Records produced to each partition per phase.
const RECORDS: u64 = 50;

#[test]
#[ignore = "tier 2: needs python"]
fn confluent_kafka_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::python_member("confluent_member.py").arg("range"));
}

#[test]
#[ignore = "tier 2: needs python"]
fn confluent_kafka_rebalances_cooperatively() {
    run_group_scenario(|| Tool::python_member("confluent_member.py").arg("cooperative-sticky"));
}

#[test]
#[ignore = "tier 2: needs python"]
fn confluent_kafka_uses_server_side_assignment() {
    let group_type = run_group_scenario(|| Tool::python_member("confluent_member.py").arg("consumer"));
    assert_eq!(group_type, "consumer");
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn java_uses_server_side_assignment() {
    let group_type = run_group_scenario(|| Tool::java_member("Member.java").arg("consumer"));
    assert_eq!(group_type, "consumer");
}

/// A and C use the classic protocol and B the consumer protocol. The group is upgraded when B joins and
/// downgraded when it leaves.
#[test]
#[ignore = "tier 2: needs python"]
fn a_group_changes_its_protocol_while_it_has_members() {
    let started = Cell::new(0);
    let group_type = run_group_scenario(|| {
        started.set(started.get() + 1);
        let strategy = if started.get() == 2 { "consumer" } else { "cooperative-sticky" };
        Tool::python_member("confluent_member.py").arg(strategy)
    });
    assert_eq!(group_type, "classic");
}

/// Like the previous test, with the Java client and its default assignor, which revokes all partitions in
/// every rebalance.
#[test]
#[ignore = "tier 2: needs java, python"]
fn java_members_change_their_protocol_one_by_one() {
    let started = Cell::new(0);
    let group_type = run_group_scenario(|| {
        started.set(started.get() + 1);
        Tool::java_member("Member.java").arg(if started.get() == 2 { "consumer" } else { "RangeAssignor" })
    });
    assert_eq!(group_type, "classic");
}

#[test]
#[ignore = "tier 2: needs python"]
fn aiokafka_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::python_member("aiokafka_member.py"));
}

#[test]
#[ignore = "tier 2: needs python"]
fn kafka_python_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::python_member("kafka_python_member.py"));
}

#[test]
#[ignore = "tier 2: needs node, python"]
fn kafkajs_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::node_member("kafkajs_member.js"));
}

/// This client commits on a timer. librdkafka resends such a commit after newer ones if the broker died, and
/// may drop its last commit while it has no coordinator. The test therefore ensures that no commit is in
/// flight when the broker is killed or the member leaves.
#[test]
#[ignore = "tier 2: needs node, python"]
fn confluent_kafka_javascript_rebalances_and_survives_kills() {
    let is_committed =
        |group: &Group<'_>| until("everything is committed", || group.committed() == group.ends());
    run_group_scenario_with_pauses(|| Tool::node_member("confluent_member.js"), is_committed);
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn java_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::java_member("Member.java").arg("RangeAssignor"));
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn java_rebalances_cooperatively() {
    run_group_scenario(|| Tool::java_member("Member.java").arg("CooperativeStickyAssignor"));
}

#[test]
#[ignore = "tier 2: needs go, python"]
fn franz_go_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::go_member("franz").arg("classic"));
}

/// franz-go silently falls back to the classic protocol if it finds the consumer protocol insufficient.
#[test]
#[ignore = "tier 2: needs go, python"]
fn franz_go_uses_server_side_assignment() {
    let group_type = run_group_scenario(|| Tool::go_member("franz").arg("consumer"));
    assert_eq!(group_type, "consumer");
}

#[test]
#[ignore = "tier 2: needs go, python"]
fn sarama_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::go_member("sarama"));
}

#[test]
#[ignore = "tier 2: needs python, rdkafka"]
fn rdkafka_rebalances_and_survives_kills() {
    run_group_scenario(|| Tool::rust_member("rdkafka_member"));
}

struct Group<'a> {
    subject: Option<Subject>,
    topic: String,
    group: String,
    program: &'a dyn Fn() -> Tool,
    members: Members,
    /// Records in each partition.
    produced: u64,
}

/// Runs the scenario and returns the group's final type.
fn run_group_scenario(program: impl Fn() -> Tool) -> String {
    run_group_scenario_with_pauses(program, |_| {})
}

/// Calls `pause` before the broker is killed and before the last member leaves.
fn run_group_scenario_with_pauses(program: impl Fn() -> Tool, pause: impl Fn(&Group<'_>)) -> String {
    let subject = Subject::start_with(&[
        "group.initial.rebalance.delay.ms=0",
        "group.consumer.min.session.timeout.ms=6000",
        "group.consumer.session.timeout.ms=6000",
        "group.consumer.min.heartbeat.interval.ms=500",
        "group.consumer.heartbeat.interval.ms=500",
    ]);
    let mut group = Group::new(subject, &program);
    group.produce();
    let a = group.start_member();
    group.wait_until_read();
    let b = group.start_member();
    group.wait_until_shared(&[a, b]);
    group.produce();
    group.wait_until_read();
    group.members.assert_read_once("A handed over to B");

    group.members.kill(a);
    group.wait_until_shared(&[b]);
    group.produce();
    group.wait_until_read();
    // B has reread the records that A did not commit, so reset the read counts.
    group.members.read.values_mut().for_each(|times| *times = 1);

    let c = group.start_member();
    group.wait_until_shared(&[b, c]);
    group.members.leave(b);
    group.wait_until_shared(&[c]);
    group.produce();
    group.wait_until_read();
    group.members.assert_read_once("B handed over to C");

    pause(&group);
    group.kill_and_restart_broker();
    group.produce();
    group.wait_until_read();
    pause(&group);
    group.members.leave(c);
    assert_eq!(group.committed(), group.ends());
    type_of_group(group.subject.as_ref().unwrap(), &group.group)
}

impl<'a> Group<'a> {
    fn new(subject: Subject, program: &'a dyn Fn() -> Tool) -> Self {
        let topic = subject.create_topic("group", PARTITIONS, &[]);
        let group = unique("members");
        Self { subject: Some(subject), topic, group, program, members: Members::new(), produced: 0 }
    }

    fn bootstrap(&self) -> String {
        self.subject.as_ref().unwrap().bootstrap()
    }

    /// Produces `RECORDS` more records to each partition.
    fn produce(&mut self) {
        let numbers = self.produced..self.produced + RECORDS;
        produce(self.subject.as_ref().unwrap(), &self.topic, PARTITIONS, numbers);
        self.produced += RECORDS;
    }

    fn start_member(&mut self) -> usize {
        self.members.start((self.program)().args([&self.bootstrap(), &self.group, &self.topic]))
    }

    fn wait_until_shared(&mut self, members: &[usize]) {
        let what = format!("{members:?} own everything");
        self.members.wait_until(&what, |group| group.share(members, PARTITIONS));
    }

    fn wait_until_read(&mut self) {
        let records = u64::from(PARTITIONS) * self.produced;
        self.members
            .wait_until(&format!("{records} records are read"), |group| group.read.len() as u64 == records);
    }

    fn kill_and_restart_broker(&mut self) {
        let mut subject = self.subject.take().unwrap();
        subject.kill();
        self.subject = Some(subject.restart());
    }

    /// Fetches the committed offsets with a separate client, one line per partition.
    fn committed(&self) -> String {
        Tool::python("admin.py").args([&self.bootstrap(), "committed", &self.group, &self.topic]).stdout()
    }

    /// Returns the output expected from `committed` once everything is committed.
    fn ends(&self) -> String {
        (0..PARTITIONS).map(|partition| format!("{partition} {}\n", self.produced)).collect()
    }
}
