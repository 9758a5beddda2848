//! What brokers tell the commands about groups and clients, and what that costs them.

use std::io::Write as _;
use std::net::TcpStream;
use std::time::UNIX_EPOCH;

use protocol::messages::offset_commit::OffsetCommitRequestPartition;
use serde_json::{Value, json};
use testkit::RawBatch;
use testkit::requests::{offset_commit, topic};
use tests::subject::KEEPS_OLD_RECORDS;
use tests::tool::end;
use tests::wait::until;

use super::Fixture;
use crate::subjects::operations::metrics::http::get;

const HOUR_MS: i64 = 3_600_000;

fn now_ms() -> i64 {
    i64::try_from(UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap()
}

fn items(fixture: &Fixture, line: &str) -> Vec<Value> {
    let arguments: Vec<&str> = line.split(' ').collect();
    fixture.json(&arguments).0["items"].as_array().unwrap().clone()
}

fn metric(fixture: &Fixture, series: &str) -> f64 {
    let metrics = get(fixture.broker.metrics_address().unwrap(), "/metrics").body;
    let value = metrics.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("no series {series}")).parse().unwrap()
}

fn findings(fixture: &Fixture, check: &str) -> Vec<Value> {
    items(fixture, "doctor").into_iter().filter(|finding| finding["check"] == check).collect()
}

/// Waits until a client has a trouble with `reason`, and returns it.
fn await_trouble(fixture: &Fixture, reason: &str) -> Value {
    let mut found = None;
    until(reason, || {
        let clients = fixture.tool(&["client", "list", "-o", "json"]).run().stdout;
        let clients: Value = serde_json::from_str(&clients).unwrap_or_default();
        let clients = clients["items"].as_array().into_iter().flatten();
        let mut troubles = clients.flat_map(|client| client["troubles"].as_array().unwrap());
        found = troubles.find(|trouble| trouble["reason"] == reason).cloned();
        found.is_some()
    });
    found.unwrap()
}

#[test]
fn more_groups_than_fit_into_memory_stay_within_the_share_and_the_worst_is_reported() {
    let (groups, partitions) = (2_500, 20);
    let fixture = Fixture::new(&["ottla.memory.budget.bytes=33554432", "offsets.topic.num.partitions=1"]);
    let mut client = fixture.broker.client();
    client.create_topic(topic("orders", partitions, 1));
    for partition in 0..partitions {
        client.produce("orders", partition, RawBatch::of(&["a", "b", "c"], now_ms()));
    }
    client.create_topic(topic("trimmed", 1, 1));
    client.produce("trimmed", 0, RawBatch::of(&["a", "b", "c"], now_ms()));
    client.commit_offset("unlucky", "trimmed", 0, 0);
    let mut connection = fixture.broker.connect();
    for number in 0..groups {
        let mut request = offset_commit(&format!("group-{number}"), "orders", 0, 1);
        let first = request.topics[0].partitions[0].clone();
        let at = |partition_index| OffsetCommitRequestPartition { partition_index, ..first.clone() };
        request.topics[0].partitions = (0..partitions).map(at).collect();
        connection.answer(&request, 8);
    }
    fixture.stdout_of(&["topic", "trim", "trimmed", "--before", "2", "--yes"]);

    until("the loss is reported", || {
        let found = findings(&fixture, "KafkaGroupLostRecords");
        found.iter().any(|finding| finding["finding"].as_str().unwrap().contains("unlucky"))
    });
    assert_eq!(findings(&fixture, "KafkaCheckSkipped"), Vec::<Value>::new());
    let lags = items(&fixture, "group lag");
    assert_eq!(lags.iter().filter(|row| row["lag"] == 40 && row["progress"].is_string()).count(), groups);
    let used = metric(&fixture, "ottla_memory_used_bytes{kind=\"diagnosis\"}");
    let share = metric(&fixture, "ottla_memory_share_bytes{kind=\"diagnosis\"}");
    assert!(used > 0.0 && used <= share, "{used} of {share}");
}

#[test]
fn the_age_of_a_record_within_a_batch_is_found_without_a_fetch() {
    let fixture = Fixture::new(&[KEEPS_OLD_RECORDS]);
    let mut client = fixture.broker.client();
    client.create_topic(topic("orders", 1, 1));
    let mut batch = RawBatch::of(&["a", "b", "c"], now_ms() - 100 * HOUR_MS);
    batch.records[1].timestamp_delta = 50 * HOUR_MS;
    batch.records[2].timestamp_delta = 90 * HOUR_MS;
    client.produce("orders", 0, batch);
    for (group, offset) in [("first", 0), ("second", 1), ("third", 2)] {
        client.commit_offset(group, "orders", 0, offset);
    }
    let hours = |row: &Value| row["behind_seconds"].as_i64().unwrap() / 3_600;
    let rows = items(&fixture, "group lag first second third");
    assert_eq!(rows.iter().map(hours).collect::<Vec<_>>(), [100, 50, 10], "{rows:?}");
    fixture.json(&["doctor"]);
    assert_eq!(metric(&fixture, "kafka_server_brokertopicmetrics_bytesout_total"), 0.0);
}

#[test]
fn the_timeline_has_joins_departures_rebalances_and_jumps() {
    let started_ms = now_ms();
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\nb:2\nc:3\n");
    let timeline = || items(&fixture, "group describe billing")[0]["timeline"].as_array().unwrap().clone();
    let await_event = |event: Value| {
        let fields = event.as_object().unwrap();
        until(&event.to_string(), || {
            timeline().iter().any(|it| fields.iter().all(|(key, value)| it[key] == *value))
        });
    };
    let mut client = fixture.broker.client();
    client.commit_offset("billing", "orders", 0, 3);
    client.commit_offset("billing", "orders", 0, 2);
    await_event(json!({ "event": "jumped", "direction": "backwards", "from": 3, "to": 2 }));

    let member =
        fixture.tool(&["consume", "orders", "--group", "billing", "--follow", "-X", "client.id=worker"]);
    let member = member.spawn();
    await_event(json!({ "event": "joined", "client_id": "worker", "address": "127.0.0.1" }));
    await_event(json!({ "event": "rebalanced", "members": 1 }));
    end(member);
    await_event(json!({ "event": "left", "client_id": "worker", "is_failure": false }));

    client.commit_offset("billing", "orders", 0, 99);
    await_event(json!({ "event": "jumped", "direction": "reset_forwards", "to": 99 }));
    await_event(json!({ "event": "jumped", "direction": "past_end", "from": 3, "to": 99 }));
    let group = &items(&fixture, "group describe billing")[0];
    let since_ms = group["timeline_since_ms"].as_i64().unwrap();
    assert!((started_ms..=timeline()[0]["time_ms"].as_i64().unwrap()).contains(&since_ms), "{group}");
    let text = fixture.stdout_of(&["group", "describe", "billing"]);
    assert!(text.contains("Client worker (127.0.0.1) joined"), "{text}");
}

#[test]
fn a_muted_group_has_no_warning_and_stays_muted_after_a_restart() {
    let mut fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\nb:2\nc:3\n");
    fixture.broker.client().commit_offset("billing", "orders", 0, 0);
    fixture.stdout_of(&["topic", "trim", "orders", "--before", "2", "--yes"]);
    let await_attention = |fixture: &Fixture, is_needed: bool| {
        until("the setting has its effect", || {
            let found = findings(fixture, "KafkaGroupLostRecords");
            let row = &items(fixture, "group describe billing")[0]["offsets"][0];
            let is_warned = found.iter().any(|finding| finding["severity"] != "note");
            row["progress"] == "lost" && row["needs_attention"] == is_needed && is_warned == is_needed
        });
        let series = "ottla_group_needs_attention{consumergroup=\"billing\",topic=\"orders\"}";
        assert_eq!(metric(fixture, series), f64::from(u8::from(is_needed)));
    };
    fixture.stdout_of(&["config", "set", "group:billing", "ottla.group.expected.delay.ms=60000"]);
    await_attention(&fixture, true);
    fixture.stdout_of(&["config", "set", "group:billing", "ottla.group.expected.delay.ms=-1"]);
    await_attention(&fixture, false);
    fixture.broker = fixture.broker.stop_and_restart();
    fixture.broker.client().await_group_coordinator("billing");
    await_attention(&fixture, false);
}

#[test]
fn an_error_of_the_controller_is_reported_with_client_request_and_message() {
    let fixture = Fixture::new(&[]);
    for _ in 0..6 {
        fixture.fails(&["topic", "create", "state", "-r", "3", "-X", "client.id=creator"], 1);
    }
    let trouble = await_trouble(&fixture, "request_failed");
    assert_eq!(
        json!([trouble["request"], trouble["error"], trouble["resource"], trouble["count"]]),
        json!(["CreateTopics", "INVALID_REPLICATION_FACTOR", "state", 6])
    );
    assert!(trouble["detail"].as_str().unwrap().contains("replication factor"), "{trouble}");
}

#[test]
fn an_http_request_is_not_taken_for_a_large_frame() {
    let fixture = Fixture::new(&[]);
    let mut connection = TcpStream::connect(fixture.broker.address()).unwrap();
    connection.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    let trouble = await_trouble(&fixture, "disconnected");
    assert!(trouble["detail"].as_str().unwrap().contains("HTTP"), "{trouble}");
}

#[test]
fn a_disconnection_for_a_limit_names_its_setting() {
    let fixture = Fixture::new(&["socket.request.max.bytes=100000", "max.connections.per.ip=8"]);
    let mut connection = TcpStream::connect(fixture.broker.address()).unwrap();
    connection.write_all(&200_000_u32.to_be_bytes()).unwrap();
    let trouble = await_trouble(&fixture, "disconnected");
    assert!(trouble["detail"].as_str().unwrap().contains("socket.request.max.bytes"), "{trouble}");

    let connections = [(); 12].map(|()| TcpStream::connect(fixture.broker.address()).unwrap());
    until("a connection is refused", || {
        metric(&fixture, "ottla_client_troubles_total{reason=\"connection_refused\"}") > 0.0
    });
    drop(connections);
    let trouble = await_trouble(&fixture, "connection_refused");
    assert!(trouble["detail"].as_str().unwrap().contains("max.connections.per.ip"), "{trouble}");
}
