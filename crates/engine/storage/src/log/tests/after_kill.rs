//! Startup after a process crash without a reboot: the recovered state is right, and recovery reads little.

use std::path::Path;

use model::{LeaderEpoch, Offset};

use super::batches::{BatchOf, DIR, NOW, hint, new_log, open, open_after_kill};
use crate::fs::{Fs, Open};
use crate::log::{Log, LogConfig};
use crate::sim_fs::SimFs;

fn disk() -> SimFs {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.sync_all();
    fs
}

fn reopen(fs: &SimFs, log: &Log) -> Log {
    open_after_kill(&fs.crash_of_process(), log.config(), hint(Offset(0), Offset(0), false))
}

#[test]
fn a_recovered_log_keeps_no_memory_for_further_segments() {
    let fs = disk();
    let mut log = new_log(&fs, &LogConfig::default());
    log.append_as_leader(&BatchOf::default().valid(), LeaderEpoch(1), NOW).unwrap();
    assert_eq!(reopen(&fs, &log).stored.as_ref().unwrap().segments.capacity(), 1);
}

/// Many more batches than an index buffers entries.
const BATCHES: i64 = 1_500;

#[test]
fn the_largest_timestamp_is_known_wherever_it_is() {
    for latest in [0, 7, 511, 512, 513, 1_200, 1_490, BATCHES - 1] {
        let fs = disk();
        let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
        let mut log = new_log(&fs, &config);
        for offset in 0..BATCHES {
            let first_timestamp = if offset == latest { 9_000 } else { 1_000 + offset };
            let batch = BatchOf { first_timestamp, ..BatchOf::default() };
            log.append_as_leader(&batch.valid(), LeaderEpoch(1), NOW).unwrap();
        }
        let of = |mut log: Log| {
            let found = log.offset_of_max_timestamp().unwrap().unwrap();
            (found.timestamp, found.offset)
        };
        let killed = reopen(&fs, &log);
        assert_eq!(of(killed), (9_000, Offset(latest)));
        // Lose power while the indexes are written up to different points.
        for seed in 0..10 {
            let image = fs.crash(seed);
            let after_power_cut = open(&image, &config, hint(Offset(0), Offset(0), false));
            if after_power_cut.log_end_offset() > Offset(latest) {
                assert_eq!(of(after_power_cut), (9_000, Offset(latest)));
                let killed = open_after_kill(&image, &config, hint(Offset(0), Offset(0), false));
                assert_eq!(of(killed), (9_000, Offset(latest)));
            }
        }
    }
}

#[test]
fn producers_are_read_from_a_snapshot_that_the_append_stored() {
    let fs = disk();
    let config = LogConfig { max_message_bytes: 2 << 20, ..LogConfig::default() };
    let mut log = new_log(&fs, &config);
    for sequence in 0..150 {
        let producer = Some((4, 0, sequence));
        let batch = BatchOf { value_len: 1 << 20, producer, ..BatchOf::default() };
        log.append_as_leader(&batch.valid(), LeaderEpoch(1), NOW).unwrap();
    }
    let names = fs.read_dir(Path::new(DIR)).unwrap();
    let snapshots: Vec<_> = names.iter().filter(|name| name.ends_with(".snapshot")).collect();
    assert_eq!(snapshots.len(), 1, "{snapshots:?}: only the newest within a segment is kept");
    assert!(log.flush_handle().files.len() <= 4, "snapshots within a segment are not worth a sync");
    assert_eq!(reopen(&fs, &log).producers()[0].last_sequence(), 149);
    for seed in 0..10 {
        let recovered = open(&fs.crash(seed), &config, hint(Offset(0), Offset(0), false));
        let end = recovered.log_end_offset().0;
        let last = recovered.producers().first().map_or(-1, |producer| i64::from(producer.last_sequence()));
        assert_eq!(last, end - 1);
    }
}

#[test]
fn truncated_index_entries_do_not_return_after_a_kill_and_then_a_power_cut() {
    let fs = disk();
    let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
    let append = |log: &mut Log, value_len, epoch| {
        let batch = BatchOf { value_len, ..BatchOf::default() }.valid();
        for _ in 0..10 {
            log.append_as_leader(&batch, LeaderEpoch(epoch), NOW).unwrap();
        }
    };
    let mut log = new_log(&fs, &config);
    append(&mut log, 10, 1);
    log.close_clean().unwrap();
    open(&fs, &config, hint(Offset(10), Offset(0), true)).truncate_to(Offset(3)).unwrap();

    let fs = fs.crash_of_process();
    let mut log = open_after_kill(&fs, &config, hint(Offset(3), Offset(0), false));
    append(&mut log, 100, 2);
    log.sync().unwrap();
    let log = open(&fs.only_synced(), &config, hint(Offset(13), Offset(0), false));
    assert_eq!(log.log_end_offset(), Offset(13));
}

#[test]
fn leader_epochs_survive_two_crashes_without_an_append_in_between() {
    let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
    let fs = disk();
    let mut log = new_log(&fs, &config);
    for epoch in [1, 2, 2, 2] {
        log.append_as_leader(&BatchOf::default().valid(), LeaderEpoch(epoch), NOW).unwrap();
        if epoch == 1 {
            log.sync().unwrap();
        }
    }
    fs.open(&Path::new(DIR).join("00000000000000000000.log"), Open::Write).unwrap().sync_data().unwrap();
    let (before, after) = (hint(Offset(1), Offset(0), false), hint(Offset(4), Offset(0), false));
    for (first, recover) in
        [(fs.only_synced(), open as fn(&_, &_, _) -> _), (fs.crash_of_process(), open_after_kill)]
    {
        let mut recovered = recover(&first, &config, before);
        assert_eq!(recovered.epochs(), log.epochs());
        assert_eq!(open_after_kill(&first.crash_of_process(), &config, before).epochs(), log.epochs());
        recovered.sync().unwrap();
        assert_eq!(open(&first.only_synced(), &config, after).epochs(), log.epochs());
    }
}

#[test]
fn the_snapshot_of_a_roll_survives_a_kill_and_then_a_power_cut() {
    let fs = disk();
    let config = LogConfig { segment_bytes: 1_500, ..LogConfig::default() };
    let mut log = new_log(&fs, &config);
    for sequence in 0..2 {
        let batch = BatchOf { value_len: 1_000, producer: Some((4, 0, sequence)), ..BatchOf::default() };
        log.append_as_leader(&batch.valid(), LeaderEpoch(1), NOW).unwrap();
    }
    let fs = fs.crash_of_process();
    open_after_kill(&fs, &config, hint(Offset(0), Offset(0), false)).sync().unwrap();
    let snapshot = Path::new(DIR).join("00000000000000000001.snapshot");
    assert_eq!(fs.only_synced().file_len(&snapshot).unwrap(), fs.file_len(&snapshot).unwrap());
}
