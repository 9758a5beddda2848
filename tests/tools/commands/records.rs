//! `ottla produce` and `ottla consume`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use tests::broker_process::binary;
use tests::cluster::Cluster;
use tests::tool::{Tool, end};
use tests::wait;

use super::Setting;

#[test]
fn what_is_written_is_read_filtered_and_formatted() {
    let setting = Setting::new(&[]);
    setting.fill("orders", "1", "a:{\"amount\": 50}\nb:{\"amount\": 150}\nc:no json\n");
    assert_eq!(setting.says(&["consume", "orders"]), "{\"amount\": 50}\n{\"amount\": 150}\nno json\n");
    let of = |args: &[&str]| setting.says(&[&["consume", "orders", "-f", "%k"], args].concat());
    assert_eq!(of(&["--filter", "value.amount > 100 or key == 'c'"]), "bc");
    assert_eq!(of(&["--from", "1", "-n", "1"]), "b");
    assert_eq!(of(&["--from", "-1"]), "c");
    assert_eq!(of(&["--tail", "2"]), "bc");
    assert_eq!(of(&["--to", "2"]), "ab");
    assert_eq!(of(&["--from", "1h ago"]), "abc");
    let refused = setting.fails(&["consume", "orders", "--filter", "amount > 100"], 2);
    assert!(refused.stderr.contains("not a record field"), "{refused}");
}

#[test]
fn json_lines_are_read_back_by_produce() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "a", "b"]);
    setting.says(&["produce", "a", "-k", "key", "--value", "ü\u{1b}[2J", "-H", "h=1"]);
    setting.says(&["produce", "a", "-k", "gone", "--tombstone"]);
    let lines = setting.says(&["consume", "a", "-o", "json"]);
    assert_eq!(lines.lines().count(), 2, "{lines}");
    setting.tool(&["produce", "b", "--json"]).stdin(lines.clone()).succeeds();
    assert_eq!(setting.says(&["consume", "b", "-o", "json"]), lines.replace("\"a\"", "\"b\""));
}

#[test]
fn a_transaction_counts_as_a_whole() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "t"]);
    setting.tool(&["produce", "t", "--txn", "loader"]).stdin("1\n2\n").succeeds();
    // The second line is too large for the topic, so the first is aborted with it.
    setting.says(&["config", "set", "topic:t", "max.message.bytes=1000"]);
    let lines = format!("3\n{}\n", "x".repeat(5_000));
    let failed = setting.tool(&["produce", "t", "--txn", "loader"]).stdin(lines).fails();
    assert!(failed.stderr.contains("MESSAGE_TOO_LARGE") || failed.stderr.contains("RECORD_LIST"), "{failed}");
    assert_eq!(setting.says(&["consume", "t", "--committed"]), "1\n2\n");
}

#[test]
fn a_transaction_whose_producer_is_gone_is_found_and_ended() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "t"]);
    let mut producer = Command::new(binary())
        .args(["produce", "t", "--txn", "hanging", "-b", &setting.address()])
        .env("HOME", setting.home.path())
        .env("XDG_CONFIG_HOME", "")
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = producer.stdin.take().unwrap();
    writeln!(input, "lost").unwrap();
    let is_open = || setting.json(&["txn", "producers", "t"]).0["items"][0]["open_since_offset"] == 0;
    wait::until("the transaction is open", is_open);
    producer.kill().unwrap();
    producer.wait().unwrap();
    setting.says(&["produce", "t", "--value", "waits"]);
    assert_eq!(setting.says(&["consume", "t", "--committed"]), "");
    assert_eq!(setting.says(&["txn", "list", "-o", "name"]), "hanging\n");
    setting.fails(&["txn", "abort", "t"], 2);
    setting.says(&["txn", "abort", "t", "--yes"]);
    assert_eq!(setting.says(&["consume", "t", "--committed"]), "waits\n");
}

#[test]
fn a_missing_topic_is_told_before_anything_is_read() {
    let setting = Setting::new(&[]);
    for verb in ["produce", "consume"] {
        let refused = setting.fails(&[verb, "missing"], 1);
        assert!(refused.stderr.contains("ottla topic create creates one"), "{refused}");
    }
    setting.tool(&["produce", "missing", "--create"]).stdin("x\n").succeeds();
    assert_eq!(setting.says(&["consume", "missing"]), "x\n");
}

#[test]
fn a_topic_is_measured() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "bench"]);
    let (written, _) = setting.json(&["bench", "produce", "bench", "--time", "200ms", "--rate", "500"]);
    let (read, _) = setting.json(&["bench", "consume", "bench"]);
    assert_eq!(written["items"][0]["records"], read["items"][0]["records"], "{written} {read}");
}

#[test]
fn who_reads_and_who_writes_goes_on_when_the_broker_is_back() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "t"]);
    let mut reader = setting.tool(&["consume", "t", "--follow", "--from", "start"]).spawn();
    let mut member = setting.tool(&["consume", "t", "--follow", "--from", "start", "--group", "g"]).spawn();
    let mut writer = setting.tool(&["produce", "t"]).spawn_with_input();
    let mut input = writer.stdin.take().unwrap();
    let mut read = BufReader::new(reader.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut read_by_member = BufReader::new(member.stdout.take().unwrap()).lines().map(Result::unwrap);
    writeln!(input, "before").unwrap();
    assert_eq!([read.next(), read_by_member.next()], [Some("before".into()), Some("before".into())]);
    let Setting { broker, home } = setting;
    let setting = Setting { broker: broker.kill_and_restart(), home };
    writeln!(input, "after").unwrap();
    drop(input);
    assert!(writer.wait().unwrap().success());
    assert_eq!([read.next(), read_by_member.next()], [Some("after".into()), Some("after".into())]);
    end(reader);
    end(member);
    assert_eq!(setting.says(&["consume", "t"]), "before\nafter\n");
}

#[test]
fn who_reads_and_who_writes_follows_the_leader_to_another_broker() {
    let mut cluster = Cluster::start(3, &[]);
    let bootstrap = cluster.bootstrap();
    let ottla = |args: &[&str]| Tool::ottla(&bootstrap, args);
    ottla(&["topic", "create", "t", "--partitions", "1", "--replicas", "3"]).succeeds();
    ottla(&["partition", "move", "t:0", "--to", "2,3", "--yes", "--wait"]).succeeds();
    let partition = || {
        let said = ottla(&["partition", "list", "t", "-o", "json"]).stdout();
        let mut said: serde_json::Value = serde_json::from_str(&said).unwrap();
        said["items"][0].take()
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
    wait::until("the missing replica is told", || ottla(&["cluster", "health"]).run().code == Some(1));
}
