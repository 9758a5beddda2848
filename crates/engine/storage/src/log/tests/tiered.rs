//! A log whose segments are copied to remote storage.

use std::path::Path;

use model::{LeaderEpoch, Millis, Offset};

use super::batches::{BatchOf, NOW, flush, hint, new_log, open};
use crate::epoch_cache::LeaderEpochCache;
use crate::fs::Fs;
use crate::log::{Log, LogConfig, OpenHint, TieredConfig, TieredStart};
use crate::producer_state::ProducerState;
use crate::sim_fs::SimFs;

const END: Offset = Offset(i64::MAX);
const LATER: Millis = Millis(1 << 40);

fn tiered() -> TieredConfig {
    TieredConfig {
        is_read_only: false,
        local_retention_ms: 10,
        local_retention_bytes: -1,
        copy_lag_ms: 0,
        copy_lag_bytes: 0,
    }
}

/// One batch per segment.
fn config(tiered: TieredConfig) -> LogConfig {
    let segment_bytes = BatchOf::default().bytes().len() as i32;
    LogConfig { segment_bytes, retention_ms: -1, tiered: Some(tiered), ..LogConfig::default() }
}

fn log_of(fs: &SimFs, records: i64, config: &LogConfig) -> Log {
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.set_time(NOW);
    let mut log = new_log(fs, config);
    for offset in 0..records {
        let epoch = LeaderEpoch(if offset < 2 { 3 } else { 5 });
        log.append_as_leader(&BatchOf::default().valid(), epoch, NOW).unwrap();
    }
    flush(fs, &mut log);
    log
}

fn starts(log: &Log) -> (i64, i64) {
    log.check();
    (log.earliest_offset().0, log.log_start_offset().0)
}

#[test]
fn local_retention_deletes_only_uploaded_segments_and_keeps_the_log_start() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 6, &config(tiered()));
    assert_eq!(log.enforce_retention(END, LATER).unwrap().segments(), 0, "nothing is copied");
    log.set_copied_up_to(Offset(4));
    assert_eq!(
        log.enforce_retention(Offset(3), LATER).unwrap().by_time,
        3,
        "and nothing that is not committed"
    );
    assert_eq!(log.enforce_retention(END, LATER).unwrap().by_time, 1);
    assert_eq!(starts(&log), (0, 4));
    assert!(log.is_in_remote_storage(Offset(3)) && !log.is_in_remote_storage(Offset(4)));
    assert_eq!(log.epoch_for_offset(Offset(0)), Some(LeaderEpoch(3)), "epochs are those of the whole log");
    while let Some(end) = log.end_of_copied_segment() {
        log.rename_old_segments(end).unwrap();
    }
    assert_eq!(log.segment_count(), 2);

    log.close_clean().unwrap();
    let log = open(&fs, &config(tiered()), hint(Offset(6), Offset(0), true));
    assert_eq!(starts(&log), (0, 4), "the first segment says where the disk begins");
    assert_eq!(log.epoch_for_offset(Offset(0)), Some(LeaderEpoch(3)));
}

#[test]
fn timestamps_in_the_future_delay_neither_the_upload_nor_local_retention() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 0, &config(TieredConfig { copy_lag_ms: 5, copy_lag_bytes: -1, ..tiered() }));
    let batch = BatchOf { first_timestamp: LATER.0, ..BatchOf::default() };
    for _ in 0..2 {
        log.append_as_leader(&batch.valid(), LeaderEpoch(0), NOW).unwrap();
    }
    flush(&fs, &mut log);
    assert!(log.next_to_copy(Offset(0), END, Millis(NOW.0 + 4)).unwrap().is_none());
    let copy = log.next_to_copy(Offset(0), END, Millis(NOW.0 + 5)).unwrap().unwrap();
    assert_eq!(copy.last_written, LATER, "retention.ms still counts from the timestamps");
    log.set_copied_up_to(Offset(1));
    assert_eq!(log.enforce_retention(END, Millis(NOW.0 + 10)).unwrap().by_time, 0);
    assert_eq!(log.enforce_retention(END, Millis(NOW.0 + 11)).unwrap().by_time, 1);
    assert_eq!((starts(&log), log.segment_count()), ((0, 1), 3), "the active segment is rolled too");
}

#[test]
fn upload_progress_survives_deletion_but_not_loss_of_remote_segments() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 6, &config(tiered()));
    log.set_copied_up_to(Offset(4));
    log.delete_records_before(Offset(3)).unwrap();
    log.set_copied_up_to(Offset(0));
    assert_eq!(log.copied_up_to(), Some(Offset(0)), "one was still of use");
    log.set_copied_up_to(Offset(4));
    log.delete_records_before(Offset(4)).unwrap();
    log.set_copied_up_to(Offset(0));
    assert_eq!(log.copied_up_to(), Some(Offset(4)));
}

#[test]
fn expired_sole_active_segment_is_rolled_for_upload() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 3, &config(tiered()));
    let mut segments_when = |copied_up_to, high_watermark| {
        log.set_copied_up_to(Offset(copied_up_to));
        log.enforce_retention(high_watermark, LATER).unwrap();
        log.segment_count()
    };
    assert_eq!(segments_when(1, END), 3, "an earlier one is not copied");
    assert_eq!(segments_when(2, Offset(2)), 3, "its records are not committed");
    assert_eq!(segments_when(2, END), 4);
    let copy = log.next_to_copy(Offset(2), END, LATER).unwrap().unwrap();
    assert_eq!((copy.base_offset, copy.end_offset), (Offset(2), Offset(3)));
    log.set_copied_up_to(Offset(3));
    log.enforce_retention(END, LATER).unwrap();
    assert_eq!((starts(&log), log.segment_count()), ((0, 3), 4), "there is nothing in the active one");
}

#[test]
fn disabling_tiering_moves_the_log_start_to_the_local_start() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 6, &config(tiered()));
    log.set_copied_up_to(Offset(4));
    log.enforce_retention(END, LATER).unwrap();
    assert_eq!(starts(&log), (0, 4));
    let off = LogConfig { tiered: None, ..config(tiered()) };
    log.update_config(off.clone());
    assert_eq!(starts(&log), (4, 4));
    assert!(!log.is_in_remote_storage(Offset(3)));
    log.rename_old_segments(Offset(4)).unwrap();
    log.close_clean().unwrap();

    // No checkpoint has the new log start offset yet.
    let mut log = open(&fs, &off, hint(Offset(6), Offset(0), true));
    assert_eq!(starts(&log), (4, 4));
    log.update_config(config(tiered()));
    assert_eq!(
        (starts(&log), log.copied_up_to()),
        ((4, 4), Some(Offset(0))),
        "on again, it has nothing there"
    );
}

#[test]
fn retention_and_deleted_records_count_for_the_log_as_a_whole() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 6, &config(tiered()));
    log.set_copied_up_to(Offset(4));
    log.enforce_retention(END, LATER).unwrap();
    assert_eq!(log.delete_records_before(Offset(2)).unwrap(), Offset(2));
    assert_eq!(starts(&log), (2, 4));
    assert_eq!(log.epoch_for_offset(Offset(1)), None);
    assert_eq!(log.delete_records_before(Offset(5)).unwrap(), Offset(5));
    assert_eq!(starts(&log), (5, 5));
    // Segments that were never copied still expire, so an unreachable remote store cannot keep the disk full
    // forever.
    log.update_config(LogConfig { retention_ms: 20, ..config(tiered()) });
    assert_eq!(log.enforce_retention(END, LATER).unwrap().by_time, 1);
    assert_eq!(starts(&log), (6, 6));
}

#[test]
fn a_segment_is_copied_when_nothing_in_it_can_change_and_it_has_waited_long_enough() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 4, &config(tiered()));
    let mut next = |from, stable| {
        let found = log.next_to_copy(Offset(from), Offset(stable), LATER).unwrap();
        found.map(|segment| (segment.base_offset.0, segment.end_offset.0))
    };
    assert_eq!(next(0, 4), Some((0, 1)));
    assert_eq!(next(2, 4), Some((2, 3)));
    assert_eq!(next(2, 2), None, "a transaction may be open in it");
    assert_eq!(next(3, 4), None, "it is written to");

    log.close_clean().unwrap();
    let of = |lag: (i64, i64), now| {
        let tiered = TieredConfig { copy_lag_ms: lag.0, copy_lag_bytes: lag.1, ..tiered() };
        let mut log = open(&fs, &config(tiered), hint(Offset(4), Offset(0), true));
        log.next_to_copy(Offset(0), END, Millis(now)).unwrap().is_some()
    };
    assert!(!of((100, -1), 1_099) && of((100, -1), 1_100), "by time");
    let segment_bytes = i64::from(config(tiered()).segment_bytes);
    assert!(of((100, 3 * segment_bytes), 0) && !of((100, 3 * segment_bytes + 1), 0), "by what came since");
    assert!(of((-1, -1), 0), "without any limit there is nothing to wait for");
}

#[test]
fn a_copy_comes_with_epochs_and_producers_as_of_its_end() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 4, &config(tiered()));
    let segment = log.next_to_copy(Offset(1), END, LATER).unwrap().unwrap();
    assert_eq!(segment.epochs.len(), 1);
    let segment = log.next_to_copy(Offset(2), END, LATER).unwrap().unwrap();
    assert_eq!(
        segment.epochs.iter().map(|it| (it.epoch.0, it.start_offset.0)).collect::<Vec<_>>(),
        [(3, 0), (5, 2)]
    );
    assert_eq!(segment.size_bytes, BatchOf::default().bytes().len() as u64);
    assert!(ProducerState::decode(&segment.producer_snapshot).is_ok() && segment.aborted.is_empty());
}

#[test]
fn leader_epochs_that_a_crash_has_destroyed_come_back_from_a_copy() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 6, &config(tiered()));
    let copy = log.next_to_copy(Offset(3), END, LATER).unwrap().unwrap();
    log.set_copied_up_to(Offset(4));
    log.enforce_retention(END, LATER).unwrap();
    while let Some(end) = log.end_of_copied_segment() {
        log.rename_old_segments(end).unwrap();
    }
    let known = log.epochs().clone();
    log.close_clean().unwrap();
    fs.remove_file(&Path::new(super::batches::DIR).join("leader-epoch-checkpoint")).unwrap();
    let mut log = open(&fs, &config(tiered()), hint(Offset(6), Offset(0), true));
    assert_eq!(log.epoch_for_offset(Offset(0)), None);
    log.restore_epochs(&copy.epochs).unwrap();
    assert_eq!(*log.epochs(), known);
}

#[test]
fn truncation_below_the_local_start_restarts_the_log() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 6, &config(tiered()));
    log.set_copied_up_to(Offset(4));
    log.enforce_retention(END, LATER).unwrap();
    // A log that began at 1 would not know the transactions that are open there.
    assert_eq!(log.truncate_to(Offset(1)).unwrap(), Offset(0));
    assert_eq!((starts(&log), log.log_end_offset()), ((0, 0), Offset(0)));
    assert_eq!(log.latest_epoch(), None);
}

#[test]
fn replica_starts_after_the_remote_only_records() {
    let fs = SimFs::new();
    let mut log = log_of(&fs, 2, &config(tiered()));
    let mut epochs = LeaderEpochCache::default();
    epochs.assign(LeaderEpoch(1), Offset(0));
    epochs.assign(LeaderEpoch(7), Offset(50));
    let start = TieredStart {
        local_log_start_offset: Offset(100),
        log_start_offset: Offset(20),
        epochs,
        producers: ProducerState::default(),
    };
    log.restart_after_remote_log(start, NOW).unwrap();
    assert_eq!((starts(&log), log.log_end_offset()), ((20, 100), Offset(100)));
    assert_eq!(log.latest_epoch(), Some(LeaderEpoch(7)));
    let batch = BatchOf { base_offset: 100, epoch: 7, ..BatchOf::default() };
    log.append_as_follower(batch.bytes(), NOW).unwrap();
    assert_eq!(log.log_end_offset(), Offset(101));
    log.close_clean().unwrap();
    let log = open(&fs, &config(tiered()), hint(Offset(101), Offset(20), true));
    assert_eq!(starts(&log), (20, 100));
}

#[test]
fn a_log_that_was_opened_without_checkpoints_survives_its_first_one() {
    let (fs, config) = (SimFs::new(), config(tiered()));
    let mut log = new_log(&fs, &config);
    log.truncate_fully_and_start_at(Offset(8), NOW).unwrap();
    log.append_as_leader(&BatchOf::default().valid(), LeaderEpoch(1), NOW).unwrap();
    let nothing_known = OpenHint { recovery_point: None, log_start_offset: None, clean_shutdown: false };
    let log = open(&fs, &config, nothing_known);
    let log = open(&fs, &config, hint(log.recovery_point(), log.earliest_offset(), false));
    assert_eq!(log.log_end_offset(), Offset(9));
}
