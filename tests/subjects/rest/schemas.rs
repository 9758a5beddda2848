//! Writing records with schemas.

use serde_json::{Value, json};
use testkit::requests::{topic, with_configs};
use tests::broker_process::BrokerProcess;

use super::harness::{Api, JSON, assert_refused, memory_bytes, start, stored};

fn order_schema(more_fields: &str) -> String {
    format!(
        r#"{{"type":"record","name":"shop.Order","fields":[{{"name":"paid","type":["null","boolean"]}}{more_fields}]}}"#
    )
}

/// Registers a schema by writing a null value with it, and returns its id.
fn register(api: &Api, topic: &str, part: &str, schema: &str) -> Value {
    api.v2(topic, "avro", &json!({ format!("{part}_schema"): schema, "records": [{}] })).ok()
        [format!("{part}_schema_id")]
    .clone()
}

fn decoded(broker: &BrokerProcess, topic: &str) -> Vec<String> {
    broker.ottla(&["consume", topic, "--from", "start"]).stdout().lines().map(str::to_owned).collect()
}

#[test]
fn v2_registers_inline_schemas_and_uses_their_ids() {
    let (broker, api) = start(&[]);
    let record = json!({ "key": "k", "value": { "paid": { "boolean": true } } });
    let inline = json!({ "key_schema": "\"string\"", "value_schema": order_schema(""), "records": [record] });
    let ids = api.v2("t", "avro", &inline).ok();
    let by_id = |records: Value| json!({ "key_schema_id": ids["key_schema_id"], "value_schema_id": ids["value_schema_id"], "records": records });
    assert_eq!(api.v2("t", "avro", &by_id(json!([record]))).ok()["value_schema_id"], ids["value_schema_id"]);
    for (format, body, code, words) in [
        ("avro", by_id(json!([record, { "value": { "paid": 1 } }])), 42203, "record 1: failed to encode"),
        ("avro", by_id(json!([{ "key": 5 }])), 42203, "key: 5 is not a valid string"),
        ("protobuf", by_id(json!([record])), 42205, "is AVRO"),
        ("json", by_id(json!([record])), 422, "format without one"),
        ("avro", json!({ "records": [record] }), 42201, "key_schema"),
        ("avro", json!({ "records": [{ "value": 1 }] }), 42202, "value_schema"),
        ("avro", json!({ "value_schema": "{", "records": [{}] }), 42205, "value schema"),
        ("avro", json!({ "value_schema": "\"int\"", "records": [{}] }), 42205, "ncompatible"),
        ("avro", json!({ "value_schema_id": 99, "records": [{}] }), 42205, "99"),
        ("avro", json!({ "value_schema_id": ids["key_schema_id"], "records": [{}] }), 42205, "not a version"),
    ] {
        assert_refused(&api.v2("t", format, &body), code, words);
    }
    assert_eq!(decoded(&broker, "t"), [r#"{"paid":true}"#; 2]);
    assert_eq!(api.read("t", "avro", "").ok()[1]["value"], record["value"]);
    assert_eq!(api.read("t", "json", "").ok()[1]["value"], json!({ "paid": true }));
}

#[test]
fn v3_derives_subjects_and_refuses_what_breaks_the_schema() {
    let (broker, api) = start(&[]);
    let write = |mut value: Value| {
        value["data"] = json!({ "paid": null });
        api.v3("t", &json!({ "value": value })).ok()["value"].clone()
    };
    for (strategy, subject) in
        [("TOPIC_NAME", "t-value"), ("RECORD_NAME", "shop.Order"), ("TOPIC_RECORD_NAME", "t-shop.Order")]
    {
        let expected =
            json!({ "type": "AVRO", "subject": subject, "schema_id": 1, "schema_version": 1, "size": 6 });
        assert_eq!(
            write(json!({ "type": "AVRO", "schema": order_schema(""), "subject_name_strategy": strategy })),
            expected
        );
        assert_eq!(write(json!({ "schema_id": 1, "subject_name_strategy": strategy })), expected);
        assert_eq!(write(json!({ "schema_version": 1, "subject": subject })), expected);
    }
    assert_eq!(write(json!({}))["subject"], "t-value");
    for (value, code, words) in [
        (json!({ "data": { "paid": "yes" } }), 42203, "paid"),
        (json!({ "data": 1, "subject": "none" }), 42205, "none"),
        (json!({ "data": 1, "subject_name_strategy": "RECORD_NAME" }), 42205, "record name"),
        (json!({ "data": 1, "schema": "\"int\"" }), 422, "needs the type"),
        (json!({ "data": 1, "type": "JSON", "schema_id": 1 }), 422, "takes no schema"),
    ] {
        assert_refused(&api.v3("t", &json!({ "value": value })), code, words);
    }
    assert_eq!(stored(&broker, "t").len(), 10);
}

#[test]
fn a_plain_body_is_encoded_with_the_latest_schemas() {
    let (broker, api) = start(&[]);
    let write = |body: &str| api.post("/records/t?schema=latest&key=7", JSON, body);
    assert_refused(&write("{}"), 42205, "t-value");
    register(&api, "t", "value", &order_schema(""));
    write(r#"{"paid":true}"#).ok();
    register(&api, "t", "value", &order_schema(r#",{"name":"n","type":"int","default":0}"#));
    write(r#"{"paid":true,"n":1}"#).ok();
    assert_refused(&write(r#"{"paid":true,"m":1}"#), 42203, "unknown field m");
    let records = api.read("t", "json", "").ok();
    assert_eq!(
        [&records[1]["value"], &records[3]["value"]],
        [&json!({ "paid": true }), &json!({ "paid": true, "n": 1 })]
    );
    assert_eq!(stored(&broker, "t")[3][0], "7");

    register(&api, "keyed", "value", "\"int\"");
    register(&api, "keyed", "key", "\"long\"");
    api.post("/records/keyed?schema=latest&key=7", JSON, "null").ok();
    assert_eq!(stored(&broker, "keyed")[2], json!(["\0\0\0\0\u{4}\u{e}", null, []]));
}

#[test]
fn the_brokers_schema_validation_applies() {
    let (broker, api) = start(&[]);
    broker
        .client()
        .create_topic(with_configs(topic("t", 1, 1), &[("confluent.value.schema.validation", "true")]));
    assert_eq!(api.post("/records/t", JSON, "1").error().0, 42206);
    api.v2("t", "avro", &json!({ "value_schema": "\"int\"", "records": [{ "value": 1 }] })).ok();
    assert_eq!(decoded(&broker, "t"), ["1"]);
}

#[test]
#[ignore = "tier 2: slow"]
fn requests_with_the_same_inline_schema_use_constant_memory() {
    let (broker, api) = start(&["log.flush.interval.messages=9223372036854775807"]);
    let schema = json!({ "type": "record", "name": "A", "doc": "d".repeat(20_000), "fields": [] });
    let body = json!({ "value_schema": schema.to_string(), "records": [{ "value": {} }] });
    let after = |count| {
        (0..count).for_each(|_| assert_eq!(api.v2("t", "avro", &body).ok()["value_schema_id"], 1));
        memory_bytes(&broker, "RssAnon")
    };
    let warm = after(200);
    // One copy of the schema for each request would take 40 MB.
    assert!(after(2000) < warm + (10 << 20));
}
