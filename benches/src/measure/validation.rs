//! The cost of validating produced records against the schema registry, relative to the same records without validation.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use crate::admin::{self, Durability, Topic};
use crate::batch::{self, Batch, BatchShape};
use crate::connection::Connection;
use crate::http::HttpConnection;
use crate::load::Peer;
use crate::load::produce::ProduceLoad;
use crate::server::{OttlaServer, System};
use crate::{clock, proc_stat};

const BATCH_BYTES: usize = 64 << 10;
/// Number of string fields in a record, and of long fields.
const FIELDS: u8 = 5;
const TEXT: &str = "abcdefghijklmnopqrstuvwxyz0123";
/// A number whose varint is `NUMBER_VARINT`. Avro's zig-zag encoding reads that as half of it.
const NUMBER: u64 = 1 << 28;
const NUMBER_VARINT: [u8; 5] = [0x80, 0x80, 0x80, 0x80, 0x01];
/// The order in which the topics without (0) and with (1) validation are measured. It cancels a steady drift.
const TURNS: [usize; 8] = [0, 1, 1, 0, 0, 1, 1, 0];
/// Payloads are measured with this fraction of the bytes, because they take longer.
const PAYLOAD_SHARE: u64 = 6;

/// The broker's CPU time per record without and with validation, in nanoseconds.
pub type ValidationCost = [f64; 2];

/// Measures id validation, then payload validation of Avro, Protobuf and JSON Schema. The first produces `bytes` in total.
///
/// # Errors
/// When the broker does not start, a valid record is rejected, or an invalid one is not.
pub fn schema_validation(system: System, bytes: u64) -> anyhow::Result<Vec<ValidationCost>> {
    let (server, registry) = OttlaServer::start_with_registry(system)?;
    let cases = [
        ("ids", avro(), false),
        ("avro", avro(), true),
        ("protobuf", protobuf(), true),
        ("json", json(), true),
    ];
    let measure = |(name, (schema, payload), checks_payloads): (&str, (Value, Vec<u8>), bool)| {
        let topics = [format!("{name}-plain"), name.to_owned()];
        let value = [register(registry, name, &schema)?, payload].concat();
        let batch = batch::of(vec![(None, &value[..]); BATCH_BYTES / value.len()], clock::unix_ms());
        create_topics(server.address(), &topics, checks_payloads)?;
        let bytes = if checks_payloads { bytes / PAYLOAD_SHARE } else { bytes };
        let requests = (bytes / (TURNS.len() * batch.bytes.len()) as u64).max(1);
        for topic in &topics {
            produce(server.address(), topic, &batch, requests / 8 + 1)?;
        }
        let mut cpu = [Duration::ZERO; 2];
        for turn in TURNS {
            let before = proc_stat::cpu_time(server.pid())?;
            produce(server.address(), &topics[turn], &batch, requests)?;
            cpu[turn] += proc_stat::cpu_time(server.pid())?.saturating_sub(before);
        }
        let records = requests as f64 * f64::from(batch.records) * (TURNS.len() / 2) as f64;
        Ok(cpu.map(|cpu| cpu.as_secs_f64() * 1e9 / records))
    };
    cases.into_iter().map(measure).collect()
}

/// Registers the value schema of a topic, and returns the prefix of its records.
fn register(registry: SocketAddr, topic: &str, schema: &Value) -> anyhow::Result<Vec<u8>> {
    let path = format!("/subjects/{topic}-value/versions");
    let response: Value =
        serde_json::from_str(&HttpConnection::open(registry)?.call("POST", &path, &schema.to_string())?)?;
    let id = i32::try_from(response["id"].as_i64().context("the response has no schema id")?)?;
    Ok([&[0], &id.to_be_bytes()[..]].concat())
}

/// Creates a topic without and one with validation, and waits until the second rejects a record without a schema id.
fn create_topics(
    broker: SocketAddr,
    [plain, validating]: &[String; 2],
    checks_payloads: bool,
) -> anyhow::Result<()> {
    let mut topic = Topic::new(validating, 1, Durability::PageCache);
    topic.configs.push(("confluent.value.schema.validation", "true".to_owned()));
    topic.configs.push(("ottla.schema.validation.payload", checks_payloads.to_string()));
    admin::create_topic(broker, &topic)?;
    // Metadata is applied in order, so the first topic is ready when this one is.
    admin::create_usable_topic(broker, &Topic::new(plain, 1, Durability::PageCache))?;
    let code = admin::try_produce_one(&mut Connection::open(broker)?, validating, 0, 1)?;
    ensure!(
        code == model::ErrorCode::InvalidRecord.code(),
        "{validating} answers an invalid record with error {code}"
    );
    Ok(())
}

fn produce(address: SocketAddr, topic: &str, batch: &Batch, requests: u64) -> anyhow::Result<()> {
    let load = ProduceLoad {
        address,
        peer: Peer::Kafka,
        topic: topic.to_owned(),
        partitions: 1,
        acks: 1,
        shape: BatchShape::single(0),
        connections: 1,
        in_flight: 8,
        requests,
    };
    load.run_with(batch).map(drop)
}

/// Returns the body that registers an Avro schema, and a payload for it. The other formats have the same fields.
fn avro() -> (Value, Vec<u8>) {
    let fields = (0..FIELDS).flat_map(|index| {
        [
            json!({"name": format!("text{index}"), "type": "string"}),
            json!({"name": format!("number{index}"), "type": "long"}),
        ]
    });
    let schema = json!({"type": "record", "name": "Event", "fields": fields.collect::<Vec<_>>()});
    let pair = [&[2 * TEXT.len() as u8], TEXT.as_bytes(), &NUMBER_VARINT].concat();
    (json!({"schema": schema.to_string()}), pair.repeat(FIELDS.into()))
}

fn protobuf() -> (Value, Vec<u8>) {
    // The payload starts with the path of the first message.
    let (mut fields, mut payload) = (String::new(), vec![0]);
    for index in 0..FIELDS {
        let (text, number) = (2 * index + 1, 2 * index + 2);
        fields += &format!("string text{index} = {text}; int64 number{index} = {number}; ");
        payload.extend(
            [&[(text << 3) | 2, TEXT.len() as u8], TEXT.as_bytes(), &[number << 3], &NUMBER_VARINT].concat(),
        );
    }
    (
        json!({"schemaType": "PROTOBUF", "schema": format!("syntax = \"proto3\"; message Event {{ {fields}}}")}),
        payload,
    )
}

fn json() -> (Value, Vec<u8>) {
    let (mut properties, mut payload) = (serde_json::Map::new(), serde_json::Map::new());
    for index in 0..FIELDS {
        for (name, kind, value) in [("text", "string", json!(TEXT)), ("number", "integer", json!(NUMBER))] {
            properties.insert(format!("{name}{index}"), json!({"type": kind}));
            payload.insert(format!("{name}{index}"), value);
        }
    }
    let required: Vec<&String> = payload.keys().collect();
    let schema = json!({"type": "object", "properties": properties, "required": required});
    (
        json!({"schemaType": "JSON", "schema": schema.to_string()}),
        Value::Object(payload).to_string().into_bytes(),
    )
}
