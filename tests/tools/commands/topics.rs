//! `ottla topic`, `partition`, `broker`, `cluster`.

use super::Setting;

#[test]
fn a_topic_is_made_described_enlarged_and_deleted() {
    let setting = Setting::new(&[]);
    let made =
        setting.says(&["topic", "create", "orders", "--partitions", "3", "--set", "retention.ms=86400000"]);
    assert_eq!(made, "created orders: 3 partitions on 1 broker\n");
    setting.fails(&["topic", "create", "orders"], 1);
    assert_eq!(setting.says(&["topic", "create", "orders", "--if-not-exists"]), "orders exists\n");
    let (answer, _) = setting.json(&["topic", "describe", "orders"]);
    assert_eq!(answer["items"][0]["configs"]["retention.ms"], "86400000", "{answer}");
    assert_eq!(answer["items"][0]["partitions"][2]["leader"], 1, "{answer}");
    setting.says(&["topic", "add-partitions", "orders", "--to", "5"]);
    assert_eq!(setting.says(&["partition", "list", "orders", "-o", "name"]).lines().count(), 5);
    assert_eq!(setting.says(&["topic", "delete", "orders", "--yes"]), "deleted orders\n");
    assert_eq!(setting.says(&["topic", "list"]), "");
}

#[test]
fn the_state_of_a_cluster_has_exit_codes() {
    let setting = Setting::new(&[]);
    assert_eq!(setting.says(&["cluster", "health", "--wait", "10s"]), "healthy: 1 broker\n");
    assert!(setting.says(&["cluster", "info"]).contains("broker 1 at 127.0.0.1:"));
    assert!(setting.says(&["cluster", "quorum"]).contains("leader"));
    assert!(setting.says(&["cluster", "features"]).contains("metadata.version"));
    let (disks, _) = setting.json(&["broker", "disks"]);
    assert_eq!(disks["items"][0]["state"], "online", "{disks}");
}

#[test]
fn records_are_copied_to_another_cluster_with_keys_headers_and_times() {
    let (here, there) = (Setting::new(&[]), Setting::new(&[]));
    here.fill("orders", "3", "a:{\"n\": 1}\nb:{\"n\": 2}\nc:{\"n\": 3}\n");
    let record =
        ["produce", "orders", "-k", "d", "--value", "{\"n\": 4}", "-H", "h=x", "--timestamp", "@1234"];
    here.says(&record);
    let copied = here.says(&[
        "topic",
        "copy",
        "orders",
        "copy",
        "--to-brokers",
        &there.address(),
        "--filter",
        "value.n > 1",
        "-q",
    ]);
    assert_eq!(copied, "");
    let mut read: Vec<String> =
        there.says(&["consume", "copy", "-f", "%k %v %h\\n"]).lines().map(str::to_owned).collect();
    read.sort();
    assert_eq!(read, ["b {\"n\": 2} ", "c {\"n\": 3} ", "d {\"n\": 4} h=x"]);
    assert_eq!(there.says(&["consume", "copy", "--filter", "key == 'd'", "-f", "%T\\n"]), "1234\n");
    assert_eq!(there.says(&["partition", "list", "copy", "-o", "name"]).lines().count(), 3);
}

#[test]
fn old_records_are_trimmed() {
    let setting = Setting::new(&[]);
    setting.fill("log", "1", "k:1\nk:2\nk:3\n");
    assert_eq!(
        setting.says(&["topic", "trim", "log:0", "--before", "2", "--dry-run"]),
        "log-0 would start at 2\n"
    );
    assert_eq!(setting.says(&["topic", "trim", "log", "--before", "2", "--yes"]), "log-0 starts at 2\n");
    assert_eq!(setting.says(&["consume", "log"]), "3\n");
    setting.fails(&["topic", "trim", "log:7", "--before", "2", "--yes"], 2);
}
