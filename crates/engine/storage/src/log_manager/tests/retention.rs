//! Retention over many logs, most of which are not open.

use model::LeaderEpoch;
use timebase::Monotonic;

use super::*;
use crate::log::tests::batches::BatchOf;
use crate::log::{Hold, RetentionTime};
use crate::log_manager::{ManagedLog, RetentionPass};

/// One batch per segment.
fn config(retention_ms: i64) -> LogConfig {
    let segment_bytes = BatchOf::default().bytes().len() as i32;
    LogConfig { retention_ms, segment_bytes, file_delete_delay_ms: 60, ..LogConfig::default() }
}

fn append(log: &ManagedLog, timestamps: &[i64]) {
    for first_timestamp in timestamps {
        let batch = BatchOf { first_timestamp: *first_timestamp, ..BatchOf::default() }.valid();
        log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
    }
    let end = log.lock().unwrap().log_end_offset();
    log.set_high_watermark(end);
}

/// Writes and closes logs with these timestamps, and returns a new manager that has not opened them.
fn closed(fs: &SimFs, count: i32, timestamps: &[i64]) -> LogManager {
    let logs = open(fs, &["/a"]);
    for number in 0..count {
        let tp = partition("orders", number);
        let log = logs.get_or_create(&tp, id(7), config(-1), NOW).unwrap();
        // A log does not roll a second segment until it is checkpointed or flushed.
        logs.write_checkpoints();
        append(&log, timestamps);
    }
    logs.close(1);
    drop(logs);
    open(fs, &["/a"])
}

fn pass(logs: &LogManager, retention_ms: i64, now: i64) -> RetentionPass {
    logs.enforce_retention(
        &|_: &_| Some((id(7), config(retention_ms))),
        &|_| Some(model::Offset(i64::MAX)),
        Millis(now),
    )
}

fn starts(logs: &LogManager, count: i32) -> Vec<i64> {
    let start = |number| Some(logs.get(&partition("orders", number))?.lock().unwrap().log_start_offset().0);
    (0..count).filter_map(start).collect()
}

#[test]
fn closed_log_is_scanned_once_and_opened_when_due() {
    let fs = SimFs::new();
    let logs = closed(&fs, 3, &[1_000, 2_000, 3_000]);
    let first = pass(&logs, 500, 1_500);
    assert_eq!((first.scanned, first.opened, first.expired.segments()), (3, 0, 0));
    let counts = fs.counts();
    assert_eq!(pass(&logs, 500, 1_500), RetentionPass::default());
    assert_eq!(fs.counts(), counts, "nothing is read again");
    let due = pass(&logs, 500, 1_501);
    assert_eq!((due.scanned, due.opened, due.expired.by_time), (0, 3, 3));
    assert_eq!(starts(&logs, 3), [1, 1, 1]);
    assert_eq!(pass(&logs, 500, 9_000).expired.by_time, 6);
    assert_eq!(starts(&logs, 3), [3, 3, 3]);
}

#[test]
fn a_pause_of_aging_opens_no_log_and_does_not_count_against_a_hold() {
    let fs = SimFs::new();
    let logs = closed(&fs, 1, &[1_000, 2_000, 3_000]);
    let check = |config: &LogConfig, pauses_aging| {
        let time = RetentionTime { now: Millis(1 << 40), pauses_aging };
        logs.enforce_retention(
            &|_: &_| Some((id(7), config.clone())),
            &|_| Some(model::Offset(i64::MAX)),
            time,
        )
    };
    assert_eq!(check(&config(500), true).opened, 0);
    let hold = Some(Hold { offsets: [0].into(), ms: 60_000 }.into());
    let held = LogConfig { retention_bytes: 0, hold, ..config(500) };
    assert_eq!(check(&held, true).opened, 1);
    check(&held, false);
    assert_eq!(starts(&logs, 1), [0]);
}

#[test]
fn sizes_and_policies_count_for_logs_that_are_not_open() {
    let fs = SimFs::new();
    let logs = closed(&fs, 1, &[1_000, 2_000, 3_000]);
    let bytes = i64::from(config(0).segment_bytes);
    let with = |retention_bytes: i64, delete: bool| {
        let mut config = LogConfig { retention_bytes, ..config(-1) };
        config.cleanup_policy.delete = delete;
        logs.enforce_retention(
            &move |_: &_| Some((id(7), config.clone())),
            &|_| Some(model::Offset(i64::MAX)),
            Millis(1 << 40),
        )
        .opened
    };
    assert_eq!([with(-1, true), with(2 * bytes + 1, true), with(0, false)], [0, 0, 0]);
    assert_eq!(with(2 * bytes, true), 1);
}

#[test]
fn pass_limits_the_logs_scanned_and_opened() {
    let fs = SimFs::new();
    for number in 0..2_500 {
        plant(&fs, "/a", &format!("orders-{number}"), 7);
    }
    let logs = open(&fs, &["/a"]);
    let looks: Vec<_> = (0..4).map(|_| pass(&logs, 0, 1_500)).collect();
    let counted: Vec<_> = looks.iter().map(|pass| (pass.scanned, pass.is_cut_short)).collect();
    assert_eq!(counted, [(1_000, true), (1_000, true), (500, false), (0, false)]);
    assert!(looks.iter().all(|pass| pass.opened == 0), "there is nothing in them");
    let fs = SimFs::new();
    let logs = closed(&fs, 150, &[1_000]);
    let looks: Vec<_> = (0..3).map(|_| pass(&logs, 0, 1_500)).collect();
    let counted: Vec<_> = looks.iter().map(|pass| (pass.opened, pass.is_cut_short)).collect();
    assert_eq!(counted, [(100, true), (50, false), (0, false)]);
}

#[test]
fn unknown_logs_and_those_of_other_topics_stay() {
    let fs = SimFs::new();
    let logs = closed(&fs, 1, &[1_000]);
    let nothing = logs.enforce_retention(&|_: &_| None, &|_| Some(model::Offset(i64::MAX)), Millis(1 << 40));
    assert_eq!(nothing, RetentionPass::default());
}

#[test]
fn deleted_files_are_removed_after_their_delay_or_after_a_restart() {
    let fs = SimFs::new();
    let logs = closed(&fs, 1, &[1_000, 2_000, 3_000]);
    let deleted = |fs: &SimFs| names_like(fs, "/a/orders-0", ".deleted").len();
    assert_eq!(pass(&logs, 500, 1_501).expired.by_time, 1);
    assert_eq!((deleted(&fs), logs.segments_deleted()), (3, 1), "log, index and time index");
    assert_eq!(logs.remove_old_files(Monotonic(2_000), 0), 0);
    assert_eq!((logs.remove_old_files(Monotonic(2_059), 0), logs.has_old_files()), (0, true));
    assert_eq!((logs.remove_old_files(Monotonic(2_060), 0), logs.has_old_files()), (3, false));
    assert_eq!(deleted(&fs), 0);
    assert_eq!(pass(&logs, 500, 2_501).expired.by_time, 1);
    logs.close(2);
    assert!(deleted(&fs) > 0);
    let again = open(&fs, &["/a"]);
    pass(&again, -1, 2_501);
    assert_eq!(deleted(&fs), 0);
    assert!(again.get(&partition("orders", 0)).is_none(), "without opening the log");
}

#[test]
fn the_checkpoint_is_durable_before_a_file_is_renamed() {
    let fs = SimFs::new();
    let logs = closed(&fs, 1, &[1_000, 2_000, 3_000]);
    fs.sync_all();
    let seed = std::sync::atomic::AtomicU64::new(0);
    let judged = Arc::new(std::sync::atomic::AtomicU64::new(0));
    let count = Arc::clone(&judged);
    fs.observe(move |fs| {
        for _ in 0..10 {
            let image = fs.crash(seed.fetch_add(1, std::sync::atomic::Ordering::Relaxed));
            let logs = open(&image, &["/a"]);
            let log = logs.get_or_create(&partition("orders", 0), id(7), config(-1), NOW).unwrap();
            let log = log.lock().unwrap();
            assert_eq!(log.log_end_offset(), Offset(3));
            assert!([Offset(0), Offset(2)].contains(&log.log_start_offset()));
            let read = log.read(log.log_start_offset(), Offset(3), 1 << 20, true).unwrap();
            assert!(read.slice.is_some(), "the records from the start on are there");
            count.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        }
    });
    assert_eq!(pass(&logs, 500, 2_600).expired.by_time, 2);
    assert!(judged.load(std::sync::atomic::Ordering::Relaxed) > 50);
}

#[test]
fn records_are_flushed_when_they_have_waited_as_long_as_allowed() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let log_config = LogConfig { flush_ms: 1_000, ..config(-1) };
    let log = logs.get_or_create(&partition("orders", 0), id(7), log_config, NOW).unwrap();
    logs.write_checkpoints();
    append(&log, &[1_000]);
    let syncs = fs.counts().syncs;
    for now in [5_000, 5_500, 5_999] {
        logs.flush_overdue(Monotonic(now));
    }
    assert_eq!(fs.counts().syncs, syncs);
    logs.flush_overdue(Monotonic(6_000));
    for _ in 0..1_000 {
        if log.lock().unwrap().recovery_point() == Offset(1) {
            return;
        }
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    panic!("never flushed");
}

#[test]
fn retention_works_after_records_and_coordinators_exhaust_their_reserve() {
    let fs = SimFs::new();
    fs.set_reserve(16 << 10);
    let logs = open(&fs, &["/a"]);
    let old = logs.get_or_create(&partition("orders", 0), id(7), config(500), NOW).unwrap();
    append(&old, &[1_000]);
    let offsets = create(&logs, &partition("__consumer_offsets", 0), 8);
    fs.set_capacity(Some(fs.used_bytes()));
    let commit = BatchOf { value_len: 300, ..BatchOf::default() }.valid();
    while offsets.lock().unwrap().append_as_leader(&commit, LeaderEpoch(0), NOW).is_ok() {}
    assert!(logs.refuses_records());
    assert_eq!(pass(&logs, 500, 2_000).expired.by_time, 1);
    assert_eq!(names_like(&fs, "/a/orders-0", "00.log"), ["00000000000000000000.log.deleted"]);
    assert_eq!(old.lock().unwrap().log_start_offset(), Offset(1));
}

#[test]
fn a_follower_expires_only_what_its_leader_has_deleted() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let log = create(&logs, &partition("orders", 0), 7);
    let batch = crate::log::tests::batches::BatchOf::default().valid();
    let end =
        log.lock().unwrap().append_as_leader(&batch, model::LeaderEpoch(1), NOW).unwrap().last_offset.0 + 1;
    log.set_high_watermark(Offset(end));
    let expire = || logs.enforce_retention(&|_: &_| None, &|_| None, Millis(1 << 50)).expired.segments();
    assert_eq!((expire(), log.lock().unwrap().log_start_offset()), (0, Offset(0)));
    log.lock().unwrap().delete_records_before(Offset(end)).unwrap();
    expire();
    assert_eq!(log.lock().unwrap().size_bytes(), 0);
}

#[test]
fn a_follower_removes_an_active_segment_that_has_only_deleted_records() {
    for is_idle in [true, false] {
        let logs = open(&SimFs::new(), &["/a"]);
        let log = logs.get_or_create(&partition("orders", 0), id(7), LogConfig::default(), NOW).unwrap();
        logs.write_checkpoints();
        append(&log, &[NOW.0, NOW.0]);
        log.lock().unwrap().delete_records_before(Offset(2)).unwrap();
        if is_idle {
            logs.enforce_retention(&|_: &_| None, &|_| None, NOW);
        } else {
            append(&log, &[NOW.0]);
        }
        assert_eq!(log.lock().unwrap().remove_old_segments(Offset(2)).unwrap(), 1);
    }
}

#[test]
fn frequent_purges_share_a_segment() {
    let logs = open(&SimFs::new(), &["/a"]);
    let log = logs.get_or_create(&partition("orders", 0), id(7), LogConfig::default(), NOW).unwrap();
    logs.write_checkpoints();
    for end in 1..=20 {
        append(&log, &[NOW.0]);
        log.lock().unwrap().delete_records_before(Offset(end)).unwrap();
    }
    assert_eq!(log.lock().unwrap().segment_count(), 2);
    logs.enforce_retention(&|_: &_| None, &|_| Some(model::Offset(i64::MAX)), NOW);
    assert_eq!(log.lock().unwrap().size_bytes(), 0);
}
