//! Runs Apache Kafka's Java client through a share group's life cycle.
//!
//! ```text
//! A and B join ─▶ A is killed ─▶ C joins ─▶ the broker is killed and comes back ─▶ all leave
//! ```
//! Each phase produces records, and each record must be delivered and acknowledged. The proof is the members'
//! output or, if a kill cut that off, the broker's description of the group.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStdout};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use tests::subject::{Subject, unique};
use tests::tool::{Tool, signal};

use super::members::produce;

const PARTITIONS: u32 = 3;
/// Records produced to each partition per phase.
const RECORDS: u64 = 200;
/// Much longer than a client needs between two events.
const TIMEOUT_S: u32 = 120;

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn every_record_is_acknowledged_despite_member_and_broker_kills() {
    let mut group = Group::new();
    let (a, b) = (group.start_member(), group.start_member());
    group.produce_until_shared(&[a, b]);
    group.produce();
    // A's acquired records are redelivered.
    group.kill(a);
    group.wait_until_done("B has what A had");

    let c = group.start_member();
    group.produce_until_shared(&[b, c]);
    group.wait_until_done("B and C have shared the records");

    group.produce();
    group.kill_and_restart_broker();
    group.produce();
    group.wait_until_done("B and C go on after the broker's restart");
    group.leave(b);
    group.produce();
    group.wait_until_done("C goes on alone");
    group.leave(c);
    group.assert_drained();
}

#[derive(Debug)]
enum Event {
    /// `got PARTITION OFFSET DELIVERIES`
    Got(u32, u64),
    /// `done PARTITION OFFSET`
    Done(u32, u64),
    Ended,
}

struct Group {
    subject: Option<Subject>,
    topic: String,
    group: String,
    events: Receiver<(usize, Event)>,
    sender: Sender<(usize, Event)>,
    members: Vec<Child>,
    /// How many records each member got.
    got: BTreeMap<usize, u64>,
    delivered: BTreeSet<(u32, u64)>,
    done: BTreeSet<(u32, u64)>,
    produced: u64,
}

impl Group {
    fn new() -> Self {
        let subject = Subject::start_with(&[
            "group.share.min.record.lock.duration.ms=1000",
            "group.share.record.lock.duration.ms=5000",
            "group.share.min.session.timeout.ms=6000",
            "group.share.session.timeout.ms=6000",
            "group.share.min.heartbeat.interval.ms=500",
            "group.share.heartbeat.interval.ms=500",
            // There is only one broker.
            "share.coordinator.state.topic.replication.factor=1",
            "share.coordinator.state.topic.min.isr=1",
        ]);
        let topic = subject.create_topic("shared", PARTITIONS, &[]);
        let (sender, events) = channel();
        let group = unique("sharers");
        let alter =
            Tool::kafka("kafka-configs").args(["--bootstrap-server", &subject.bootstrap(), "--alter"]);
        let entity = ["--entity-type", "groups", "--entity-name", &group];
        alter.args(entity).args(["--add-config", "share.auto.offset.reset=earliest"]).succeeds();
        Self {
            subject: Some(subject),
            topic,
            group,
            events,
            sender,
            members: Vec::new(),
            got: BTreeMap::new(),
            delivered: BTreeSet::new(),
            done: BTreeSet::new(),
            produced: 0,
        }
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
        let id = self.members.len();
        let program = Tool::java_member("ShareMember.java");
        let mut child = program.args([&self.bootstrap(), &self.group, &self.topic]).spawn();
        let (stdout, sender) = (child.stdout.take().unwrap(), self.sender.clone());
        std::thread::spawn(move || report(id, stdout, &sender));
        self.members.push(child);
        self.got.insert(id, 0);
        id
    }

    /// Produces until every member has received a record, since one may take them all before another joins.
    fn produce_until_shared(&mut self, members: &[usize]) {
        for _ in 0..100 {
            self.produce();
            while self.listen("members share", Duration::from_millis(500)) {}
            if members.iter().all(|member| self.got[member] > 0) {
                return;
            }
        }
        panic!("members {members:?} do not share: {:?}", self.got);
    }

    /// Processes one event. Returns false if none arrived in time.
    fn listen(&mut self, what: &str, patience: Duration) -> bool {
        match self.events.recv_timeout(patience) {
            Ok((member, Event::Got(partition, offset))) => {
                self.delivered.insert((partition, offset));
                // Killed members are no longer counted.
                self.got.get_mut(&member).into_iter().for_each(|got| *got += 1);
            }
            Ok((_, Event::Done(partition, offset))) => drop(self.done.insert((partition, offset))),
            Ok((member, Event::Ended)) => {
                let is_expected = !self.got.contains_key(&member);
                assert!(is_expected, "member {member} ended before: {what}\n{}", self.errors(member));
            }
            Err(_) => return false,
        }
        true
    }

    fn wait_until_done(&mut self, what: &str) {
        let all = u64::from(PARTITIONS) * self.produced;
        let mut idle_s = 0;
        while (self.done.len() as u64) < all {
            if self.listen(what, Duration::from_secs(1)) {
                continue;
            }
            if self.delivered.len() as u64 == all && self.is_drained() {
                return;
            }
            idle_s += 1;
            let (got, missing) = (&self.got, self.missing());
            assert!(idle_s < TIMEOUT_S, "not reached: {what}; got {got:?}, missing {missing:?}");
        }
    }

    /// Returns the first few undelivered records.
    fn missing(&self) -> Vec<(u32, u64)> {
        let all =
            (0..PARTITIONS).flat_map(|partition| (0..self.produced).map(move |offset| (partition, offset)));
        all.filter(|record| !self.delivered.contains(record)).take(20).collect()
    }

    /// Returns whether `kafka-share-groups` shows no lag for the group.
    fn is_drained(&self) -> bool {
        let tool = Tool::kafka("kafka-share-groups").args(["--bootstrap-server", &self.bootstrap()]);
        let described = tool.args(["--describe", "--group", &self.group]).run().stdout;
        // GROUP, TOPIC, PARTITION, START-OFFSET, LAG
        let is_done = |line: &&str| line.split_whitespace().skip(4).eq(["0"]);
        described.lines().filter(is_done).count() == PARTITIONS as usize
    }

    fn kill(&mut self, member: usize) {
        self.got.remove(&member);
        signal(&self.members[member], "KILL");
    }

    /// Sends SIGTERM and waits until the member has left the group and exited.
    fn leave(&mut self, member: usize) {
        self.got.remove(&member);
        signal(&self.members[member], "TERM");
        let status = self.members[member].wait().unwrap();
        assert!(status.success(), "{status}\n{}", self.errors(member));
    }

    fn errors(&mut self, member: usize) -> String {
        let stderr = self.members[member].stderr.take();
        stderr.map_or_else(String::new, |stderr| std::io::read_to_string(stderr).unwrap_or_default())
    }

    fn kill_and_restart_broker(&mut self) {
        let mut subject = self.subject.take().unwrap();
        subject.kill();
        self.subject = Some(subject.restart());
    }

    /// Checks that a late member receives only a new record, and none that were acknowledged.
    fn assert_drained(&mut self) {
        let arguments = ["-P", "-q", "-t", &self.topic, "-p", "0", "-X", "acks=all"];
        Tool::new("kcat").args(["-b", &self.bootstrap()]).args(arguments).stdin("last\n").succeeds();
        let consumer = Tool::kafka("kafka-console-share-consumer");
        let asked = ["--bootstrap-server", &self.bootstrap(), "--topic", &self.topic, "--group", &self.group];
        assert_eq!(consumer.args(asked).args(["--max-messages", "1"]).stdout(), "last\n");
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        for member in &mut self.members {
            // Do not signal a process that has already exited.
            if member.try_wait().is_ok_and(|status| status.is_none()) {
                signal(member, "KILL");
                drop(member.wait());
            }
        }
    }
}

fn report(member: usize, stdout: ChildStdout, events: &Sender<(usize, Event)>) {
    for line in BufReader::new(stdout).lines().map_while(Result::ok) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let event = match words.as_slice() {
            ["got", partition, offset, _] => Event::Got(partition.parse().unwrap(), offset.parse().unwrap()),
            ["done", partition, offset] => Event::Done(partition.parse().unwrap(), offset.parse().unwrap()),
            _ => continue,
        };
        // The receiver is gone if the test has failed.
        drop(events.send((member, event)));
    }
    drop(events.send((member, Event::Ended)));
}
