//! Third-party registry clients and serializers. The scenarios and their assertions are in `tests/subjects/clients`.

use serde_json::{Value, json};
use testkit::requests::{topic, with_configs};
use tests::broker_process::{BrokerProcess, binary};
use tests::tool::Tool;

use super::harness::{Registry, start, start_cluster};

/// Starts a broker with topics that validate ids and payloads.
fn start_with_topics(names: &[&str]) -> (BrokerProcess, Registry) {
    let (broker, registry) = start(&[]);
    let configs =
        [("confluent.value.schema.validation", "true"), ("ottla.schema.validation.payload", "true")];
    for name in names {
        broker.client().create_topic(with_configs(topic(name, 1, 1), &configs));
    }
    (broker, registry)
}

fn consume(broker: &BrokerProcess, topic: &str) -> Vec<Value> {
    let output = broker.ottla(&["consume", topic, "--from", "start"]).stdout();
    output.lines().map(|line| serde_json::from_str(line).expect(line)).collect()
}

#[test]
#[ignore = "tier 2: needs python"]
fn confluent_serializers_and_ottla_read_each_others_records() {
    const FORMATS: [&str; 3] = ["avro", "json", "protobuf"];
    let (broker, registry) = start_with_topics(&FORMATS);
    let python = |scenario: &str| {
        let arguments = [&*broker.address().to_string(), &registry.url(), scenario].map(str::to_owned);
        Tool::python("serializers.py").args(arguments).args(FORMATS).succeeds();
    };
    let order = |id: i32| json!({ "id": id, "customer": { "name": "Zoë" }, "sizes": { "m": 2 } });
    python("write");
    for topic in FORMATS {
        let produce = broker.ottla(&["produce", topic, "--value-schema", "latest"]);
        let produce = if topic == "protobuf" { produce.args(["--value-message", "Order"]) } else { produce };
        produce.stdin(order(5).to_string()).succeeds();
        assert_eq!(consume(&broker, topic), [1, 2, 3, 4, 5].map(order), "{topic}");
    }
    python("read");
}

#[test]
#[ignore = "tier 2: needs python"]
fn confluent_python_client_evolves_and_deletes_a_subject() {
    let (broker, registry) = start(&[]);
    Tool::python("serializers.py")
        .args([&broker.address().to_string(), &registry.url(), "evolve"])
        .succeeds();
}

/// `SEED=7` chooses other records and conditions.
#[test]
#[ignore = "tier 2: needs python"]
fn filters_and_sql_agree_with_duckdb_in_every_format() {
    let (broker, registry) = start(&[]);
    let seed = std::env::var("SEED").unwrap_or_else(|_| "0".to_owned());
    let arguments = [binary().display().to_string(), broker.address().to_string(), registry.url(), seed];
    Tool::python("typed_queries.py").args(arguments).succeeds();
}

/// `SEED=7` chooses other records and statements, and `STATEMENTS=5000` generates more.
#[test]
#[ignore = "tier 2: needs python"]
fn sql_on_plain_json_agrees_with_duckdb_or_fails() {
    let (broker, _) = start(&[]);
    let seed = std::env::var("SEED").unwrap_or_else(|_| "0".to_owned());
    let count = std::env::var("STATEMENTS").unwrap_or_else(|_| "300".to_owned());
    Tool::python("json_queries.py")
        .args([binary().display().to_string(), broker.address().to_string(), seed, count])
        .succeeds();
}

#[test]
#[ignore = "tier 2: needs go"]
fn franz_go_writes_and_reads_through_different_nodes() {
    let (_cluster, registries) = start_cluster(3, &[]);
    Tool::go_member("franz_registry").args([registries[0].url(), registries[2].url()]).succeeds();
}

#[test]
#[ignore = "tier 2: needs node"]
fn kafkajs_registers_and_produces_to_validating_topics() {
    let (broker, registry) = start_with_topics(&["avro", "json"]);
    Tool::node("registry.js").args([broker.address().to_string(), registry.url()]).succeeds();
    for topic in ["avro", "json"] {
        assert_eq!(consume(&broker, topic), [json!({ "id": 7, "item": "tea" })], "{topic}");
    }
}
