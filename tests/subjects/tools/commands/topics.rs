//! `ottla topic`, `partition`, `broker`, `cluster`.

use super::Fixture;

#[test]
fn topic_is_created_described_expanded_and_deleted() {
    let fixture = Fixture::new(&[]);
    let made = fixture.stdout_of(&[
        "topic",
        "create",
        "orders",
        "--partitions",
        "3",
        "--set",
        "retention.ms=86400000",
    ]);
    assert_eq!(made, "created orders: 3 partitions on 1 broker\n");
    fixture.fails(&["topic", "create", "orders"], 1);
    assert_eq!(fixture.stdout_of(&["topic", "create", "orders", "--if-not-exists"]), "orders exists\n");
    let (answer, _) = fixture.json(&["topic", "describe", "orders"]);
    assert_eq!(answer["items"][0]["configs"]["retention.ms"], "86400000", "{answer}");
    assert_eq!(answer["items"][0]["partitions"][2]["leader"], 1, "{answer}");
    fixture.stdout_of(&["topic", "add-partitions", "orders", "--to", "5"]);
    assert_eq!(fixture.stdout_of(&["partition", "list", "orders", "-o", "name"]).lines().count(), 5);
    assert_eq!(fixture.stdout_of(&["topic", "delete", "orders", "--yes"]), "deleted orders\n");
    assert_eq!(fixture.stdout_of(&["topic", "list"]), "");
}

#[test]
fn exit_code_reflects_cluster_status() {
    let fixture = Fixture::new(&[]);
    assert_eq!(fixture.stdout_of(&["cluster", "health", "--wait", "10s"]), "healthy: 1 broker\n");
    assert!(fixture.stdout_of(&["cluster", "info"]).contains("broker 1 at 127.0.0.1:"));
    assert!(fixture.stdout_of(&["cluster", "quorum"]).contains("leader"));
    assert!(fixture.stdout_of(&["cluster", "features"]).contains("metadata.version"));
    let (disks, _) = fixture.json(&["broker", "disks"]);
    assert_eq!(disks["items"][0]["state"], "online", "{disks}");
}

#[test]
fn records_are_copied_to_another_cluster_with_keys_headers_and_times() {
    let (target, source) = (Fixture::new(&[]), Fixture::new(&[]));
    target.fill("orders", "3", "a:{\"n\": 1}\nb:{\"n\": 2}\nc:{\"n\": 3}\n");
    let record = [
        "produce",
        "orders",
        "-k",
        "d",
        "--value",
        "{\"n\": 4}",
        "-H",
        "h=x",
        "--timestamp",
        "@1234",
        "--yes",
    ];
    target.stdout_of(&record);
    let copied = target.stdout_of(&[
        "topic",
        "copy",
        "orders",
        "copy",
        "--to-brokers",
        &source.address(),
        "--filter",
        "value.n > 1",
        "-q",
    ]);
    assert_eq!(copied, "");
    let mut read: Vec<String> =
        source.stdout_of(&["consume", "copy", "-f", "%k %v %h\\n"]).lines().map(str::to_owned).collect();
    read.sort();
    assert_eq!(read, ["b {\"n\": 2} ", "c {\"n\": 3} ", "d {\"n\": 4} h=x"]);
    assert_eq!(source.stdout_of(&["consume", "copy", "--filter", "key == 'd'", "-f", "%T\\n"]), "1234\n");
    assert_eq!(source.stdout_of(&["partition", "list", "copy", "-o", "name"]).lines().count(), 3);
}

#[test]
fn old_records_are_trimmed() {
    let fixture = Fixture::new(&[]);
    fixture.fill("log", "1", "k:1\nk:2\nk:3\n");
    assert_eq!(
        fixture.stdout_of(&["topic", "trim", "log:0", "--before", "2", "--dry-run"]),
        "log-0 would start at 2\n"
    );
    assert_eq!(fixture.stdout_of(&["topic", "trim", "log", "--before", "2", "--yes"]), "log-0 starts at 2\n");
    assert_eq!(fixture.stdout_of(&["consume", "log"]), "3\n");
    fixture.fails(&["topic", "trim", "log:7", "--before", "2", "--yes"], 2);
}
