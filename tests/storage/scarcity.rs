//! The broker survives a full disk and file descriptor exhaustion, and accepts records again when it can.

use std::fs;
use std::net::TcpStream;
use std::process::Child;
use std::time::Duration;

use model::ErrorCode;
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::{RawBatch, RawClient};
use tests::broker_process::BrokerProcess;
use tests::disk::SmallDisk;
use tests::tool::Tool;
use tests::wait::until;

const LIMIT: Duration = Duration::from_secs(60);
const VALUE_BYTES: usize = 900_000;

fn connect(broker: &BrokerProcess) -> RawClient {
    RawClient::connect(broker.address(), "scarcity", LIMIT).unwrap()
}

fn produce(connection: &mut RawClient, topic: &str, index: i32, value: &str) -> i16 {
    let records = Records::Bytes(RawBatch::of(&[value], 1_000).encode());
    let partition = PartitionProduceData { index, records, ..PartitionProduceData::default() };
    let topic = TopicProduceData {
        name: topic.into(),
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    let request =
        ProduceRequest { acks: -1, timeout_ms: 10_000, topic_data: vec![topic], ..ProduceRequest::default() };
    connection.answer(&request, 7).responses[0].partition_responses[0].error_code
}

fn read(broker: &BrokerProcess, topic: &str) -> Vec<String> {
    let args = ["-C", "-q", "-e", "-t", topic, "-o", "beginning", "-X", "check.crcs=true"];
    let output = Tool::new("kcat").args(["-b", &broker.address().to_string()]).args(args).stdout();
    output.lines().map(str::to_owned).collect()
}

/// Starts Apache Kafka's console producer with one record for the topic.
fn java_producer(broker: &BrokerProcess, topic: &str, record: &str) -> Child {
    let address = broker.address().to_string();
    let producer = Tool::kafka("kafka-console-producer").args(["--bootstrap-server", &address]);
    // This is the default for the producer library, but not for the console producer.
    let retries = ["--message-send-max-retries", "2147483647"];
    producer.args(["--topic", topic]).args(retries).stdin(format!("{record}\n")).spawn()
}

#[test]
#[ignore = "tier 2: needs java, kcat, root"]
fn a_full_disk_refuses_records_alone_and_a_deleted_topic_makes_room_also_after_a_kill() {
    let base = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    let dir = base.path().join("data");
    let disk = SmallDisk::mount(&dir).expect("mounting a small disk needs root");
    let mut broker = BrokerProcess::start_on(&dir, &[]);
    let mut connection = connect(&broker);
    connection.create_topic("large", 1);
    connection.create_topic("kept", 1);
    let value = "x".repeat(VALUE_BYTES);
    (0..40).for_each(|_| assert_eq!(produce(&mut connection, "large", 0, &value), 0));
    assert_eq!(produce(&mut connection, "kept", 0, "before"), 0);

    disk.fill();
    let storage_error = ErrorCode::KafkaStorageError.code();
    until("the disk is full", || produce(&mut connection, "large", 0, &value) == storage_error);
    assert_eq!(produce(&mut connection, "kept", 0, "refused"), storage_error);
    assert_eq!(read(&broker, "kept"), ["before"]);
    let mut waiting = java_producer(&broker, "kept", "waited");
    // Directory-level files are still written.
    let checkpoint = dir.join("recovery-point-offset-checkpoint");
    until("a checkpoint", || fs::read_to_string(&checkpoint).is_ok_and(|text| text.contains("kept 0 1")));
    assert!(broker.is_running());

    let mut broker = broker.kill_and_restart();
    assert_eq!(read(&broker, "kept"), ["before"]);
    assert_eq!(produce(&mut connect(&broker), "kept", 0, "refused"), storage_error);
    let address = broker.address().to_string();
    let topics = Tool::kafka("kafka-topics").args(["--bootstrap-server", &address]);
    topics.args(["--delete", "--topic", "large"]).succeeds();
    assert!(waiting.wait().unwrap().success());
    assert_eq!(read(&broker, "kept"), ["before", "waited"]);
    assert!(broker.is_running());
    broker.stop();
}

#[test]
fn connections_leave_descriptors_to_files() {
    let mut broker = BrokerProcess::start_with_descriptors(300, &["socket.listen.backlog.size=400"]);
    let mut connection = connect(&broker);
    let others: Vec<TcpStream> =
        (0..320).map(|_| TcpStream::connect_timeout(&broker.address(), LIMIT).unwrap()).collect();
    let partitions = 200;
    connection.create_topic("many", partitions);
    for index in 0..partitions {
        assert_eq!(produce(&mut connection, "many", index, "a"), 0, "partition {index}");
    }
    drop(others);
    assert_eq!(produce(&mut connect(&broker), "many", 0, "b"), 0, "those who waited are gone");
    assert!(broker.is_running());
    broker.stop();
}
