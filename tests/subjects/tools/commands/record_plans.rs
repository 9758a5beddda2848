//! What `produce`, `consume` and `bench` ask before they lose records, and what their dry runs foresee.

use std::io::{BufRead as _, BufReader, Write as _};

use tests::tool::{Finished, end};

use super::Fixture;

const COORDINATORS: [&str; 2] =
    ["offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"];
const LOAD: [&str; 3] = ["--csv", "--timestamp-field", "at"];

/// Returns CSV with a row for each age in days.
fn rows(ages: impl IntoIterator<Item = i64>) -> String {
    let row = |age| format!("{}\n", client::now_ms() - age * 86_400_000);
    "at\n".to_owned() + &ages.into_iter().map(row).collect::<String>()
}

fn numbers(count: usize) -> String {
    (0..count).map(|number| format!("k:{number}\n")).collect()
}

impl Fixture {
    fn count(&self, args: &[&str]) -> usize {
        self.stdout_of(&[&["consume"], args].concat()).lines().count()
    }

    /// Runs a command whose output is read as by `head -3`.
    fn head(&self, args: &[&str]) -> Finished {
        let mut child = self.tool(args).spawn();
        assert_eq!(BufReader::new(child.stdout.take().unwrap()).lines().take(3).count(), 3);
        Finished::from(child.wait_with_output().unwrap())
    }
}

#[test]
fn a_load_asks_before_it_hands_records_to_retention() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "history"]);
    let load = |more: &[&str]| fixture.tool(&["produce", "history"]).args(LOAD).args(more);
    let file = fixture.home.path().join("rows.csv");
    std::fs::write(&file, rows([1, 2, 30])).unwrap();
    for refused in [load(&[]).stdin(rows([1, 2, 30])).run(), load(&["-f", file.to_str().unwrap()]).run()] {
        assert!(refused.code == Some(2) && refused.stderr.contains("1 of the 3 records"), "{refused}");
    }
    fixture.fails(&["produce", "history", "--value", "v", "--timestamp", "30d ago"], 2);
    let previewed = load(&["--dry-run"]).stdin(rows([1, 30])).run();
    assert!(previewed.code == Some(0) && previewed.stderr.contains("The rest expire in"), "{previewed}");
    assert_eq!(fixture.count(&["history"]), 0);
    load(&[]).stdin(rows([1, 2])).succeeds();
    load(&["--yes"]).stdin(rows([30])).succeeds();
    assert_eq!(fixture.count(&["history"]), 3);
}

#[test]
fn a_stream_stops_before_its_first_expired_record() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "history"]);
    let mut load = fixture.tool(&["produce", "history"]).args(LOAD).spawn_with_input();
    let mut input = load.stdin.take().unwrap();
    write!(input, "{}", rows([1])).unwrap();
    tests::wait::until("the first row is written", || fixture.count(&["history"]) == 1);
    write!(input, "{}", rows([30, 1]).trim_start_matches("at\n")).unwrap();
    drop(input);
    assert_eq!(load.wait().unwrap().code(), Some(2));
    assert_eq!(fixture.count(&["history"]), 1);
}

#[test]
fn a_created_topic_keeps_its_records() {
    let fixture = Fixture::new(&["auto.create.topics.enable=false"]);
    let create = |topic, age| fixture.tool(&["produce", topic, "--create"]).args(LOAD).stdin(rows([age]));
    assert!(create("old", 30).arg("--dry-run").stdout().contains("topic old would be created"));
    fixture.fails(&["topic", "describe", "old"], 1);
    for (topic, age, is_unlimited) in [("old", 30, true), ("recent", 1, false)] {
        create(topic, age).succeeds();
        assert_eq!(fixture.count(&[topic]), 1);
        let retention = fixture.stdout_of(&["config", "get", &format!("topic:{topic}"), "retention.ms"]);
        assert_eq!(retention.contains("-1"), is_unlimited, "{retention}");
    }
}

#[test]
fn a_dry_run_fails_where_the_write_does() {
    let fixture = Fixture::new(&COORDINATORS);
    fixture.stdout_of(&["topic", "create", "small", "--set", "max.message.bytes=200"]);
    fixture.stdout_of(&["topic", "create", "compacted", "--set", "cleanup.policy=compact"]);
    fixture.stdout_of(&["topic", "create", "checked", "--set", "confluent.value.schema.validation=true"]);
    fixture.broker.client().commit_offset("g", "small", 0, 0);
    let large = "x".repeat(180);
    for args in [
        &["produce", "small", "--value", &large][..],
        &["produce", "small", "--value", "v", "--partition", "9"],
        &["produce", "small", "--value", "v", "--timestamp", "2200-01-01"],
        &["produce", "small", "--value", "v", "--txn", "t", "--txn-timeout", "30d"],
        &["produce", "compacted", "--value", "v"],
        &["produce", "checked", "--value", "v"],
        &["produce", "__consumer_offsets", "--value", "v"],
        &["produce", "a/b", "--create", "--value", "v"],
        &["bench", "produce", "compacted"],
        &["consume", "small", "--share-group", "g"],
    ] {
        let (previewed, previewed_code) = fixture.json(&[args, &["--dry-run"]].concat());
        assert!(previewed_code == Some(1) && fixture.json(args).1 == Some(1), "{args:?}: {previewed}");
    }
    for more in [&["--dry-run"][..], &[]] {
        fixture.stdout_of(&[&["produce", "small", "--value", &large, "-z", "gzip"], more].concat());
    }
}

#[test]
fn a_benchmark_asks_before_it_writes_to_a_topic_with_records() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "2", "k:v\n");
    let bench = ["bench", "produce", "orders", "--time", "100ms", "--rate", "100"];
    assert!(fixture.fails(&bench, 2).stderr.contains("has up to 1 record"));
    assert_eq!(fixture.count(&["orders"]), 1);
    fixture.tool(&bench).arg("--yes").succeeds();
}

#[test]
fn a_group_with_live_members_is_not_joined_unasked() {
    let fixture = Fixture::new(&COORDINATORS);
    fixture.stdout_of(&["config", "set", "group:queue", "share.auto.offset.reset=earliest"]);
    fixture.fill("t", "2", "k:v\n");
    for (option, group) in [("--group", "billing"), ("--share-group", "queue")] {
        let consume = ["consume", "t", option, group];
        let mut member = fixture.tool(&consume).args(["--follow", "-X", "client.id=worker"]).spawn();
        let mut output = BufReader::new(member.stdout.take().unwrap()).lines();
        assert_eq!(output.next().unwrap().unwrap(), "v");
        assert!(fixture.fails(&consume, 2).stderr.contains("live members (1, such as worker)"));
        let previewed = fixture.tool(&consume).arg("--dry-run").run();
        assert!(previewed.code == Some(0) && previewed.stderr.contains("live members"), "{previewed}");
        end(member);
    }
}

#[test]
fn a_dry_run_reads_after_the_offsets_without_joining_the_group() {
    let fixture = Fixture::new(&COORDINATORS);
    fixture.fill("t", "1", &numbers(5));
    assert_eq!(fixture.count(&["t", "--group", "g", "--dry-run"]), 5);
    assert_eq!(fixture.stdout_of(&["group", "list", "-o", "name"]), "");
    assert_eq!(fixture.count(&["t", "--group", "g", "-n", "2"]), 2);
    assert_eq!(fixture.stdout_of(&["consume", "t", "--group", "g", "--dry-run"]), "2\n3\n4\n");
    let filter = ["consume", "t", "--group", "g", "--filter", "value == 3"];
    assert!(fixture.fails(&filter, 2).stderr.contains("committed but not printed"));
    assert_eq!(fixture.tool(&filter).arg("--yes").stdout(), "3\n");
    assert_eq!(fixture.count(&["t", "--group", "g"]), 0);
}

#[test]
fn records_that_the_reader_of_a_pipe_discards_stay_in_the_group() {
    let fixture = Fixture::new(&COORDINATORS);
    // The first topic fits into the pipe's buffer, so no write fails.
    for (topic, count) in [("small", 100), ("large", 30_000)] {
        fixture.fill(topic, "1", &numbers(count));
        let finished = fixture.head(&["consume", topic, "--group", "g"]);
        assert!(finished.code == Some(0) && finished.stderr.contains("pass -n"), "{finished}");
        assert_eq!(fixture.count(&[topic, "--group", "g"]), count);
        assert_eq!(fixture.count(&[topic, "--group", "g"]), 0);
    }
    fixture.stdout_of(&["config", "set", "group:queue", "share.auto.offset.reset=earliest"]);
    let take = ["consume", "small", "--share-group", "queue", "--timeout", "10m"];
    assert_eq!(fixture.head(&take).code, Some(0));
    assert!(fixture.count(&take[1..]) >= 97);
}
