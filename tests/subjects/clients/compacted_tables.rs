//! Applications that keep a map in a compacted topic: schema registries and frequently changing tables.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout};

use tests::subject::{Subject, unique};
use tests::tool::Tool;
use tests::wait::until;

/// Settings that keep the cleaner running continuously.
const CONTINUOUS_CLEANER: [&str; 2] = ["log.cleaner.backoff.ms=50", "log.cleaner.threads=2"];
const CONFIGS: [&str; 4] = [
    "cleanup.policy=compact",
    "segment.bytes=1048576",
    "min.cleanable.dirty.ratio=0.01",
    "file.delete.delay.ms=0",
];

/// A running `Registry.java`.
struct Registry {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Registry {
    fn start(bootstrap: &str, topic: &str) -> Self {
        let mut child = Tool::java_member("Registry.java").args([bootstrap, topic]).spawn_with_input();
        let (input, output) = (child.stdin.take().unwrap(), BufReader::new(child.stdout.take().unwrap()));
        let mut registry = Self { child, input, output };
        assert_eq!(registry.line(), "ready");
        registry
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        line.trim_end().to_owned()
    }

    fn ask(&mut self, command: &str) -> String {
        writeln!(self.input, "{command}").unwrap();
        self.line()
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        // The registry's state is in the topic, so it is safe to kill.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn registries_keep_their_schemas_in_a_compacted_topic() {
    let mut subject = Subject::start_with(&CONTINUOUS_CLEANER);
    let (bootstrap, topic) = (subject.bootstrap(), unique("_schemas"));
    let mut first = Registry::start(&bootstrap, &topic);
    let mut second = Registry::start(&bootstrap, &topic);
    let alter = ["--bootstrap-server", &bootstrap, "--alter", "--entity-type", "topics", "--entity-name"];
    let soon = "internal.segment.bytes=2000,min.cleanable.dirty.ratio=0.01,delete.retention.ms=0";
    Tool::kafka("kafka-configs").args(alter).args([&topic, "--add-config", soon]).succeeds();
    for version in 0..200 {
        let value = format!("{{\"version\":{version}}}");
        assert_eq!(first.ask(&format!("put subject-{} {value}", version % 10)), "ok");
        // A read after an acknowledged write sees that write.
        assert_eq!(first.ask(&format!("get subject-{}", version % 10)), value);
        if version == 100 {
            subject.kill();
            subject = subject.restart();
        }
    }
    assert_eq!(second.ask("delete subject-3"), "ok");
    until("the other one hears of it", || first.ask("get subject-3") == "none");
    let read = ["-b", &bootstrap, "-C", "-q", "-e", "-t", &topic, "-o", "beginning"];
    let count = || Tool::new("kcat").args(read).stdout().lines().count();
    until("the topic is compacted", || count() < 60);
    let mut third = Registry::start(&bootstrap, &topic);
    assert_eq!(third.ask("count"), "9");
    assert_eq!(third.ask("get subject-9"), "{\"version\":199}");
}

/// Returns the map that a new consumer builds, and the number of records it read.
fn table(bootstrap: &str, topic: &str) -> (BTreeMap<String, String>, usize) {
    let read = ["-b", bootstrap, "-C", "-q", "-e", "-t", topic, "-o", "beginning", "-X", "check.crcs=true"];
    let text = Tool::new("kcat").args(read).args(["-f", "%k\t%S\t%s\n"]).stdout();
    let (mut values, mut records) = (BTreeMap::new(), 0);
    for line in text.lines() {
        let fields: Vec<&str> = line.split('\t').collect();
        records += 1;
        match fields[1] {
            "-1" => drop(values.remove(fields[0])),
            _ => drop(values.insert(fields[0].to_owned(), fields[2].to_owned())),
        }
    }
    (values, records)
}

/// Rows of four database tables are constantly inserted, updated and deleted while the topic is compacted and
/// read.
#[test]
#[ignore = "tier 2: needs kcat"]
fn compacted_topics_stay_readable_under_constant_updates() {
    const WRITERS: u32 = 4;
    const CHANGES: u32 = 60_000;
    let subject = Subject::start_with(&CONTINUOUS_CLEANER);
    let (bootstrap, topic) = (subject.bootstrap(), subject.create_topic("changes", 2, &CONFIGS));
    // Rows are updated repeatedly, and each writer's numbers increase. An empty value is a tombstone.
    let change = |writer: u32, number: u32| {
        let row = number.wrapping_mul(2_654_435_761) >> 20;
        let value = if row.is_multiple_of(5) { String::new() } else { format!("{number:0>80}") };
        (format!("table-{writer}-row-{row}"), value)
    };
    let writers: Vec<_> = (0..WRITERS)
        .map(|writer| {
            let lines: String = (0..CHANGES)
                .map(|number| change(writer, number))
                .map(|(key, value)| format!("{key}\t{value}\n"))
                .collect();
            let produce = ["-b", &bootstrap, "-P", "-q", "-t", &topic, "-K", "\t", "-Z"];
            let tool = Tool::new("kcat").args(produce).args(["-X", "enable.idempotence=true"]).stdin(lines);
            std::thread::spawn(move || tool.succeeds())
        })
        .collect();
    let mut newest: BTreeMap<String, String> = BTreeMap::new();
    while !writers.iter().all(std::thread::JoinHandle::is_finished) {
        // Compaction must never make a row revert to an older value.
        for (row, value) in table(&bootstrap, &topic).0 {
            let before = newest.insert(row.clone(), value.clone()).unwrap_or_default();
            assert!(before <= value, "{row} went from {before} to {value}");
        }
    }
    writers.into_iter().for_each(|writer| writer.join().unwrap());
    let mut expected = BTreeMap::new();
    for (key, value) in (0..WRITERS).flat_map(|writer| (0..CHANGES).map(move |number| change(writer, number)))
    {
        if value.is_empty() { drop(expected.remove(&key)) } else { drop(expected.insert(key, value)) }
    }
    until("the changes are compacted", || table(&bootstrap, &topic).1 < expected.len() + 40_000);
    assert!(table(&bootstrap, &topic).0 == expected, "other rows than were written");
}

/// Every key is deleted, so only the topic's active segment remains.
#[test]
#[ignore = "tier 2: needs java, kcat"]
fn compaction_removes_a_flood_of_tombstones() {
    const KEYS: u32 = 100_000;
    let subject = Subject::start_with(&CONTINUOUS_CLEANER);
    let (bootstrap, topic) = (subject.bootstrap(), subject.create_topic("flood", 1, &CONFIGS));
    let alter = ["--bootstrap-server", &bootstrap, "--alter", "--entity-type", "topics", "--entity-name"];
    Tool::kafka("kafka-configs")
        .args(alter)
        .args([&topic, "--add-config", "delete.retention.ms=0"])
        .succeeds();
    let lines = |value: &str| -> String { (0..KEYS).map(|key| format!("{key}\t{value}\n")).collect() };
    let produce = ["-b", &bootstrap, "-P", "-q", "-t", &topic, "-K", "\t", "-Z"];
    for value in ["here", ""] {
        Tool::new("kcat").args(produce).stdin(lines(value)).succeeds();
    }
    // Each of these records rolls a segment, so that the earlier data can be compacted.
    let long = "x".repeat(900_000);
    until("no tombstone is left", || {
        for key in ["a", "b"] {
            Tool::new("kcat").args(produce).stdin(format!("{key}\t{long}\n")).succeeds();
        }
        table(&bootstrap, &topic).1 < 10
    });
    assert_eq!(table(&bootstrap, &topic).0.into_keys().collect::<Vec<_>>(), ["a", "b"]);
}
