//! Tiered storage: uploaded segments are deleted locally without consumers noticing.

mod metadata_topic;

use std::fs;
use std::path::{Path, PathBuf};

use protocol::messages::create_topics::CreatableTopic;
use protocol::messages::fetch::FetchRequest;
use testkit::requests::{self, EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING_UPLOAD, LATEST_TIERED};
use testkit::{Client, RawBatch};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::tiered::{self, Outage, RemoteStore, files_below};
use tests::wait::until;

use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

const TOPIC: &str = "years";

/// Spreads the remote log metadata over several partitions.
const METADATA_PARTITIONS: &str = "rlmm.config.remote.log.metadata.topic.num.partitions=3";

fn start(store: &RemoteStore) -> BrokerProcess {
    BrokerProcess::start(&store.settings(&[METADATA_PARTITIONS]))
}

/// Returns a topic with segments of a few batches.
fn tiered_topic(replicas: i16) -> CreatableTopic {
    tiered::topic(TOPIC, replicas, 1_000)
}

fn value(number: i64) -> String {
    format!("record {number:06} {}", "x".repeat(60))
}

/// Produces two records per batch, with timestamps derived from their offsets.
fn produce(client: &mut Client, from: i64, to: i64) {
    for number in (from..to).step_by(2) {
        let batch = RawBatch::of(&[&value(number), &value(number + 1)], 1_000_000 + number);
        assert_eq!(client.produce(TOPIC, 0, batch), number);
    }
}

fn offset(client: &mut Client, timestamp: i64) -> i64 {
    Reader::new(TOPIC).offset(client, timestamp)
}

/// Fetches the first records, once, and returns the error code.
fn fetch_error(broker: &BrokerProcess) -> i16 {
    broker
        .connect()
        .fetch(&FetchRequest { max_wait_ms: 500, ..requests::fetch(TOPIC, 0, 0, 1_500) })
        .error_code
}

/// Offsets and values from `from` to `to`, in requests of some batches each.
fn read(client: &mut Client, from: i64, to: i64) -> Vec<(i64, String)> {
    Reader::new(TOPIC).read(client, from, to).iter().map(|record| (record.offset, record.text())).collect()
}

fn expected(from: i64, to: i64) -> Vec<(i64, String)> {
    (from..to).map(|number| (number, value(number))).collect()
}

/// Counts the topic's objects. Partial uploads of a killed broker have `#` in their name and are removed by
/// the next clean-up.
fn object_count(dir: &Path) -> usize {
    let is_object = |path: &String| path.contains(TOPIC) && !path.contains('#');
    files_below(dir).iter().map(|path| path.to_string_lossy().into_owned()).filter(is_object).count()
}

#[test]
fn uploaded_segments_are_deleted_locally_and_stay_readable() {
    let store = RemoteStore::new();
    let broker = start(&store);
    let mut client = broker.client();
    client.create_topic(tiered_topic(1));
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
    produce(&mut client, 200, 240);
    assert_eq!(offset(&mut client, EARLIEST), 0);
    assert!(offset(&mut client, EARLIEST_LOCAL) > 150);
    assert_eq!(read(&mut client, 0, 240), expected(0, 240));
    let _broker = broker.kill_and_restart();
    assert_eq!(read(&mut client, 0, 240), expected(0, 240));

    assert!(object_count(store.path()) > 0);
    client.delete_topic(TOPIC);
    until("nothing is left of the topic", || object_count(store.path()) == 0);
}

#[test]
fn remote_store_outage_keeps_the_topic_available_and_segments_local() {
    let store = RemoteStore::new();
    let broker = start(&store);
    let mut client = broker.client();
    client.create_topic(tiered_topic(1));
    produce(&mut client, 0, 100);
    until("segments are copied", || offset(&mut client, EARLIEST_LOCAL) > 50);

    let away = Outage::begin(store.path());
    produce(&mut client, 100, 200);
    let local = offset(&mut client, EARLIEST_LOCAL);
    assert!(local <= 100);
    assert_eq!(read(&mut client, local, 200), expected(local, 200), "what is on the disk is read");

    away.end();
    until("the rest is copied", || offset(&mut client, EARLIEST_LOCAL) > 150);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));
}

/// Simulates a network file system that was not mounted when the broker started.
#[test]
fn empty_directory_replacing_the_store_loses_no_records() {
    const KAFKA_STORAGE_ERROR: i16 = 56;
    let store = RemoteStore::new();
    let mut broker = start(&store);
    let mut client = broker.client();
    client.create_topic(tiered_topic(1));
    produce(&mut client, 0, 100);
    until("segments are copied", || offset(&mut client, EARLIEST_LOCAL) > 50);
    broker.stop();
    let (store, aside) = (store.path(), store.path().with_extension("aside"));
    fs::rename(store, &aside).unwrap();
    fs::create_dir(store).unwrap();

    let broker = broker.restart();
    let local = offset(&mut client, EARLIEST_LOCAL);
    produce(&mut client, 100, 200);
    until("readers get the error", || fetch_error(&broker) == KAFKA_STORAGE_ERROR);
    assert_eq!(read(&mut client, local, 200), expected(local, 200), "what is on the disk is read");
    assert_eq!(offset(&mut client, EARLIEST_LOCAL), local, "nothing leaves the disk");
    assert_eq!(files_below(store), Vec::<PathBuf>::new(), "nothing is uploaded to this store");

    fs::remove_dir(store).unwrap();
    fs::rename(&aside, store).unwrap();
    until("the rest is copied", || offset(&mut client, EARLIEST_LOCAL) > 150);
    until("the first records are read again", || fetch_error(&broker) == 0);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));
}

#[test]
fn new_leader_resumes_uploads_and_a_replica_starts_at_the_local_log_start() {
    let store = RemoteStore::new();
    let settings = store.settings(&[
        METADATA_PARTITIONS,
        "broker.session.timeout.ms=2000",
        "broker.heartbeat.interval.ms=300",
        "leader.imbalance.check.interval.seconds=1",
        // Throttle uploads so that each takes a while.
        "remote.log.manager.copy.max.bytes.per.second=5000",
    ]);
    let mut cluster = Cluster::start(3, &settings);
    let leader_of = |cluster: &Cluster, by| cluster.partitions(by, TOPIC)[0].leader_id;
    let mut client = cluster.client();
    client.create_topic(tiered_topic(3));
    let first = leader_of(&cluster, 1);
    produce(&mut client, 0, 200);
    until("some segments are copied", || offset(&mut client, LATEST_TIERED) > 20);

    cluster.kill(first);
    let by = cluster.ids().find(|id| *id != first).unwrap();
    until("another one leads", || ![first, -1].contains(&leader_of(&cluster, by)));
    let second = leader_of(&cluster, by);
    until("the other one copies", || offset(&mut client, EARLIEST_LOCAL) > 150);
    assert_eq!(read(&mut client, 0, 200), expected(0, 200));

    // The broker returns without its log.
    fs::remove_dir_all(cluster.data_dir(first).join(format!("{TOPIC}-0"))).unwrap();
    cluster.restart(first);
    until("it is in sync", || cluster.partitions(second, TOPIC)[0].isr_nodes.contains(&first));
    let begins = files_below(&cluster.data_dir(first).join(format!("{TOPIC}-0")));
    assert!(!begins.iter().any(|path| path.ends_with("00000000000000000000.log")), "{begins:?}");
    until("it leads again, as the first of the replicas", || leader_of(&cluster, second) == first);
    produce(&mut client, 200, 220);
    assert_eq!(offset(&mut client, EARLIEST), 0);
    assert_eq!(read(&mut client, 0, 220), expected(0, 220));
}

#[test]
fn a_fetch_right_after_a_start_waits_for_the_segment_metadata() {
    let store = RemoteStore::new();
    // Many logs make the replay take a while.
    let mut broker =
        BrokerProcess::start(&store.settings(&["rlmm.config.remote.log.metadata.topic.num.partitions=50"]));
    let mut client = broker.client();
    client.create_topic(tiered::tiered(requests::topic(TOPIC, 50, 1), 1_000));
    let mut request = FetchRequest { max_wait_ms: 500, ..requests::fetch(TOPIC, 0, 1, 1_500) };
    let of_partition = |index| requests::fetch(TOPIC, index, 1, 1_500).topics.remove(0).partitions;
    request.topics[0].partitions = (0..50).flat_map(of_partition).collect();
    for index in (0..50).chain(0..50) {
        client.produce(TOPIC, index, RawBatch::of(&["first", &"x".repeat(700)], 1_000_000));
    }
    until("old records are in remote storage alone", || {
        (0..50).all(|index| Reader::new(TOPIC).partition(index).offset(&mut client, EARLIEST_LOCAL) > 1)
    });
    for _ in 0..3 {
        broker = broker.stop_and_restart();
        assert_eq!(broker.connect().fetch(&request).error_code, 0);
        assert_eq!(read(&mut broker.client(), 1, 2).last(), Some(&(1, "x".repeat(700))));
        let samples = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
        assert_eq!(samples.value("kafka_server_brokertopicmetrics_remotefetcherrors_total", &[]), 0.0);
    }
}
