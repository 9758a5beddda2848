//! Metric values under a known load, and validation of the output with Prometheus' own tool.

use std::net::SocketAddr;

use protocol::messages::fetch::FetchRequest;
use testkit::requests::{self, FETCH_VERSION, topic};
use testkit::{RawBatch, RawClient, encode_request};
use tests::broker_process::BrokerProcess;
use tests::tool::{Tool, end};
use tests::wait::until;

use super::http::get;
use super::samples::Samples;

pub(super) fn kcat(broker: &BrokerProcess, args: &[&str]) -> Tool {
    Tool::new("kcat").args(["-b", &broker.address().to_string()]).args(args)
}

pub(super) fn scrape(address: SocketAddr) -> Samples {
    let answer = get(address, "/metrics");
    assert_eq!(answer.status, 200, "{answer:?}");
    assert!(answer.head.contains("content-type: text/plain; version=0.0.4"), "{}", answer.head);
    Samples::parse(&answer.body)
}

/// `count` records of 100 bytes each.
fn records(count: usize) -> String {
    format!("{:0100}\n", 0).repeat(count)
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn a_known_load_is_counted_exactly() {
    let broker = BrokerProcess::start(&["num.partitions=2"]);
    let http = broker.metrics_address().unwrap();
    kcat(&broker, &["-P", "-t", "a", "-p", "0"]).stdin(records(1000)).succeeds();
    kcat(&broker, &["-P", "-t", "a", "-p", "1"]).stdin(records(20)).succeeds();
    kcat(&broker, &["-P", "-t", "b", "-p", "0"]).stdin(records(3)).succeeds();
    let read = kcat(&broker, &["-C", "-q", "-e", "-t", "a", "-p", "1", "-o", "beginning"]).stdout();
    assert_eq!(read.lines().count(), 20);
    drop(kcat(&broker, &["-L", "-t", "not/a/topic"]).run());

    let samples = scrape(http);
    let traffic = |name: &str, topic: &str| {
        let name = format!("kafka_server_brokertopicmetrics_{name}_total");
        if topic.is_empty() { samples.value(&name, &[]) } else { samples.value(&name, &[("topic", topic)]) }
    };
    assert_eq!([traffic("messagesin", "a"), traffic("messagesin", "b")], [1020.0, 3.0]);
    assert_eq!(traffic("messagesin", ""), 1023.0);
    let bytes = traffic("bytesin", "a");
    assert!(bytes > 102_000.0, "{bytes}");
    assert_eq!(traffic("bytesin", ""), bytes + traffic("bytesin", "b"));
    let size = |topic| samples.sum("kafka_log_log_size", &[("topic", topic)]);
    assert_eq!([size("a"), size("b")], [bytes, traffic("bytesin", "b")], "what came in is what is stored");
    // The byte count varies, because kcat's batching depends on timing.
    let read = samples.value("kafka_log_log_size", &[("topic", "a"), ("partition", "1")]);
    assert_eq!(
        [traffic("bytesout", "a"), traffic("bytesout", "b")],
        [read, 0.0],
        "what was read is what went out"
    );
    assert_eq!(traffic("failedproducerequests", ""), 0.0);

    let offset = |name: &str, partition| {
        let name = format!("kafka_topic_partition_{name}");
        samples.value(&name, &[("topic", "a"), ("partition", partition)])
    };
    assert_eq!([offset("current_offset", "0"), offset("current_offset", "1")], [1000.0, 20.0]);
    assert_eq!(
        [offset("oldest_offset", "0"), offset("leader", "0"), offset("in_sync_replica", "0")],
        [0.0, 1.0, 1.0]
    );
    assert_eq!(samples.value("kafka_topic_partitions", &[("topic", "a")]), 2.0);
    let one = |name: &str| samples.value(name, &[]);
    assert_eq!(one("kafka_server_replicamanager_partitioncount"), 4.0);
    assert_eq!(one("kafka_server_replicamanager_leadercount"), 4.0);
    for (name, expected) in [
        ("kafka_server_replicamanager_underreplicatedpartitions", 0.0),
        ("kafka_server_replicamanager_underminisrpartitioncount", 0.0),
        ("kafka_controller_kafkacontroller_activecontrollercount", 1.0),
        ("kafka_controller_kafkacontroller_offlinepartitionscount", 0.0),
        ("kafka_log_logmanager_offlinelogdirectorycount", 0.0),
        ("kafka_server_kafkaserver_brokerstate", 3.0),
        ("kafka_brokers", 1.0),
    ] {
        assert_eq!(one(name), expected, "{name}");
    }

    let error = [("request", "Metadata"), ("error", "INVALID_TOPIC_EXCEPTION")];
    assert!(samples.value("kafka_network_requestmetrics_errors_total", &error) >= 1.0);
    let produced = samples.sum("kafka_network_requestmetrics_requests_total", &[("request", "Produce")]);
    assert!(produced >= 3.0);
    for name in ["kafka_network_requestmetrics_totaltimems_count", "ottla_request_duration_seconds_count"] {
        assert_eq!(samples.value(name, &[("request", "Produce")]), produced, "{name}");
    }
    let median = [("request", "Produce"), ("quantile", "0.50")];
    assert!(samples.value("kafka_network_requestmetrics_totaltimems", &median) > 0.0);
    assert!(one("ottla_log_flush_duration_seconds_count") >= 3.0, "acks=all is flushed");
    let created = samples.value("kafka_server_socket_server_metrics_connection_creation_total", &PLAINTEXT);
    assert!(created >= 5.0);
    assert!(one("process_open_fds") > 5.0);
    // Only Linux reports the resident memory.
    assert!(cfg!(feature = "portable") || one("process_resident_memory_bytes") > 1e6);

    let after = scrape(http);
    assert_eq!(after.sum("kafka_network_requestmetrics_requests_total", &[]), {
        samples.sum("kafka_network_requestmetrics_requests_total", &[])
    });
}

const CONNECTIONS: &str = "kafka_server_socket_server_metrics_connection_count";
const PLAINTEXT: [(&str, &str); 1] = [("listener", "PLAINTEXT")];

#[test]
fn producer_ids_are_counted_once_per_partition() {
    let broker = BrokerProcess::start(&[]);
    let http = broker.metrics_address().unwrap();
    let count = || scrape(http).value("kafka_server_replicamanager_produceridcount", &[]);
    let mut client = broker.client();
    client.create_topic(topic("t", 2, 1));
    assert_eq!(count(), 0.0);
    for partition in [0, 0, 1] {
        client.produce("t", partition, RawBatch::of(&["x"], 0));
    }
    until("one producer id is counted in each partition", || count() == 2.0);
    broker.client().produce("t", 0, RawBatch::of(&["x"], 0));
    until("the second client's producer id is counted", || count() == 3.0);
    client.delete_topic("t");
    until("the deleted topic's producers are no longer counted", || count() == 0.0);
}

#[test]
fn topic_totals_survive_topic_deletion_and_connection_gauges_fall() {
    let broker = BrokerProcess::start(&[]);
    let http = broker.metrics_address().unwrap();
    let mut client = broker.client();
    client.create_topic(topic("doomed", 1, 1));
    client.produce("doomed", 0, RawBatch::of(&["x"; 10], 0));
    client.delete_topic("doomed");
    drop(client);
    let samples = scrape(http);
    let name = "kafka_server_brokertopicmetrics_messagesin_total";
    assert_eq!(samples.value(name, &[]), 10.0);
    assert_eq!(samples.get(name, &[("topic", "doomed")]), None);
    until("the connection is no longer counted", || scrape(http).value(CONNECTIONS, &PLAINTEXT) == 0.0);
}

#[test]
fn waiting_fetch_appears_in_metrics() {
    let broker = BrokerProcess::start(&[]);
    let http = broker.metrics_address().unwrap();
    broker.client().create_topic(topic("t", 1, 1));
    let consumer = start_waiting_fetch(&broker, "t");
    assert!(scrape(http).value(CONNECTIONS, &PLAINTEXT) >= 1.0);
    drop(consumer);
    until("the fetch is gone", || waiting_fetches(&broker) == 0.0);
}

/// Sends a fetch for an empty topic, and returns its connection once the broker reports the fetch as waiting.
pub(crate) fn start_waiting_fetch(broker: &BrokerProcess, topic: &str) -> RawClient {
    let request = FetchRequest { max_wait_ms: 600_000, ..requests::fetch(topic, 0, 0, 1) };
    let mut consumer = broker.connect();
    consumer.send(&encode_request(&request, FETCH_VERSION, 1, "waiting").unwrap()).unwrap();
    until("the fetch waits", || waiting_fetches(broker) == 1.0);
    consumer
}

fn waiting_fetches(broker: &BrokerProcess) -> f64 {
    let samples = scrape(broker.metrics_address().unwrap());
    samples.value("kafka_server_delayedoperationpurgatory_purgatorysize", &[("delayedOperation", "Fetch")])
}

/// Names and labels taken from other software, although they break Prometheus' conventions.
const INHERITED_NAMES: [&str; 24] = [
    "kafka_consumergroup_current_offset_sum ",
    "kafka_consumergroup_lag_sum ",
    "kafka_controller_controllereventmanager_",
    "kafka_log_LogFlushStats_",
    "kafka_log_Log_",
    "kafka_log_logcleanermanager_time_since_last_run_ms ",
    "kafka_log_logcleanermanager_uncleanable_",
    "kafka_log_logflushstats_logflushrateandtimems",
    "kafka_log_logmanager_logdirectoryoffline ",
    "kafka_network_RequestChannel_",
    "kafka_network_RequestMetrics_",
    "kafka_network_requestmetrics_",
    "kafka_server_BrokerTopicMetrics_",
    "kafka_server_KafkaRequestHandlerPool_",
    "kafka_server_client_metrics_instance_count ",
    "kafka_server_delayedoperationpurgatory_numdelayedoperations ",
    "kafka_server_delayedoperationpurgatory_purgatorysize ",
    "kafka_server_group_coordinator_metrics_",
    "kafka_server_kafkaserver_linux_disk_",
    "kafka_server_replicafetchermanager_",
    "kafka_server_sharegroupmetrics_",
    "kafka_server_sharesessioncache_",
    "kafka_server_socket_server_metrics_connection",
    "kafka_server_transaction_coordinator_metrics_",
];

#[test]
#[ignore = "tier 2: needs kcat, prometheus"]
fn promtool_warns_only_about_names_inherited_from_kafka() {
    let broker = BrokerProcess::start(&[]);
    let http = broker.metrics_address().unwrap();
    let mut writer = kcat(&broker, &["-P", "-t", "load", "-p", "0"]).stdin(records(20_000)).spawn();
    let reader = kcat(&broker, &["-C", "-q", "-t", "load", "-p", "0", "-o", "beginning"]).spawn();
    for _ in 0..5 {
        let checked =
            Tool::new("promtool").args(["check", "metrics"]).stdin(get(http, "/metrics").body).run();
        assert!(matches!(checked.code, Some(0 | 3)), "not readable: {checked}");
        let printed =
            checked.stdout.lines().chain(checked.stderr.lines()).filter(|line| !line.trim().is_empty());
        let new: Vec<&str> =
            printed.filter(|line| !INHERITED_NAMES.iter().any(|name| line.starts_with(name))).collect();
        assert!(new.is_empty(), "{new:?}");
    }
    writer.wait().unwrap();
    end(reader);
}

#[test]
fn ten_thousand_partitions_are_reported_without_opening_their_logs() {
    const PARTITIONS: usize = 10_000;
    let broker = BrokerProcess::start(&[]);
    let http = broker.metrics_address().unwrap();
    let before = scrape(http);
    for number in 0..10 {
        broker.client().create_topic(topic(&format!("many-{number}"), PARTITIONS as i32 / 10, 1));
    }
    let samples = scrape(http);
    assert_eq!(samples.value("kafka_server_replicamanager_partitioncount", &[]), 10_000.0);
    assert!(samples.len() < before.len() + 15 * PARTITIONS + 500, "{} samples", samples.len());
    let fds = |samples: &Samples| samples.value("process_open_fds", &[]);
    assert!(fds(&scrape(http)) < fds(&before) + 50.0, "no log was opened");
    assert_eq!(samples.sum("kafka_log_log_numlogsegments", &[]), 0.0);
}
