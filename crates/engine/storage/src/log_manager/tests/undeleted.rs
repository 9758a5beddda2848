use std::sync::atomic::{AtomicU8, Ordering};

use model::{LeaderEpoch, Millis, Offset, TopicPartition, Uuid};
use platform::Errno;

use super::{NOW, create, id, names_like, open, partition};
use crate::log::LogConfig;
use crate::log::tests::batches::BatchOf;
use crate::log_manager::{LogManager, LogManagerError};
use crate::sim_fs::SimFs;

/// Searches for the logs of undeleted topics and returns the IDs of their directories.
fn retention_scan(logs: &LogManager) -> Vec<Uuid> {
    let known = |_: &TopicPartition| Some((id(7), LogConfig::default()));
    logs.retry_unreadable(&known, Millis(NOW.0 + 1));
    logs.take_placements().iter().map(|placed| placed.dir).collect()
}

/// Writes three records, deletes the first, and then deletes the log.
fn deleted(fs: &SimFs, tp: &TopicPartition) -> LogManager {
    let logs = open(fs, &["/a", "/b"]);
    let log = create(&logs, tp, 7);
    for _ in 0..3 {
        let batch = BatchOf::default().valid();
        log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
    }
    log.set_high_watermark(Offset(3));
    log.lock().unwrap().delete_records_before(Offset(1)).unwrap();
    drop(logs.take_placements());
    logs.keep_deleted(id(7));
    assert!(logs.delete_later(tp));
    logs.finish_deletions();
    assert_eq!(logs.remove_deleted(), 0, "it is kept");
    logs
}

#[test]
fn restored_log_keeps_its_records_and_start_offset() {
    for is_restarted in [false, true] {
        for tp in [partition("orders", 0), partition(&"t".repeat(249), 12)] {
            let fs = SimFs::new();
            let mut logs = deleted(&fs, &tp);
            if is_restarted {
                drop(logs);
                logs = open(&fs.crash_of_process(), &["/a", "/b"]);
            }
            logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
            logs.make_room();
            assert_eq!(logs.remove_deleted(), 0, "its files are needed");
            let early = logs.get_or_create(&tp, id(7), LogConfig::default(), NOW);
            assert!(matches!(early, Err(LogManagerError::Unreadable { .. })), "nothing new in its place");
            assert_eq!(retention_scan(&logs), [logs.dirs()[0].id()]);
            let log = create(&logs, &tp, 7);
            let log = log.lock().unwrap();
            assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(1), Offset(3)));
            assert!(!logs.has_unreadable());
        }
    }
}

#[test]
fn log_in_an_offline_directory_is_restored_once_that_is_back() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.dirs()[0].take_offline(&std::io::Error::other("gone"));
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    assert_eq!(retention_scan(&logs), [], "the log is not reported as lost");
    drop(logs);

    let logs = open(&fs.crash_of_process(), &["/a", "/b"]);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    retention_scan(&logs);
    assert_eq!(create(&logs, &tp, 7).lock().unwrap().log_end_offset(), Offset(3));
}

#[test]
fn topic_that_is_deleted_again_during_its_restore_keeps_its_files() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    // The second deletion begins while the search runs, and reaches the log once that is open.
    let known = |_: &TopicPartition| {
        logs.keep_deleted(id(7));
        Some((id(7), LogConfig::default()))
    };
    logs.retry_unreadable(&known, NOW);
    assert!(logs.delete_later(&tp));
    assert_eq!(logs.remove_deleted(), 0);
    // A search that has lost the race creates an empty log.
    create(&logs, &tp, 7);

    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    retention_scan(&logs);
    assert_eq!(create(&logs, &tp, 7).lock().unwrap().log_end_offset(), Offset(3));
}

#[test]
fn log_is_restored_while_another_thread_syncs_its_deletion() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    retention_scan(&logs);
    logs.keep_deleted(id(7));
    assert!(logs.delete_later(&tp));
    // The first thread has renamed the log, and has yet to sync and list it.
    logs.rename_deleted(&tp, None);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    assert_eq!(retention_scan(&logs), [logs.dirs()[0].id()]);
}

#[test]
fn log_that_was_being_opened_does_not_cancel_the_search() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    logs.note_opening(&tp, id(7), Ok(()), NOW).unwrap();
    retention_scan(&logs);
    assert_eq!(create(&logs, &tp, 7).lock().unwrap().log_end_offset(), Offset(3));
}

#[test]
fn deleted_log_is_not_taken_for_that_of_a_new_topic_with_its_name() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = open(&fs, &["/a"]);
    create(&logs, &tp, 7)
        .lock()
        .unwrap()
        .append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW)
        .unwrap();
    let logs = open(&fs.crash_of_process(), &["/a"]);
    let owners = || [7, 8].map(|topic| logs.has_only_deleted_log(&tp, id(topic)));
    assert_eq!(owners(), [false, false]);
    logs.keep_deleted(id(7));
    logs.delete_later(&tp);
    assert_eq!(owners(), [true, false]);
    logs.rename_deleted(&tp, None);
    assert_eq!(owners(), [true, false]);
    logs.finish_deletions();
    assert_eq!(owners(), [true, false]);
}

#[test]
fn older_copy_is_not_restored_after_a_power_cut() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = open(&fs, &["/a"]);
    logs.keep_deleted(id(7));
    // The replica moves away with one record, returns, and is deleted with three.
    for records in [1, 3] {
        let log = create(&logs, &tp, 7);
        for _ in 0..records {
            log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
        }
        log.lock().unwrap().sync_files().unwrap();
        log.set_high_watermark(Offset(records));
        assert!(logs.delete_later(&tp));
        logs.finish_deletions();
    }
    crate::fs::Fs::sync_dir(&fs, std::path::Path::new("/a")).unwrap();
    for seed in 0..20 {
        let logs = open(&fs.crash(seed), &["/a"]);
        logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
        retention_scan(&logs);
        assert_eq!(create(&logs, &tp, 7).lock().unwrap().log_end_offset(), Offset(3), "seed {seed}");
    }
}

#[test]
fn log_without_files_is_offline_until_allowed_to_restart_empty() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.release_deleted(id(7));
    assert_eq!(logs.remove_deleted(), 1);
    assert!(names_like(&fs, "/a", "orders").is_empty());
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    assert_eq!(retention_scan(&logs), [Uuid::LOST_DIR]);
    assert_eq!(retention_scan(&logs), []);
    assert!(logs.get_or_create(&tp, id(7), LogConfig::default(), NOW).is_err());
    logs.allow_empty_restart(&tp);
    assert_eq!(create(&logs, &tp, 7).lock().unwrap().log_end_offset(), Offset(0));
}

#[test]
fn never_written_partition_is_restored_empty() {
    let (fs, tp, idle) = (SimFs::new(), partition("orders", 0), partition("orders", 1));
    let logs = deleted(&fs, &tp);
    let only_read = partition("orders", 2);
    create(&logs, &only_read, 7);
    drop(logs.take_placements());
    assert!(logs.delete_later(&only_read));
    logs.never_created(id(7), vec![idle.clone()]);
    logs.finish_deletions();
    let restarted = open(&fs.crash_of_process(), &["/a", "/b"]);
    for logs in [logs, restarted] {
        logs.schedule_undelete(&[tp.clone(), idle.clone(), only_read.clone()], id(7));
        assert!(!retention_scan(&logs).contains(&Uuid::LOST_DIR));
        for (tp, end) in [(&tp, 3), (&idle, 0), (&only_read, 0)] {
            assert_eq!(create(&logs, tp, 7).lock().unwrap().log_end_offset(), Offset(end));
        }
        // The marker file from the first deletion must not be trusted after the second.
        let batch = BatchOf::default().valid();
        let log = create(&logs, &idle, 7);
        log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
        assert!(logs.delete_later(&idle));
        logs.remove_deleted();
        logs.schedule_undelete(std::slice::from_ref(&idle), id(7));
        assert_eq!(retention_scan(&logs), [Uuid::LOST_DIR]);
    }
}

/// Returns a broker that keeps the deleted topics 7 and 8 of one name. The first has three records, and the second one.
fn deleted_twice(fs: &SimFs, tp: &TopicPartition) -> LogManager {
    let logs = deleted(fs, tp);
    let batch = BatchOf::default().valid();
    create(&logs, tp, 8).lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
    logs.keep_deleted(id(8));
    assert!(logs.delete_later(tp));
    logs.finish_deletions();
    logs
}

fn restored_end(logs: &LogManager, tp: &TopicPartition, topic_id: u128) -> Offset {
    logs.retry_unreadable(&|_: &_| Some((id(topic_id), LogConfig::default())), NOW);
    create(logs, tp, topic_id).lock().unwrap().log_end_offset()
}

#[test]
fn another_topic_of_the_name_is_restored_during_a_search() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let (logs, tps) = (deleted_twice(&fs, &tp), std::slice::from_ref(&tp));
    logs.schedule_undelete(tps, id(8));
    let live = AtomicU8::new(8);
    let known = |_: &TopicPartition| {
        let before = live.swap(7, Ordering::Relaxed);
        if before == 8 {
            logs.keep_deleted(id(8));
            logs.schedule_undelete(tps, id(7));
        }
        Some((id(before.into()), LogConfig::default()))
    };
    logs.retry_unreadable(&known, NOW);
    assert_eq!(restored_end(&logs, &tp, 7), Offset(3));

    logs.keep_deleted(id(7));
    assert!(logs.delete_later(&tp));
    logs.schedule_undelete(tps, id(8));
    assert_eq!(restored_end(&logs, &tp, 8), Offset(1));
}

#[test]
fn a_restore_finds_its_files_behind_those_of_a_topic_whose_deletion_was_missed() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    let batch = BatchOf::default().valid();
    create(&logs, &tp, 8).lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
    drop(logs);
    let logs = open(&fs.crash_of_process(), &["/a", "/b"]);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    assert_eq!(restored_end(&logs, &tp, 7), Offset(3));
}

#[test]
fn a_new_topic_is_not_searched_for_in_place_of_a_deleted_one() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    logs.keep_deleted(id(7));
    assert_eq!(restored_end(&logs, &tp, 8), Offset(0));
    assert!(logs.take_placements().iter().all(|placed| placed.dir != Uuid::LOST_DIR));
}

#[test]
fn a_restored_log_is_opened_again_after_a_transient_error() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    // The disk counts as hung from the end of the search on.
    let device = logs.dirs()[0].device();
    let known = |_: &TopicPartition| {
        if logs.has_log(&tp) {
            device.hang();
        }
        Some((id(7), LogConfig::default()))
    };
    logs.retry_unreadable(&known, NOW);
    assert_eq!(logs.take_placements(), []);
    logs.check_devices();
    assert_eq!(retention_scan(&logs), [logs.dirs()[0].id()]);
}

#[test]
fn the_log_of_a_restorable_topic_does_not_become_a_stray() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    let logs = deleted(&fs, &tp);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    retention_scan(&logs);
    logs.keep_deleted(id(7));
    logs.quarantine_stray(&tp).unwrap();
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    assert_eq!(restored_end(&logs, &tp, 7), Offset(3));
}

#[test]
fn a_record_that_awaits_its_flush_is_synced_with_its_deleted_log() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    drop(deleted(&fs, &tp));
    let logs = open(&fs.only_synced(), &["/a", "/b"]);
    logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
    assert_eq!(restored_end(&logs, &tp, 7), Offset(3));
}

/// Deletes and undeletes two topics of one name in turn, while one disk operation fails.
#[test]
fn a_failed_operation_costs_neither_topic_its_records() {
    let tp = partition("orders", 0);
    for after in 0..120 {
        let mut fs = SimFs::new();
        let mut logs = deleted_twice(&fs, &tp);
        fs.fail_operation(after, Errno::IO);
        for (topic, other, offsets) in [(7, 8, 1..3), (8, 7, 0..1), (7, 8, 1..3)] {
            let restore = |logs: &LogManager| {
                logs.schedule_undelete(std::slice::from_ref(&tp), id(topic));
                (0..2).for_each(|_| {
                    logs.retry_unreadable(&|_: &_| Some((id(topic), LogConfig::default())), NOW);
                });
            };
            logs.keep_deleted(id(other));
            logs.delete_later(&tp);
            logs.finish_deletions();
            restore(&logs);
            if logs.dirs().iter().any(|dir| dir.is_offline()) {
                drop(logs);
                fs = fs.crash_of_process();
                logs = open(&fs, &["/a", "/b"]);
                logs.keep_deleted(id(other));
                restore(&logs);
            }
            let log = logs.get_or_create(&tp, id(topic), LogConfig::default(), NOW);
            let log = log.unwrap_or_else(|error| panic!("operation {after} failed: {error}"));
            let log = log.lock().unwrap();
            assert_eq!(log.log_start_offset().0..log.log_end_offset().0, offsets, "operation {after} failed");
        }
    }
}

#[test]
fn an_older_copy_is_not_restored_for_its_higher_high_watermark() {
    for is_killed_before_a_checkpoint in [false, true] {
        let (fs, tp) = (SimFs::new(), partition("orders", 0));
        let logs = deleted(&fs, &tp);
        logs.write_checkpoints();
        drop(logs);
        // The replica has fetched its log again, and has yet to learn a high watermark.
        let fs = fs.crash_of_process();
        let mut logs = open(&fs, &["/a", "/b"]);
        let log = create(&logs, &tp, 7);
        for _ in 0..5 {
            log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
        }
        if is_killed_before_a_checkpoint {
            logs = open(&fs.crash_of_process(), &["/a", "/b"]);
        }
        logs.keep_deleted(id(7));
        assert!(logs.delete_later(&tp));
        logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
        assert_eq!(restored_end(&logs, &tp, 7), Offset(5));
    }
}

#[test]
fn deleted_log_does_not_get_the_journaled_records_of_another_topic_with_its_name() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    fs.set_flushes_manually(true);
    let logs = open(&fs, &["/a"]);
    for (topic, records) in [(7, 1), (8, 3)] {
        let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
        let log = logs.get_or_create(&tp, id(topic), config, NOW).unwrap();
        // All rounds but the first write to the journal.
        for _ in 0..records {
            log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
            log.request_flush();
            let mut round = log.dir().flusher().begin_round().unwrap();
            round.sync();
            round.end();
        }
        logs.keep_deleted(id(topic));
        assert!(logs.delete_later(&tp));
        logs.finish_deletions();
    }
    let restore = |logs: &LogManager| {
        logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
        retention_scan(logs);
        create(logs, &tp, 7).lock().unwrap().log_end_offset()
    };
    assert_eq!(restore(&logs), Offset(1));

    // The topic was deleted again while the broker was down.
    let logs = open(&fs.crash_of_process(), &["/a"]);
    [7, 8].into_iter().for_each(|topic| logs.keep_deleted(id(topic)));
    assert!(logs.delete_later(&tp));
    logs.finish_deletions();
    assert_eq!(restore(&logs), Offset(1));
}

#[test]
fn a_deleted_log_keeps_its_journaled_records_if_their_replay_fails() {
    let (fs, tp) = (SimFs::new(), partition("orders", 0));
    fs.set_flushes_manually(true);
    let logs = open(&fs, &["/a"]);
    let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
    let log = logs.get_or_create(&tp, id(7), config, NOW).unwrap();
    for _ in 0..3 {
        log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
        log.request_flush();
        let mut round = log.dir().flusher().begin_round().unwrap();
        round.sync();
        round.end();
    }
    let start = |fs: &SimFs| {
        let logs = open(fs, &["/a"]);
        logs.keep_deleted(id(7));
        logs
    };
    for errno in [Errno::IO, Errno::MFILE] {
        let fs = fs.only_synced();
        let logs = start(&fs);
        fs.fail_operation(0, errno);
        assert!(logs.delete_later(&tp));
        logs.finish_deletions();

        let logs = start(&fs.crash_of_process());
        logs.delete_later(&tp);
        logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
        assert_eq!(restored_end(&logs, &tp, 7), Offset(3), "{errno}");
    }
}

#[test]
fn a_log_whose_first_flush_failed_keeps_its_topic_id_in_a_later_power_cut() {
    let tp = partition("orders", 0);
    let append_and_flush = |logs: &LogManager| {
        let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
        let log = logs.get_or_create(&tp, id(7), config, NOW).unwrap();
        log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
        log.request_flush();
        let mut round = log.dir().flusher().begin_round().unwrap();
        round.sync();
        round.end();
    };
    for after in 0..6 {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let logs = open(&fs, &["/a"]);
        drop(create(&logs, &tp, 7));
        fs.fail_sync(after, Errno::IO);
        append_and_flush(&logs);

        let fs = fs.crash_of_process();
        fs.heal();
        fs.set_flushes_manually(true);
        append_and_flush(&open(&fs, &["/a"]));
        assert!(open(&fs.only_synced(), &["/a"]).has_log_of(&tp, id(7)), "sync {after} failed");
    }
}

#[test]
fn markers_of_earlier_releases_keep_the_start_offset() {
    for marker in ["orders 0 1 0 3\n", "orders 0 1 0 3 1\n"] {
        let (fs, tp) = (SimFs::new(), partition("orders", 0));
        let logs = deleted(&fs, &tp);
        let path = logs.deleted.logs.lock()[0].join("deleted-log");
        crate::checkpoint::store_text(&fs, &path, marker).unwrap();
        logs.schedule_undelete(std::slice::from_ref(&tp), id(7));
        retention_scan(&logs);
        assert_eq!(create(&logs, &tp, 7).lock().unwrap().log_start_offset(), Offset(1), "{marker}");
    }
}
