//! Damaged files: the repair from another replica or from remote storage, and the command that skips records without a copy.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use model::{Batches, ErrorCode};
use testkit::requests::{self, LATEST_TIERED, assigned_topic, topic, with_configs};
use testkit::{Client, RawBatch};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::tiered::RemoteStore;
use tests::tool::Tool;
use tests::wait::until;

use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

const SETTINGS: [&str; 2] = ["log.retention.ms=-1", "ottla.scrub.interval.ms=100"];
const SEGMENT_BYTES: (&str, &str) = ("segment.bytes", "1048576");
const BATCHES: usize = 12;
/// Positions within a batch.
const LENGTH_FIELD: usize = 8;
const PAYLOAD: usize = 1000;
/// The position of the first producer id's last byte in a transaction index.
const PRODUCER_ID_END: usize = 9;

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

/// Harms a file of the log in a directory.
type Harm = fn(&Path);

fn segments(log: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(log).unwrap().map(|entry| entry.unwrap().path());
    let mut segments: Vec<_> = paths.filter(|path| path.extension().is_some_and(|it| it == "log")).collect();
    segments.sort();
    segments
}

fn change(path: &Path, edit: impl Fn(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    edit(&mut bytes);
    fs::write(path, bytes).unwrap();
}

#[test]
fn a_broker_with_any_damaged_file_leads_without_losing_a_record() {
    let harms: [(&str, Harm); 8] = [
        ("removed", |log| fs::remove_file(&segments(log)[1]).unwrap()),
        ("first", |log| fs::remove_file(&segments(log)[0]).unwrap()),
        ("last", |log| fs::remove_file(&segments(log)[2]).unwrap()),
        ("cut", |log| change(&segments(log)[1], |bytes| bytes.truncate(bytes.len() / 2))),
        ("offset", |log| change(&segments(log)[1], |bytes| bytes[6] ^= 1)),
        ("epochs", |log| fs::write(log.join("leader-epoch-checkpoint"), "0\n1\n8 0\n").unwrap()),
        ("id", |log| change(&log.join("partition.metadata"), |bytes| bytes[30] ^= 1)),
        ("directory", |log| fs::remove_dir_all(log).unwrap()),
    ];
    let mut cluster = Cluster::start(3, &[SETTINGS[0]]);
    for (name, _) in harms {
        cluster.create_topic(with_configs(assigned_topic(name, &[&[1, 2, 3]]), &[SEGMENT_BYTES]));
        (0..2).for_each(|_| fill(&mut cluster.client(), name));
    }
    cluster.stop(1);
    let log = |cluster: &Cluster, id, name: &str| cluster.data_dir(id).join(format!("{name}-0"));
    harms.iter().for_each(|(name, harm)| harm(&log(&cluster, 1, name)));
    change(&cluster.data_dir(1).join("log-start-offset-checkpoint"), |bytes| {
        *bytes.iter_mut().nth_back(1).unwrap() ^= 8;
    });
    cluster.restart(1);

    for (name, _) in harms {
        until("the damaged broker leads", || {
            drop(cluster.ottla(&["partition", "elect", name]).run());
            cluster.partitions(1, name)[0].leader_id == 1
        });
        assert_eq!(cluster.ottla(&["consume", name]).stdout().lines().count(), 4 * BATCHES, "{name}");
        let batches = |id| -> Vec<u8> {
            let files =
                segments(&log(&cluster, id, name)).into_iter().map(|path| fs::read(path).unwrap_or_default());
            files
                .flat_map(|file| {
                    Batches::new(&file)
                        .map_while(Result::ok)
                        .flat_map(|(_, it)| it.to_vec())
                        .collect::<Vec<_>>()
                })
                .collect()
        };
        until("the replicas are identical", || batches(1) == batches(2));
    }
    let report = cluster.ottla(&["doctor"]).run().stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(report.contains("of broker 1 has had damaged files"), "{report}");
}

#[test]
fn a_compacted_segment_that_is_lost_with_its_indexes_is_copied_from_a_replica() {
    let mut cluster = Cluster::start(3, &["log.cleaner.backoff.ms=100"]);
    let configs = [SEGMENT_BYTES, ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0")];
    cluster.create_topic(with_configs(assigned_topic("table", &[&[1, 2, 3]]), &configs));
    // Four segments of ten batches. The second record of each batch replaces the first.
    let (mut client, value) = (cluster.client(), "x".repeat(100_000));
    for key in 0..40 {
        let mut batch = RawBatch::of(&["old", &value], client::now_ms());
        batch.records.iter_mut().for_each(|record| record.key = Some(vec![key]));
        client.produce("table", 0, batch);
    }
    let records = |cluster: &Cluster| cluster.ottla(&["consume", "table"]).stdout();
    for id in 1..=3 {
        let checkpoint = cluster.data_dir(id).join("cleaner-offset-checkpoint");
        until("three segments are compacted", || {
            fs::read_to_string(&checkpoint).is_ok_and(|text| text.contains("table 0 60\n"))
        });
    }
    let before = records(&cluster);
    assert_eq!(before.lines().count(), 50);
    cluster.stop(1);
    let lost = segments(&cluster.data_dir(1).join("table-0")).remove(1);
    for extension in ["log", "index", "timeindex"] {
        fs::remove_file(lost.with_extension(extension)).unwrap();
    }
    cluster.restart(1);
    until("the damaged broker leads, and serves every record", || {
        drop(cluster.ottla(&["partition", "elect", "table"]).run());
        let leads = || cluster.partitions(1, "table")[0].leader_id == 1;
        leads() && {
            assert!(records(&cluster) == before, "records are missing");
            leads()
        }
    });
}

#[test]
fn the_only_controller_does_not_start_without_its_later_metadata() {
    let mut cluster = Cluster::start(1, &[]);
    ["before", "damaged", "after"].into_iter().for_each(|name| cluster.create_topic(topic(name, 1, 1)));
    cluster.stop(1);
    change(&first_segment(&cluster.data_dir(1), "__cluster_metadata"), |bytes| {
        let at = bytes.windows(7).position(|it| it == b"damaged").unwrap();
        bytes[at] ^= 1;
    });
    for _ in 0..2 {
        let refused = cluster.command(1, &["serve"]).output().unwrap();
        let said = String::from_utf8_lossy(&[refused.stdout, refused.stderr].concat()).into_owned();
        assert!(
            !refused.status.success() && said.contains("the metadata log is damaged at offset"),
            "{said}"
        );
    }
    fs::write(cluster.data_dir(1).join(".restored"), "").unwrap();
    cluster.restart(1);
    assert_eq!(cluster.partitions(1, "before").len(), 1);
}

#[test]
fn a_running_controller_replaces_a_damaged_metadata_log() {
    let broker = BrokerProcess::start(&["metadata.log.max.snapshot.interval.ms=1000"]);
    broker.client().create_topic(topic("damaged", 1, 1));
    broker.client().create_topic(topic("after", 1, 1));
    let segment = first_segment(broker.data_dir(), "__cluster_metadata");
    let file = OpenOptions::new().write(true).open(&segment).unwrap();
    file.write_all_at(
        b"e",
        fs::read(&segment).unwrap().windows(7).position(|it| it == b"damaged").unwrap() as u64,
    )
    .unwrap();
    until("the segment is gone", || !segment.exists());
    broker.client().create_topic(topic("later", 1, 1));
    let broker = broker.kill_and_restart();
    let listed = broker.ottla(&["topic", "list"]).stdout();
    assert!(["damaged", "after", "later"].iter().all(|name| listed.contains(name)), "{listed}");
}

#[test]
#[ignore = "tier 2: needs go, kcat"]
fn a_transaction_index_that_is_damaged_while_the_broker_runs_shows_no_aborted_record() {
    let broker = BrokerProcess::start(&["group.initial.rebalance.delay.ms=0"]);
    for name in ["input", "output"] {
        broker.client().create_topic(topic(name, 1, 1));
    }
    let (address, expected) =
        (broker.address().to_string(), (0..100).map(|n| format!("{n}\n")).collect::<String>());
    let kcat = || Tool::new("kcat").args(["-b", &address, "-q"]);
    kcat().args(["-P", "-t", "input"]).stdin(expected.as_str()).succeeds();
    // It aborts some of its transactions.
    Tool::go_member("franz_transact").args([&address, "moving", "input", "output"]).succeeds();

    let index = first_segment(broker.data_dir(), "output").with_extension("txnindex");
    let intact = fs::read(&index).unwrap();
    let file = OpenOptions::new().write(true).open(&index).unwrap();
    file.write_all_at(&[intact[PRODUCER_ID_END] ^ 0x10], PRODUCER_ID_END as u64).unwrap();

    let read = kcat().args(["-C", "-e", "-t", "output", "-X", "isolation.level=read_committed"]).stdout();
    assert_eq!(read, expected);
    until("the index is rebuilt", || fs::read(&index).is_ok_and(|bytes| bytes == intact));
}
