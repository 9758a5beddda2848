//! Bits that flip in a segment: the repair from another replica or from remote storage, and the command that skips records without a copy.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use model::{Batches, ErrorCode};
use testkit::requests::{self, LATEST_TIERED, assigned_topic, topic, with_configs};
use testkit::{Client, RawBatch};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::tiered::RemoteStore;
use tests::wait::until;

use crate::operations::metrics::http::get;
use crate::operations::metrics::samples::Samples;

const SETTINGS: [&str; 2] = ["log.retention.ms=-1", "ottla.scrub.interval.ms=100"];
const SEGMENT_BYTES: (&str, &str) = ("segment.bytes", "1048576");
const BATCHES: usize = 12;
/// Positions within a batch.
const LENGTH_FIELD: usize = 8;
const PAYLOAD: usize = 1000;

/// Writes more than one segment, in batches of two records.
fn fill(client: &mut Client, topic: &str) {
    let value = "x".repeat(50_000);
    for _ in 0..BATCHES {
        client.produce(topic, 0, RawBatch::of(&[&value, &value], 1_000));
    }
}

fn first_segment(data_dir: &Path, topic: &str) -> PathBuf {
    data_dir.join(format!("{topic}-0/00000000000000000000.log"))
}

/// Flips a bit of the batch with offsets 6 and 7. Returns the segment as it was.
fn flip(segment: &Path, within_batch: usize) -> Vec<u8> {
    let intact = fs::read(segment).unwrap();
    let at = Batches::new(&intact).take(3).map(|batch| batch.unwrap().1.len()).sum::<usize>() + within_batch;
    let file = OpenOptions::new().write(true).open(segment).unwrap();
    file.write_all_at(&[intact[at] ^ 0x10], at as u64).unwrap();
    intact
}

#[test]
fn a_damaged_leader_hands_over_and_is_repaired_from_a_replica() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let cluster = Cluster::start(3, &[SETTINGS[0], SETTINGS[1], authorizer, "super.users=User:ANONYMOUS"]);
    let damaged = [("length", LENGTH_FIELD), ("payload", PAYLOAD)].map(|(name, position)| {
        cluster.create_topic(with_configs(assigned_topic(name, &[&[1, 2, 3]]), &[SEGMENT_BYTES]));
        fill(&mut cluster.client(), name);
        let segment = first_segment(&cluster.data_dir(1), name);
        (name, flip(&segment, position), segment)
    });
    for (name, intact, segment) in damaged {
        until("the segment is repaired", || fs::read(&segment).is_ok_and(|bytes| bytes == intact));
        until("another replica leads", || cluster.partitions(1, name)[0].leader_id > 1);
        let read = cluster.ottla(&["consume", name]).stdout();
        assert_eq!(read.lines().count(), 2 * BATCHES);
    }
    until("both repairs are logged", || cluster.log(1).matches("repaired damaged records").count() == 2);
}

#[test]
fn records_that_every_replica_has_lost_are_skipped_on_each() {
    let mut cluster = Cluster::start(2, &[SETTINGS[0], "ottla.scrub.bytes.per.second=0"]);
    cluster.create_topic(with_configs(assigned_topic("t", &[&[1, 2]]), &[SEGMENT_BYTES]));
    fill(&mut cluster.client(), "t");
    cluster.ids().for_each(|id| cluster.stop(id));
    cluster.ids().for_each(|id| drop(flip(&first_segment(&cluster.data_dir(id), "t"), PAYLOAD)));
    cluster.set_override("ottla.scrub.bytes.per.second=8388608");
    cluster.set_override(SETTINGS[1]);
    cluster.start_all(&[1, 2]);
    until("both brokers report the loss", || {
        let planned = cluster.ottla(&["partition", "skip-damaged", "t", "--dry-run"]).run().stdout;
        planned.matches("would skip offsets 6 to 7").count() == 2
    });
    let skipped = cluster.ottla(&["partition", "skip-damaged", "t", "--yes"]).stdout();
    assert_eq!(skipped.matches("skipped offsets 6 to 7").count(), 2, "{skipped}");
}

#[test]
fn records_without_a_copy_are_reported_and_skipped_on_request() {
    let broker = BrokerProcess::start(&[SETTINGS[0], SETTINGS[1], "ottla.audit=log"]);
    broker.client().create_topic(with_configs(topic("t", 1, 1), &[SEGMENT_BYTES]));
    fill(&mut broker.client(), "t");
    flip(&first_segment(broker.data_dir(), "t"), PAYLOAD);
    let consume = |broker: &BrokerProcess| broker.ottla(&["consume", "t"]);
    let is_reported = |broker: &BrokerProcess| {
        let report = broker.ottla(&["doctor"]).run().stdout.split_whitespace().collect::<Vec<_>>().join(" ");
        report.contains("Offsets 6 to 7 of t-0 are damaged") && report.contains("skip-damaged t:0")
    };
    // Either the client's checksum or the broker stops it.
    assert_eq!(consume(&broker).fails().stdout.lines().count(), 6);
    until("the damage is reported", || is_reported(&broker));

    let broker = broker.stop_and_restart();
    until("the damage is reported again", || is_reported(&broker));
    let planned = broker.ottla(&["partition", "skip-damaged", "t", "--dry-run"]).stdout();
    assert!(planned.contains("would skip offsets 6 to 7 of t-0"), "{planned}");
    assert!(broker.ottla(&["partition", "skip-damaged", "t"]).fails().stderr.contains("--yes"));
    let response = broker.connect().answer(&requests::fetch("t", 0, 6, 1 << 20), 12);
    assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::CorruptMessage.code());

    let skipped = broker.ottla(&["partition", "skip-damaged", "t:0", "--yes"]).stdout();
    assert!(skipped.contains("skipped offsets 6 to 7 of t-0"), "{skipped}");
    assert_eq!(consume(&broker).stdout().lines().count(), 2 * BATCHES - 2);
    assert!(!is_reported(&broker));
    until("the change is audited", || {
        broker.has_logged("skip damaged records of topic t: partition 0, offsets 6 to 7")
    });
}

#[test]
fn the_age_of_the_last_scrub_is_a_metric() {
    let broker = BrokerProcess::start(&SETTINGS);
    until("a scrub has completed", || {
        let samples = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
        samples.any("ottla_log_dir_scrub_age_seconds", &["log_dir"])
    });
}

#[test]
fn a_single_replica_is_repaired_from_remote_storage() {
    let store = RemoteStore::new();
    let broker = BrokerProcess::start(&store.settings(&SETTINGS));
    let configs = [SEGMENT_BYTES, ("remote.storage.enable", "true")];
    broker.client().create_topic(with_configs(topic("tiered", 1, 1), &configs));
    fill(&mut broker.client(), "tiered");
    until("the segment is uploaded", || {
        broker.client().list_offset(&requests::list_offsets("tiered", &[0], LATEST_TIERED)).offset > 0
    });
    let segment = first_segment(broker.data_dir(), "tiered");
    let intact = flip(&segment, PAYLOAD);
    until("the segment is repaired", || fs::read(&segment).is_ok_and(|bytes| bytes == intact));
}
