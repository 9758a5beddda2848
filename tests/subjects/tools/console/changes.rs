//! Changes with a preview: the result matches the preview, and so does that of its terminal command.

use std::io::Write as _;
use std::process::Child;

use client::admin::topic_by_id;
use client::partitioning::Partitioner;
use client::{ClientOptions, Cluster};
use model::ErrorCode;
use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::wait;

use super::http::Console;
use super::terminal::run;
use super::{ON, access, start};

/// Creates a topic and writes `records` to its partitions in turn.
pub(super) fn fill(console: &Console, topic: &str, partitions: i32, records: i32) {
    console.post("/topics", &json!({ "name": topic, "partitions": partitions }));
    (0..records).for_each(|number| write(console, topic, number % partitions));
}

fn write(console: &Console, topic: &str, partition: i32) {
    console.post(&format!("/topics/{topic}/messages"), &json!({ "partition": partition, "value": "x" }));
}

/// Starts a producer that writes one record in a transaction, and commits when its input is closed.
pub(super) fn open_transaction(broker: &BrokerProcess, console: &Console, topic: &str, id: &str) -> Child {
    let mut producer = broker.ottla(&["produce", topic, "--partition", "0", "--txn", id]).spawn_with_input();
    writeln!(producer.stdin.as_mut().unwrap(), "uncommitted").unwrap();
    wait::until("the transaction has a record", || {
        let is_open = |open: &Value| open["id"] == id && open["state"] == "Ongoing";
        console.get("/transactions")["transactions"].as_array().unwrap().iter().any(is_open)
            && preview(console, &format!("/transactions/{id}/abort"))["partitions"][0]["held_back"] == 1
    });
    producer
}

fn preview(console: &Console, path: &str) -> Value {
    console.post(&format!("{path}/preview"), &json!({}))
}

#[track_caller]
pub(super) fn assert_refused(console: &Console, path: &str, body: &Value, (status, words): (u16, &str)) {
    let (found, message) = console.refused(path, body);
    assert!(found == status && message.contains(words), "{path}: {found} {message}");
}

/// Returns the start and end offset of each partition.
fn ranges(console: &Console, topic: &str) -> Value {
    let shown = console.get(&format!("/topics/{topic}"));
    shown["partition_list"].as_array().unwrap().iter().map(|row| json!([row["start"], row["end"]])).collect()
}

fn setting(console: &Console, key: &str) -> Value {
    let shown = console.get("/topics/orders/configs");
    shown["configs"].as_array().unwrap().iter().find(|config| config["name"] == key).unwrap()["value"].clone()
}

#[test]
fn settings_are_validated_converted_and_reset() {
    let (broker, console) = start();
    let path = "/topics/orders/configs";
    let preview =
        |settings: Value| console.post("/topics/orders/configs/preview", &json!({ "settings": settings }));
    fill(&console, "orders", 1, 0);
    broker.ottla(&["produce", "orders", "--value", "old", "--timestamp", "2d ago"]).succeeds();
    broker.client().commit_offset("billing", "orders", 0, 0);
    let expiring = preview(json!({ "retention.ms": "1d" }))["expiring"].clone();
    assert_eq!(
        (&expiring["records"], &expiring["groups"][0]["unread"]),
        (&json!(1), &json!(1)),
        "{expiring}"
    );

    // The new record keeps the segment.
    write(&console, "orders", 0);
    let shorter = preview(json!({ "retention.ms": "1d" }));
    assert_eq!(
        (&shorter["expiring"]["records"], &shorter["confirm"]),
        (&json!(0), &json!("orders")),
        "{shorter}"
    );
    assert!(
        shorter["losses"][0].as_str().unwrap().contains("keeps 1 record beyond the limit. They go in"),
        "{shorter}"
    );
    let longer = preview(json!({ "retention.ms": "30d" }));
    let row = json!({ "key": "retention.ms", "from": "604800000", "to": "2592000000", "is_reset": false });
    assert_eq!((&longer["changes"], &longer["confirm"]), (&json!([row]), &Value::Null), "{longer}");
    assert_eq!(setting(&console, "retention.ms"), "604800000", "a preview changes nothing");
    let related = preview(json!({ "cleanup.policy": "compact,delete" }));
    assert_eq!(console.post(path, &longer["plan"])["done"], true);
    assert_refused(&console, path, &related["plan"], (409, "retention.ms has changed since the preview"));
    assert_eq!(setting(&console, "retention.ms"), "2592000000");
    assert_refused(&console, path, &shorter["plan"], (409, "retention.ms has changed since the preview"));
    assert!(preview(json!({ "retention.ms": "30d" }))["obstacle"].is_string());

    let both = preview(json!({ "retention.bytes": "1GiB", "retention.ms": null }));
    assert_eq!(both["changes"][1]["to"], "604800000", "{both}");
    run(&both);
    assert_eq!(
        ["retention.bytes", "retention.ms"].map(|key| setting(&console, key)),
        ["1073741824", "604800000"]
    );

    for (key, value, words) in [
        ("retention.ms", "1GiB", "not a duration"),
        ("cleanup.policy", "never", "cleanup.policy"),
        ("retention.mss", "1", "did you mean retention.ms?"),
    ] {
        let form = json!({ "settings": { key: value } });
        assert_refused(&console, "/topics/orders/configs/preview", &form, (400, words));
    }
}

#[test]
fn adding_partitions_names_the_keys_that_move() {
    let (broker, console) = start();
    let path = "/topics/orders/partitions";
    let preview = |count: i32| console.post("/topics/orders/partitions/preview", &json!({ "count": count }));
    fill(&console, "orders", 2, 0);
    // librdkafka's partitioner.
    let lines: String = (0..8).map(|number| format!("customer-{number}:x\n")).collect();
    broker.ottla(&["produce", "orders", "-K", ":", "--partitioner", "crc32"]).stdin(lines).succeeds();
    let (three, four) = (preview(3), preview(4));
    assert_eq!((&three["moved_percent"], &three["sample"]["keys"]), (&json!(66), &json!(8)), "{three}");
    assert_eq!((&three["warnings"], &three["confirm"]), (&json!([]), &json!("orders")), "{three}");
    console.post(path, &three["plan"]);
    let example = &three["sample"]["examples"][0];
    let partition_among = |count| {
        json!(Partitioner::Crc32.partition(example["key"]["text"].as_str().unwrap().as_bytes(), count))
    };
    assert_eq!([&example["from"], &example["to"]], [&partition_among(2), &partition_among(3)], "{three}");
    assert_refused(&console, path, &four["plan"], (409, "3 partitions now"));
    assert_refused(
        &console,
        "/topics/orders/partitions/preview",
        &json!({ "count": 3 }),
        (400, "cannot be removed"),
    );
    run(&preview(5));
    assert_eq!(console.get("/topics/orders")["partitions"], 5);
}

#[test]
fn emptying_spares_later_records_and_a_topic_that_was_created_again() {
    let (broker, console) = start();
    let path = "/topics/orders/empty";
    fill(&console, "orders", 2, 5);
    broker.client().commit_offset("billing", "orders", 0, 1);
    let shown = preview(&console, path);
    assert_eq!((&shown["records"], &shown["groups"][0]["unread"]), (&json!(5), &json!(2)), "{shown}");
    assert!(shown["bytes"].as_i64() > Some(0) && shown["confirm"] == "orders", "{shown}");
    write(&console, "orders", 1);
    assert_eq!(console.post(path, &shown["plan"])["done"], true);
    assert_eq!(ranges(&console, "orders"), json!([[3, 3], [2, 3]]));
    run(&shown);
    assert_eq!(ranges(&console, "orders"), json!([[3, 3], [3, 3]]));
    assert!(preview(&console, path)["plan"].is_null());

    let deletion = preview(&console, "/topics/orders/delete");
    let growth = console.post("/topics/orders/partitions/preview", &json!({ "count": 3 }));
    let compaction = json!({ "settings": { "cleanup.policy": "compact" } });
    let settings = console.post("/topics/orders/configs/preview", &compaction);
    broker.client().delete_topic("orders");
    fill(&console, "orders", 2, 6);
    for (change, old) in
        [("empty", &shown), ("delete", &deletion), ("partitions", &growth), ("configs", &settings)]
    {
        assert_refused(&console, &format!("/topics/orders/{change}"), &old["plan"], (409, "created again"));
    }
    assert_eq!(ranges(&console, "orders"), json!([[0, 3], [0, 3]]));
    let to_the_end = json!({ "topic_id": console.get("/topics/orders")["id"], "before": { "0": -1 } });
    assert_refused(&console, path, &to_the_end, (400, "invalid request"));
    run(&console.post("/topics/orders/configs/preview", &compaction));
    assert!(preview(&console, path)["obstacle"].as_str().unwrap().contains("only compacted"));
}

#[test]
fn a_topic_is_deleted_only_as_previewed_and_can_be_restored() {
    let broker = BrokerProcess::start(&[ON, "log.segment.delete.delay.ms=3600000"]);
    let console = Console::at(broker.console_address().expect("a console"));
    let path = "/topics/orders/delete";
    fill(&console, "orders", 1, 2);
    let shown = preview(&console, path);
    assert_eq!((&shown["records"], &shown["undelete_ms"]), (&json!(2), &json!(3_600_000)), "{shown}");
    write(&console, "orders", 0);
    assert_refused(&console, path, &shown["plan"], (409, "1 record arrived after the preview"));
    let deleted = console.post(path, &preview(&console, path)["plan"]);
    assert!(deleted["undelete_until"].is_i64(), "{deleted}");
    assert_eq!(console.get("/deleted-topics")["deleted_topics"][0]["id"], deleted["id"]);

    let undelete = format!("/deleted-topics/{}/undelete", deleted["id"].as_str().unwrap());
    fill(&console, "orders", 1, 0);
    assert!(preview(&console, &undelete)["obstacle"].as_str().unwrap().contains("Delete it first"));
    run(&preview(&console, path));
    assert_eq!(console.post(&undelete, &preview(&console, &undelete)["plan"])["done"], true);
    wait::until("the records are back", || ranges(&console, "orders") == json!([[0, 3]]));
    assert_refused(&console, &undelete, &json!({}), (404, "no such deleted topic"));
    run(&preview(&console, path));
    run(&preview(&console, &undelete));
    wait::until("the records are back", || ranges(&console, "orders") == json!([[0, 3]]));

    run(&console
        .post("/topics/orders/configs/preview", &json!({ "settings": { "file.delete.delay.ms": "0" } })));
    let shown = console.post("/topics/orders/delete/preview", &json!({ "with_new_records": true }));
    assert!(shown["confirm"] == "orders" && shown["warnings"].to_string().contains("deleted too"), "{shown}");
    write(&console, "orders", 0);
    assert_eq!(
        (&shown["undelete_ms"], &console.post(path, &shown["plan"])["undelete_until"]),
        (&json!(0), &Value::Null)
    );
}

/// The console checks the id first, so only a race gets this far; the commands get here after their prompt.
#[test]
fn the_shared_operations_spare_a_topic_with_another_id() {
    let (broker, console) = start();
    fill(&console, "orders", 1, 0);
    let old = ("orders", console.get("/topics/orders")["id"].as_str().unwrap().parse().unwrap());
    broker.client().delete_topic("orders");
    fill(&console, "orders", 1, 1);
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let cluster = Cluster::new(ClientOptions::new("127.0.0.1", broker.address().port()));
        let trimmed = topic_by_id::delete_records(&cluster, old, &[(0, 1)]).await.remove(0);
        assert_eq!(trimmed.unwrap_err().code(), Some(ErrorCode::InconsistentTopicId));
        let (_, deleted) = topic_by_id::delete(&cluster, &[old]).await.unwrap().remove(0);
        assert_eq!(deleted.unwrap_err().code(), Some(ErrorCode::UnknownTopicId));
    });
    assert_eq!(ranges(&console, "orders"), json!([[0, 1]]));
}

#[test]
fn only_an_unused_group_is_deleted() {
    let (broker, console) = start();
    let path = "/groups/billing/delete";
    fill(&console, "orders", 1, 3);
    let mut client = broker.client();
    client.commit_offset("billing", "orders", 0, 1);
    let shown = preview(&console, path);
    assert_eq!((&shown["lag"], &shown["offsets"][0]["offset"]), (&json!(2), &json!(1)), "{shown}");
    client.commit_offset("billing", "orders", 0, 2);
    assert_refused(&console, path, &shown["plan"], (409, "offsets have changed"));
    console.post(path, &preview(&console, path)["plan"]);
    assert_eq!(console.get("/groups")["groups"], json!([]));
    client.commit_offset("billing", "orders", 0, 2);
    run(&shown);
    assert_refused(&console, "/groups/billing/delete/preview", &json!({}), (404, "no such group"));

    for by_command in [false, true] {
        broker.ottla(&["share", "seek", "jobs", "orders", "--to", "start", "--yes"]).succeeds();
        let shown = preview(&console, "/groups/jobs/delete");
        match by_command {
            true => drop(run(&shown)),
            false => drop(console.post("/groups/jobs/delete", &shown["plan"])),
        }
        assert_eq!(console.get("/share-groups")["share_groups"], json!([]));
    }

    let consumer = broker.ottla(&["consume", "orders", "--group", "billing", "--follow"]).spawn();
    wait::until("the group has a member", || console.get("/groups")["groups"][0]["state"] == "Stable");
    assert!(preview(&console, path)["obstacle"].as_str().unwrap().contains("in use"));
    tests::tool::end(consumer);
}

#[test]
fn aborting_discards_the_previewed_transaction_and_fences_its_producer() {
    let (broker, console) = start();
    let path = "/transactions/load/abort";
    fill(&console, "orders", 1, 1);
    let finish = |mut producer: Child| {
        drop(producer.stdin.take());
        producer.wait().unwrap().success()
    };
    let producer = open_transaction(&broker, &console, "orders", "load");
    let first = preview(&console, path);
    assert_eq!(
        first["partitions"],
        json!([{ "topic": "orders", "partition": 0, "first_offset": 1, "held_back": 1 }])
    );
    assert_eq!(console.post(path, &first["plan"])["done"], true);
    assert!(!finish(producer), "a fenced producer cannot commit");
    assert!(preview(&console, path)["obstacle"].is_string());

    let producer = open_transaction(&broker, &console, "orders", "load");
    assert_refused(&console, path, &first["plan"], (409, "has ended"));
    assert_eq!(console.get("/transactions")["transactions"][0]["state"], "Ongoing");
    run(&preview(&console, path));
    assert!(!finish(producer), "a fenced producer cannot commit");
    let ended = broker.ottla(&["txn", "terminate", "load", "--yes"]).fails();
    assert!(ended.stderr.contains("has no open transaction"), "{ended}");
    write(&console, "orders", 0);
    assert_eq!(broker.ottla(&["consume", "orders", "--committed"]).stdout(), "x\nx\n");
    assert_refused(
        &console,
        "/transactions/other/abort/preview",
        &json!({}),
        (404, "no such transactional id"),
    );
}

#[test]
fn internal_topics_are_protected() {
    let broker = BrokerProcess::start(&[ON, "ottla.audit=topic"]);
    let console = Console::at(broker.console_address().expect("a console"));
    fill(&console, "orders", 1, 0);
    broker.client().commit_offset("billing", "orders", 0, 0);
    for topic in ["__consumer_offsets", "ottla-audit"] {
        let page = format!("/api/topics/{topic}");
        wait::until("the topic exists", || console.ask("GET", &page, &[], "").status == 200);
        let id = console.get(&format!("/topics/{topic}"))["id"].clone();
        for (change, form, plan) in [
            ("delete", json!({}), json!({ "topic_id": id, "ends": {} })),
            ("empty", json!({}), json!({ "topic_id": id, "before": {} })),
            ("partitions", json!({ "count": 99 }), json!({ "topic_id": id, "from": 1, "to": 99 })),
            ("configs", json!({ "settings": {} }), json!({ "topic_id": id, "edits": [] })),
        ] {
            let path = format!("/topics/{topic}/{change}");
            assert_refused(&console, &format!("{path}/preview"), &form, (403, "internal topic"));
            assert_refused(&console, &path, &plan, (403, "internal topic"));
        }
    }
}

#[test]
fn a_refusal_names_the_missing_permission() {
    let (_broker, mut console) = access::start();
    fill(&console, "orders", 1, 1);
    let may = |operation: &str| json!({ "principal": "User:bob", "may": true, "operation": operation, "kind": "topic", "name": "orders" });
    console.post("/acls", &json!([may("describe"), may("describe configs")]));
    let (settings, count, brokers) =
        (json!({ "settings": { "segment.ms": "1h" } }), json!({ "count": 2 }), json!({ "brokers": [1] }));
    let plans = [
        ("configs", &settings, "the AlterConfigs permission on topic orders"),
        ("partitions", &count, "the Alter permission on topic orders"),
        ("empty", &json!({}), "the Delete permission on topic orders"),
        ("delete", &json!({}), "the Delete permission on topic orders"),
    ]
    .map(|(change, form, needed)| {
        let path = format!("/topics/orders/{change}");
        (console.post(&format!("{path}/preview"), form)["plan"].clone(), path, needed)
    });
    console.log_in("bob", "bob-secret");
    for (plan, path, needed) in &plans {
        assert_refused(&console, path, plan, (403, needed));
    }
    assert_refused(&console, "/topics/orders/configs/preview", &settings, (403, "AlterConfigs"));
    assert_eq!(
        preview(&console, "/topics/orders/empty")["obstacle"],
        "You need the Delete permission on topic orders."
    );
    let moving = console.post("/topics/orders/move/preview", &brokers);
    assert_eq!(moving["obstacle"], "You need the Alter permission on the cluster.");
    assert_eq!(ranges(&console, "orders"), json!([[0, 1]]));
}
