//! Tiered storage: which remote objects are deleted, and when.

use std::fs;
use std::path::PathBuf;

use testkit::RawBatch;
use testkit::requests::{EARLIEST, EARLIEST_LOCAL};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::tiered::{Outage, RemoteStore, files_below, topic};
use tests::tool::Finished;
use tests::wait::until;

use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

const TOPIC: &str = "years";

/// A broker that quickly uploads old segments to a directory, and a topic with small segments.
struct Fixture {
    broker: BrokerProcess,
    store: RemoteStore,
}

impl Fixture {
    fn new(more: &[&str]) -> Self {
        let store = RemoteStore::new();
        let settings = [&["rlmm.config.remote.log.metadata.topic.num.partitions=3"], more].concat();
        let broker = BrokerProcess::start(&store.settings(&settings));
        broker.client().create_topic(topic(TOPIC, 1, 1_000));
        Self { broker, store }
    }

    /// Runs a command that must succeed and returns its stdout.
    fn stdout_of(&self, args: &[&str]) -> String {
        self.broker.ottla(args).stdout()
    }

    fn set(&self, setting: &str) -> Finished {
        self.broker.ottla(&["config", "set", &format!("topic:{TOPIC}"), setting, "--yes"]).run()
    }

    /// Produces one record per batch, each containing its offset.
    fn produce(&self, from: i64, to: i64) {
        let mut client = self.broker.client();
        for number in from..to {
            let value = format!("record {number:06} {}", "x".repeat(100));
            assert_eq!(client.produce(TOPIC, 0, RawBatch::of(&[&value], 1_000_000 + number)), number);
        }
    }

    fn offset(&self, timestamp: i64) -> i64 {
        Reader::new(TOPIC).offset(&mut self.broker.client(), timestamp)
    }

    /// Returns the numbers of all records in the topic.
    fn read(&self) -> Vec<i64> {
        let read = self.stdout_of(&["consume", TOPIC, "-o", "json"]);
        let number = |line: &str| line.split_once("record ").unwrap().1[..6].parse().unwrap();
        read.lines().map(number).collect()
    }

    /// Counts the topic's remote objects.
    fn objects(&self) -> usize {
        self.store.files_of(TOPIC).len()
    }
}

#[test]
fn remote_storage_is_reenabled_only_after_old_segments_are_deleted() {
    let setting = Fixture::new(&[]);
    setting.produce(0, 100);
    until("old segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 50);
    assert_eq!(setting.offset(EARLIEST), 0);
    let refused = setting.set("remote.storage.enable=false");
    assert!(refused.stderr.contains("without deleting remote data"), "{refused}");
    assert_eq!(setting.set("remote.log.delete.on.disable=true").code, Some(0));

    // Nothing can be deleted from remote storage while it is unavailable.
    let away = Outage::begin(setting.store.path());
    assert_eq!(setting.set("remote.storage.enable=false").code, Some(0));
    let start = setting.offset(EARLIEST);
    assert!(start > 50, "{start}");
    assert_eq!(setting.read(), (start..100).collect::<Vec<_>>());
    let refused = setting.set("remote.storage.enable=true");
    assert!(refused.stderr.contains("are still being deleted"), "{refused}");
    away.end();

    until("it can be switched on again", || setting.set("remote.storage.enable=true").code == Some(0));
    setting.produce(100, 200);
    until("new segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 150);
    assert_eq!(setting.offset(EARLIEST), start);
    assert_eq!(setting.read(), (start..200).collect::<Vec<_>>());
}

#[test]
fn deleted_topic_keeps_its_remote_segments_while_it_can_be_restored() {
    let mut setting = Fixture::new(&["ottla.remote.storage.delete.delay.ms=3600000"]);
    setting.produce(0, 100);
    until("old segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 50);
    setting.stdout_of(&["topic", "delete", TOPIC, "--yes"]);
    // The broker checks for deleted topics many times per second.
    setting.broker = setting.broker.stop_and_restart();
    setting.stdout_of(&["topic", "create", "other", "--set", "remote.storage.enable=true"]);
    assert!(setting.objects() > 0);
    assert_eq!(setting.stdout_of(&["topic", "undelete", TOPIC]), format!("restored topic {TOPIC}\n"));
    assert_eq!(setting.read(), (0..100).collect::<Vec<_>>());

    setting.stdout_of(&["config", "set", "brokers", "ottla.remote.storage.delete.delay.ms=0"]);
    setting.stdout_of(&["topic", "delete", TOPIC, "--yes"]);
    until("nothing is left of the topic", || setting.objects() == 0);
}

#[test]
fn uploads_continue_while_the_store_refuses_a_deletion() {
    let setting = Fixture::new(&[]);
    setting.produce(0, 100);
    until("old segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 50);
    // Even root cannot unlink a directory as if it were a file.
    let is_first_segment = |path: &PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy();
        name.starts_with("00000000000000000000") && name.ends_with(".log")
    };
    let locked = files_below(setting.store.path()).into_iter().find(is_first_segment).unwrap();
    fs::remove_file(&locked).unwrap();
    fs::create_dir(&locked).unwrap();
    setting.stdout_of(&["topic", "trim", TOPIC, "--before", "20", "--yes"]);
    until("the deletion has been refused twice", || {
        let samples = Samples::parse(&get(setting.broker.metrics_address().unwrap(), "/metrics").body);
        samples.value("kafka_server_brokertopicmetrics_remotedeleteerrors_total", &[]) >= 2.0
    });
    until("the doctor reports it", || {
        setting.stdout_of(&["doctor"]).contains("due to delete a remote segment of")
    });
    let samples = Samples::parse(&get(setting.broker.metrics_address().unwrap(), "/metrics/confluent").body);
    assert!(samples.value("kafka_tier_tasks_archive_tierarchiver_bytespersec", &[]) > 0.0);
    assert!(samples.value("kafka_tier_tasks_tiertasks_numpartitionsinerror", &[]) > 0.0);

    setting.produce(100, 200);
    until("new segments are in remote storage alone", || setting.offset(EARLIEST_LOCAL) > 150);
    assert_eq!(setting.read(), (20..200).collect::<Vec<_>>());
}
