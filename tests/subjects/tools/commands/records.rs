//! `ottla produce` and `ottla consume`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use tests::broker_process::binary;
use tests::cluster::Cluster;
use tests::tool::{Tool, end};
use tests::wait;

use super::Fixture;

#[test]
fn produced_records_are_consumed_filtered_and_formatted() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:{\"amount\": 50}\nb:{\"amount\": 150}\nc:no json\n");
    assert_eq!(fixture.stdout_of(&["consume", "orders"]), "{\"amount\": 50}\n{\"amount\": 150}\nno json\n");
    let of = |args: &[&str]| fixture.stdout_of(&[&["consume", "orders", "-f", "%k"], args].concat());
    assert_eq!(of(&["--filter", "value.amount > 100 or key == 'c'"]), "bc");
    assert_eq!(of(&["--from", "1", "-n", "1"]), "b");
    assert_eq!(of(&["--from", "-1"]), "c");
    assert_eq!(of(&["--tail", "2"]), "bc");
    assert_eq!(of(&["--to", "2"]), "ab");
    assert_eq!(of(&["--from", "1h ago"]), "abc");
    let refused = fixture.fails(&["consume", "orders", "--filter", "amount > 100"], 2);
    assert!(refused.stderr.contains("not a record field"), "{refused}");
}

#[test]
fn json_lines_are_read_back_by_produce() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "a", "b"]);
    fixture.stdout_of(&["produce", "a", "-k", "key", "--value", "ü\u{1b}[2J", "-H", "h=1"]);
    fixture.stdout_of(&["produce", "a", "-k", "gone", "--tombstone"]);
    let lines = fixture.stdout_of(&["consume", "a", "-o", "json"]);
    assert_eq!(lines.lines().count(), 2, "{lines}");
    fixture.tool(&["produce", "b", "--json"]).stdin(lines.clone()).succeeds();
    assert_eq!(fixture.stdout_of(&["consume", "b", "-o", "json"]), lines.replace("\"a\"", "\"b\""));
}

#[test]
fn transactional_produce_is_atomic() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t"]);
    fixture.tool(&["produce", "t", "--txn", "loader"]).stdin("1\n2\n").succeeds();
    // The second line is too large for the topic, so the first is aborted with it.
    fixture.stdout_of(&["config", "set", "topic:t", "max.message.bytes=1000"]);
    let lines = format!("3\n{}\n", "x".repeat(5_000));
    let failed = fixture.tool(&["produce", "t", "--txn", "loader"]).stdin(lines).fails();
    assert!(failed.stderr.contains("MESSAGE_TOO_LARGE") || failed.stderr.contains("RECORD_LIST"), "{failed}");
    assert_eq!(fixture.stdout_of(&["consume", "t", "--committed"]), "1\n2\n");
}

#[test]
fn hanging_transaction_is_found_and_ended() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t"]);
    let mut producer = Command::new(binary())
        .args(["produce", "t", "--txn", "hanging", "-b", &fixture.address()])
        .env("HOME", fixture.home.path())
        .env("XDG_CONFIG_HOME", "")
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = producer.stdin.take().unwrap();
    writeln!(input, "lost").unwrap();
    let is_open = || fixture.json(&["txn", "producers", "t"]).0["items"][0]["open_since_offset"] == 0;
    wait::until("the transaction is open", is_open);
    producer.kill().unwrap();
    producer.wait().unwrap();
    fixture.stdout_of(&["produce", "t", "--value", "waits"]);
    assert_eq!(fixture.stdout_of(&["consume", "t", "--committed"]), "");
    assert_eq!(fixture.stdout_of(&["txn", "list", "-o", "name"]), "hanging\n");
    fixture.fails(&["txn", "abort", "t"], 2);
    fixture.stdout_of(&["txn", "abort", "t", "--yes"]);
    assert_eq!(fixture.stdout_of(&["consume", "t", "--committed"]), "waits\n");
}

#[test]
fn missing_topic_is_reported_before_consuming() {
    let fixture = Fixture::new(&[]);
    for verb in ["produce", "consume"] {
        let refused = fixture.fails(&[verb, "missing"], 1);
        assert!(refused.stderr.contains("ottla topic create creates one"), "{refused}");
    }
    fixture.tool(&["produce", "missing", "--create"]).stdin("x\n").succeeds();
    assert_eq!(fixture.stdout_of(&["consume", "missing"]), "x\n");
}

#[test]
fn a_topic_is_measured() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "bench"]);
    let (written, _) = fixture.json(&["bench", "produce", "bench", "--time", "200ms", "--rate", "500"]);
    let (read, _) = fixture.json(&["bench", "consume", "bench"]);
    assert_eq!(written["items"][0]["records"], read["items"][0]["records"], "{written} {read}");
}

#[test]
fn consume_and_produce_resume_after_a_broker_restart() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t"]);
    let mut reader = fixture.tool(&["consume", "t", "--follow", "--from", "start"]).spawn();
    let mut member = fixture.tool(&["consume", "t", "--follow", "--from", "start", "--group", "g"]).spawn();
    let mut writer = fixture.tool(&["produce", "t"]).spawn_with_input();
    let mut input = writer.stdin.take().unwrap();
    let mut read = BufReader::new(reader.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut read_by_member = BufReader::new(member.stdout.take().unwrap()).lines().map(Result::unwrap);
    writeln!(input, "before").unwrap();
    assert_eq!([read.next(), read_by_member.next()], [Some("before".into()), Some("before".into())]);
    let Fixture { broker, home } = fixture;
    let fixture = Fixture { broker: broker.kill_and_restart(), home };
    writeln!(input, "after").unwrap();
    drop(input);
    assert!(writer.wait().unwrap().success());
    assert_eq!([read.next(), read_by_member.next()], [Some("after".into()), Some("after".into())]);
    end(reader);
    end(member);
    assert_eq!(fixture.stdout_of(&["consume", "t"]), "before\nafter\n");
}

#[test]
fn consume_and_produce_follow_a_leader_change() {
    let mut cluster = Cluster::start(3, &[]);
    let bootstrap = cluster.bootstrap();
    let ottla = |args: &[&str]| Tool::ottla(&bootstrap, args);
    ottla(&["topic", "create", "t", "--partitions", "1", "--replicas", "3"]).succeeds();
    ottla(&["partition", "move", "t:0", "--to", "2,3", "--yes", "--wait"]).succeeds();
    let partition = || {
        let printed = ottla(&["partition", "list", "t", "-o", "json"]).stdout();
        let mut printed: serde_json::Value = serde_json::from_str(&printed).unwrap();
        printed["items"][0].take()
    };
    assert_eq!(partition()["replicas"], serde_json::json!([2, 3]));
    ottla(&["broker", "drain", "3", "--yes", "--wait"]).succeeds();
    assert_eq!(partition()["replicas"], serde_json::json!([2, 1]));
    ottla(&["partition", "balance", "--yes", "--wait"]).succeeds();

    let mut reader = ottla(&["consume", "t", "--follow", "--from", "start"]).spawn();
    let mut writer = ottla(&["produce", "t"]).spawn_with_input();
    let mut input = writer.stdin.take().unwrap();
    let mut read = BufReader::new(reader.stdout.take().unwrap()).lines().map(Result::unwrap);
    writeln!(input, "before").unwrap();
    assert_eq!(read.next().as_deref(), Some("before"));
    let leader = i32::try_from(partition()["leader"].as_i64().unwrap()).unwrap();
    cluster.kill(leader);
    writeln!(input, "after").unwrap();
    drop(input);
    assert!(writer.wait().unwrap().success());
    assert_eq!(read.next().as_deref(), Some("after"));
    end(reader);
    wait::until("the missing replica is reported", || ottla(&["cluster", "health"]).run().code == Some(1));
}
