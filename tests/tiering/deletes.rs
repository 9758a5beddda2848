//! Tiered storage: which remote objects are deleted, and when.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use protocol::Records;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use tempfile::TempDir;
use testkit::{RawBatch, RawClient};
use tests::broker_process::{BrokerProcess, binary};
use tests::tiered::Away;
use tests::tool::{Finished, Tool};
use tests::wait::until;

use crate::operations::metrics::http::get;
use crate::operations::metrics::samples::Samples;

const TOPIC: &str = "years";
const TIMEOUT: Duration = Duration::from_secs(30);
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;

/// A broker that quickly uploads old segments to a directory, and a topic with small segments.
struct Setting {
    dir: TempDir,
    broker: BrokerProcess,
}

impl Setting {
    fn new(more: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
        fs::create_dir(dir.path().join("store")).unwrap();
        let place = format!("ottla.remote.storage=file://{}/store", dir.path().display());
        let overrides = [
            &place,
            "remote.log.storage.system.enable=true",
            "remote.log.manager.task.interval.ms=100",
            "rlmm.config.remote.log.metadata.topic.num.partitions=3",
            "log.retention.check.interval.ms=100",
            "log.initial.task.delay.ms=100",
            "log.segment.delete.delay.ms=0",
        ];
        let broker = BrokerProcess::start(&[&overrides, more].concat());
        let this = Self { dir, broker };
        let settings = [
            "remote.storage.enable=true",
            "internal.segment.bytes=1000",
            "local.retention.bytes=1",
            "retention.ms=-1",
        ];
        let settings = settings.iter().flat_map(|setting| ["--set", setting]);
        let create: Vec<&str> = ["topic", "create", TOPIC].into_iter().chain(settings).collect();
        this.says(&create);
        this
    }

    fn run(&self, args: &[&str]) -> Finished {
        let tool = Tool::new(binary()).args(args).env("HOME", "/nonexistent").env("XDG_CONFIG_HOME", "");
        tool.env("OTTLA_BROKERS", &self.broker.address().to_string()).run()
    }

    /// Runs a command that must succeed and returns its stdout.
    fn says(&self, args: &[&str]) -> String {
        let finished = self.run(args);
        assert_eq!(finished.code, Some(0), "{finished}");
        finished.stdout
    }

    fn set(&self, setting: &str) -> Finished {
        self.run(&["config", "set", &format!("topic:{TOPIC}"), setting])
    }

    fn connect(&self) -> RawClient {
        RawClient::connect(self.broker.address(), "tiering", TIMEOUT).unwrap()
    }

    /// Produces one record per batch, each containing its offset.
    fn produce(&self, from: i64, to: i64) {
        let mut client = self.connect();
        for number in from..to {
            let value = format!("record {number:06} {}", "x".repeat(100));
            let records = Records::Bytes(RawBatch::of(&[&value], 1_000_000 + number).encode());
            let partition = PartitionProduceData { records, ..PartitionProduceData::default() };
            let topic = TopicProduceData {
                name: TOPIC.into(),
                partition_data: vec![partition],
                ..TopicProduceData::default()
            };
            let request = ProduceRequest {
                acks: -1,
                timeout_ms: 30_000,
                topic_data: vec![topic],
                ..ProduceRequest::default()
            };
            let answer = client.answer(&request, 7);
            assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "record {number}");
        }
    }

    fn offset(&self, timestamp: i64) -> i64 {
        let partition =
            ListOffsetsPartition { timestamp, current_leader_epoch: -1, ..ListOffsetsPartition::default() };
        let topic = ListOffsetsTopic {
            name: TOPIC.into(),
            partitions: vec![partition],
            ..ListOffsetsTopic::default()
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            timeout_ms: 30_000,
            topics: vec![topic],
            ..ListOffsetsRequest::default()
        };
        self.connect().answer(&request, 11).topics[0].partitions[0].offset
    }

    /// Returns the numbers of all records in the topic.
    fn read(&self) -> Vec<i64> {
        let read = self.says(&["consume", TOPIC, "-o", "json"]);
        let number = |line: &str| line.split_once("record ").unwrap().1[..6].parse().unwrap();
        read.lines().map(number).collect()
    }

    fn store(&self) -> PathBuf {
        self.dir.path().join("store")
    }

    /// Counts the topic's remote objects.
    fn objects(&self) -> usize {
        let objects = files_below(&self.store());
        objects.iter().filter(|path| path.to_string_lossy().contains(TOPIC)).count()
    }
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(dir) else { return Vec::new() };
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

#[test]
fn a_topic_gets_remote_storage_again_when_nothing_is_left_of_before() {
    let setting = Setting::new(&[]);
    setting.produce(0, 100);
    until("old segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 50);
    assert_eq!(setting.offset(EARLIEST), 0);
    let refused = setting.set("remote.storage.enable=false");
    assert!(refused.stderr.contains("without deleting remote data"), "{refused}");
    assert_eq!(setting.set("remote.log.delete.on.disable=true").code, Some(0));

    // Nothing can be deleted from remote storage while it is unavailable.
    let away = Away::take(&setting.store());
    assert_eq!(setting.set("remote.storage.enable=false").code, Some(0));
    let start = setting.offset(EARLIEST);
    assert!(start > 50, "{start}");
    assert_eq!(setting.read(), (start..100).collect::<Vec<_>>());
    let refused = setting.set("remote.storage.enable=true");
    assert!(refused.stderr.contains("are still being deleted"), "{refused}");
    away.bring_back();

    until("it can be switched on again", || setting.set("remote.storage.enable=true").code == Some(0));
    setting.produce(100, 200);
    until("new segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 150);
    assert_eq!(setting.offset(EARLIEST), start);
    assert_eq!(setting.read(), (start..200).collect::<Vec<_>>());
}

#[test]
fn a_deleted_topic_keeps_what_it_has_in_remote_storage_as_long_as_it_can_come_back() {
    let mut setting = Setting::new(&["ottla.remote.storage.delete.delay.ms=3600000"]);
    setting.produce(0, 100);
    until("old segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 50);
    setting.says(&["topic", "delete", TOPIC, "--yes"]);
    // The broker checks for deleted topics ten times per second.
    setting.broker = setting.broker.stop_and_restart();
    setting.says(&["topic", "create", "other", "--set", "remote.storage.enable=true"]);
    assert!(setting.objects() > 0);
    assert_eq!(setting.says(&["topic", "undelete", TOPIC]), format!("topic {TOPIC} is back\n"));
    assert_eq!(setting.read(), (0..100).collect::<Vec<_>>());

    setting.says(&["config", "set", "brokers", "ottla.remote.storage.delete.delay.ms=0"]);
    setting.says(&["topic", "delete", TOPIC, "--yes"]);
    until("nothing is left of the topic", || setting.objects() == 0);
}

#[test]
fn uploads_continue_while_the_store_refuses_a_deletion() {
    let setting = Setting::new(&[]);
    setting.produce(0, 100);
    until("old segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 50);
    // Even root cannot unlink a directory as if it were a file.
    let is_first_segment = |path: &PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy();
        name.starts_with("00000000000000000000") && name.ends_with(".log")
    };
    let locked = files_below(&setting.store()).into_iter().find(is_first_segment).unwrap();
    fs::remove_file(&locked).unwrap();
    fs::create_dir(&locked).unwrap();
    setting.says(&["topic", "trim", TOPIC, "--before", "20", "--yes"]);
    until("the deletion has been refused twice", || {
        let samples = Samples::parse(&get(setting.broker.metrics_address().unwrap(), "/metrics").body);
        samples.value("kafka_server_brokertopicmetrics_remotedeleteerrors_total", &[]) >= 2.0
    });
    assert!(setting.says(&["doctor"]).contains("failed to upload or delete a remote segment"));

    setting.produce(100, 200);
    until("new segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 150);
    assert_eq!(setting.read(), (20..200).collect::<Vec<_>>());
}
