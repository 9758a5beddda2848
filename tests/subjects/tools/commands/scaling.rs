//! The commands of `docs/scaling.md`, run without a terminal. The steps share one cluster of three brokers.

use serde_json::{Value, json};
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::tool::{Finished, Tool, signal};
use tests::wait::until;

use super::relay;

const DEFAULT_THROTTLE: i64 = 50 << 20;

fn ottla(cluster: &Cluster, line: &str) -> Tool {
    cluster.ottla_via(1, &[]).args(line.split(' '))
}

/// Returns the first item of a command that must succeed.
fn item(cluster: &Cluster, line: &str) -> Value {
    items(cluster, line)[0].take()
}

fn items(cluster: &Cluster, line: &str) -> Value {
    serde_json::from_str::<Value>(&ottla(cluster, line).args(["-o", "json"]).stdout()).unwrap()["items"]
        .take()
}

fn assert_fails(tool: Tool, code: i32, words: &str) {
    let finished = tool.run();
    assert!(finished.code == Some(code) && finished.stderr.contains(words), "{words}: {finished}");
}

fn await_broker_3(cluster: &Cluster, key: &str, expected: &Value) {
    until(&format!("{key} of broker 3 is {expected}"), || items(cluster, "broker list")[2][key] == *expected);
}

#[test]
fn brokers_enter_maintenance_are_throttled_and_leave() {
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &[]);
    let mut client = cluster.client();
    client.create_topic(assigned_topic("t", &[&[1, 2], &[2, 3], &[3, 1]]));
    client.create_topic(assigned_topic("solo", &[&[3]]));
    ottla(&cluster, "produce t --partition 2 --value kept").succeeds();
    maintenance_moves_leadership_away_and_back(&cluster);

    // A move to a stopped broker never ends, so its throttle can be examined.
    cluster.stop(2);
    moves_carry_their_throttle(&cluster);
    kafkas_throttle_settings_are_used_and_restored(&cluster);
    a_wait_fails_if_its_move_is_cancelled(&cluster);
    a_wait_ignores_other_moves_of_the_topic(&cluster);
    deleting_the_topic_ends_a_throttled_wait_without_an_error(&cluster);
    cluster.restart(2);

    an_impossible_decommission_is_refused(&cluster);
    a_stuck_decommission_is_reported_and_cancelled(&cluster);
    a_decommission_finishes_and_can_be_repeated(&cluster);
    assert_eq!(ottla(&cluster, "consume t").stdout(), "kept\n");
}

fn maintenance_moves_leadership_away_and_back(cluster: &Cluster) {
    await_broker_3(cluster, "leads", &json!(2));
    let preview = item(cluster, "broker maintenance 3 --dry-run");
    assert_eq!((&preview["leaderships"], &preview["kept"]), (&json!(1), &json!(1)));
    assert_eq!(items(cluster, "broker list")[2]["mode"], "normal");
    let mistyped = ottla(cluster, "broker drain 9").run();
    assert!(mistyped.stderr.contains("warning: broker 9 is not in the cluster"), "{mistyped}");
    assert_fails(ottla(cluster, "broker maintenance 9"), 1, "not registered");
    assert_fails(ottla(cluster, "broker maintenance 9 --dry-run"), 1, "not registered");

    assert_fails(ottla(cluster, "broker maintenance 3 --wait 0s"), 1, "broker 3 still leads 1 partition");
    ottla(cluster, "partition move solo --to 1 --yes --wait").succeeds();
    assert_eq!(item(cluster, "broker maintenance 3 --wait 1m")["leads"], 0);
    await_broker_3(cluster, "leads", &json!(0));
    let listed = &items(cluster, "broker list")[2];
    assert_eq!((&listed["state"], &listed["mode"]), (&json!("up"), &json!("maintenance")));
    ottla(cluster, "cluster health --wait 1m").succeeds();
    ottla(cluster, "partition elect").succeeds();

    for _ in 0..2 {
        assert_eq!(item(cluster, "broker maintenance 3 --end --wait 1m")["mode"], "normal");
        assert_eq!(items(cluster, "broker list")[2]["leads"], 1);
    }
}

fn moves_carry_their_throttle(cluster: &Cluster) {
    for (option, expected) in [
        ("", json!(DEFAULT_THROTTLE)),
        (" --throttle 1MB/s", json!(1_000_000)),
        (" --throttle none", Value::Null),
    ] {
        ottla(cluster, &format!("partition move solo --to 2 --yes{option}")).succeeds();
        let moving = &item(cluster, "cluster balance")["moves"][0];
        assert_eq!((&moving["reason"], &moving["throttle_bytes_per_second"]), (&json!("manual"), &expected));
    }
    assert_fails(ottla(cluster, "partition move solo --to 2 --yes --throttle 0"), 2, "above 0");
    ottla(cluster, "partition move solo --cancel --yes").succeeds();
    assert_eq!(item(cluster, "cluster balance")["move_count"], 0);
}

/// Returns an address at which broker 1 does not announce the private API, like Apache Kafka.
fn like_apache_kafka(cluster: &Cluster) -> String {
    let rename_tag = |request: &mut [u8]| {
        // ApiVersions, with the empty tagged fields from 20002 to 20011, which ask for the feature level.
        for start in 0..request.len() {
            if request.starts_with(&[0, 18])
                && let [0xa2..=0xab, 0x9c, tag @ 0x01, 0, ..] = &mut request[start..]
            {
                *tag = 0x7f;
            }
        }
    };
    relay::start(cluster.address(1), rename_tag).to_string()
}

fn kafkas_throttle_settings_are_used_and_restored(cluster: &Cluster) {
    let address = like_apache_kafka(cluster);
    let on_kafka = |line: &str| Tool::ottla(&address, &[]).args(line.split(' '));
    assert_fails(on_kafka("broker decommission 3 --yes"), 1, "ottla broker drain");
    assert_fails(on_kafka("partition move solo --to 2 --yes --throttle 1000"), 2, "needs --wait");
    assert!(on_kafka("broker list -o json").stdout().contains(r#""mode":null"#));

    let await_throttles = |expected: &[&str]| {
        until(&format!("the throttles are {expected:?}"), || {
            let all = ["broker:1", "topic:solo"].map(|name| items(cluster, &format!("config get {name}")));
            let all = all.iter().flat_map(|items| items.as_array().unwrap());
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let all = all.map(|item| format!("{}={}", text(&item["key"]), text(&item["value"])));
            let mut set: Vec<String> = all.filter(|setting| setting.contains(".throttled.")).collect();
            set.sort();
            set == expected
        });
    };
    let operators = "follower.replication.throttled.replicas=7:7";
    ottla(cluster, &format!("config set topic:solo {operators}")).succeeds();
    await_throttles(&[operators]);
    // The second time, the broker has a rate of its own.
    for rate in ["leader.replication.throttled.rate=1000", "leader.replication.throttled.rate=777"] {
        let is_own = rate.ends_with("777");
        let before = if is_own { vec![operators, rate] } else { vec![operators] };
        if is_own {
            ottla(cluster, &format!("config set broker:1 {rate}")).succeeds();
            await_throttles(&before);
        }
        let mover = on_kafka("partition move solo --to 2 --yes --throttle 1000 --wait").spawn();
        await_throttles(&[&format!("{operators},0:2"), rate, "leader.replication.throttled.replicas=0:1"]);
        until("the move has started", || item(cluster, "cluster balance")["move_count"] == 1);
        signal(&mover, "HUP");
        let finished = Finished::from(mover.wait_with_output().unwrap());
        assert!(finished.stderr.contains("continue without the throttle"), "{finished}");
        assert_eq!(finished.stderr.contains("stays in effect"), is_own, "{finished}");
        await_throttles(&before);
        ottla(cluster, "partition move solo --cancel --yes").succeeds();
    }
}

fn a_wait_fails_if_its_move_is_cancelled(cluster: &Cluster) {
    let mover = ottla(cluster, "partition move solo --to 2 --yes --wait").spawn();
    until("the move has started", || item(cluster, "cluster balance")["move_count"] == 1);
    ottla(cluster, "partition move solo --cancel --yes").succeeds();
    let finished = Finished::from(mover.wait_with_output().unwrap());
    assert!(finished.code == Some(1) && finished.stderr.contains("was cancelled"), "{finished}");
}

fn a_wait_ignores_other_moves_of_the_topic(cluster: &Cluster) {
    cluster.client().create_topic(assigned_topic("pair", &[&[1], &[3]]));
    until("broker 1 knows the topic", || ottla(cluster, "partition list pair").run().code == Some(0));
    ottla(cluster, "partition move pair:0 --to 2 --yes").succeeds();
    ottla(cluster, "partition move pair:1 --to 1 --yes --wait").succeeds();
    assert_eq!(item(cluster, "cluster balance")["move_count"], 1);
    ottla(cluster, "partition move pair:0 --cancel --yes").succeeds();
}

fn deleting_the_topic_ends_a_throttled_wait_without_an_error(cluster: &Cluster) {
    let line = "partition move pair:0 --to 2 --yes --throttle 1000 --wait";
    let mover = Tool::ottla(&like_apache_kafka(cluster), &[]).args(line.split(' ')).spawn();
    until("the move has started", || item(cluster, "cluster balance")["move_count"] == 1);
    cluster.client().delete_topic("pair");
    let finished = Finished::from(mover.wait_with_output().unwrap());
    assert!(finished.code == Some(0) && finished.stderr.contains("removed the throttle"), "{finished}");
}

fn an_impossible_decommission_is_refused(cluster: &Cluster) {
    cluster.client().create_topic(assigned_topic("everywhere", &[&[1, 2, 3]]));
    ottla(cluster, "cluster health --wait 1m").succeeds();
    assert_fails(
        ottla(cluster, "broker decommission 3 --dry-run"),
        1,
        "everywhere-0: 2 brokers would remain",
    );
    assert_fails(ottla(cluster, "broker decommission 4 --dry-run"), 1, "static quorum");
    assert_fails(ottla(cluster, "broker decommission 3 9 --yes"), 1, "BROKER_ID_NOT_REGISTERED");
    assert_fails(ottla(cluster, "broker decommission 3 --yes"), 1, "cannot be decommissioned");
    assert_eq!(items(cluster, "broker list")[2]["mode"], "normal");
    cluster.client().delete_topic("everywhere");
}

fn a_stuck_decommission_is_reported_and_cancelled(cluster: &Cluster) {
    // Only broker 2 could take the replica of t-2.
    ottla(cluster, "broker maintenance 2").succeeds();
    assert_fails(ottla(cluster, "broker decommission 3"), 2, "pass --yes");
    ottla(cluster, "broker decommission 3 --dry-run").succeeds();
    assert_eq!(item(cluster, "broker decommission 3 --yes --throttle 5MB")["mode"], "decommissioning");
    assert_eq!(item(cluster, "broker decommission 3")["throttle_bytes_per_second"], 5_000_000);
    until("the health check warns", || {
        let finished = ottla(cluster, "cluster health").run();
        finished.code == Some(0) && finished.stdout.contains("The decommission of broker 3 is stuck")
    });
    assert_fails(ottla(cluster, "broker decommission 3 --wait 0s"), 1, "replicas left");
    await_broker_3(cluster, "replicas", &json!(1));
    let planned = items(cluster, "partition balance --dry-run");
    let is_on_3 = |moved: &Value| moved["to"].as_array().is_some_and(|to| to.contains(&json!(3)));
    let mut placed = planned.as_array().unwrap().iter().filter(|moved| is_on_3(moved));
    assert!(placed.all(|moved| moved["partition"] == "t-2"), "{planned}");

    for expected in [true, false] {
        assert_eq!(item(cluster, "broker decommission 3 --cancel")["cancelled"], expected);
    }
    ottla(cluster, "broker maintenance 2 --end").succeeds();
    let report = item(cluster, "cluster balance --dry-run");
    assert!(report["brokers"] == json!([]) && report["planned_count"].is_number(), "{report}");
}

fn a_decommission_finishes_and_can_be_repeated(cluster: &Cluster) {
    for _ in 0..2 {
        assert_eq!(item(cluster, "broker decommission 3 --yes --wait 100s")["mode"], "decommissioned");
    }
    await_broker_3(cluster, "broker", &Value::Null);
    ottla(cluster, "cluster health --wait 1m").succeeds();
}
