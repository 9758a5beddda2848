//! What the verbs and the status say about things that were left behind.

use tests::wait::until;

use super::{numbers, start};

#[test]
fn a_promotion_of_the_whole_mirror_leaves_no_topic_behind() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t dropped -n 1");
    west.mirror(&east, "");
    west.await_state("dropped", "mirroring");
    west.says("mirror set m sync.ms=3600000");
    west.says("topic create both -n 1");
    east.says("topic create both -n 1");
    for verb in ["mirror promote m --dry-run", "mirror promote m"] {
        west.refuses(verb, "topic both already exists");
    }

    west.says("mirror set m topics.exclude=both,dropped");
    assert_eq!(west.topic("dropped")["state"], "excluded");
    east.write("dropped", "late\n");
    east.says("topic create new -n 1");
    east.write("new", "a\n");
    let promoted = west.finishes("mirror promote m --reverse");
    assert_eq!(promoted.stdout, "new is writable\nt is writable\n");
    assert!(promoted.stderr.contains("topic dropped is excluded"), "{promoted}");
    assert_eq!([west.says("consume new"), west.says("consume dropped")], ["a\n", ""]);
}

#[test]
fn a_failover_after_a_restart_says_what_is_lost() {
    let ((mut source, east), (target, west)) = (start(&["log.retention.ms=3600000"]), start(&[]));
    // A fetch ends with its segment.
    east.says("topic create t -n 1 --set segment.ms=1");
    east.write("t", "a\n");
    west.mirror(&east, "");
    west.await_output("consume t", "a\n");
    assert!(west.says("config get topic:t").contains("3600000"));
    west.says("mirror pause m");
    east.write("t", &numbers(1..10));
    east.says("topic trim t --before 5 --yes");
    west.says("topic create both -n 1");
    east.says("topic create both -n 1");
    west.says("mirror resume m");
    west.await_part("mirror describe m", "deleted offsets 1 to 4");
    west.await_part("mirror describe m", "topic both");
    let large = "x".repeat(5_000) + "\n";
    east.write("t", &large);
    west.await_output("consume t", &(numbers(5..10) + &large));

    // The mirror first reads its last batch again, which tells it of the new records, and uses up the next hour.
    west.says("mirror pause m");
    east.write("t", "b\nc\n");
    west.says("mirror set m bytes.per.second=1");
    west.says("mirror resume m");
    let log = target.broker.data_dir().join("__cluster_metadata-0");
    until("the lag is stored", || {
        let segments =
            std::fs::read_dir(&log).unwrap().filter_map(|file| std::fs::read(file.ok()?.path()).ok());
        west.topic("t")["lag"] == 2
            && segments.into_iter().any(|it| it.windows(5).any(|part| part == b",13]}"))
    });
    source.broker.kill();
    let _target = target.broker.kill_and_restart();
    let failed_over = west.finishes("mirror failover m --yes");
    assert_eq!(failed_over.stdout, "t is writable; at least 2 records were not copied\n");
    for part in ["The recovery point is", "deleted offsets 1 to 4", "topic both"] {
        assert!(failed_over.stderr.contains(part), "{failed_over}");
    }
}

#[test]
fn the_end_of_a_chain_is_no_fresher_than_its_middle() {
    let ((_a, first), (_b, second), (_c, third)) = (start(&[]), start(&[]), start(&[]));
    first.says("topic create t -n 1");
    second.mirror(&first, "");
    second.await_state("t", "mirroring");
    third.mirror(&second, "");
    until("the chain has a recovery point", || third.topic("t")["is_in_recovery_point"] == true);
    second.says("mirror pause m");
    third.await_part("mirror describe m", "its state is paused");
    until("the recovery point ages", || third.report()["recovery_point_age_ms"].as_u64() > Some(2_000));
}

#[test]
fn a_stored_setting_that_the_source_inherits_is_no_difference() {
    let ((_source, east), (_target, west)) = (start(&["log.retention.ms=7200000"]), start(&[]));
    east.says("topic create t -n 1");
    west.mirror(&east, "");
    west.await_state("t", "mirroring");
    west.says("mirror verify m");
    // The broker that verifies then has other defaults than the one that stored the topic's retention.
    west.says("config set brokers log.retention.ms=7200000 --yes");
    west.says("mirror verify m");
}
