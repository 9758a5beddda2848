//! Writing records without schemas.

use std::collections::BTreeSet;

use model::Batches;
use serde_json::{Value, json};
use testkit::requests::{assigned_topic, fetch, topic, with_configs};
use tests::wait;

use super::harness::{JSON, assert_refused, start, start_cluster, stored, v2_type};

#[test]
fn a_plain_body_is_stored_unchanged() {
    let (broker, api) = start(&[]);
    let first = api.post("/records/t?key=a+%26&header=h:1:2&header=h:&partition=0", JSON, "{ \"n\": 1.50 }");
    assert_eq!(first.body, r#"{"partition":0,"offset":0}"#);
    api.post("/records/t?key=%ff", "application/xml; charset=utf-8", "<a/>").ok();
    api.post("/records/t?key=", JSON, "null").ok();
    api.post("/records/t", JSON, "").ok();
    for (query, code, words) in [
        ("partiton=0", 400, "unknown parameter"),
        ("partition=-1", 400, "partition"),
        ("key=a&key=b", 400, "more than once"),
        ("header=h", 400, "NAME:VALUE"),
        ("partition=1", 40402, "no partition 1"),
    ] {
        assert_refused(&api.post(&format!("/records/t?{query}"), JSON, "1"), code, words);
    }
    let expected = [
        json!(["a &", "{ \"n\": 1.50 }", [["h", "1:2"], ["h", ""]]]),
        json!([{ "base64": "/w==" }, "<a/>", []]),
        json!(["", "null", []]),
        json!([null, "", []]),
    ];
    assert_eq!(stored(&broker, "t"), expected);
}

#[test]
fn v2_keeps_text_and_order_and_tells_null_from_empty() {
    let (broker, api) = start(&[]);
    let body = r#"{"records": [
        {"key": "a", "value": {"z": 1.50, "a": [12345678901234567890123]}},
        {"value": "", "headers": [{"key": "h", "value": "eA=="}, {"key": "n", "value": null}]},
        {"key": null, "value": null}]}"#;
    let response = api.post("/topics/t", &v2_type("json"), body);
    let offset = |offset| json!({ "partition": 0, "offset": offset, "error_code": null, "error": null });
    let expected =
        json!({ "offsets": ([0, 1, 2].map(offset)), "key_schema_id": null, "value_schema_id": null });
    assert_eq!(response.ok(), expected);
    assert_eq!(response.header("content-type"), Some("application/vnd.kafka.v2+json"));
    api.v2("t/partitions/0", "binary", &json!({ "records": [{ "key": "", "value": "/wA" }] })).ok();
    let expected = [
        json!(["\"a\"", r#"{"z":1.50,"a":[12345678901234567890123]}"#, []]),
        json!([null, "\"\"", [["h", "x"], ["n", null]]]),
        json!([null, null, []]),
        json!(["", { "base64": "/wA=" }, []]),
    ];
    assert_eq!(stored(&broker, "t"), expected);
}

#[test]
fn a_request_with_an_invalid_record_stores_none_and_names_it() {
    let (broker, api) = start(&[]);
    broker.client().create_topic(topic("t", 1, 1));
    for (record, code, words) in [
        (json!({ "value": "not base64" }), 42203, "record 1: value: not valid base64"),
        (json!({ "key": 1 }), 42203, "record 1: key: expected a string"),
        (json!({ "headers": [{ "key": "h", "value": "!" }] }), 42203, "record 1: header 0"),
        (json!({ "partition": 7 }), 40402, "record 1: topic t has no partition 7"),
        (json!({ "valeu": "" }), 422, "item 1: unknown field `valeu`"),
    ] {
        assert_refused(&api.v2("t", "binary", &json!({ "records": [{ "value": "" }, record] })), code, words);
    }
    assert_refused(&api.v2("t", "json", &json!({ "records": [] })), 422, "empty");
    assert_refused(&api.post("/topics/t", &v2_type("json"), r#"{"records":[{},"#), 400, "not valid JSON");
    assert_refused(&api.post("/topics/t", JSON, r#"{"records":[{}]}"#), 415, "json.v2+json");
    let stream = r#"{"value":{"type":"JSON","data":1}} {"value":{"type":"STRING","data":1}}"#;
    assert_refused(&api.post(&api.v3_path("t"), JSON, stream), 42203, "record 1: value");
    assert_eq!(stored(&broker, "t"), [] as [Value; 0]);
}

#[test]
fn v3_takes_headers_timestamps_and_concatenated_records() {
    let (broker, api) = start(&[]);
    let first = json!({
        "partition_id": 0,
        "headers": [{ "name": "h", "value": "eA==" }],
        "key": { "type": "STRING", "data": "k" },
        "value": { "type": "JSON", "data": { "a": 1 } },
        "timestamp": "2021-03-05T20:14:42+01:00",
    });
    let path = api.v3_path("t");
    let response = api.post(
        &format!("/kafka{path}"),
        JSON,
        &format!(r#"{first}{{"value":{{"type":"BINARY","data":"eQ=="}}}}"#),
    );
    let lines: Vec<Value> = response.body.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let expected = json!({
        "error_code": 200,
        "cluster_id": path.split('/').nth(3),
        "topic_name": "t",
        "partition_id": 0,
        "offset": 0,
        "timestamp": "2021-03-05T19:14:42.000Z",
        "key": { "type": "STRING", "size": 1 },
        "value": { "type": "JSON", "size": 7 },
    });
    assert_eq!((response.status, &lines[0], &lines[1]["offset"]), (200, &expected, &json!(1)));
    assert_eq!(stored(&broker, "t"), [json!(["k", r#"{"a":1}"#, [["h", "x"]]]), json!([null, "y", []])]);
    assert_eq!(api.read("t", "json", "").ok()[0]["timestamp"], 1_614_971_682_000_i64);
    assert_refused(&api.post("/v3/clusters/other/topics/t/records", JSON, "{}"), 404, "no such cluster");
}

#[test]
fn the_entries_of_a_batch_succeed_or_fail_separately() {
    let (broker, api) = start(&[]);
    broker.client().create_topic(with_configs(topic("t", 1, 1), &[("cleanup.policy", "compact")]));
    let key = |text| json!({ "type": "STRING", "data": text });
    let entries = json!({ "entries": [
        { "id": "first", "key": key("a") },
        { "id": "keyless" },
        { "id": "elsewhere", "key": key("b"), "partition_id": 1 },
        { "id": "garbled", "key": { "type": "BINARY", "data": "!" } },
        { "id": "last", "key": key("c") },
    ] });
    let path = api.v3_path("t") + ":batch";
    let response = api.post(&path, JSON, &entries.to_string());
    let listed = |list: &str, field: &str| -> Value {
        response.json()[list].as_array().unwrap().iter().map(|it| json!([it["id"], it[field]])).collect()
    };
    assert_eq!((response.status, listed("successes", "offset")), (207, json!([["first", 0], ["last", 1]])));
    assert_eq!(
        listed("failures", "error_code"),
        json!([["keyless", 422], ["elsewhere", 404], ["garbled", 422]])
    );
    assert_refused(&api.post(&path, JSON, r#"{"entries":[{"id":"a"},{"id":"a"}]}"#), 42208, "id of its own");
}

#[test]
fn a_rejected_record_fails_only_its_own_request() {
    const CALLERS: usize = 12;
    const ROUNDS: usize = 10;
    let (broker, api) = start(&[]);
    let configs = [("cleanup.policy", "compact"), ("max.message.bytes", "1000")];
    broker.client().create_topic(with_configs(topic("t", 1, 1), &configs));
    let call = |caller: usize, round: usize| {
        let keyed =
            |part: usize| json!({ "key": format!("{caller}-{round}-{part}"), "value": "v".repeat(200) });
        let (records, status) = match caller % 3 {
            0 => (json!([keyed(0), keyed(1)]), 200),
            1 => (json!([keyed(0), { "value": "no key" }]), 422),
            _ => (json!([{ "key": "large", "value": "v".repeat(2000) }]), 413),
        };
        let response = api.v2("t", "json", &json!({ "records": records }));
        assert_eq!(response.status, status, "{response:?}");
        let offsets = &response.json()["offsets"];
        assert_eq!(offsets[0]["error_code"], if status == 200 { json!(null) } else { json!(50002) });
        assert!(status != 200 || offsets[0]["offset"].as_i64() < offsets[1]["offset"].as_i64());
    };
    std::thread::scope(|scope| {
        for caller in 0..CALLERS {
            scope.spawn(move || (0..ROUNDS).for_each(|round| call(caller, round)));
        }
    });
    let keys: BTreeSet<String> = stored(&broker, "t").iter().map(|record| record[0].to_string()).collect();
    assert_eq!(
        (keys.len(), api.get("/topics/t/partitions/0/offsets")["end_offset"].clone()),
        (80, json!(80))
    );
    let protocol::Records::Bytes(batches) = broker.client().fetch(&fetch("t", 0, 0, 1 << 20)).records else {
        panic!("no records")
    };
    let producers: BTreeSet<i64> =
        Batches::new(&batches).map(|batch| batch.unwrap().0.producer_id.0).collect();
    assert_eq!(producers.len(), 1, "a rejection costs no producer ID");
}

#[test]
fn topics_are_followed_but_not_created_against_the_setting() {
    let (broker, api) = start(&["auto.create.topics.enable=false"]);
    assert_refused(&api.post("/records/t", JSON, "1"), 40401, "not created automatically");
    assert_refused(&api.post("/records/a%20b", JSON, "1"), 40002, "INVALID_TOPIC");
    for _ in 0..2 {
        broker.client().create_topic(topic("t", 1, 1));
        assert_eq!(api.post("/records/t", JSON, "1").ok()["offset"], 0);
        broker.client().delete_topic("t");
        wait::until("the topic is gone", || api.call("GET", "/topics/t", "").status == 404);
        assert_eq!(api.post("/records/t", JSON, "1").error().0, 40401);
    }
    // The API still has the deleted topic's metadata and sequence numbers.
    broker.client().create_topic(topic("u", 1, 1));
    api.post("/records/u", JSON, "1").ok();
    broker.client().delete_topic("u");
    broker.client().create_topic(topic("u", 2, 1));
    for partition in [0, 1] {
        let stored = api.post(&format!("/records/u?partition={partition}"), JSON, "1").ok();
        assert_eq!(stored, json!({ "partition": partition, "offset": 0 }));
    }
}

#[test]
fn a_throttled_caller_is_told_to_wait_and_stores_nothing() {
    let (broker, api) = start(&[]);
    broker.ottla(&["quota", "set", "--client-id", "ottla-rest", "producer_byte_rate=1000"]).succeeds();
    let mut accepted = 0;
    let refusal = std::iter::repeat_with(|| api.post("/records/t", JSON, &"x".repeat(500_000)))
        .take(50)
        .inspect(|response| accepted += usize::from(response.status == 200))
        .find(|response| response.status != 200)
        .unwrap();
    assert_refused(&refusal, 429, "quota");
    assert!(refusal.header("retry-after").unwrap().parse::<u32>().unwrap() > 0);
    assert_eq!(stored(&broker, "t").len(), accepted);
}

#[test]
#[ignore = "tier 2: slow"]
fn without_its_replicas_a_record_is_not_acknowledged() {
    let (cluster, apis) = start_cluster(3, &[]);
    let api = &apis[0];
    cluster
        .client()
        .create_topic(with_configs(assigned_topic("short", &[&[1, 2]]), &[("min.insync.replicas", "2")]));
    cluster.client().create_topic(assigned_topic("down", &[&[2]]));
    cluster.client().create_topic(assigned_topic("healthy", &[&[3]]));
    let write = |topic: &str| api.v2(topic, "json", &json!({ "records": [{ "value": 1 }] }));
    for topic in ["short", "down", "healthy"] {
        wait::until("the topic is known", || api.call("GET", &format!("/topics/{topic}"), "").status == 200);
        write(topic).ok();
    }
    cluster.signal(2, "STOP");
    let refusals = std::thread::scope(|scope| {
        let writers = ["short", "down"].map(|topic| (topic, scope.spawn(move || write(topic))));
        wait::until("other leaders take records", || write("healthy").status == 200);
        writers.map(|(topic, writer)| (topic, writer.join().unwrap()))
    });
    cluster.signal(2, "CONT");
    for (topic, refusal) in refusals {
        let result = &refusal.json()["offsets"][0];
        let may_be_stored = result["error"].as_str().unwrap().contains("may have been stored");
        assert_eq!(
            (refusal.status, &result["error_code"]),
            (if may_be_stored { 504 } else { 503 }, &json!(50003))
        );
        let next = write(topic).ok()["offsets"][0]["offset"].clone();
        assert!(next == 1 || may_be_stored && next == 2, "{topic}: {next} after {refusal:?}");
    }
}
