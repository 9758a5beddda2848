//! Client telemetry (KIP-714), with subscriptions created by Kafka's tool and metrics pushed by real clients.

use std::time::Duration;

use protocol::ApiKey;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest;
use protocol::messages::push_telemetry::PushTelemetryRequest;
use testkit::requests::ConfigResource;
use tests::broker_process::BrokerProcess;
use tests::tool::{Tool, end};
use tests::wait::until;

use super::http::get;
use super::samples::Samples;

const THROTTLED: i16 = 89;
const UNKNOWN_SUBSCRIPTION: i16 = 117;
const TOO_LARGE: i16 = 118;
const NO_SUCH_COMPRESSION: i16 = 76;

fn pushed(broker: &BrokerProcess) -> Samples {
    Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics/clients").body)
}

/// Subscribes all clients to push the metrics with this prefix every second.
fn subscribe(broker: &BrokerProcess, metrics: &str) {
    let args = ["--alter", "--name", "all", "--metrics", metrics, "--interval", "1000"];
    let bootstrap = broker.address().to_string();
    Tool::kafka("kafka-client-metrics").args(["--bootstrap-server", &bootstrap]).args(args).succeeds();
}

#[test]
#[ignore = "tier 2: needs java"]
fn java_clients_push_the_subscribed_metrics() {
    let broker = BrokerProcess::start(&[]);
    subscribe(&broker, "org.apache.kafka.producer.");
    let bootstrap = broker.address().to_string();
    let producer = Tool::kafka("kafka-producer-perf-test")
        .args(["--topic", "t", "--num-records", "100000000", "--throughput", "100", "--record-size", "10"])
        .args(["--producer-props", &format!("bootstrap.servers={bootstrap}"), "client.id=from-java"]);
    let producer = producer.spawn();
    let of_java = [("client_id", "from-java")];
    let created = || pushed(&broker).sum("org_apache_kafka_producer_connection_creation_total", &of_java);
    until("the producer has pushed", || created() >= 1.0);
    assert!(
        pushed(&broker).sum("ottla_telemetry_client_info", &[("software_name", "apache-kafka-java")]) >= 1.0
    );
    let metrics = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
    assert!(metrics.value("kafka_server_client_metrics_instance_count", &[]) >= 1.0);
    end(producer);
}

fn is_offered_to(broker: &BrokerProcess, software: &str) -> bool {
    let mut client = broker.connect();
    let request = ApiVersionsRequest {
        client_software_name: software.into(),
        client_software_version: "2.5.0".into(),
        ..ApiVersionsRequest::default()
    };
    let apis = client.answer(&request, 3).api_keys;
    apis.iter().any(|api| api.api_key == ApiKey::GetTelemetrySubscriptions.code())
}

#[test]
#[ignore = "tier 2: needs python"]
fn librdkafka_prints_nothing_while_there_is_no_subscription() {
    let broker = BrokerProcess::start(&[]);
    assert!(!is_offered_to(&broker, "librdkafka") && !is_offered_to(&broker, "confluent-kafka-go"));
    assert!(is_offered_to(&broker, "apache-kafka-java"), "so that a later subscription reaches it");
    let finished = Tool::python("idle_producer.py").arg(broker.address().to_string()).run();
    assert_eq!((finished.code, &*finished.stderr), (Some(0), ""));
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn clients_of_librdkafka_push_too() {
    let broker = BrokerProcess::start(&[]);
    subscribe(&broker, "*");
    assert!(is_offered_to(&broker, "librdkafka"));
    let consumer = Tool::python("telemetry.py").arg(broker.address().to_string()).spawn();
    until("the producer has pushed", || {
        pushed(&broker).sum("ottla_telemetry_client_info", &[("client_id", "from-librdkafka")]) >= 1.0
            && pushed(&broker)
                .any("org_apache_kafka_producer_connection_creation_total", &["client_instance_id"])
    });
    end(consumer);
}

#[test]
fn oversized_frequent_or_unsubscribed_pushes_are_rejected() {
    let broker = BrokerProcess::start(&["telemetry.max.bytes=1000"]);
    let configure =
        |configs: &[_]| broker.client().set_configs(ConfigResource::ClientMetrics, "all", configs);
    configure(&[("metrics", "a"), ("interval.ms", "200000")]);
    let mut client = broker.connect();
    let ask = GetTelemetrySubscriptionsRequest::default();
    let subscribed = client.answer(&ask, 0);
    assert_eq!((subscribed.error_code, subscribed.push_interval_ms), (0, 200_000));
    assert_eq!((subscribed.telemetry_max_bytes, subscribed.delta_temporality), (1000, false));
    let again = GetTelemetrySubscriptionsRequest { client_instance_id: subscribed.client_instance_id, ..ask };
    assert_eq!(client.answer(&again, 0).error_code, THROTTLED);

    configure(&[("interval.ms", "100")]);
    let subscribed = client.answer(&GetTelemetrySubscriptionsRequest::default(), 0);
    let push = PushTelemetryRequest {
        client_instance_id: subscribed.client_instance_id,
        subscription_id: subscribed.subscription_id,
        ..PushTelemetryRequest::default()
    };
    let mut push_after_interval = |push: PushTelemetryRequest| {
        std::thread::sleep(Duration::from_millis(110));
        client.answer(&push, 0).error_code
    };
    assert_eq!(push_after_interval(push.clone()), 0, "a push without metrics");
    let large = PushTelemetryRequest { metrics: vec![0; 1001].into(), ..push.clone() };
    assert_eq!(push_after_interval(large), TOO_LARGE);
    let zeros = model::compress(model::Compression::Zstd, None, &vec![0; 1_000_000]).unwrap();
    let swelling = PushTelemetryRequest { compression_type: 4, metrics: zeros.into(), ..push.clone() };
    assert_eq!(push_after_interval(swelling), TOO_LARGE);
    let unknown = PushTelemetryRequest { compression_type: 9, metrics: vec![0].into(), ..push.clone() };
    assert_eq!(push_after_interval(unknown), NO_SUCH_COMPRESSION);
    configure(&[("metrics", "b")]);
    assert_eq!(push_after_interval(push), UNKNOWN_SUBSCRIPTION);
}
