//! The cost of many logs and segments: descriptors, syncs, and work while idle.

use model::{LeaderEpoch, Offset};

use super::*;
use crate::ManagedLog;
use crate::log::tests::batches::BatchOf;

const LOGS: i32 = 300;

fn append(log: &ManagedLog) {
    log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
}

#[test]
fn logs_are_written_recovered_and_closed_within_few_descriptors_and_syncs() {
    let fs = SimFs::with_descriptor_limit(256);
    fs.set_file_system_sync_min(16);
    let write_all = |fs: &SimFs, logs: &LogManager, end| {
        for number in 0..LOGS {
            let log = create(logs, &partition("orders", number), 7);
            append(&log);
            assert_eq!(log.lock().unwrap().log_end_offset(), Offset(end));
            assert!(!fs.file_cache().is_exhausted(), "{} descriptors", fs.file_cache().descriptors());
        }
    };
    let logs = open(&fs, &["/a"]);
    write_all(&fs, &logs, 1);
    logs.sync_active(&logs.dirs()[0], u32::MAX);
    let fs = fs.only_synced();
    let logs = open(&fs, &["/a"]);
    write_all(&fs, &logs, 2);
    logs.close(1);
    assert!(fs.counts().syncs < LOGS as u64 / 2, "{:?}", fs.counts());
    let fs = fs.only_synced();
    let logs = open(&fs, &["/a"]);
    assert!(logs.dirs()[0].was_clean());
    write_all(&fs, &logs, 3);
}

#[test]
fn the_first_records_of_many_logs_flush_the_drive_once() {
    let fs = SimFs::with_descriptor_limit(10_000);
    fs.let_syncs_flush_drive();
    let logs = open(&fs, &["/a"]);
    let before = fs.counts().syncs;
    (0..100).for_each(|number| append(&create(&logs, &partition("orders", number), 7)));
    logs.sync_active(&logs.dirs()[0], u32::MAX);
    assert_eq!(fs.counts().syncs - before, 1);
    let logs = open(&fs.only_synced(), &["/a"]);
    for number in 0..100 {
        let log = create(&logs, &partition("orders", number), 7);
        assert_eq!(log.lock().unwrap().log_end_offset(), Offset(1));
    }
}

#[test]
fn a_failed_sync_of_the_file_system_reaches_each_log_directory_on_it() {
    let fs = SimFs::new();
    fs.set_file_system_sync_min(1);
    let logs = open(&fs, &["/a", "/b"]);
    (0..4).for_each(|number| append(&create(&logs, &partition("orders", number), 7)));
    fs.fail_sync(0, platform::Errno::IO);
    assert!(logs.dirs()[0].flusher().file_system().unwrap().sync().is_err());
    logs.close(1);
    assert!(logs.dirs()[1].is_offline(), "the failure has dropped its unsynced data too");
    assert!(!open(&fs.only_synced(), &["/a", "/b"]).dirs()[1].was_clean());
}

#[test]
fn an_idle_log_is_not_visited_until_it_changes() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let (dir, log) = (&logs.dirs()[0], create(&logs, &partition("orders", 0), 7));
    let changes: [&dyn Fn(); 3] = [&|| append(&log), &|| log.set_high_watermark(Offset(1)), &|| {
        log.lock().unwrap().delete_records_before(Offset(1)).unwrap();
    }];
    for change in changes {
        change();
        assert_eq!(logs.active_in(dir).len(), 1);
        for _ in 0..3 {
            logs.write_checkpoints();
            logs.sync_active(dir, u32::MAX);
        }
        assert_eq!(log.lock().unwrap().log_end_offset(), Offset(1));
        assert!(logs.active_in(dir).is_empty(), "not even a read wakes it");
    }
    let stored = (dir.flushed_offset(log.partition()), dir.log_start_offset(log.partition()));
    assert_eq!(
        (stored, dir.high_watermark(log.partition())),
        ((Some(Offset(1)), Some(Offset(1))), Offset(1))
    );
}

#[test]
fn many_segments_are_deleted_in_one_pass_and_in_short_steps() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let segment_bytes = BatchOf::default().valid().bytes.len() as i32;
    let config = LogConfig { segment_bytes, retention_bytes: 0, ..LogConfig::default() };
    let log = logs.get_or_create(&partition("orders", 0), id(7), config, NOW).unwrap();
    logs.write_checkpoints();
    (0..300).for_each(|_| append(&log));
    log.set_high_watermark(Offset(300));
    let step = log.lock().unwrap().enforce_retention(Offset(300), NOW).unwrap().segments();
    assert_eq!(
        (step, logs.enforce_retention(&|_: &_| None, &|_| Some(Offset(i64::MAX)), NOW).expired.segments()),
        (64, 236)
    );
    assert_eq!(
        (log.lock().unwrap().segment_count(), names_like(&fs, "/a/orders-0", ".log.deleted").len()),
        (1, 300)
    );
}

/// Returns the number of versions that a checkpoint has had during `work`.
fn rewrites(fs: &SimFs, name: &str, work: impl FnOnce()) -> usize {
    let versions = Arc::new(parking_lot::Mutex::new(std::collections::BTreeSet::new()));
    let (seen, path) = (Arc::clone(&versions), Path::new("/a").join(name));
    fs.observe(move |fs| seen.lock().extend(load_text(&fs.only_synced(), &path).unwrap()));
    work();
    fs.observe(|_| {});
    versions.lock().len()
}

fn assert_ranges_survive(fs: &SimFs, logs: &[Arc<ManagedLog>], start: i64, end: i64) {
    for seed in 0..4 {
        let recovered = open(&fs.crash(seed), &["/a"]);
        for log in logs.iter().map(|log| create(&recovered, log.partition(), 7)) {
            let log = log.lock().unwrap();
            assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(start), Offset(end)));
        }
    }
}

#[test]
fn logs_that_restart_together_share_one_checkpoint_write() {
    let fs = SimFs::new();
    let manager = open(&fs, &["/a"]);
    let logs: Vec<_> = (0..8).map(|number| create(&manager, &partition("orders", number), 7)).collect();
    append(&logs[3]);
    let starts: Vec<_> = logs.iter().map(|log| (Arc::clone(log), Offset(9))).collect();
    let restart = || ManagedLog::restart_ahead(&starts, NOW).unwrap().into_iter().for_each(Result::unwrap);
    assert_eq!(rewrites(&fs, RECOVERY_POINT_CHECKPOINT, restart), 1);
    assert_ranges_survive(&fs, &logs, 9, 9);
}

#[test]
fn gaps_that_are_synced_together_share_one_checkpoint_write() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let manager = open(&fs, &["/a"]);
    let logs: Vec<_> = (0..8).map(|number| create(&manager, &partition("orders", number), 7)).collect();
    for log in &logs {
        append(log);
        log.lock()
            .unwrap()
            .append_as_follower(BatchOf { base_offset: 5, ..BatchOf::default() }.bytes(), NOW)
            .unwrap();
        log.request_flush();
    }
    let mut round = manager.dirs()[0].flusher().begin_round().unwrap();
    round.sync();
    assert_eq!(
        rewrites(&fs, ".log-state", || {
            round.end();
        }),
        1
    );
    assert!(logs.iter().all(|log| log.lock().unwrap().durable_end() == Offset(6)));
    assert_ranges_survive(&fs, &logs, 0, 6);
}

#[test]
fn a_full_directory_gets_no_new_logs() {
    let fs = SimFs::new();
    fs.set_reserve(16 << 10);
    let logs = open(&fs, &["/a", "/b"]);
    let first = create(&logs, &partition("orders", 0), 7);
    append(&first);
    fs.set_capacity(Some(fs.used_bytes()));
    while first.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).is_ok() {}
    fs.set_capacity(None);
    for number in 1..4 {
        assert_ne!(create(&logs, &partition("orders", number), 7).dir().path(), first.dir().path());
    }
}
