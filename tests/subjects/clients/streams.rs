//! A Kafka Streams application with a repartition topic and a state store recovers its state after a restart.
//! Tested with the classic group protocol, which is the default, and with a streams group (KIP-1071).

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::time::Duration;

use testkit::Client;
use testkit::requests;
use tests::cluster::Cluster;
use tests::subject::{Subject, unique};
use tests::tool::{Tool, end, signal};
use tests::wait::within;

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn streams_counts_words_with_a_store_in_memory() {
    count_words("memory", &[]);
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn streams_counts_words_with_rocksdb() {
    count_words("rocksdb", &[]);
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn a_streams_group_counts_words() {
    count_words("rocksdb", &[STREAMS_GROUP]);
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn a_streams_group_counts_every_word_when_an_instance_is_killed() {
    count_with_two_instances("at_least_once", 2);
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn a_streams_group_counts_every_word_exactly_once_when_an_instance_is_killed() {
    count_with_two_instances("exactly_once_v2", 2);
}

/// `cargo test --test all a_streams_group_counts -- --ignored`
#[test]
#[ignore = "takes minutes"]
fn a_streams_group_counts_every_word_exactly_once_under_many_kills() {
    count_with_two_instances("exactly_once_v2", 20);
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn streams_counts_every_word_exactly_once_when_it_and_the_broker_are_killed() {
    count_exactly_once("rocksdb", 2, Brokers::one());
}

/// `cargo test --test all streams_counts_every_word -- --ignored`
#[test]
#[ignore = "takes minutes"]
fn streams_counts_every_word_exactly_once_under_many_kills() {
    count_exactly_once("rocksdb", 20, Brokers::one());
    count_exactly_once("memory", 10, Brokers::one());
}

/// `cargo test --test all streams_counts_every_word -- --ignored`
#[test]
#[ignore = "takes minutes"]
fn streams_counts_every_word_exactly_once_when_one_broker_of_three_is_killed_in_turn() {
    count_exactly_once("rocksdb", 20, Brokers::three());
}

const STREAMS_GROUP: &str = "group.protocol=streams";

/// Settings that detect dead members quickly.
const STREAMS_GROUPS: [&str; 5] = [
    "group.streams.initial.rebalance.delay.ms=0",
    "group.streams.min.session.timeout.ms=1000",
    "group.streams.session.timeout.ms=3000",
    "group.streams.min.heartbeat.interval.ms=100",
    "group.streams.heartbeat.interval.ms=500",
];

const GROUPS: [&str; 2] = ["group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000"];

/// The brokers that the application runs against.
enum Brokers {
    One(Option<Subject>),
    Three { cluster: Cluster, killed: usize },
}

impl Brokers {
    fn one() -> Self {
        Self::One(Some(Subject::start_with(&GROUPS)))
    }

    fn three() -> Self {
        let replicated = ["default.replication.factor=3", "min.insync.replicas=2"];
        Self::Three { cluster: Cluster::start(3, &[GROUPS, replicated].concat()), killed: 0 }
    }

    fn bootstrap(&self) -> String {
        match self {
            Self::One(subject) => subject.as_ref().unwrap().bootstrap(),
            Self::Three { cluster, .. } => cluster.bootstrap(),
        }
    }

    fn create_topic(&self, name: &str, partitions: usize) -> String {
        let name = unique(name);
        Client::new(&self.bootstrap()).create_topic(requests::topic(
            &name,
            partitions.try_into().unwrap(),
            -1,
        ));
        name
    }

    /// Kills one broker with SIGKILL and restarts it.
    fn kill(&mut self) {
        match self {
            Self::One(subject) => {
                let mut one = subject.take().unwrap();
                one.kill();
                *subject = Some(one.restart());
            }
            Self::Three { cluster, killed } => {
                *killed += 1;
                let id = i32::try_from(*killed % 3 + 1).unwrap();
                cluster.kill(id);
                // Sometimes long enough for other brokers to take over.
                std::thread::sleep(Duration::from_millis(400 * (*killed as u64 % 4)));
                cluster.restart(id);
            }
        }
    }
}

/// Kills the application and the broker in turn with SIGKILL, under load. Each word's count must increase by
/// exactly one per output record, so that none is lost or counted twice.
fn count_exactly_once(store: &str, kills: usize, mut brokers: Brokers) {
    let (input, output) = (brokers.create_topic("lines", 2), brokers.create_topic("counts", 1));
    let (application, state) = (unique("words"), tempfile::tempdir().unwrap());
    let bootstrap = brokers.bootstrap();
    let start = || {
        let arguments = [&*bootstrap, &application, &input, &output];
        Application::start_with(store, &arguments, &state, &["exactly_once_v2"])
    };
    let lines: Vec<String> = (0..300).map(|n| format!("w{} w{} w{}", n % 7, n % 11, n % 13)).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let mut running = start();
    for kill in 0..kills {
        produce(&bootstrap, &input, &lines);
        // Kill at a varying point in the work. The exact point does not matter.
        std::thread::sleep(Duration::from_millis(150 * (kill as u64 % 8)));
        if kill % 2 == 0 {
            running.kill();
            running = start();
        } else {
            brokers.kill();
        }
    }
    produce(&bootstrap, &input, &lines);
    let words = 3 * lines.len() * (kills + 1);
    let counts = committed(&bootstrap, &output, words);
    running.kill();
    for (word, counts) in &counts {
        let expected: Vec<usize> = (1..=counts.len()).collect();
        assert_eq!(*counts, expected, "{word}");
    }
    assert_eq!(counts.values().map(Vec::len).sum::<usize>(), words);
    // No records follow the expected ones.
    assert_eq!(committed(&bootstrap, &output, words).values().map(Vec::len).sum::<usize>(), words);
}

/// Two instances share the work under load. Each in turn is killed with SIGKILL and restarted, while the
/// other takes over its tasks.
fn count_with_two_instances(guarantee: &str, kills: usize) {
    let subject = Subject::start_with(&STREAMS_GROUPS);
    let (input, output) = (subject.create_topic("lines", 4, &[]), subject.create_topic("counts", 1, &[]));
    let (application, bootstrap) = (unique("words"), subject.bootstrap());
    let states = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let start = |place: usize| {
        let arguments = [&*bootstrap, &application, &input, &output];
        Application::start_with("rocksdb", &arguments, &states[place], &[guarantee, STREAMS_GROUP])
    };
    let lines: Vec<String> = (0..100).map(|n| format!("w{} w{} w{}", n % 7, n % 11, n % 13)).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let mut running = [start(0), start(1)];
    for kill in 0..kills {
        produce(&bootstrap, &input, &lines);
        std::thread::sleep(Duration::from_millis(300 * (kill as u64 % 5)));
        running[kill % 2].kill();
        produce(&bootstrap, &input, &lines);
        running[kill % 2] = start(kill % 2);
    }
    let words = 3 * lines.len() * 2 * kills;
    let is_exact = guarantee != "at_least_once";
    let last = |counts: &BTreeMap<String, Vec<usize>>| -> usize {
        counts.values().filter_map(|counts| counts.iter().max()).sum()
    };
    let mut counts = BTreeMap::new();
    // A word that was counted twice appears twice in the output.
    within(OUTPUT_TIMEOUT, "the last words", || {
        counts = committed(&bootstrap, &output, words);
        last(&counts) >= words
    });
    running.iter_mut().for_each(Application::kill);
    for (word, counts) in &counts {
        let expected: Vec<usize> = (1..=counts.len()).collect();
        assert!(!is_exact || *counts == expected, "{word} {counts:?}");
    }
    assert!(!is_exact || last(&counts) == words, "{} of {words} words", last(&counts));
}

/// Time allowed for the applications to restart and catch up.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(600);

/// Waits for `at_least` committed output records and returns each word's counts in order.
fn committed(bootstrap: &str, topic: &str, at_least: usize) -> BTreeMap<String, Vec<usize>> {
    let mut found = BTreeMap::<String, Vec<usize>>::new();
    within(OUTPUT_TIMEOUT, "all words", || {
        let read = ["-b", bootstrap, "-C", "-q", "-u", "-e", "-t", topic, "-o", "beginning"];
        let read =
            Tool::new("kcat").args(read).args(["-X", "isolation.level=read_committed", "-f", "%k %s\n"]);
        found.clear();
        for line in read.stdout().lines() {
            let (word, count) = line.split_once(' ').unwrap();
            found.entry(word.to_owned()).or_default().push(count.parse().unwrap());
        }
        found.values().map(Vec::len).sum::<usize>() >= at_least
    });
    found
}

fn count_words(store: &str, settings: &[&str]) {
    let subject = Subject::start_with(&["group.initial.rebalance.delay.ms=0", STREAMS_GROUPS[0]]);
    let input = subject.create_topic("lines", 2, &[]);
    let output = subject.create_topic("counts", 1, &[]);
    let (application, state) = (unique("words"), tempfile::tempdir().unwrap());
    let start = || {
        let arguments = [&*subject.bootstrap(), &application, &input, &output];
        Application::start_with(store, &arguments, &state, settings)
    };

    produce(&subject.bootstrap(), &input, &["to be or not to be", "that is the question"]);
    let mut first = start();
    wait_for(&subject, &output, &[("to", 2), ("be", 2), ("or", 1), ("question", 1)]);
    first.stop();
    // Counting resumes, because the store is restored from its changelog or found on disk.
    produce(&subject.bootstrap(), &input, &["to sleep", "to die", "the rest"]);
    let mut second = start();
    wait_for(&subject, &output, &[("to", 4), ("be", 2), ("the", 2), ("sleep", 1), ("rest", 1)]);
    second.stop();

    let topics =
        Tool::kafka("kafka-topics").args(["--bootstrap-server", &subject.bootstrap(), "--list"]).stdout();
    for internal in ["counts-repartition", "counts-changelog"] {
        assert!(topics.contains(&format!("{application}-{internal}")), "{topics}");
    }
}

struct Application {
    child: Child,
}

impl Application {
    fn start_with(store: &str, arguments: &[&str], state: &tempfile::TempDir, more: &[&str]) -> Self {
        let program = Tool::java_member_in(state.path(), "WordCount.java").arg(store).args(arguments);
        let mut child = program.arg(state.path()).args(more).spawn();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        // Log output of Streams may precede the word on the same line.
        assert!(lines.any(|line| line.ends_with("running")), "the application ends");
        Self { child }
    }

    /// Sends SIGKILL.
    fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Sends SIGTERM, on which the application commits and leaves its group.
    fn stop(&mut self) {
        signal(&self.child, "TERM");
        self.child.wait().unwrap();
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        // The process has already exited unless the test failed.
        drop(self.child.kill());
    }
}

fn produce(bootstrap: &str, topic: &str, lines: &[&str]) {
    let produce = ["-b", bootstrap, "-P", "-q", "-t", topic, "-X", "enable.idempotence=true"];
    Tool::new("kcat").args(produce).stdin(lines.join("\n")).succeeds();
}

/// Reads the output until each word's latest count is as expected. The tool's time limit bounds the wait.
fn wait_for(subject: &Subject, topic: &str, expected: &[(&str, u64)]) {
    let expected: BTreeMap<String, u64> =
        expected.iter().map(|(word, count)| ((*word).to_owned(), *count)).collect();
    let mut child = Tool::new("kcat")
        .args(["-b", &subject.bootstrap(), "-C", "-q", "-u", "-t", topic, "-o", "beginning", "-f", "%k %s\n"])
        .spawn();
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let has_come = lines.any(|line| {
        let (word, count) = line.split_once(' ').unwrap();
        counts.insert(word.to_owned(), count.parse().unwrap());
        expected.iter().all(|(word, count)| counts.get(word) == Some(count))
    });
    end(child);
    assert!(has_come, "expected {expected:?}, found {counts:?}");
}
