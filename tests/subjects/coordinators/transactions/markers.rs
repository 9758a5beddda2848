//! Transactions without a coordinator: the test sends batches and markers directly to the partition leader.
//!
//! `SUBJECT=kafka` runs the same tests against Apache Kafka.

pub(super) mod wire;

use std::path::Path;

use testkit::Client;
use testkit::requests;
use tests::oracle::Oracle;
use tests::subject::{Subject, create_topic, unique};
use tests::tool::Tool;
use tests::wait::until;

use wire::{Marker, Wire};

/// Disables verification, because no coordinator knows these transactions.
const UNVERIFIED: &str = "transaction.partition.verification.enable=false";

#[test]
fn read_committed_fetch_wakes_on_the_marker_and_skips_aborted_records() {
    let subject = Subject::start_with(&[UNVERIFIED]);
    // The markers are much newer than the records and would otherwise roll a new segment.
    let topic = subject.create_topic("marked", 1, &["segment.ms=9223372036854775807"]);
    let mut wire = Wire::connect(&subject.bootstrap(), &topic);
    assert_eq!(wire.write(Some((1, 0)), 0, &["a", "b"]), Ok(0));
    assert_eq!(wire.write(Some((2, 0)), 0, &["c"]), Ok(2));
    assert_eq!(wire.write(None, -1, &["d"]), Ok(3));
    assert_eq!((wire.latest(0), wire.latest(1)), (4, 0));
    let nothing = wire.fetch(1, 0, 0);
    assert_eq!((nothing.high_watermark, nothing.last_stable_offset), (4, 0));
    assert_eq!((nothing.batches, nothing.aborted), (vec![], Some(vec![])));
    let all = wire.fetch(0, 0, 0);
    assert_eq!((all.batches, all.aborted), (vec![0, 2, 3], None));

    let bootstrap = subject.bootstrap();
    let reader = {
        let mut reader = Wire::connect(&bootstrap, &topic);
        std::thread::spawn(move || reader.fetch(1, 0, 60_000))
    };
    assert_eq!(wire.mark(Marker::abort(2, 0)), 0);
    assert!(!reader.is_finished(), "the first transaction is open");
    assert_eq!(wire.mark(Marker::commit(1, 0)), 0);
    let found = reader.join().unwrap();
    assert_eq!((found.high_watermark, found.last_stable_offset), (6, 6));
    assert_eq!((found.batches, found.aborted), (vec![0, 2, 3, 4, 5], Some(vec![(2, 2)])));
    assert_eq!(wire.latest(1), 6);
    assert_eq!(wire.fetch(1, 3, 0).aborted, Some(vec![(2, 2)]), "its marker lies behind");
    assert_eq!(wire.fetch(1, 5, 0).aborted, Some(vec![]));
}

#[test]
fn late_markers_and_zombies_are_refused() {
    const INVALID_PRODUCER_EPOCH: i16 = 47;
    const COORDINATOR_FENCED: i16 = 52;
    const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
    let subject = Subject::start_with(&[UNVERIFIED]);
    let topic = subject.create_topic("fenced", 1, &[]);
    let mut wire = Wire::connect(&subject.bootstrap(), &topic);
    assert_eq!(wire.write(Some((7, 4)), 0, &["a"]), Ok(0));
    assert_eq!(wire.mark(Marker::commit(7, 3)), INVALID_PRODUCER_EPOCH);
    assert_eq!(wire.mark(Marker { version: 2, ..Marker::commit(7, 4) }), INVALID_PRODUCER_EPOCH);
    assert_eq!(wire.describe(), [(7, 4, 0, -1, 0)]);
    assert_eq!(wire.mark(Marker { coordinator_epoch: 9, ..Marker::commit(7, 4) }), 0);
    assert_eq!(wire.describe(), [(7, 4, 0, 9, -1)]);
    assert_eq!(wire.mark(Marker { coordinator_epoch: 8, ..Marker::abort(7, 4) }), COORDINATOR_FENCED);
    // A producer is fenced even if it has written nothing to this partition.
    assert_eq!(wire.mark(Marker::abort(8, 5)), 0);
    assert_eq!(wire.write(Some((8, 4)), 0, &["zombie"]), Err(INVALID_PRODUCER_EPOCH));
    // From transaction version 2 on, each transaction has its own epoch and its marker carries the next one.
    assert_eq!(wire.write(Some((8, 5)), 0, &["b"]), Ok(3));
    assert_eq!(wire.mark(Marker { version: 2, coordinator_epoch: 9, ..Marker::commit(8, 6) }), 0);
    assert_eq!(wire.write(Some((8, 5)), 1, &["late"]), Err(INVALID_PRODUCER_EPOCH));
    wire.topic = "missing".to_owned();
    assert_eq!(wire.mark(Marker::abort(7, 4)), UNKNOWN_TOPIC_OR_PARTITION);
}

#[test]
fn offsets_of_a_transaction_wait_for_its_marker_across_kills() {
    const UNSTABLE_OFFSET_COMMIT: i16 = 88;
    let mut subject = Subject::start_with(&[UNVERIFIED, "offsets.topic.num.partitions=1"]);
    let topic = subject.create_topic("offsets", 1, &[]);
    let group = unique("pending");
    let connect = |subject: &Subject| {
        subject.client().await_group_coordinator(&group);
        Wire::connect(&subject.bootstrap(), &topic)
    };
    let mut wire = connect(&subject);
    let commit = |wire: &mut Wire, producer_id, offset| {
        until("the group is loaded", || wire.commit_offset(&group, producer_id, offset) == 0);
    };
    commit(&mut wire, 1, 10);
    assert_eq!(wire.committed_offset(&group, false), (0, -1));
    assert_eq!(wire.committed_offset(&group, true), (UNSTABLE_OFFSET_COMMIT, -1));
    subject.kill();
    subject = subject.restart();
    let mut wire = connect(&subject);
    let is_pending = |wire: &mut Wire| wire.committed_offset(&group, true) == (UNSTABLE_OFFSET_COMMIT, -1);
    until("it is pending still", || is_pending(&mut wire));
    let offsets = "__consumer_offsets";
    assert_eq!(wire.mark_in(offsets, Marker::commit(1, 0)), 0);
    assert_eq!(wire.committed_offset(&group, true), (0, 10));
    // An aborted offset commit has no effect.
    commit(&mut wire, 2, 20);
    assert_eq!(wire.committed_offset(&group, false), (0, 10));
    assert_eq!(wire.mark_in(offsets, Marker::abort(2, 0)), 0);
    assert_eq!(wire.committed_offset(&group, true), (0, 10));
    subject.kill();
    subject = subject.restart();
    let mut wire = connect(&subject);
    until("it is loaded", || wire.committed_offset(&group, true) == (0, 10));
    drop(subject);
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn ottla_continues_transactions_begun_on_apache_kafka() {
    let kafka = Oracle::start(&[UNVERIFIED]);
    let written = begin(&kafka.address().to_string());
    kafka.stop();
    let mut ottla = Subject::start_with(&[UNVERIFIED]);
    create(&ottla.bootstrap());
    ottla.stop();
    adopt(&kafka.log_dir(), &ottla.log_dir().unwrap());
    let ottla = ottla.restart();
    resume_on(&ottla.bootstrap(), &written);
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn apache_kafka_continues_transactions_begun_on_ottla() {
    let mut ottla = Subject::start_with(&[UNVERIFIED]);
    let written = begin(&ottla.bootstrap());
    ottla.stop();
    dump(&ottla.log_dir().unwrap());
    let kafka = Oracle::start(&[UNVERIFIED]);
    create(&kafka.address().to_string());
    kafka.stop();
    adopt(&ottla.log_dir().unwrap(), &kafka.log_dir());
    kafka.restart();
    resume_on(&kafka.address().to_string(), &written);
}

const TOPIC: &str = "exchanged";
/// Settings for several segments, so that transactions span them.
const CONFIGS: [&str; 2] = ["segment.bytes=1048576", "index.interval.bytes=0"];
const ROUNDS: i32 = 30;

fn create(bootstrap: &str) {
    create_topic(bootstrap, TOPIC, 1, &CONFIGS);
    // Produce one record, so that the partition directory exists and contains the topic ID.
    Tool::python("admin.py").args([bootstrap, "produce", TOPIC, "to be replaced", "1"]).succeeds();
}

/// A partition's transaction state as a broker reports it.
#[derive(Debug, PartialEq)]
struct TransactionSnapshot {
    aborted: Vec<(i64, i64)>,
    producers: Vec<(i64, i32, i32, i32, i64)>,
    last_stable_offset: i64,
    high_watermark: i64,
}

fn known(wire: &mut Wire) -> TransactionSnapshot {
    let read = wire.fetch(1, 0, 0);
    TransactionSnapshot {
        aborted: wire.all_aborted(read.last_stable_offset),
        producers: wire.describe(),
        last_stable_offset: read.last_stable_offset,
        high_watermark: read.high_watermark,
    }
}

/// Writes interleaved transactions of three producers, leaving the third producer's last one open.
fn begin(bootstrap: &str) -> TransactionSnapshot {
    create_topic(bootstrap, TOPIC, 1, &CONFIGS);
    let mut wire = Wire::connect(bootstrap, TOPIC);
    let long = "x".repeat(60_000);
    for round in 0..ROUNDS {
        for producer in 1..=3 {
            wire.write(Some((producer, 0)), round, &[&long]).unwrap();
        }
        assert_eq!(wire.mark(Marker::commit(1, 0)), 0);
        if round % 3 == 2 {
            assert_eq!(wire.mark(Marker::abort(2, 0)), 0);
        }
        if round == ROUNDS / 2 {
            assert_eq!(wire.mark(Marker::abort(3, 0)), 0);
        }
    }
    let known = known(&mut wire);
    // Only the aborted transactions that ended before the open one began.
    assert_eq!(known.aborted.len(), 7, "{known:?}");
    assert!(known.last_stable_offset < known.high_watermark, "{known:?}");
    known
}

/// Checks that another broker has the same state, and ends the open transaction there.
fn resume_on(bootstrap: &str, written: &TransactionSnapshot) {
    let mut wire = Wire::connect(bootstrap, TOPIC);
    // Waits until the partition is served.
    Client::new(bootstrap).fetch(&requests::fetch(TOPIC, 0, 0, 1));
    assert_eq!(&known(&mut wire), written);
    let marker = Marker { coordinator_epoch: 1, ..Marker::abort(3, 0) };
    assert_eq!(wire.mark(marker), 0);
    assert_eq!(wire.write(Some((1, 0)), ROUNDS, &["next"]), Ok(written.high_watermark + 1));
    assert_eq!(wire.mark(Marker { coordinator_epoch: 1, ..Marker::commit(1, 0) }), 0);
    let now = known(&mut wire);
    assert_eq!((now.last_stable_offset, now.aborted.len()), (written.high_watermark + 3, 12));
}

/// Apache Kafka's own tool reads the transaction indexes and the producers' snapshots.
fn dump(log_dir: &Path) {
    let files = |extension: &str| {
        let entries = std::fs::read_dir(log_dir.join(format!("{TOPIC}-0"))).unwrap();
        let paths = entries.map(|entry| entry.unwrap().path());
        let found = paths.filter(|path| path.extension().is_some_and(|it| it == extension));
        let mut found: Vec<String> = found.map(|path| path.to_string_lossy().into_owned()).collect();
        found.sort();
        found
    };
    let print = |files: &[String]| Tool::kafka("kafka-dump-log").args(["--files", &files.join(",")]).stdout();
    assert!(files("log").len() >= 3, "several segments");
    let indexes = print(&files("txnindex"));
    assert_eq!(indexes.matches("producerId: ").count(), 11, "{indexes}");
    let snapshots = files("snapshot");
    let last = print(&snapshots[snapshots.len() - 1..]);
    assert!(last.contains("currentTxnFirstOffset"), "{last}");
    assert_eq!(last.matches("producerId: ").count(), 3, "{last}");
    let segments = print(&files("log"));
    assert!(segments.contains("isControl: true") && !segments.contains("isvalid: false"), "{segments}");
}

/// Replaces the partition directory in `to` with the one in `from`, keeping the topic ID of `to`.
fn adopt(from: &Path, to: &Path) {
    let name = format!("{TOPIC}-0");
    let (from, to) = (from.join(&name), to.join(&name));
    let identity = std::fs::read(to.join("partition.metadata")).unwrap();
    std::fs::remove_dir_all(&to).unwrap();
    std::fs::create_dir(&to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        std::fs::copy(&path, to.join(path.file_name().unwrap())).unwrap();
    }
    std::fs::write(to.join("partition.metadata"), identity).unwrap();
}
