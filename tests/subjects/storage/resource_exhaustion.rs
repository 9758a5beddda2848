//! The broker survives a full disk and file descriptor exhaustion, and accepts records again when it can.

use std::fs;
use std::net::TcpStream;
use std::process::Child;
use std::time::Duration;

use model::ErrorCode;
use testkit::requests::{self, CREATE_TOPICS_VERSION, topic};
use testkit::{RawBatch, RawClient};
use tests::broker_process::BrokerProcess;
use tests::disk::SmallDisk;
use tests::reader::Reader;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::tool::Tool;
use tests::wait::until;

const LIMIT: Duration = Duration::from_secs(60);
const VALUE_BYTES: usize = 900_000;

/// Sends one record, once, and returns the error code.
fn produce(connection: &mut RawClient, topic: &str, index: i32, value: &str) -> i16 {
    let request = requests::produce(topic, index, RawBatch::of(&[value], 1_000).encode());
    connection.produce(&request).map_or_else(ErrorCode::code, |_| 0)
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
fn full_disk_rejects_only_writes_and_deleting_a_topic_frees_space_even_after_a_kill() {
    let base = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    let dir = base.path().join("data");
    let disk = SmallDisk::mount(&dir).expect("mounting a small disk needs root");
    let mut broker = BrokerProcess::start_on(&dir, &[KEEPS_OLD_RECORDS]);
    let mut connection = broker.connect();
    connection.create_topic("large", 1);
    connection.create_topic("kept", 1);
    let value = "x".repeat(VALUE_BYTES);
    (0..40).for_each(|_| assert_eq!(produce(&mut connection, "large", 0, &value), 0));
    assert_eq!(produce(&mut connection, "kept", 0, "before"), 0);

    disk.fill();
    let storage_error = ErrorCode::KafkaStorageError.code();
    until("the disk is full", || produce(&mut connection, "large", 0, &value) == storage_error);
    assert_eq!(produce(&mut connection, "kept", 0, "refused"), storage_error);
    assert_eq!(Reader::new("kept").values(&mut broker.client()), ["before"]);
    let mut waiting = java_producer(&broker, "kept", "waited");
    // Directory-level files are still written.
    let checkpoint = dir.join("recovery-point-offset-checkpoint");
    until("a checkpoint", || fs::read_to_string(&checkpoint).is_ok_and(|text| text.contains("kept 0 1")));
    assert!(broker.is_running());

    let mut broker = broker.kill_and_restart();
    assert_eq!(Reader::new("kept").values(&mut broker.client()), ["before"]);
    assert_eq!(produce(&mut broker.connect(), "kept", 0, "refused"), storage_error);
    broker.client().delete_topic("large");
    assert!(waiting.wait().unwrap().success());
    assert_eq!(Reader::new("kept").values(&mut broker.client()), ["before", "waited"]);
    assert!(broker.is_running());
    broker.stop();
}

#[test]
fn connections_cannot_exhaust_file_descriptors() {
    let mut broker = BrokerProcess::start_with_descriptors(300, &["socket.listen.backlog.size=400"]);
    let mut connection = broker.connect();
    let others: Vec<TcpStream> =
        (0..320).map(|_| TcpStream::connect_timeout(&broker.address(), LIMIT).unwrap()).collect();
    let partitions = 200;
    // No further connection is accepted, so the topic is created on this one.
    let created =
        connection.answer(&requests::create_topics([topic("many", partitions, 1)]), CREATE_TOPICS_VERSION);
    assert_eq!(created.topics[0].error_code, 0);
    for index in 0..partitions {
        assert_eq!(produce(&mut connection, "many", index, "a"), 0, "partition {index}");
    }
    drop(others);
    assert_eq!(produce(&mut broker.connect(), "many", 0, "b"), 0, "those who waited are gone");
    assert!(broker.is_running());
    broker.stop();
}

#[test]
fn partitions_are_written_and_recovered_whatever_the_descriptor_limit() {
    let (mut broker, partitions) = (BrokerProcess::start_with_descriptors(256, &[]), 400);
    let request = requests::create_topics([topic("many", partitions, 1)]);
    assert_eq!(broker.connect().answer(&request, CREATE_TOPICS_VERSION).topics[0].error_code, 0);
    let write_all = |broker: &BrokerProcess| {
        let mut connection = broker.connect();
        (0..partitions).for_each(|index| {
            assert_eq!(produce(&mut connection, "many", index, "a"), 0, "partition {index}");
        });
    };
    write_all(&broker);
    write_all(&broker);
    broker.kill();
    // Without this file, the broker recovers as after a power cut. It writes none if the system has no boot id.
    if fs::exists(platform::host::BOOT_ID_PATH).unwrap() {
        fs::remove_file(broker.data_dir().join(".boot_id")).unwrap();
    }
    let mut broker = broker.restart_with_descriptors(256);
    write_all(&broker);
    let records = broker.ottla(&["consume", "many"]).stdout();
    assert_eq!(records.lines().count(), 3 * 400);
    broker.stop();
}
