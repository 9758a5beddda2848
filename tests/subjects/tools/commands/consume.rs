//! `ottla consume`: the newest records, patterns, internal topics, share groups and offline partitions.

use std::io::{BufRead as _, BufReader, Read};
use std::net::TcpListener;
use std::process::Child;

use serde_json::Value;
use testkit::RawBatch;
use testkit::requests::{assigned_topic, topic};
use tests::cluster::Cluster;
use tests::tool::{Finished, signal};
use tests::wait;

use super::Fixture;
use crate::subjects::operations::metrics::http::get;

fn now_ms() -> i64 {
    i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap()
}

fn lines(pipe: Option<impl Read>) -> impl Iterator<Item = String> {
    BufReader::new(pipe.unwrap()).lines().map(Result::unwrap)
}

fn sorted(text: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines
}

fn finish(child: Child) -> Finished {
    Finished::from(child.wait_with_output().unwrap())
}

fn terminate(mut child: Child) {
    signal(&child, "TERM");
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn tail_returns_the_newest_records_that_match() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "a", "b", "-n", "2"]);
    // The value grows with the timestamp, and the partitions take turns.
    let (mut client, start) = (fixture.broker.client(), now_ms() - 60_000);
    for turn in 0..12 {
        let values: Vec<String> = (turn * 50..turn * 50 + 50).map(|value| value.to_string()).collect();
        let batch = RawBatch::of(&values.iter().map(String::as_str).collect::<Vec<_>>(), start + turn * 1000);
        client.produce(if turn % 4 < 2 { "a" } else { "b" }, i32::from(turn % 2 == 1), batch);
    }
    let tail =
        |args: &[&str]| fixture.stdout_of(&[&["consume", "a", "b", "-f", "%v ", "--tail"], args].concat());
    assert_eq!(tail(&["3"]), "597 598 599 ");
    assert_eq!(tail(&["3", "--filter", "value < 52"]), "49 50 51 ");
    assert_eq!(tail(&["3", "--filter", "value == 7 or value == 333"]), "7 333 ");
    assert_eq!(tail(&["3", "--filter", "partition == 0 and offset < 2"]), "1 100 101 ");
    assert_eq!(tail(&["3", "-n", "2"]), "597 598 ");
    assert_eq!(tail(&["0"]), "");

    let follow = ["consume", "a", "--tail", "2", "--filter", "value < 100", "--follow", "-n", "3"];
    let mut follower = fixture.tool(&follow).spawn();
    let mut read = lines(follower.stdout.take());
    assert_eq!(read.by_ref().take(2).collect::<Vec<_>>(), ["98", "99"]);
    client.produce("a", 1, RawBatch::of(&["1000", "-1"], start));
    assert_eq!(read.collect::<Vec<_>>(), ["-1"]);
    assert!(follower.wait().unwrap().success());
}

#[test]
fn tail_counts_records_and_not_offsets() {
    let fixture = Fixture::new(&["log.cleaner.backoff.ms=50"]);
    fixture.stdout_of(&["topic", "create", "txn"]);
    for value in ["1", "2"] {
        fixture.stdout_of(&["produce", "txn", "--txn", "loader", "--value", value]);
    }
    let mut aborted = fixture.tool(&["produce", "txn", "--txn", "loader"]).spawn_with_input();
    std::io::Write::write_all(aborted.stdin.as_mut().unwrap(), "aborted\n".repeat(40).as_bytes()).unwrap();
    wait::until("the records are written", || {
        fixture.stdout_of(&["consume", "txn", "--uncommitted"]).lines().count() == 42
    });
    // A new producer with the same id aborts the transaction.
    fixture.stdout_of(&["produce", "txn", "--txn", "loader", "--value", "3"]);
    drop(aborted.wait());
    let tail = || fixture.stdout_of(&["consume", "txn", "--tail", "3", "--committed"]);
    wait::until("the last transaction is visible", || tail().ends_with("3\n"));
    assert_eq!(tail(), "1\n2\n3\n");

    let settings = ["cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0"];
    let settings = settings.iter().flat_map(|setting| ["--set", setting]);
    fixture.tool(&["topic", "create", "compacted"]).args(settings).succeeds();
    let produce = |text: String| fixture.tool(&["produce", "compacted", "-K", ":"]).stdin(text).succeeds();
    produce(format!("first:kept\n{}", "same:old\n".repeat(500)));
    let mut all = String::new();
    wait::until("the topic is compacted", || {
        all = fixture.stdout_of(&["consume", "compacted"]);
        all.lines().count() < 400 || {
            produce("same:new\n".to_owned());
            false
        }
    });
    assert!(fixture.stdout_of(&["consume", "compacted", "--tail", "400"]).starts_with("kept\n"), "{all}");
}

#[test]
fn patterns_select_topics_and_follow_new_ones() {
    let fixture = Fixture::new(&[]);
    for topic in ["orders-eu", "old-orders-eu"] {
        fixture.fill(topic, "1", &format!("k:{topic}\n"));
    }
    assert_eq!(fixture.stdout_of(&["consume", "orders-*"]), "orders-eu\n");
    assert_eq!(fixture.stdout_of(&["consume", "^old"]), "old-orders-eu\n");
    assert_eq!(sorted(&fixture.stdout_of(&["consume", "-r", "s-(?:eu|us)"])), ["old-orders-eu", "orders-eu"]);
    assert!(fixture.fails(&["consume", "none-*"], 1).stderr.contains("no topic matches none-*"));
    fixture.fails(&["consume", "--regex", "("], 2);

    let follow = ["consume", "orders-*", "--follow", "--from", "start"];
    let mut followers = [&[][..], &["--group", "g"]].map(|more| fixture.tool(&follow).args(more).spawn());
    let mut outputs = followers.each_mut().map(|follower| lines(follower.stdout.take()));
    let mut expect =
        |line: &str| outputs.iter_mut().for_each(|output| assert_eq!(output.next().unwrap(), line));
    expect("orders-eu");
    let mut client = fixture.broker.client();
    // The offsets of the first topic must not be used in the second.
    for value in ["new topic", "recreated topic"] {
        client.create_topic(topic("orders-us", 1, 1));
        client.produce("orders-us", 0, RawBatch::of(&[value], now_ms()));
        expect(value);
        client.delete_topic("orders-us");
    }
    fixture.stdout_of(&["topic", "add-partitions", "orders-eu", "--to", "2", "--yes"]);
    client.produce("orders-eu", 1, RawBatch::of(&["new partition"], now_ms()));
    expect("new partition");
    followers.into_iter().for_each(terminate);
    // SIGTERM has committed. Patterns do not match the internal topic that has the offsets.
    assert_eq!(fixture.stdout_of(&["consume", "orders-*", "--group", "g"]), "");
    assert_eq!(fixture.stdout_of(&["consume", "*"]).lines().count(), 3);
}

#[test]
fn group_with_an_offset_beyond_the_end_is_an_error() {
    let fixture = Fixture::new(&["offsets.topic.num.partitions=1"]);
    fixture.fill("t", "1", "k:v\n");
    fixture.broker.client().commit_offset("g", "t", 0, 50);
    let failed = fixture.fails(&["consume", "t", "--group", "g"], 1);
    assert!(failed.stderr.contains("beyond the end of the log"), "{failed}");
}

#[test]
fn group_member_waits_for_a_broker_that_is_restarting() {
    let mut fixture = Fixture::new(&["offsets.topic.num.partitions=1"]);
    fixture.fill("t", "1", "k:v\n");
    fixture.broker.kill();
    let stand_in = TcpListener::bind(fixture.broker.address()).unwrap();
    let member = fixture.tool(&["consume", "t", "--group", "g", "--timeout", "10m"]).spawn();
    drop(stand_in.accept().unwrap());
    drop(stand_in);
    let _broker = fixture.broker.kill_and_restart();
    let finished = finish(member);
    assert!(finished.code == Some(0) && finished.stdout == "v\n", "{finished}");
}

#[test]
fn internal_topics_are_decoded() {
    let fixture = Fixture::new(&["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"]);
    fixture.stdout_of(&["topic", "create", "t", "copy"]);
    fixture.stdout_of(&["produce", "t", "--txn", "loader", "--value", "v"]);
    fixture.broker.client().commit_offset("billing", "t", 0, 1);
    let json = |args: &[&str]| -> Value { serde_json::from_str(&fixture.stdout_of(args)).unwrap() };
    let commit =
        json(&["consume", "__consumer_offsets", "--filter", "key.group == 'billing' and value.offset == 1"]);
    assert_eq!((&commit["key"]["type"], &commit["key"]["topic"]), (&"OffsetCommit".into(), &"t".into()));
    let filter = "value.transactionStatusName == 'PrepareCommit'";
    assert_eq!(
        json(&["consume", "__transaction_state", "--filter", filter])["key"]["transactionalId"],
        "loader"
    );

    let exported = fixture.stdout_of(&["consume", "__consumer_offsets", "-o", "json"]);
    assert!(exported.contains(r#""decoded":{"key":{"type":"OffsetCommit""#), "{exported}");
    fixture.tool(&["produce", "copy", "--json"]).stdin(exported).succeeds();
    let hex = |topic| fixture.stdout_of(&["consume", topic, "-f", "%k{hex} %v{hex}"]);
    assert_eq!(hex("copy"), hex("__consumer_offsets"));
    assert!(
        !fixture.stdout_of(&["consume", "__consumer_offsets", "--raw", "-o", "json"]).contains("decoded")
    );
}

/// Returns a broker whose share group `q` starts at the beginning, and archives a record after two deliveries.
pub(super) fn queue() -> Fixture {
    let fixture =
        Fixture::new(&["offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"]);
    fixture.stdout_of(&[
        "config",
        "set",
        "group:q",
        "share.auto.offset.reset=earliest",
        "share.delivery.count.limit=2",
    ]);
    fixture
}

/// The long timeout keeps a slow broker from looking like an empty queue.
pub(super) const TAKE: [&str; 6] = ["consume", "jobs", "--share-group", "q", "--timeout", "10m"];

#[test]
fn share_group_acknowledges_only_what_was_printed() {
    let fixture = queue();
    fixture.stdout_of(&["topic", "create", "jobs"]);
    // The transaction's marker is an offset without a record.
    fixture.tool(&["produce", "jobs", "--txn", "loader"]).stdin("1\n2\n3\n4\n5\n6\n").succeeds();
    let take = |args: &[&str]| fixture.tool(&TAKE).args(args).stdout();
    // If these acquired more than they print, the other records would reach the delivery limit.
    assert_eq!([take(&["-n", "1"]), take(&["-n", "1", "--ack", "reject"])], ["1\n", "2\n"]);
    assert_eq!(take(&["--dry-run"]), "");
    assert_eq!(take(&["-n", "1", "--ack", "release"]), "3\n");
    assert_eq!(take(&["--filter", "value < 5", "--unmatched", "release"]), "3\n4\n");
    assert_eq!(take(&[]), "5\n6\n");
    assert_eq!(take(&[]), "");
    let state = fixture.stdout_of(&["consume", "__share_group_state", "--filter", "key.groupId == 'q'"]);
    assert!(state.contains(r#""type":"ShareSnapshot""#), "{state}");

    for wrong in [&["--filter", "value < 5"][..], &["--follow", "--ack", "release"], &["--from", "start"]] {
        fixture.fails(&[&TAKE, wrong].concat(), 2);
    }
}

#[test]
fn a_group_stops_at_a_record_for_which_the_filter_cannot_be_evaluated() {
    let fixture = queue();
    fixture.stdout_of(&["config", "set", "group:q", "share.delivery.count.limit=10"]);
    fixture.fill("jobs", "1", "k:1\nk:seven\nk:3\n");
    let as_worker = [&TAKE[..], &["--unmatched", "accept"]].concat();
    let as_consumer = ["consume", "jobs", "--group", "g", "--yes"];
    for (args, printed) in
        [(&as_consumer[..], "1\n"), (&as_worker, "1\n"), (&[&as_worker[..], &["--exec", "cat"]].concat(), "")]
    {
        let stopped = fixture.tool(args).args(["--filter", "value > 0"]).run();
        assert!(stopped.code == Some(1) && stopped.stdout == printed, "{stopped}");
    }
    assert_eq!(fixture.tool(&TAKE).stdout(), "seven\n3\n");
    assert_eq!(fixture.tool(&as_consumer).stdout(), "seven\n3\n");
}

#[test]
fn queue_whose_state_is_unavailable_does_not_look_empty() {
    let settings = [
        "offsets.topic.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        // Otherwise the controller adds replicas, and the coordinator fails over.
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
    ];
    let mut cluster = Cluster::start(3, &settings);
    for (name, broker) in [("__consumer_offsets", 1), ("__share_group_state", 3), ("jobs", 1)] {
        cluster.create_topic(assigned_topic(name, &[&[broker]]));
    }
    cluster.client().produce("jobs", 0, RawBatch::of(&["a"], now_ms()));
    cluster.ottla(&["share", "seek", "q", "jobs", "--to", "start", "--yes"]).succeeds();
    cluster.stop(3);
    // The member gets its partition, and its fetches return neither records nor an error.
    let waited = cluster.ottla_via(1, &["consume", "jobs", "--share-group", "q", "--timeout", "5s"]).fails();
    assert!(waited.stdout.is_empty(), "{waited}");
    cluster.restart(3);
    assert_eq!(cluster.ottla_via(1, &TAKE).arg("--yes").stdout(), "a\n");
}

#[test]
fn jobs_that_are_not_due_do_not_make_the_member_wait() {
    let fixture = queue();
    fixture.fill("jobs", "1", "k:later\n");
    fixture.stdout_of(&["config", "set", "group:q", "ottla.share.delivery.delay.ms=3600000"]);
    let finished = fixture.tool(&["consume", "jobs", "--share-group", "q"]).run();
    assert!(finished.code == Some(0) && finished.stderr.contains("left in the queue: 1"), "{finished}");
}

#[test]
fn signal_or_closed_pipe_leaves_unwritten_records_in_the_queue() {
    let fixture = queue();
    fixture.fill("jobs", "1", "k:first\n");
    let members =
        || fixture.json(&["share", "describe", "q"]).0["items"][0]["members"].as_array().unwrap().len();
    let mut member = fixture.tool(&TAKE).arg("--follow").spawn();
    assert_eq!(lines(member.stdout.as_mut()).next().unwrap(), "first");
    assert_eq!(members(), 1);
    // The member notices the closed pipe although it has nothing to write.
    drop(member.stdout.take());
    assert!(member.wait().unwrap().success());
    assert_eq!(members(), 0);

    // The record is larger than a pipe's buffer, so the signal arrives while the write is blocked.
    let large = format!("{}\n", "x".repeat(500_000));
    fixture.tool(&["produce", "jobs"]).stdin(large.clone()).succeeds();
    let mut member = fixture.tool(&TAKE).arg("--follow").spawn();
    member.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    terminate(member);
    assert!(fixture.tool(&TAKE).stdout() == large);
}

#[test]
fn locks_are_renewed_while_the_output_blocks() {
    let fixture = queue();
    fixture.stdout_of(&["config", "set", "group:q", "share.record.lock.duration.ms=15000"]);
    fixture.stdout_of(&["topic", "create", "jobs"]);
    // The record is larger than a pipe's buffer, and its transaction's marker is an offset without a record.
    let large = format!("{}\n", "x".repeat(500_000));
    fixture.tool(&["produce", "jobs", "--txn", "loader"]).stdin(large.clone()).succeeds();
    let member = fixture.tool(&TAKE).spawn();
    wait::until("the lock is renewed", || {
        let metrics = get(fixture.broker.metrics_address().unwrap(), "/metrics").body;
        metrics.lines().any(|line| line.contains(r#"ackType="Renew""#) && !line.ends_with(" 0"))
    });
    let finished = Finished::from(member.wait_with_output().unwrap());
    assert!(finished.code == Some(0) && finished.stdout == large, "{}", finished.stderr);
}

#[test]
fn offline_partition_does_not_hide_the_others() {
    let mut cluster =
        Cluster::start(3, &["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"]);
    let mut client = cluster.client();
    client.create_topic(assigned_topic("t", &[&[1], &[3], &[2]]));
    client.create_topic(assigned_topic("copy", &[&[1], &[1], &[1]]));
    for (partition, value) in [(0, "a"), (1, "b"), (2, "c")] {
        client.produce("t", partition, RawBatch::of(&[value], now_ms()));
    }
    client.await_group_coordinator("g");
    cluster.stop(3);
    // These wait for the broker's return. They warn long before their timeout.
    let mut waiting = [&[][..], &["--tail", "5"]]
        .map(|more| cluster.ottla_via(1, &["consume", "t", "--timeout", "1h"]).args(more).spawn());
    let start = |args: &[&str]| cluster.ottla_via(1, args).args(["--timeout", "12s"]).spawn();
    let mut follower = start(&["consume", "t", "--follow", "--from", "start"]);
    let readers =
        [&[][..], &["--tail", "5"], &["--group", "g"]].map(|more| start(&[&["consume", "t"], more].concat()));
    let sql = start(&["sql", "select _value from t", "-o", "name"]);
    let (copy, trim) =
        (start(&["topic", "copy", "t", "copy"]), start(&["topic", "trim", "t", "--before", "end", "--yes"]));
    let fails = |child| {
        let finished = finish(child);
        assert!(finished.code == Some(1) && finished.stderr.contains("t-1"), "{finished}");
        finished
    };
    readers.into_iter().chain([sql]).for_each(|reader| assert_eq!(sorted(&fails(reader).stdout), ["a", "c"]));
    let copy = fails(copy);
    assert!(copy.stdout.starts_with("incomplete: copied 2 records"), "{copy}");
    assert!(copy.stderr.contains("--resume 1\n"), "{copy}");
    fails(trim);

    let mut read = lines(follower.stdout.take());
    assert_eq!(sorted(&read.by_ref().take(2).collect::<Vec<_>>().join("\n")), ["a", "c"]);
    for child in waiting.iter_mut().chain([&mut follower]) {
        assert!(lines(child.stderr.as_mut()).any(|line| line.starts_with("warning: failed to read t-1")));
    }
    cluster.restart(3);
    for finished in waiting.map(finish) {
        assert!(finished.code == Some(0) && sorted(&finished.stdout) == ["a", "b", "c"], "{finished}");
    }
    assert_eq!(read.next().unwrap(), "b");
    terminate(follower);
    assert!(
        cluster
            .ottla_via(1, &["topic", "copy", "t:0,1", "copy", "--dry-run"])
            .stdout()
            .contains(" 2 records")
    );
    cluster.ottla_via(1, &["topic", "copy", "t", "copy", "--resume", "1"]).succeeds();
    assert_eq!(sorted(&cluster.ottla_via(1, &["consume", "copy"]).stdout()), ["a", "b", "c"]);
}
