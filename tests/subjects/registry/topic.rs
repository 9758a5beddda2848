//! The topic `_schemas`: compaction, and records that other registries wrote.

use std::io::Write as _;

use serde_json::json;
use testkit::requests::{self, ConfigResource};
use testkit::{RawBatch, RawRecord};
use tests::broker_process::BrokerProcess;
use tests::wait;

use super::harness::start;
use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

pub(super) const SCHEMAS: &str = "_schemas";
const GZIP: i16 = 1;
const NOOP: &str = r#"{"keytype":"NOOP","magic":0}"#;

/// Returns a schema that differs for each size, in its stored form.
pub(super) fn fixed(size: usize) -> String {
    format!(r#"{{"type":"fixed","name":"F","size":{size}}}"#)
}

fn record(key: &str, value: Option<&str>) -> RawRecord {
    RawRecord { key: Some(key.into()), value: value.map(Into::into), ..RawRecord::default() }
}

fn key(subject: &str) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":1,"magic":1}}"#)
}

/// Returns Confluent's record of version 1 of a subject.
fn version(subject: &str, id: usize, schema: &str) -> RawRecord {
    let value = json!({ "subject": subject, "version": 1, "id": id, "schema": schema, "deleted": false });
    record(&key(subject), Some(&value.to_string()))
}

fn batch(records: Vec<RawRecord>) -> RawBatch {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
    RawBatch { records, ..RawBatch::of(&[], now.try_into().unwrap()) }
}

fn gzip(plain: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(plain).unwrap();
    encoder.finish().unwrap()
}

fn create_compacted(broker: &BrokerProcess) {
    let topic = requests::with_configs(requests::topic(SCHEMAS, 1, 1), &[("cleanup.policy", "compact")]);
    broker.client().create_topic(topic);
}

fn contents(broker: &BrokerProcess) -> String {
    broker.ottla(&["consume", SCHEMAS, "-o", "json"]).stdout()
}

/// Compacts the topic until no record mentions `subject`.
fn compact_away(broker: &BrokerProcess, subject: &str) {
    let mut client = broker.client();
    let eager = [("segment.ms", "1"), ("delete.retention.ms", "0"), ("min.cleanable.dirty.ratio", "0")];
    client.set_configs(ConfigResource::Topic, SCHEMAS, &eager);
    wait::until("compaction has removed the subject", || {
        // A new record closes the active segment.
        client.produce(SCHEMAS, 0, batch(vec![record(NOOP, None)]));
        !contents(broker).contains(subject)
    });
}

#[test]
fn id_is_not_reused_after_a_hard_delete_compaction_and_a_restart() {
    let (broker, registry) = start(&["log.cleaner.backoff.ms=50"]);
    assert_eq!((registry.register("kept", &fixed(1)), registry.register("gone", &fixed(2))), (1, 2));
    for path in ["/subjects/gone", "/subjects/gone?permanent=true"] {
        registry.call("DELETE", path, "").ok();
    }
    compact_away(&broker, "gone");
    let broker = broker.kill_and_restart();
    assert_eq!(registry.call("GET", "/schemas/ids/2", "").error().0, 40403);
    assert_eq!(registry.register("new", &fixed(3)), 3);

    // The same holds for an id that another registry assigned and deleted, even if no change follows here.
    broker.client().set_configs(ConfigResource::Topic, SCHEMAS, &[("segment.ms", "3600000")]);
    let foreign = vec![version("foreign", 7_654_321, &fixed(4)), record(&key("foreign"), None)];
    broker.client().produce(SCHEMAS, 0, batch(foreign));
    let is_saved = |line: &str| line.contains("ottla") && line.contains("7654321");
    wait::until("the id is saved", || contents(&broker).lines().any(is_saved));
    compact_away(&broker, "foreign");
    let _broker = broker.kill_and_restart();
    assert_eq!(registry.register("newer", &fixed(5)), 7_654_322);
}

#[test]
fn topic_of_another_registry_is_adopted_despite_bad_records() {
    let (broker, registry) = start(&[]);
    let scrape = || Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
    assert_eq!(scrape().get("ottla_registry_subjects", &[]), None);
    create_compacted(&broker);
    let mut client = broker.client();
    let config = record(
        r#"{"keytype":"CONFIG","subject":"orders-value","magic":0}"#,
        Some(r#"{"subject":"orders-value","compatibilityLevel":"NONE"}"#),
    );
    client.produce(
        SCHEMAS,
        0,
        batch(vec![record(NOOP, None), version("orders-value", 5, &fixed(1)), config]),
    );
    client.produce(
        SCHEMAS,
        0,
        batch(vec![record("not JSON", Some("{}")), record(&key("broken"), Some("{"))]),
    );
    let unparsable = version("legacy-value", 9, "not a schema");
    client.produce(SCHEMAS, 0, batch(vec![unparsable]).compressed(GZIP, gzip));

    assert_eq!(registry.get("/schemas/ids/9")["schema"], "not a schema");
    assert_eq!(registry.get("/subjects"), json!(["legacy-value", "orders-value"]));
    assert_eq!(registry.register("orders-value", &fixed(1)), 5);
    assert_eq!(registry.register("orders-value", &fixed(2)), 10);

    let samples = scrape();
    assert_eq!(samples.value("ottla_registry_malformed_records", &[]), 2.0);
    assert_eq!(samples.value("ottla_registry_subjects", &[]), 2.0);
    assert_eq!(samples.value("ottla_registry_versions", &[]), 3.0);
    assert_eq!(samples.sum("ottla_registry_requests_total", &[("status", "200")]), 4.0);
    let doctor = || broker.ottla(&["doctor", "-o", "json"]).run().stdout;
    let mut findings = String::new();
    wait::until("doctor reports them", || {
        findings = doctor();
        findings.contains("KafkaSchemaRecordsMalformed")
    });
    assert!(findings.contains("offset 3"), "{findings}");
    assert!(!findings.contains("KafkaSchemasTopicUnsafe"), "{findings}");
    let listed = "Version 1 of subject legacy-value cannot be parsed";
    wait::until("doctor lists the unparsable version", || doctor().contains(listed));
    broker.ottla(&["config", "set", "topic:_schemas", "ottla.registry.protect=false"]).succeeds();
    wait::until("doctor reports it", || doctor().contains("KafkaSchemasTopicUnsafe"));
}

#[test]
fn import_copies_a_registry_and_can_continue() {
    let source = BrokerProcess::start(&[]);
    create_compacted(&source);
    let (target, registry) = start(&[]);
    let import = ["import", "--from", &source.address().to_string()];
    for id in [1, 2] {
        source.client().produce(SCHEMAS, 0, batch(vec![version(&format!("s{id}"), id, &fixed(id))]));
        target.ottla(&import).succeeds();
        assert_eq!(registry.get(&format!("/schemas/ids/{id}"))["schema"], fixed(id));
    }
    assert_eq!(registry.register("own", &fixed(3)), 3);
}
