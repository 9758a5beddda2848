//! Tiered storage: uploaded segments are deleted locally without consumers noticing.

mod metadata_topic;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::Batches;
use model::record::{Record, Records as OfBatch};
use protocol::Records;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::{RawBatch, RawClient};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::tiered::Away;
use tests::wait::until;

const TOPIC: &str = "years";
const TIMEOUT: Duration = Duration::from_secs(30);
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// Returns a directory for remote storage and the settings that make a broker upload to it quickly.
fn store() -> (tempfile::TempDir, Vec<String>) {
    let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    fs::create_dir(dir.path().join("store")).unwrap();
    let place = format!("ottla.remote.storage=file://{}/store", dir.path().display());
    let mut overrides = vec![place];
    overrides.extend(
        [
            "remote.log.storage.system.enable=true",
            "remote.log.manager.task.interval.ms=100",
            "rlmm.config.remote.log.metadata.topic.num.partitions=3",
            "log.retention.check.interval.ms=100",
            "log.initial.task.delay.ms=100",
            "log.segment.delete.delay.ms=0",
        ]
        .map(str::to_owned),
    );
    (dir, overrides)
}

fn start(overrides: &[String], more: &[&str]) -> BrokerProcess {
    let overrides: Vec<&str> = overrides.iter().map(String::as_str).chain(more.iter().copied()).collect();
    BrokerProcess::start(&overrides)
}

fn connect(broker: &BrokerProcess) -> RawClient {
    RawClient::connect(broker.address(), "tiering", TIMEOUT).unwrap()
}

/// Returns a topic with segments of a few batches, which are deleted locally as soon as they are uploaded.
fn tiered_topic(replicas: i16) -> CreatableTopic {
    let config = |name: &str, value: &str| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
        ..CreatableTopicConfig::default()
    };
    CreatableTopic {
        name: TOPIC.into(),
        num_partitions: 1,
        replication_factor: replicas,
        configs: vec![
            config("remote.storage.enable", "true"),
            // The records' timestamps are in 1970.
            config("retention.ms", "-1"),
            config("internal.segment.bytes", "1000"),
            config("local.retention.bytes", "1"),
        ],
        ..CreatableTopic::default()
    }
}

fn create(client: &mut RawClient, topic: CreatableTopic) {
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 30_000, ..CreateTopicsRequest::default() };
    let answer = client.answer(&request, 7);
    assert_eq!(answer.topics[0].error_code, 0, "{:?}", answer.topics[0].error_message);
}

fn value(number: i64) -> String {
    format!("record {number:06} {}", "x".repeat(60))
}

/// Produces two records per batch, with timestamps derived from their offsets.
fn produce(client: &mut RawClient, from: i64, to: i64) {
    for number in (from..to).step_by(2) {
        let values = [value(number), value(number + 1)];
        let batch = RawBatch::of(&[&values[0], &values[1]], 1_000_000 + number);
        let partition = PartitionProduceData {
            records: Records::Bytes(batch.encode()),
            ..PartitionProduceData::default()
        };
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

fn offset(client: &mut RawClient, timestamp: i64) -> i64 {
    let (error_code, offset) = list_offset(client, timestamp);
    assert_eq!(error_code, 0, "offset of {timestamp}");
    offset
}

/// Returns the error code and the offset.
fn list_offset(client: &mut RawClient, timestamp: i64) -> (i16, i64) {
    let partition =
        ListOffsetsPartition { timestamp, current_leader_epoch: -1, ..ListOffsetsPartition::default() };
    let topic =
        ListOffsetsTopic { name: TOPIC.into(), partitions: vec![partition], ..ListOffsetsTopic::default() };
    let request = ListOffsetsRequest {
        replica_id: -1,
        timeout_ms: 30_000,
        topics: vec![topic],
        ..ListOffsetsRequest::default()
    };
    let answer = client.answer(&request, 11).topics[0].partitions[0].clone();
    (answer.error_code, answer.offset)
}

/// Fetches a few batches starting at `offset`.
fn fetch(client: &mut RawClient, offset: i64) -> PartitionData {
    let partition = FetchPartition {
        fetch_offset: offset,
        partition_max_bytes: 1500,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        ..FetchPartition::default()
    };
    let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![partition], ..FetchTopic::default() };
    let request = FetchRequest {
        max_wait_ms: 500,
        min_bytes: 1,
        isolation_level: 1,
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    client.answer(&request, 12).responses[0].partitions[0].clone()
}

/// Offsets and values from `from` to `to`, in requests of some batches each.
fn read(client: &mut RawClient, from: i64, to: i64) -> Vec<(i64, String)> {
    let (mut found, mut next) = (Vec::new(), from);
    while next < to {
        let data = fetch(client, next);
        assert_eq!(data.error_code, 0, "offset {next}");
        let Records::Bytes(bytes) = &data.records else { panic!("no bytes") };
        for (header, batch) in Batches::new(bytes).map_while(Result::ok) {
            for record in OfBatch::new(&batch[61..], header.records_count) {
                let Record { offset_delta, value, .. } = record.unwrap();
                let offset = header.base_offset.0 + i64::from(offset_delta);
                if offset >= next {
                    found.push((offset, String::from_utf8(value.unwrap().to_vec()).unwrap()));
                }
            }
            next = next.max(header.next_offset().0);
        }
    }
    found
}

fn expected(from: i64, to: i64) -> Vec<(i64, String)> {
    (from..to).map(|number| (number, value(number))).collect()
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(dir) else { return Vec::new() };
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// Counts the topic's objects. Partial uploads of a killed broker have `#` in their name and are removed by
/// the next clean-up.
fn of_topic(dir: &Path) -> usize {
    let is_object = |path: &String| path.contains(TOPIC) && !path.contains('#');
    files_below(dir).iter().map(|path| path.to_string_lossy().into_owned()).filter(is_object).count()
}

#[test]
fn what_was_copied_leaves_the_disk_and_is_read_as_before() {
    let (dir, overrides) = store();
    let broker = start(&overrides, &[]);
    let mut client = connect(&broker);
    create(&mut client, tiered_topic(1));
    produce(&mut client, 0, 200);
    until("old segments are in remote storage alone", || offset(&mut client, EARLIEST_LOCAL) > 150);
    let tiered = offset(&mut client, LATEST_TIERED);
    assert_eq!(offset(&mut client, EARLIEST), 0);
    assert!(tiered >= 150 && offset(&mut client, EARLIEST_PENDING_UPLOAD) > tiered);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));
    assert_eq!(read(&mut client, 33, 200), expected(33, 200), "also from the middle of a batch");
    assert_eq!(offset(&mut client, 1_000_077), 77, "by time");
    assert_eq!(offset(&mut client, 1_000_199), 199, "on the disk");

    let broker = broker.stop_and_restart();
    let mut client = connect(&broker);
    produce(&mut client, 200, 240);
    assert_eq!(offset(&mut client, EARLIEST), 0);
    assert!(offset(&mut client, EARLIEST_LOCAL) > 150);
    assert_eq!(read(&mut client, 0, 240), expected(0, 240));
    let broker = broker.kill_and_restart();
    let mut client = connect(&broker);
    assert_eq!(read(&mut client, 0, 240), expected(0, 240));

    assert!(of_topic(dir.path()) > 0);
    let request = DeleteTopicsRequest {
        topic_names: vec![TOPIC.into()],
        timeout_ms: 30_000,
        ..DeleteTopicsRequest::default()
    };
    assert_eq!(client.answer(&request, 5).responses[0].error_code, 0);
    until("nothing is left of the topic", || of_topic(dir.path()) == 0);
}

#[test]
fn while_the_store_is_away_all_goes_on_and_nothing_leaves_the_disk() {
    let (dir, overrides) = store();
    let broker = start(&overrides, &[]);
    let mut client = connect(&broker);
    create(&mut client, tiered_topic(1));
    produce(&mut client, 0, 100);
    until("segments are copied", || offset(&mut client, EARLIEST_LOCAL) > 50);

    let away = Away::take(&dir.path().join("store"));
    produce(&mut client, 100, 200);
    let local = offset(&mut client, EARLIEST_LOCAL);
    assert!(local <= 100);
    assert_eq!(read(&mut client, local, 200), expected(local, 200), "what is on the disk is read");

    away.bring_back();
    until("the rest is copied", || offset(&mut client, EARLIEST_LOCAL) > 150);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));
}

/// Simulates a network file system that was not mounted when the broker started.
#[test]
fn an_empty_folder_in_the_place_of_the_store_costs_no_record() {
    const KAFKA_STORAGE_ERROR: i16 = 56;
    let (dir, overrides) = store();
    let mut broker = start(&overrides, &[]);
    let mut client = connect(&broker);
    create(&mut client, tiered_topic(1));
    produce(&mut client, 0, 100);
    until("segments are copied", || offset(&mut client, EARLIEST_LOCAL) > 50);
    broker.stop();
    let (store, aside) = (dir.path().join("store"), dir.path().join("aside"));
    fs::rename(&store, &aside).unwrap();
    fs::create_dir(&store).unwrap();

    let broker = broker.restart();
    let mut client = connect(&broker);
    let local = offset(&mut client, EARLIEST_LOCAL);
    produce(&mut client, 100, 200);
    until("readers are told", || fetch(&mut client, 0).error_code == KAFKA_STORAGE_ERROR);
    assert_eq!(read(&mut client, local, 200), expected(local, 200), "what is on the disk is read");
    assert_eq!(offset(&mut client, EARLIEST_LOCAL), local, "nothing leaves the disk");
    assert_eq!(
        files_below(&store),
        Vec::<PathBuf>::new(),
        "and nothing is put where nobody will look for it"
    );

    fs::remove_dir(&store).unwrap();
    fs::rename(&aside, &store).unwrap();
    until("the rest is copied", || offset(&mut client, EARLIEST_LOCAL) > 150);
    until("the first records are read again", || fetch(&mut client, 0).error_code == 0);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));
}

#[test]
fn another_leader_goes_on_copying_and_a_replica_begins_where_the_disk_of_its_leader_does() {
    let (_dir, mut overrides) = store();
    overrides.push("broker.session.timeout.ms=2000".to_owned());
    overrides.push("broker.heartbeat.interval.ms=300".to_owned());
    overrides.push("leader.imbalance.check.interval.seconds=1".to_owned());
    // Throttle uploads so that each takes a while.
    overrides.push("remote.log.manager.copy.max.bytes.per.second=5000".to_owned());
    let mut cluster = Cluster::start(3, &overrides.iter().map(String::as_str).collect::<Vec<_>>());
    let leader_of = |cluster: &Cluster, by| cluster.partitions(by, TOPIC)[0].leader_id;
    cluster.create(1, tiered_topic(3));
    until("the topic has a leader", || leader_of(&cluster, 1) > 0);
    let first = leader_of(&cluster, 1);
    // A broker's metadata names it as the leader shortly before its partition is ready. Clients retry.
    let knows_that_it_leads =
        |cluster: &Cluster, id| list_offset(&mut cluster.client(id), EARLIEST_LOCAL).0 == 0;
    until("the leader knows", || knows_that_it_leads(&cluster, first));
    let mut client = cluster.client(first);
    produce(&mut client, 0, 200);
    until("some segments are copied", || offset(&mut client, LATEST_TIERED) > 20);

    cluster.kill(first);
    let by = cluster.ids().find(|id| *id != first).unwrap();
    until("another one leads", || ![first, -1].contains(&leader_of(&cluster, by)));
    let second = leader_of(&cluster, by);
    until("it knows", || knows_that_it_leads(&cluster, second));
    let mut client = cluster.client(second);
    until("the other one copies", || offset(&mut client, EARLIEST_LOCAL) > 150);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));

    // The broker returns without its log.
    fs::remove_dir_all(cluster.data_dir(first).join(format!("{TOPIC}-0"))).unwrap();
    cluster.restart(first);
    until("it is in sync", || cluster.partitions(second, TOPIC)[0].isr_nodes.contains(&first));
    let begins = files_below(&cluster.data_dir(first).join(format!("{TOPIC}-0")));
    assert!(!begins.iter().any(|path| path.ends_with("00000000000000000000.log")), "{begins:?}");
    until("it leads again, as the first of the replicas", || leader_of(&cluster, second) == first);
    until("it knows that too", || knows_that_it_leads(&cluster, first));
    let mut client = cluster.client(first);
    produce(&mut client, 200, 220);
    assert_eq!(offset(&mut client, EARLIEST), 0);
    assert_eq!(read(&mut client, 0, 220), expected(0, 220));
}
