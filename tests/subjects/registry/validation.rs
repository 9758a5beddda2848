//! Validation of produced records, across nodes and in audit mode.

use model::ErrorCode;
use testkit::requests::{assigned_topic, produce, topic, with_configs};
use testkit::{RawBatch, RawRecord};
use tests::wait::until;

use super::harness::{start, start_cluster};
use crate::subjects::operations::metrics::http::get;

const VALUES: (&str, &str) = ("confluent.value.schema.validation", "true");
const AUDIT: (&str, &str) = ("ottla.schema.validation.mode", "audit");
const RETRY: Result<i64, ErrorCode> = Err(ErrorCode::NotEnoughReplicas);

fn batch(records: impl IntoIterator<Item = RawRecord>) -> RawBatch {
    RawBatch { records: records.into_iter().collect(), ..RawBatch::of(&[], 1_700_000_000_000) }
}

fn prefixed(id: i64, payload: &[u8]) -> RawRecord {
    let value = [&[0], &i32::try_from(id).unwrap().to_be_bytes()[..], payload].concat();
    RawRecord { value: Some(value), ..RawRecord::default() }
}

fn with_guid(guid: &str) -> RawRecord {
    let guid = u128::from_str_radix(&guid.replace('-', ""), 16).unwrap();
    let header = (b"__value_schema_id".to_vec(), Some([&[1], &guid.to_be_bytes()[..]].concat()));
    RawRecord { value: Some(Vec::new()), headers: vec![header], ..RawRecord::default() }
}

#[test]
fn id_from_another_node_is_accepted_at_once_and_an_outage_is_retriable() {
    let (mut cluster, registries) = start_cluster(3, &[]);
    let mut client = cluster.client();
    client.create_topic(with_configs(assigned_topic("_schemas", &[&[2]]), &[("cleanup.policy", "compact")]));
    // The controller adds no replicas to a partition that an operator has placed.
    cluster.ottla(&["partition", "move", "_schemas:0", "--to", "3", "--yes", "--wait"]).succeeds();
    client.create_topic(with_configs(assigned_topic("t", &[&[1]]), &[VALUES]));
    client.create_topic(with_configs(assigned_topic("audited", &[&[1]]), &[VALUES, AUDIT]));
    let mut leader = cluster.connect(1);
    let mut send = |topic: &str, batch: &RawBatch| leader.produce(&produce(topic, 0, batch.encode()));
    let mut verdict = |record: RawRecord| {
        let (batch, mut result) = (batch([record]), RETRY);
        until("the record is judged", || {
            result = send("t", &batch);
            result != RETRY
        });
        result
    };

    let mut id = 0;
    for offset in 0..10 {
        let schema = format!(r#"{{"type":"record","name":"R","doc":"{offset}","fields":[]}}"#);
        id = registries[1].register("t-value", &schema);
        assert_eq!(verdict(prefixed(id, b"")), Ok(offset));
    }
    let version = registries[1].get("/subjects/t-value/versions/latest");
    assert_eq!(verdict(with_guid(version["guid"].as_str().unwrap())), Ok(10));
    assert_eq!(verdict(with_guid("1")), Err(ErrorCode::InvalidRecord));
    assert_eq!(verdict(prefixed(id + 1, b"")), Err(ErrorCode::InvalidRecord));

    cluster.stop(3);
    let (known, unknown) = (batch([prefixed(id, b"")]), batch([prefixed(id + 1, b"")]));
    assert_eq!(send("t", &known), Ok(11));
    assert_eq!(send("audited", &unknown), Ok(0));
    assert_eq!(send("t", &unknown.by(7, 0, 0)), RETRY);
    // A new producer's second batch must not overtake its first.
    assert_eq!(send("t", &known.clone().by(7, 0, 1)), RETRY);
    assert_eq!(send("t", &known.clone().by(8, 0, 1)), Ok(12));
    assert_eq!(send("t", &known.clone().by(7, 0, 0)), Ok(13));
    assert_eq!(send("t", &known.by(7, 0, 1)), Ok(14));
}

#[test]
fn audit_mode_accepts_invalid_records_and_counts_them() {
    let (broker, registry) = start(&[]);
    let (id, other) = (registry.register("t-value", "\"string\""), registry.register("u-value", "\"int\""));
    let mut client = broker.client();
    client.create_topic(with_configs(
        topic("t", 1, 1),
        &[VALUES, AUDIT, ("ottla.schema.validation.payload", "true")],
    ));
    let plain = RawRecord { value: Some(b"plain".to_vec()), ..RawRecord::default() };
    assert_eq!(client.produce("t", 0, batch([prefixed(id, b"\x02a"), plain.clone(), plain])), 0);
    assert_eq!(
        client.produce("t", 0, batch([prefixed(id, b"\x08a"), prefixed(other, b""), prefixed(99, b"")])),
        3
    );

    let expected = [("missing_id", 2), ("invalid_payload", 1), ("wrong_subject", 1), ("unknown_id", 1)];
    until("the records are counted", || {
        let metrics = get(broker.metrics_address().unwrap(), "/metrics").body;
        expected.iter().all(|(reason, count)| {
            let labels = format!(r#"topic="t",mode="audit",reason="{reason}""#);
            metrics.contains(&format!("ottla_schema_validation_invalid_records_total{{{labels}}} {count}\n"))
        })
    });
    let logged = || broker.log().into_iter().filter(|line| line.contains("records failed schema validation"));
    until("a sample is logged", || logged().any(|line| line.contains("does not start with a schema id")));
}
