//! Partition moves and root causes. These need three brokers, so they share the cluster of the test in `cluster`.

use serde_json::{Value, json};
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::wait;

use super::changes::assert_refused;
use super::http::Console;
use super::terminal::run;

const MOVE: &str = "/topics/moving/move";

fn await_replicas(console: &Console, expected: &Value) {
    wait::until("the partitions are in place", || {
        let shown = console.get("/topics/moving");
        let replicas = shown["partition_list"].as_array().unwrap().iter().map(|row| row["replicas"].clone());
        replicas.collect::<Value>() == *expected && console.get("/moves")["moves"] == json!([])
    });
}

/// Moves the topic `moving` with the console and with its command, and leaves partition 0 on broker 1 and partition 1 on broker 3.
pub(super) fn partitions_move_as_previewed(cluster: &Cluster, console: &Console) {
    let preview = |form: Value| console.post("/topics/moving/move/preview", &form);
    let mut client = cluster.client();
    client.create_topic(assigned_topic("moving", &[&[1], &[1]]));
    client.commit_offset("billing", "moving", 1, 0);
    wait::until("broker 1 knows the topic", || {
        console.ask("GET", "/api/topics/moving", &[], "").status == 200
    });
    console.post("/topics/moving/messages", &json!({ "partition": 0, "value": "x" }));
    let bytes = console.get("/topics/moving")["partition_list"][0]["bytes"].as_i64().unwrap();
    let wider = preview(json!({ "brokers": [2, 3] }));
    assert_eq!((&wider["bytes"], &wider["confirm"]), (&json!(2 * bytes), &Value::Null), "{wider}");
    assert_eq!(wider["throttle"], 50 << 20);
    assert_eq!(console.post(MOVE, &wider["plan"])["done"], true);
    await_replicas(console, &json!([[2, 3], [3, 2]]));
    assert_refused(console, MOVE, &wider["plan"], (409, "have changed since the preview"));

    let narrower = preview(json!({ "brokers": [1, 3], "replicas": 1 }));
    assert!(
        narrower["confirm"] == "moving" && narrower["losses"].to_string().contains("fewer replicas"),
        "{narrower}"
    );
    run(&narrower);
    await_replicas(console, &json!([[1], [3]]));
    let internal = "/topics/__consumer_offsets/move/preview";
    assert_refused(console, internal, &json!({ "brokers": [1] }), (403, "internal topic"));
}

/// Needs broker 3 to be down, so that a move to it never ends.
pub(super) fn a_stuck_move_is_shown_and_cancelled(cluster: &Cluster, console: &Console) {
    let cancel = "/topics/moving/move/cancel";
    assert_refused(console, "/topics/moving/move/preview", &json!({ "brokers": [3] }), (400, "not running"));
    let id = console.get("/topics/moving")["id"].clone();
    let plan = |from: &Value, to: i32| json!({ "topic_id": id, "moves": [{ "partition": 0, "from": from, "to": [to] }] });
    assert_refused(console, MOVE, &plan(&json!([1]), 3), (409, "broker 3 is not running"));
    for by_command in [false, true] {
        cluster.ottla_via(1, &["partition", "move", "moving:0", "--to", "3", "--yes"]).succeeds();
        let page = console.get("/moves");
        let shown = &page["moves"][0];
        assert_eq!(
            (&shown["from"], &shown["to"], &shown["down"]),
            (&json!([1]), &json!([3]), &json!([3])),
            "{page}"
        );
        assert!(shown["copied"] == 0 && shown["bytes"].as_i64() > Some(0), "{page}");
        assert_eq!((&shown["reason"], &shown["throttle"]), (&json!("manual"), &json!(50 << 20)));
        assert!(run(&page).contains("moving-0"));
        let mut replicas = Value::Null;
        wait::until("broker 1 knows the move", || {
            replicas = console.get("/topics/moving")["partition_list"][0]["replicas"].clone();
            replicas != json!([1])
        });
        assert_refused(console, MOVE, &plan(&replicas, 2), (409, "already moving"));
        let mut preview = Value::Null;
        wait::until("the move can be cancelled", || {
            preview = console.post("/topics/moving/move/cancel/preview", &json!({}));
            preview["plan"].is_object()
        });
        match by_command {
            true => drop(run(&preview)),
            false => drop(console.post(cancel, &preview["plan"])),
        }
        await_replicas(console, &json!([[1], [3]]));
        assert_refused(console, cancel, &preview["plan"], (409, "has finished or changed"));
    }
}

pub(super) fn the_overview_blames_broker_3(console: &Console) {
    wait::until("the overview puts the root cause first", || {
        let first = &console.get("/")["problems"][0];
        let consequences = first["consequences"].to_string();
        let expected =
            ["without a leader: moving-1", "fewer replicas in sync", "offline partitions: billing"];
        first["level"] == "bad"
            && first["causes"][0]["what"] == "Broker 3 is down"
            && expected.iter().all(|words| consequences.contains(words))
    });
}
