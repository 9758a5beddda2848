//! Restoring a topic that was deleted by mistake.

use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait::until;

use super::Setting;

const READ: [&str; 4] = ["consume", "orders", "-o", "json"];

#[test]
fn a_deleted_topic_comes_back_whole_also_after_a_restart() {
    let mut setting = Setting::new(&[]);
    setting.fill("orders", "3", "a:1\nb:2\nc:3\nd:4\n");
    setting.says(&["config", "set", "topic:orders", "retention.ms=123456789"]);
    setting.says(&["consume", "orders", "-g", "readers", "-n", "3"]);
    let read = |setting: &Setting| {
        let mut lines: Vec<String> = setting.says(&READ).lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    let lag = |setting: &Setting| setting.json(&["group", "lag", "readers"]).0["items"][0]["lag"].clone();
    let (records, lag_before) = (read(&setting), lag(&setting));
    assert_eq!(lag_before, 1);
    let id = setting.json(&["topic", "list"]).0["items"][0]["id"].clone();
    assert_eq!(records.len(), 4);
    setting.says(&["topic", "create", "unused", "-n", "2"]);

    setting.says(&["topic", "delete", "orders", "unused", "--yes"]);
    assert!(setting.says(&["topic", "list", "-o", "name"]).is_empty());
    setting.broker = setting.broker.stop_and_restart();
    let (listed, _) = setting.json(&["topic", "undelete", "--list"]);
    assert_eq!(
        (&listed["items"][0]["topic"], &listed["items"][0]["id"]),
        (&"orders".into(), &id),
        "{listed}"
    );
    assert_eq!(setting.says(&["topic", "undelete", "orders"]), "restored topic orders\n");
    assert_eq!(read(&setting), records);
    assert_eq!(lag(&setting), lag_before);
    assert_eq!(setting.json(&["topic", "list"]).0["items"][0]["id"], id);
    assert!(setting.says(&["config", "get", "topic:orders"]).contains("123456789"));
    setting.tool(&["produce", "orders", "-K", ":"]).stdin("e:5\n").succeeds();
    assert_eq!(read(&setting).len(), 5);
    assert_eq!(setting.says(&["topic", "undelete", "unused"]), "restored topic unused\n");
    let refused = setting.fails(&["topic", "undelete", "orders"], 1);
    assert!(refused.stderr.contains("no deleted topic orders can be restored"), "{refused}");
}

#[test]
fn what_cannot_come_back_is_refused_with_the_reason() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "short", "--set", "file.delete.delay.ms=1"]);
    setting.says(&["topic", "delete", "short", "--yes"]);
    let is_gone = |name: &str| !setting.says(&["topic", "undelete", "--list"]).contains(name);
    until("it is forgotten", || is_gone("short"));
    setting.fails(&["topic", "undelete", "short"], 1);

    for _ in 0..2 {
        setting.says(&["topic", "create", "twice"]);
        setting.says(&["topic", "delete", "twice", "--yes"]);
    }
    let which = setting.fails(&["topic", "undelete", "twice"], 2);
    assert!(which.stderr.contains("deleted 2 times"), "{which}");
    setting.says(&["topic", "create", "twice"]);
    let id = setting.json(&["topic", "undelete", "--list"]).0["items"][0]["id"].as_str().unwrap().to_owned();
    let taken = setting.fails(&["topic", "undelete", &id], 1);
    assert!(taken.stderr.contains("Topic 'twice' already exists."), "{taken}");
}

#[test]
fn in_a_cluster_every_replica_finds_its_files_under_another_controller_too() {
    let mut cluster = Cluster::start(3, &["default.replication.factor=3"]);
    let says = |cluster: &Cluster, args: &[&str], input: &str| {
        Tool::ottla(&cluster.bootstrap(), args).stdin(input).stdout()
    };
    for (topic, partitions, replicas) in [("orders", "9", "3"), ("single", "3", "1")] {
        says(&cluster, &["topic", "create", topic, "-n", partitions, "-r", replicas], "");
        says(&cluster, &["produce", topic, "-K", ":"], "a:1\nb:2\nc:3\nd:4\ne:5\nf:6\n");
    }
    says(&cluster, &["topic", "delete", "orders", "--yes"], "");
    let active = cluster.active_controller();
    cluster.stop(active);
    // The stopped broker still has its replica in the log directory, untouched by the deletion.
    says(&cluster, &["topic", "delete", "single", "--yes"], "");
    cluster.restart(active);
    for topic in ["orders", "single"] {
        assert_eq!(says(&cluster, &["topic", "undelete", topic], ""), format!("restored topic {topic}\n"));
        assert_eq!(says(&cluster, &["consume", topic, "-o", "json"], "").lines().count(), 6);
    }
    until("all replicas are in sync", || {
        let topics = says(&cluster, &["topic", "list", "-o", "json"], "");
        topics.contains("\"under_replicated\":0")
    });
}
