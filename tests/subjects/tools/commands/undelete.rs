//! Restoring a topic that was deleted by mistake.

use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait::until;

use super::Fixture;

const READ: [&str; 4] = ["consume", "orders", "-o", "json"];

#[test]
fn deleted_topic_is_fully_restored_even_after_a_restart() {
    let mut fixture = Fixture::new(&[]);
    fixture.fill("orders", "3", "a:1\nb:2\nc:3\nd:4\n");
    fixture.stdout_of(&["config", "set", "topic:orders", "retention.ms=123456789"]);
    fixture.stdout_of(&["consume", "orders", "-g", "readers", "-n", "3"]);
    let read = |fixture: &Fixture| {
        let mut lines: Vec<String> = fixture.stdout_of(&READ).lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    let lag = |fixture: &Fixture| fixture.json(&["group", "lag", "readers"]).0["items"][0]["lag"].clone();
    let (records, lag_before) = (read(&fixture), lag(&fixture));
    assert_eq!(lag_before, 1);
    let id = fixture.json(&["topic", "list"]).0["items"][0]["id"].clone();
    assert_eq!(records.len(), 4);
    fixture.stdout_of(&["topic", "create", "unused", "-n", "2"]);

    fixture.stdout_of(&["topic", "delete", "orders", "unused", "--yes"]);
    assert!(fixture.stdout_of(&["topic", "list", "-o", "name"]).is_empty());
    fixture.broker = fixture.broker.stop_and_restart();
    let (listed, _) = fixture.json(&["topic", "undelete", "--list"]);
    assert_eq!(
        (&listed["items"][0]["topic"], &listed["items"][0]["id"]),
        (&"orders".into(), &id),
        "{listed}"
    );
    assert_eq!(fixture.stdout_of(&["topic", "undelete", "orders"]), "restored topic orders\n");
    assert_eq!(read(&fixture), records);
    assert_eq!(lag(&fixture), lag_before);
    assert_eq!(fixture.json(&["topic", "list"]).0["items"][0]["id"], id);
    assert!(fixture.stdout_of(&["config", "get", "topic:orders"]).contains("123456789"));
    fixture.tool(&["produce", "orders", "-K", ":"]).stdin("e:5\n").succeeds();
    assert_eq!(read(&fixture).len(), 5);
    assert_eq!(fixture.stdout_of(&["topic", "undelete", "unused"]), "restored topic unused\n");
    let refused = fixture.fails(&["topic", "undelete", "orders"], 1);
    assert!(refused.stderr.contains("no deleted topic orders can be restored"), "{refused}");
}

#[test]
fn impossible_undelete_is_rejected_with_the_reason() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "short", "--set", "file.delete.delay.ms=1"]);
    fixture.stdout_of(&["topic", "delete", "short", "--yes"]);
    let is_gone = |name: &str| !fixture.stdout_of(&["topic", "undelete", "--list"]).contains(name);
    until("it is forgotten", || is_gone("short"));
    fixture.fails(&["topic", "undelete", "short"], 1);

    for _ in 0..2 {
        fixture.stdout_of(&["topic", "create", "twice"]);
        fixture.stdout_of(&["topic", "delete", "twice", "--yes"]);
    }
    let which = fixture.fails(&["topic", "undelete", "twice"], 2);
    assert!(which.stderr.contains("deleted 2 times"), "{which}");
    fixture.stdout_of(&["topic", "create", "twice"]);
    let id = fixture.json(&["topic", "undelete", "--list"]).0["items"][0]["id"].as_str().unwrap().to_owned();
    let taken = fixture.fails(&["topic", "undelete", &id], 1);
    assert!(taken.stderr.contains("topic twice already exists."), "{taken}");
}

#[test]
fn undelete_restores_every_replica_after_a_controller_change() {
    let mut cluster = Cluster::start(3, &["default.replication.factor=3"]);
    let stdout_of = |cluster: &Cluster, args: &[&str], input: &str| {
        Tool::ottla(&cluster.bootstrap(), args).stdin(input).stdout()
    };
    for (topic, partitions, replicas) in [("orders", "9", "3"), ("single", "3", "1")] {
        stdout_of(&cluster, &["topic", "create", topic, "-n", partitions, "-r", replicas], "");
        stdout_of(&cluster, &["produce", topic, "-K", ":"], "a:1\nb:2\nc:3\nd:4\ne:5\nf:6\n");
    }
    stdout_of(&cluster, &["topic", "delete", "orders", "--yes"], "");
    let active = cluster.active_controller();
    cluster.stop(active);
    // The stopped broker still has its replica in the log directory, untouched by the deletion.
    stdout_of(&cluster, &["topic", "delete", "single", "--yes"], "");
    cluster.restart(active);
    for topic in ["orders", "single"] {
        assert_eq!(
            stdout_of(&cluster, &["topic", "undelete", topic], ""),
            format!("restored topic {topic}\n")
        );
        assert_eq!(stdout_of(&cluster, &["consume", topic, "-o", "json"], "").lines().count(), 6);
    }
    until("all replicas are in sync", || {
        let topics = stdout_of(&cluster, &["topic", "list", "-o", "json"], "");
        topics.contains("\"under_replicated\":0")
    });
}
