//! Mirrors of tiered, compacted and trimmed logs, and of clusters that lose a broker.

use std::io::Write as _;

use testkit::requests::{self, assigned_topic};
use tests::cluster::Cluster;
use tests::tiered::{self, Outage, RemoteStore};
use tests::wait::until;

use super::{Side, numbers, start};
use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

#[test]
fn a_tiered_topic_is_copied_from_remote_storage_and_tiered_again() {
    let (source_store, target_store) = (RemoteStore::new(), RemoteStore::new());
    let (source, east) = start(&source_store.settings(&[]));
    let (_target, west) = start(&target_store.settings(&[]));
    source.broker.connect().answer(&requests::create_topics([tiered::topic("t", 1, 1024)]), 7);
    for part in 0..6 {
        east.write("t", &numbers(part * 60..(part + 1) * 60));
    }
    let first_segment = source.broker.data_dir().join("t-0/00000000000000000000.log");
    until("the first records are only in remote storage", || !first_segment.exists());
    west.mirror(&east, "");
    west.await_output("consume t", &numbers(0..360));

    // A short local retention rolls the active segment.
    east.says("config set topic:t local.retention.ms=100");
    west.says("config set topic:t local.retention.ms=100");
    until("the copy is uploaded", || !target_store.files_of("t").is_empty());
    east.write("t", "360\n");
    west.await_output("consume t", &numbers(0..361));

    // A download is retried after a second, so the comparison's first fetch has returned nothing by the second failure.
    let outage = Outage::begin(source_store.path());
    let failures = || {
        let samples = Samples::parse(&get(source.broker.metrics_address().unwrap(), "/metrics").body);
        samples.value("kafka_server_brokertopicmetrics_remotefetcherrors_total", &[])
    };
    let before = failures();
    std::thread::scope(|scope| {
        let verifying = scope.spawn(|| west.says("mirror verify m"));
        until("two downloads have failed", || failures() >= before + 2.0 || verifying.is_finished());
        assert!(!verifying.is_finished(), "the comparison has not waited for remote storage");
        outage.end();
    });
}

#[test]
fn a_compacted_partition_that_has_missed_a_tombstone_fails_until_it_is_resynced() {
    let ((_source, east), (_target, west)) = (start(&["log.cleaner.backoff.ms=50"]), start(&[]));
    let settings =
        ["cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=1", "min.cleanable.dirty.ratio=0"];
    east.says(&format!("topic create t -n 1 --set {}", settings.join(" --set ")));
    east.says("produce t --key gone --value old");
    west.mirror(&east, "");
    west.await_output("consume t", "old\n");
    west.says("mirror pause m");
    east.says("produce t --key gone --tombstone");
    until("the source has removed the tombstone", || {
        east.says("produce t --key kept --value new");
        !east.says("consume t -f %k").contains("gone")
    });
    west.says("mirror resume m");
    west.await_state("t", "failed");
    assert_eq!(west.says("consume t"), "old\n");
    west.says("mirror resync m --yes");
    west.await_part("consume t", "new\n");
    assert!(!west.says("consume t -f %k").contains("gone"));
}

#[test]
fn a_rate_limit_holds_the_copy_back_until_it_is_raised() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    let value = "x".repeat(5_000) + "\n";
    east.write("t", &value);
    // The first batch uses up the next hour.
    west.mirror(&east, "bytes.per.second=1");
    west.await_output("consume t", &value);
    east.write("t", "held\n");
    east.says("topic create later -n 1");
    until("the mirror has synced again", || !west.topic("later").is_null());
    assert_eq!(west.says("consume t"), value);
    west.says("mirror set m bytes.per.second=1000000");
    west.await_output("consume t", &(value + "held\n"));
}

#[test]
fn the_log_start_and_group_offsets_follow_through_the_loss_of_brokers() {
    let settings = ["offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1"];
    let mut source = Cluster::start_with_separate_roles(2, 1, &settings);
    let mut target = Cluster::start(3, &["offsets.topic.num.partitions=1"]);
    source.create_topic(assigned_topic("t", &[&[1, 2]]));
    let (east, west) = (Side(source.bootstrap()), Side(target.bootstrap()));
    east.write("t", &numbers(0..100));
    east.says("consume t --group g --from start -n 30");
    east.says("topic trim t --before 7 --yes");
    west.mirror(&east, "");
    until("the group has its offset", || west.group_offset("g") == Some(30));
    west.await_output("consume t", &numbers(7..100));

    let leader = target.partitions(1, "t")[0].leader_id;
    target.stop(leader);
    let coordinator = source.partitions(1, "__consumer_offsets")[0].leader_id;
    source.stop(coordinator);
    east.tool("produce t --acks 1").stdin(numbers(100..110)).succeeds();
    until("the mirror reports the outage", || west.report()["problems"] != serde_json::json!([]));
    assert_eq!(west.group_offset("g"), Some(30));

    source.restart(coordinator);
    east.says("group seek g --to 105 --yes");
    until("the group follows again", || west.group_offset("g") == Some(105));
    assert_eq!(west.says("consume t"), numbers(7..110));
}

#[test]
fn a_slow_first_copy_of_a_compacted_topic_fails_only_if_it_has_missed_a_deletion() {
    let ((_source, east), (_target, west)) = (start(&["log.cleaner.backoff.ms=50"]), start(&[]));
    let settings =
        ["cleanup.policy=compact", "delete.retention.ms=0", "segment.ms=1", "min.cleanable.dirty.ratio=0"];
    east.says(&format!("topic create t -n 1 --set {}", settings.join(" --set ")));
    let (first, second) = ("x".repeat(5_000), "y".repeat(5_000));
    east.says(&format!("produce t --key gone --value {first}"));
    east.says(&format!("produce t --key kept --value {second}"));
    // The first batch uses up the next hour.
    west.mirror(&east, "bytes.per.second=1");
    west.await_output("consume t -f %k", "gone");
    east.says("produce t --key gone --tombstone");
    until("the source has removed the tombstone", || {
        east.says("produce t --key last --value new");
        !east.says("consume t -f %k").contains("gone")
    });
    west.says("mirror set m bytes.per.second=4000");
    west.await_state("t", "failed");
    assert!(west.tool("mirror verify m").fails().stdout.contains("at offset 0 was deleted in the source"));

    // It passes the same holes again, one fetch at a time.
    west.says("mirror resync m --yes");
    west.await_state("t", "mirroring");
    assert!(!west.says("consume t -f %k").contains("gone"));
    west.says("mirror verify m");
}

#[test]
fn a_tiered_reader_gets_no_truncated_records_from_the_cache() {
    let store = RemoteStore::new();
    let ((source, east), (_target, west)) = (start(&store.settings(&[])), start(&[]));
    source.broker.connect().answer(&requests::create_topics([tiered::topic("t", 1, 1024)]), 7);
    east.write("t", "a\n");
    west.mirror(&east, "");
    west.await_output("consume t", "a\n");
    west.says("mirror failover m --yes");
    let first_segment = source.broker.data_dir().join("t-0/00000000000000000000.log");
    let fill = |side: &Side, first: i32| {
        (0..6).for_each(|part| side.write("t", &numbers(first + part * 60..first + (part + 1) * 60)));
        "a\n".to_owned() + &numbers(first..first + 360)
    };
    let (surplus, new) = (fill(&east, 1_000), fill(&west, 2_000));
    until("the surplus is only in remote storage", || !first_segment.exists());
    assert_eq!(east.says("consume t"), surplus);

    east.mirror(&west, "--failback --yes");
    east.await_state("t", "mirroring");
    east.says("config set topic:t local.retention.ms=100");
    until("the new records are only in remote storage", || !first_segment.exists());
    assert_eq!(east.says("consume t"), new);
}

#[test]
fn a_revert_restores_what_the_drill_has_deleted_or_compacted_away() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&["log.cleaner.backoff.ms=50"]));
    east.says("topic create trimmed -n 1");
    east.says("topic create compacted -n 1 --set cleanup.policy=compact --set segment.ms=1 --set min.cleanable.dirty.ratio=0");
    east.write("trimmed", "a\nb\n");
    let mut producer = east.tool("produce compacted --txn open --key k").spawn_with_input();
    writeln!(producer.stdin.as_mut().unwrap(), "split").unwrap();
    west.mirror(&east, "");
    west.await_output("consume trimmed", "a\nb\n");
    west.await_output("consume compacted --uncommitted", "split\n");
    west.says("mirror failover m --yes");
    west.says("topic trim trimmed --before 1 --yes");
    // The marker is in the active segment, so compaction ends exactly where the copy did.
    west.await_output("consume compacted --uncommitted", "");
    drop(producer.stdin.take());
    assert!(producer.wait().unwrap().success());

    west.says("mirror revert m --yes");
    west.await_output("consume trimmed", "a\nb\n");
    west.await_output("consume compacted --committed", "split\n");
    west.says("mirror verify m");
}
