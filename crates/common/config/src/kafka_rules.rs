//! Tests against `kafka_rules.tsv`, which records whether Apache Kafka accepts given settings.
//! `tests/subjects/operations/config_rules.rs` checks that file against Kafka itself.
//!
//! Each line has a kind (`start`, `topic`, or `broker` and `default` for dynamic changes), the settings,
//! `=>`, and either `ok`, or `no` and Kafka's message.

use config_resource::ConfigResource;
use model::BrokerId;

use super::{Config, DynamicBrokerConfigs, validate, validate_broker_configs, validate_topic_configs};

const RULES: &str = include_str!("kafka_rules.tsv");

/// Settings that Kafka requires because it has no defaults for them.
const NODE: [(&str, &str); 5] = [
    ("process.roles", "broker,controller"),
    ("node.id", "1"),
    ("controller.listener.names", "CONTROLLER"),
    ("listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093"),
    ("controller.quorum.voters", "1@localhost:9093"),
];

/// Intentional differences from Kafka, grouped by reason.
const DIFFERENT: &[(&str, &[&str])] = &[
    (
        "No name of a class is no class.",
        &[
            "start\talter.config.policy.class.name=",
            "start\tcreate.topic.policy.class.name=",
            "start\tprincipal.builder.class=",
        ],
    ),
    (
        "There is nothing here that could do it, and who asks for it relies on it.",
        &[
            "start\tauthorizer.class.name=x",
            "start\tremote.log.storage.system.enable=true",
            "start\treplica.selector.class=x",
            "topic\tremote.storage.enable=true",
            "broker\tmetric.reporters=${file:/etc/passwd:root}",
            "default\tmetric.reporters=${file:/etc/passwd:root}",
        ],
    ),
    (
        "Quotas are computed without Java classes; a warning says so.",
        &["start\tclient.quota.callback.class=x"],
    ),
    ("Files from before KRaft have it, and node.id counts.", &["start\tbroker.id=-1"]),
    ("A node that is alone needs no voters.", &["start\tcontroller.quorum.voters="]),
    (
        "The first listener with the right protocol will do.",
        &["start\tlisteners=IN://:9092,OUT://:9094,CONTROLLER://:9093\tlistener.security.protocol.map=\
           PLAINTEXT:PLAINTEXT,IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT"],
    ),
    (
        "Two addresses may have the same port.",
        &["start\tlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.2:9092"],
    ),
    ("Nobody can connect to all addresses.", &["start\tlisteners=PLAINTEXT://[::]:9092,CONTROLLER://:9093"]),
    (
        "A listener for the other role stays closed; a warning says so.",
        &[
            "start\tprocess.roles=broker\tcontroller.quorum.voters=2@localhost:9093",
            "start\tprocess.roles=controller",
        ],
    ),
    (
        "A controller has no use for it.",
        &["start\tprocess.roles=controller\tlisteners=CONTROLLER://:9093\tinter.broker.listener.name=X"],
    ),
    (
        "Clients would be sent to a controller.",
        &[
            "start\tprocess.roles=controller\tlisteners=CONTROLLER://:9093\tadvertised.listeners=PLAINTEXT://h:9093",
        ],
    ),
    (
        "A running Kafka refuses it too, for a listener that exists.",
        &["broker\tlistener.name.plaintext.connections.max.idle.ms=5"],
    ),
    ("For tests alone; 0 would be a segment without records.", &["topic\tinternal.segment.bytes=0"]),
];

#[test]
fn validation_matches_kafka() {
    let mut wrong = Vec::new();
    for line in RULES.lines() {
        let (case, kafka) = line.split_once("\t=>\t").unwrap();
        let mut parts = case.split('\t');
        let kind = parts.next().unwrap();
        let settings: Vec<(&str, &str)> = parts.map(|part| part.split_once('=').unwrap()).collect();
        let refusal = refusal(kind, &settings);
        let is_alike = refusal.is_none() == (kafka == "ok");
        let is_listed = DIFFERENT.iter().any(|(_, listed)| listed.contains(&case));
        if is_alike == is_listed {
            wrong.push(format!("{case}\n    Kafka: {kafka}\n    here: {refusal:?}"));
        }
    }
    assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), RULES.lines().count(), wrong.join("\n"));
}

/// Returns the error message if the settings are rejected.
fn refusal(kind: &str, settings: &[(&str, &str)]) -> Option<String> {
    let (node, dynamic) = (Config::from_pairs(&NODE).unwrap(), DynamicBrokerConfigs::default());
    let resource = match kind {
        "start" => {
            return Config::from_pairs(&[&NODE, settings].concat()).err().map(|errors| errors.to_string());
        }
        "topic" => return validate_topic_configs(&node, &dynamic, settings).err()?.message,
        "broker" => ConfigResource::broker(BrokerId(1)),
        _ => ConfigResource::default_broker(),
    };
    let single = settings.iter().try_for_each(|(name, value)| validate(&resource, name, Some(value)));
    let together = || validate_broker_configs(&node, &dynamic, &resource, settings);
    single.and_then(|()| together()).err()?.message
}
