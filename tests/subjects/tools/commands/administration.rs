//! Lag and sizes in descriptions, `ottla feature`, `ottla client-metrics` and `ottla storage dump`.

use serde_json::{Value, json};
use tests::cluster::Cluster;
use tests::tool::{Tool, end};
use tests::wait::until;

use super::Fixture;

fn run(fixture: &Fixture, line: &str) -> String {
    fixture.stdout_of(&line.split(' ').collect::<Vec<_>>())
}

fn refused(fixture: &Fixture, line: &str, code: i32) -> String {
    fixture.fails(&line.split(' ').collect::<Vec<_>>(), code).stderr
}

fn items(fixture: &Fixture, line: &str) -> Value {
    fixture.json(&line.split(' ').collect::<Vec<_>>()).0["items"].take()
}

#[test]
fn topics_show_their_records_and_sizes() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\nb:2\nc:3\n");
    run(&fixture, "topic trim orders --before 1 --yes");
    run(&fixture, "topic create prices --set cleanup.policy=compact");
    let listed = items(&fixture, "topic list");
    assert_eq!((&listed[0]["records"], &listed[1]["records"]), (&json!(2), &json!(0)), "{listed}");
    assert!(
        listed[0]["bytes"].as_u64() > Some(60) && listed[0]["bytes"] == listed[0]["disk_bytes"],
        "{listed}"
    );
    let described = &items(&fixture, "topic describe orders")[0];
    assert_eq!(
        (&described["bytes"], &described["partitions"][0]["records"]),
        (&listed[0]["bytes"], &json!(2))
    );
    assert!(run(&fixture, "topic describe prices").contains("at most 0 records (compacted)"));
    assert!(run(&fixture, "topic list --no-sizes").starts_with("TOPIC   PARTITIONS  REPLICAS\n"));

    let dump = |file: &str| {
        let path = fixture.broker.data_dir().join(file).join("00000000000000000000.log");
        Tool::ottla("", &["storage", "dump", "--records"]).arg(path).run().stdout
    };
    assert!(dump("orders-0").contains(r#"key="c" value="3""#));
    assert!(dump("__cluster_metadata-0").contains(r#"name: "prices""#));
}

#[test]
fn a_group_shows_its_lag_and_the_owner_of_each_partition() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\nb:2\nc:3\n");
    run(&fixture, "topic create empty");
    run(&fixture, "group seek billing --to 1 --topic orders --yes");
    let member = fixture.tool(&["consume", "empty", "--group", "billing", "--follow"]).spawn();
    let mut group = Value::Null;
    until("the member has its partition", || {
        group = items(&fixture, "group describe billing")[0].take();
        group["offsets"][0]["member"].is_string() && group["offsets"][1]["progress"] == "unsubscribed"
    });
    let text = run(&fixture, "group describe billing");
    end(member);
    assert_eq!(
        (&group["lag"], &group["offsets"][0]["member"]),
        (&json!(2), &group["members"][0]["member"]),
        "{group}"
    );
    let unowned = json!({
        "topic": "orders", "partition": 0, "committed": 1, "end": 3, "lag": 2, "member": null, "client": null, "host": null,
        "progress": "unsubscribed", "lost": 0, "needs_attention": false,
    });
    assert_eq!(group["offsets"][1], unowned);
    assert!(text.contains(", lag 2\n") && text.contains("COMMITTED"), "{text}");
}

#[test]
fn time_lag_is_found_in_large_batches_and_behind_deleted_records() {
    let fixture = Fixture::new(&[]);
    run(&fixture, "topic create a b c trimmed");
    // Only the first partition of a fetch gets a batch that exceeds the requested size.
    for (topic, len, time) in [
        ("a", 300_000, "1h ago"),
        ("b", 300_000, "2h ago"),
        ("c", 300_000, "3h ago"),
        ("trimmed", 1, "9h ago"),
        ("trimmed", 1, "4h ago"),
    ] {
        fixture.tool(&["produce", topic, "--timestamp", time]).stdin("x".repeat(len)).succeeds();
    }
    run(&fixture, "group seek billing --to start --topic a --topic b --topic c --topic trimmed --yes");
    run(&fixture, "topic trim trimmed --before 1 --yes");
    until("the loss is seen", || items(&fixture, "group lag billing")[0]["lost"] == 1);
    let partitions = items(&fixture, "group lag billing --partitions");
    let hours =
        partitions.as_array().unwrap().iter().map(|it| it["behind_seconds"].as_u64().unwrap() / 3_600);
    assert_eq!(hours.collect::<Vec<_>>(), [4, 1, 2, 3], "{partitions}");
}

#[test]
fn reports_have_gaps_while_a_broker_is_down() {
    let mut cluster = Cluster::start_with_separate_roles(
        2,
        1,
        &[
            "broker.heartbeat.interval.ms=200",
            "offsets.topic.num.partitions=1",
            "offsets.topic.replication.factor=2",
        ],
    );
    let mut client = cluster.client();
    for (topic, replicas) in [("both", &[1, 2][..]), ("here", &[1]), ("there", &[2])] {
        client.create_topic(testkit::requests::assigned_topic(topic, &[replicas]));
        client.commit_offset("billing", topic, 0, 0);
    }
    cluster.stop(2);
    // A command that waited for a leader would be killed before this timeout.
    let ottla = |args: &[&str]| cluster.ottla_via(1, args).args(["--timeout", "1h"]);
    let json = |args: &[&str]| {
        serde_json::from_str::<Value>(&ottla(args).args(["-o", "json"]).stdout()).unwrap()["items"].take()
    };
    until("broker 2 is fenced", || json(&["broker", "list"])[1]["state"] == "down");
    let topics = json(&["topic", "list"]);
    let known = |at: usize| ["records", "bytes", "disk_bytes"].map(|key| topics[at][key].is_number());
    assert_eq!([0, 1, 2].map(known), [[true, true, false], [true; 3], [false; 3]], "{topics}");
    let warned = ottla(&["topic", "describe", "there"]).run();
    assert!(warned.code == Some(0) && warned.stderr.contains("LEADER_NOT_AVAILABLE"), "{warned}");
    let group = &json(&["group", "describe", "billing"])[0];
    assert_eq!(
        [&group["lag"], &group["offsets"][1]["lag"], &group["offsets"][2]["lag"]],
        [&Value::Null, &json!(0), &Value::Null]
    );

    let doctor = ottla(&["doctor"]).run().stdout;
    let at = |text: &str| doctor.find(text).unwrap_or_else(|| panic!("{text}: {doctor}"));
    assert!(
        at("Broker 2 is down") < at("As a result:") && at("As a result:") < at("without a leader: there-0"),
        "{doctor}"
    );
    assert!(at("As a result:") < at("1 group cannot read the offline partitions: billing"), "{doctor}");
}

#[test]
fn sizes_are_left_out_without_the_permission() {
    let fixture = Fixture::new(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ]);
    fixture.fill("orders", "1", "a:1\n");
    run(&fixture, "acl create --principal User:admin --operation Describe --resource cluster");
    until("the ACL applies", || items(&fixture, "topic list")[0]["bytes"].is_null());
    let listed = fixture.tool(&["topic", "list"]).run();
    assert!(listed.code == Some(0) && listed.stdout.ends_with(" 1     -\n"), "{listed}");
    assert_eq!(listed.stderr, "");
    for quiet in
        [&["topic", "describe", "orders"][..], &["topic", "list", "-q"], &["topic", "list", "-o", "name"]]
    {
        assert_eq!(fixture.tool(quiet).run().stderr, "");
    }
}

#[test]
fn features_are_lowered_and_raised() {
    let fixture = Fixture::new(&[]);
    let await_level = |feature: &str, level: i64| {
        until(feature, || {
            items(&fixture, "feature list")
                .as_array()
                .unwrap()
                .iter()
                .any(|it| it["feature"] == feature && it["level"] == level)
        });
    };
    assert_eq!(run(&fixture, "feature list"), run(&fixture, "cluster features"));
    assert_eq!(
        run(&fixture, "feature downgrade share.version=1 --dry-run"),
        "would lower share.version from 2 to 1\n"
    );
    assert!(refused(&fixture, "feature downgrade share.version=1", 2).contains("--yes"));
    assert_eq!(
        run(&fixture, "feature downgrade share.version=1 --yes"),
        "lowered share.version from 2 to 1\n"
    );
    run(&fixture, "feature disable streams.version --yes");
    await_level("streams.version", 0);
    for (line, message) in [
        ("feature upgrade share.version=0", "use ottla feature downgrade"),
        ("feature downgrade share.version=2", "use ottla feature upgrade"),
        ("feature upgrade share.version=9", "only supports versions 0-2"),
        ("feature disable shar.version", "did you mean share.version?"),
        ("feature downgrade --release 3.9", "might delete metadata"),
        ("feature upgrade --release 3.9", "is a downgrade"),
    ] {
        let stderr = refused(&fixture, line, 1);
        assert!(stderr.contains(message), "{line}: {stderr}");
    }
    assert_eq!(
        run(&fixture, "feature upgrade --release 4.4 --yes"),
        "metadata.version is already at 33\nraised share.version from 1 to 2\nraised streams.version from 0 to 1\n"
    );
    await_level("streams.version", 1);
}

#[test]
fn client_metrics_subscriptions_are_set_changed_and_deleted() {
    let fixture = Fixture::new(&[]);
    let await_list =
        |expected: Value| until("the list changes", || items(&fixture, "client-metrics list") == expected);
    assert!(refused(&fixture, "client-metrics set shop --interval 30s", 2).contains("--metrics"));
    assert!(refused(&fixture, "client-metrics set shop --metrics a --interval 5000", 2).contains("5000ms"));
    assert!(
        refused(&fixture, "client-metrics set shop --metrics a --match colour=red", 1).contains("colour=red")
    );
    run(&fixture, "client-metrics set other --metrics * --dry-run");
    run(&fixture, "client-metrics set shop --metrics a.,b. --metrics c. --match client_id=shop-.*");
    await_list(
        json!([{ "name": "shop", "interval_ms": 300_000, "metrics": ["a.", "b.", "c."], "match": ["client_id=shop-.*"] }]),
    );
    run(&fixture, "client-metrics set shop --interval 30s --match=");
    await_list(
        json!([{ "name": "shop", "interval_ms": 30_000, "metrics": ["a.", "b.", "c."], "match": [] }]),
    );
    assert!(
        refused(&fixture, "client-metrics describe other", 1)
            .contains("no client metrics subscription other")
    );
    assert_eq!(run(&fixture, "client-metrics delete shop --dry-run"), "would delete shop\n");
    assert_eq!(run(&fixture, "client-metrics delete shop --yes"), "deleted shop\n");
    await_list(json!([]));
}
