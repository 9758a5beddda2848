//! `ottla mirror` from Apache Kafka, judged by the Java client and librdkafka.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::oracle::Oracle;
use tests::ports::free_ports;
use tests::proxy::{Link, Proxy, UNIDENTIFIED};
use tests::tool::Tool;
use tests::wait::{until, within};

use super::import::{TOPICS, consume, fill, share_position};
use super::members::Members;

const PATIENCE: Duration = Duration::from_secs(120);
const GROUPS: [&str; 3] = [
    "group.min.session.timeout.ms=1000",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=4",
];

fn ottla(brokers: &str, line: &str) -> Tool {
    Tool::ottla(brokers, &[]).args(line.split(' '))
}

/// Returns the sorted records of all of [`TOPICS`], as the Java consumer prints them.
fn records(brokers: &str, isolation: &str) -> Vec<String> {
    let only = if isolation == "read_committed" { " --committed" } else { " --uncommitted" };
    let count = TOPICS.map(|topic| ottla(brokers, &format!("consume {topic} -f x{only}")).stdout().len());
    let count = count.iter().sum::<usize>().to_string();
    let consumer = Tool::kafka("kafka-console-consumer").args([
        "--bootstrap-server",
        brokers,
        "--include",
        &TOPICS.join("|"),
    ]);
    let shown = ["offset", "partition", "timestamp", "key", "headers"]
        .map(|part| format!("--formatter-property=print.{part}=true"));
    let consumer = consumer.args(shown).args([
        "--from-beginning",
        "--max-messages",
        &count,
        "--isolation-level",
        isolation,
    ]);
    let mut lines: Vec<String> = consumer.stdout().lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

#[test]
#[ignore = "tier 2: needs java"]
fn every_kind_of_log_is_mirrored_from_kafka_while_brokers_die() {
    let kafka = Oracle::start(&["log.cleaner.backoff.ms=200", GROUPS[1]]);
    let mut cluster = Cluster::start(3, &GROUPS);
    let (source, target) = (kafka.address().to_string(), cluster.bootstrap());
    fill(&source);
    ottla(&target, &format!("mirror create m --from {source} sync.ms=500")).succeeds();
    cluster.kill(1);
    kafka.kill();
    kafka.restart();
    ottla(&source, "produce half --value 11").succeeds();
    cluster.restart(1);
    within(PATIENCE, "the copy is complete", || ottla(&target, "mirror verify m").run().code == Some(0));
    for isolation in ["read_committed", "read_uncommitted"] {
        let [here, there] = std::thread::scope(|scope| {
            [&target, &source].map(|at| scope.spawn(|| records(at, isolation))).map(|it| it.join().unwrap())
        });
        assert!(here == there && here.len() >= 80, "{here:#?}\n{there:#?}");
    }
    until("the share group has its offset", || {
        let position = share_position(&target);
        position.contains(&"half-0".to_owned()) && position == share_position(&source)
    });
    ottla(&target, "mirror promote m").succeeds();
    assert_eq!(consume(&target, 7), "5\n6\n7\n8\n9\n10\n11\n");
}

/// A producer of `members/`, and the time at which each of its records was acknowledged, by offset.
struct Ledger {
    child: Child,
    acknowledged: Arc<Mutex<Vec<(u64, u64, Instant)>>>,
    reader: JoinHandle<()>,
}

impl Ledger {
    #[expect(clippy::disallowed_methods, reason = "the times are only printed")]
    fn start(program: Tool) -> Self {
        let (mut child, acknowledged) = (program.spawn_with_input(), Arc::<Mutex<Vec<_>>>::default());
        let (lines, all) = (BufReader::new(child.stdout.take().unwrap()).lines(), Arc::clone(&acknowledged));
        let reader = std::thread::spawn(move || {
            for line in lines.map(Result::unwrap) {
                let (offset, number) = line.split_once(' ').unwrap();
                all.lock().unwrap().push((offset.parse().unwrap(), number.parse().unwrap(), Instant::now()));
            }
        });
        let ledger = Self { child, acknowledged, reader };
        ledger.await_progress();
        ledger
    }

    fn await_progress(&self) {
        let count = || self.acknowledged.lock().unwrap().len();
        let before = count();
        within(PATIENCE, "records are acknowledged", || count() > before + 600);
    }

    /// Returns the number at each offset, and the longest pause. No send may have failed.
    fn finish(mut self) -> (BTreeMap<u64, u64>, Duration) {
        drop(self.child.stdin.take());
        let errors = String::from_utf8(self.child.wait_with_output().unwrap().stderr).unwrap();
        self.reader.join().unwrap();
        assert!(!errors.contains("not acknowledged"), "{errors}");
        let all = self.acknowledged.lock().unwrap();
        let numbers: BTreeMap<u64, u64> = all.iter().map(|(offset, number, _)| (*offset, *number)).collect();
        assert!(numbers.values().copied().eq(0..all.len() as u64), "records are missing or out of order");
        (numbers, all.windows(2).map(|pair| pair[1].2 - pair[0].2).max().unwrap())
    }
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn producers_and_a_group_move_one_at_a_time() {
    let (kafka, broker) = (Oracle::start(&GROUPS), BrokerProcess::start(&GROUPS));
    let (source, target) = (kafka.address().to_string(), broker.address().to_string());
    let producers = |brokers: &str| {
        [Tool::java_member("Ledger.java"), Tool::python_member("ledger.py")]
            .map(|program| program.args([brokers, "t"]))
    };
    let member = |brokers: &str| Tool::java_member("Member.java").args(["RangeAssignor", brokers, "g", "t"]);
    ottla(&source, "topic create t -n 1").succeeds();
    ottla(&target, &format!("mirror create m --from {source}")).succeeds();
    let mut members = Members::new();
    let old_member = members.start(member(&source));
    let old = producers(&source).map(Ledger::start);
    members.wait_until("the group reads in the source", |it| it.has_read(old_member));
    until("the topic is copied", || ottla(&target, "mirror forward m t").run().code == Some(0));

    let new_member = members.start(member(&target));
    let (mut finished, mut moved) = (Vec::new(), Vec::new());
    for (old, new) in old.into_iter().zip(producers(&target)) {
        finished.push(old.finish());
        moved.push(Ledger::start(new));
    }
    members.leave(old_member);
    members.wait_until("the group reads in the target", |it| it.has_read(new_member));
    ottla(&target, "mirror promote m").succeeds();
    kafka.kill();
    moved.iter().for_each(Ledger::await_progress);
    finished.extend(moved.into_iter().map(Ledger::finish));
    println!("the longest pauses of the moved producers: {:.1?} and {:.1?}", finished[2].1, finished[3].1);

    let expected: BTreeMap<u64, u64> = finished.into_iter().flat_map(|(numbers, _)| numbers).collect();
    let stored = ottla(&target, "consume t").stdout();
    let stored = (0..).zip(stored.lines().map(|line| line.split(':').next().unwrap().parse().unwrap()));
    assert!(stored.collect::<BTreeMap<u64, u64>>() == expected, "the log differs from what was acknowledged");
    members.wait_until("the group has read everything", |it| it.read.len() == expected.len());
    members.assert_read_once("the migration");
}

#[test]
#[ignore = "tier 2: needs java"]
fn a_streams_application_loses_no_copied_input_in_a_failover() {
    let broker = BrokerProcess::start(&GROUPS);
    // The Java clients have numbers in their ids, so only the mirror and the commands have 100 ms of round trip.
    let proxy = Proxy::start(([127, 0, 0, 1], free_ports(1)).into());
    proxy.set(UNIDENTIFIED, Link { delay_ms: 50, ..Link::default() });
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", proxy.address());
    let kafka = Oracle::start(&[&GROUPS[..], &[&advertised]].concat());
    proxy.set_target(kafka.address());
    let (source, target) = (proxy.address().to_string(), broker.address().to_string());
    let state = tempfile::tempdir().unwrap();
    let application = |brokers: &str| {
        let program = Tool::java_member_in(state.path(), "WordCount.java")
            .args(["memory", brokers, "count", "in", "out"]);
        program.arg(state.path().join(brokers.replace(':', "-"))).arg("exactly_once_v2")
    };
    ottla(&source, "topic create in out -n 2").succeeds();
    ottla(&target, &format!("mirror create m --from {source} sync.ms=500")).succeeds();
    let (mut instances, mut round) = (Members::new(), 0);
    let old = instances.start(application(&source));
    within(PATIENCE, "the application's offsets are mirrored", || {
        round += 1;
        let words: String =
            (0..20).map(|index| format!("word-{round}-{index}\n")).collect::<Vec<_>>().concat();
        ottla(&source, "produce in").stdin(words).succeeds();
        ottla(&target, "group lag count --partitions").run().stdout.contains("repartition")
    });
    kafka.kill();
    instances.kill(old);
    ottla(&target, "mirror failover m --yes").succeeds();

    instances.start(application(&target));
    let inputs = ottla(&target, "consume in").stdout();
    within(PATIENCE, "every copied input has an output", || {
        let outputs = ottla(&target, "consume out --committed -f %k\\n").stdout();
        let outputs: std::collections::BTreeSet<&str> = outputs.lines().collect();
        inputs.lines().all(|word| outputs.contains(word))
    });
}

#[test]
#[ignore = "tier 2: needs java"]
fn running_consumers_of_both_protocols_continue_after_a_failover() {
    let (kafka, broker) = (Oracle::start(&GROUPS), BrokerProcess::start(&GROUPS));
    let (source, target) = (kafka.address().to_string(), broker.address().to_string());
    let (bootstrap, lines) = (Proxy::start(kafka.address()), "x\n".repeat(30));
    ottla(&source, "topic create t -n 1").succeeds();
    ottla(&source, "produce t").stdin(&*lines).succeeds();
    ottla(&target, &format!("mirror create m --from {source} sync.ms=500")).succeeds();
    let mut groups = ["RangeAssignor", "consumer"].map(|kind| {
        let mut members = Members::new();
        members.start(Tool::java_member("Member.java").args([
            kind,
            &bootstrap.address().to_string(),
            kind,
            "t",
        ]));
        (kind, members)
    });
    for (group, members) in &mut groups {
        members.wait_until("the group has read the source", |it| it.read.len() == 30);
        let offsets = || ottla(&target, &format!("group lag {group} --partitions -o json")).run().stdout;
        until("its offset is mirrored", || offsets().contains("\"committed\":30"));
    }
    kafka.kill();
    ottla(&target, "mirror failover m --yes").succeeds();
    bootstrap.set_target(broker.address());
    ottla(&target, "produce t").stdin(&*lines).succeeds();
    for (group, members) in &mut groups {
        members.wait_until("the group has read the target", |it| it.read.len() == 60);
        // Until a member has rejoined, its commits fail, so it may read later records again.
        assert!(members.read.range(..(0, 30)).all(|(_, count)| *count == 1), "{group}: {:?}", members.read);
    }
}

#[test]
#[ignore = "tier 2: needs java"]
fn a_kafka_log_that_was_cut_and_has_grown_again_fails_its_copies() {
    let kafka = Oracle::start(&[]);
    let (source, running, mut stopped) =
        (kafka.address().to_string(), BrokerProcess::start(&[]), BrokerProcess::start(&[]));
    let segment = kafka.log_dir().join("t-0/00000000000000000000.log");
    let read = |target: &BrokerProcess| target.ottla(&["consume", "t"]).run().stdout;
    ottla(&source, "topic create t -n 1").succeeds();
    ottla(&source, "produce t --value a").succeeds();
    let length = segment.metadata().unwrap().len();
    ottla(&source, "produce t --value lost").succeeds();
    for target in [&running, &stopped] {
        target.ottla(&["mirror", "create", "m", "--from", &source]).succeeds();
        until("the records are copied", || read(target) == "a\nlost\n");
    }
    stopped.stop();
    kafka.kill();
    std::fs::File::options().write(true).open(&segment).unwrap().set_len(length).unwrap();
    kafka.restart();
    ottla(&source, "produce t").stdin("b\nc\n").succeeds();
    for target in [running, stopped.restart()] {
        until("the partition fails", || {
            target.ottla(&["mirror", "describe", "m"]).stdout().contains(" failed ")
        });
        assert_eq!(read(&target), "a\nlost\n");
    }
}
