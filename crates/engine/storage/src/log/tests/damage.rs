//! Corruption below the recovery point is marked. After it, the log is truncated at the corruption.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{LeaderEpoch, Offset, TopicPartition, Uuid};

use super::batches::{BatchOf, DIR, NOW, contents, hint, new_log};
use crate::fault::Fault;
use crate::fs::{Fs, Open};
use crate::log::{Log, LogConfig, OpenHint, RecoveryReport, StorageError};
use crate::sim_fs::SimFs;

/// Writes three segments of three batches each.
fn written() -> (SimFs, LogConfig, Vec<u8>) {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    let config = LogConfig { segment_bytes: 1000, index_interval_bytes: 100, ..LogConfig::default() };
    let mut log = new_log(&fs, &config);
    for _ in 0..9 {
        let batch = BatchOf { value_len: 200, ..BatchOf::default() };
        log.append_as_leader(&batch.valid(), LeaderEpoch(1), NOW).unwrap();
    }
    let bytes = contents(&log, Offset(0), 1 << 20);
    log.close_clean().unwrap();
    fs.sync_all();
    (fs, config, bytes)
}

fn open(fs: &SimFs, config: &LogConfig, hint: OpenHint) -> Result<(Log, RecoveryReport), StorageError> {
    let partition = TopicPartition::new("orders", 0);
    let (fs, dir) = (Arc::new(fs.clone()), PathBuf::from(DIR));
    Log::open(fs, dir, partition, Uuid::from_u128(1 << 100), config.clone(), hint, NOW)
}

fn overwrite(fs: &SimFs, name: &str, at: u64, bytes: &[u8]) {
    let file = fs.open(&Path::new(DIR).join(name), Open::Write).unwrap();
    file.write_at(&[IoSlice::new(bytes)], at).unwrap();
}

const BATCH_BYTES: u64 = 61 + 209;

#[test]
fn any_corrupt_byte_past_the_recovery_point_truncates_the_log() {
    let (fs, config, bytes) = written();
    for position in (0..9 * BATCH_BYTES).step_by(7) {
        let image = fs.crash(position);
        let (segment, batch) = (position / BATCH_BYTES / 3, position / BATCH_BYTES);
        let name = format!("{:020}.log", segment * 3);
        let at = position - segment * 3 * BATCH_BYTES;
        let before = bytes[usize::try_from(position).unwrap()];
        overwrite(&image, &name, at, &[!before]);
        let (log, report) = open(&image, &config, hint(Offset(0), Offset(0), false)).unwrap();
        let end = log.log_end_offset().0 as u64;
        // The leader epoch is the only field in which any larger value is valid.
        let is_epoch = (12..16).contains(&(position % BATCH_BYTES));
        assert!(end == batch || is_epoch && end <= 9, "byte {position}: the log ends at {end}");
        assert_eq!(report.log_end_offset.0 as u64, end);
        let kept = usize::try_from(end * BATCH_BYTES).unwrap();
        assert!(is_epoch || contents(&log, Offset(0), 1 << 20) == bytes[..kept]);
        assert!(is_epoch || report.bytes_cut + kept as u64 == bytes.len() as u64);
    }
}

#[test]
fn failed_quarantine_of_a_corrupt_tail_cleans_up_and_is_retried() {
    let (fs, config, _) = written();
    overwrite(&fs, "00000000000000000006.log", 100, &[0xff]);
    let kept = |fs: &SimFs| {
        let names = fs.read_dir(Path::new(DIR)).unwrap();
        names.into_iter().filter(|name| name.contains(".stray")).collect::<Vec<_>>()
    };
    let hint = hint(Offset(0), Offset(0), false);
    fs.set_capacity(Some(fs.used_bytes() + BATCH_BYTES));
    for _ in 0..3 {
        let error = open(&fs, &config, hint).unwrap_err();
        assert_eq!((error.fault(), kept(&fs)), (Fault::NoSpace, Vec::new()));
    }
    fs.set_capacity(None);
    assert_eq!(open(&fs, &config, hint).unwrap().0.log_end_offset(), Offset(6));
    assert_eq!(kept(&fs), ["00000000000000000006.log.stray"]);
}

fn damaged_offsets(log: &Log) -> Vec<(i64, i64)> {
    log.damage().iter().map(|it| (it.from.0, it.to.0)).collect()
}

#[test]
fn a_corrupt_flushed_batch_is_marked_and_the_later_ones_are_served() {
    let (fs, config, bytes) = written();
    for (recovery_point, is_clean) in [(9, false), (8, false), (9, true)] {
        let image = fs.crash(1);
        overwrite(&image, "00000000000000000006.log", BATCH_BYTES, &[0; 61]);
        image.remove_file(&Path::new(DIR).join("00000000000000000006.index")).unwrap();
        let (mut log, report) =
            open(&image, &config, hint(Offset(recovery_point), Offset(0), is_clean)).unwrap();
        assert_eq!((damaged_offsets(&log), report.bytes_cut), (vec![(7, 8)], 0));
        assert!(matches!(log.read(Offset(7), Offset(9), 1, true), Err(StorageError::Damaged { .. })));
        assert_eq!(contents(&log, Offset(8), 1 << 20), bytes[8 * BATCH_BYTES as usize..]);
        // A log cannot end in damage, so a truncation to its end removes it too.
        assert_eq!((log.truncate_to(Offset(8)).unwrap(), damaged_offsets(&log)), (Offset(7), vec![]));
        assert_eq!(contents(&log, Offset(0), 1 << 20), bytes[..7 * BATCH_BYTES as usize]);
    }
}

#[test]
fn an_unrecognizable_last_batch_is_reported_as_missing_and_quarantined() {
    let (fs, config, _) = written();
    for (garbage, is_clean) in [(&[0xff; 61][..], false), (&[7; 100], true)] {
        let image = fs.crash(1);
        overwrite(&image, "00000000000000000006.log", 2 * BATCH_BYTES, garbage);
        let (_, report) = open(&image, &config, hint(Offset(9), Offset(0), is_clean)).unwrap();
        assert_eq!(report.missing.map(|it| (it.from, it.to)), Some((Offset(8), Offset(9))));
        assert_eq!(
            image.file_len(&Path::new(DIR).join("00000000000000000008.log.stray")).unwrap(),
            BATCH_BYTES
        );
    }
}

#[test]
fn a_base_offset_at_the_end_of_the_range_is_damage() {
    let (fs, config, _) = written();
    for base_offset in [i64::MAX - 1, i64::MAX] {
        let image = fs.crash(1);
        overwrite(&image, "00000000000000000006.log", 2 * BATCH_BYTES, &base_offset.to_be_bytes());
        let (log, _) = open(&image, &config, hint(Offset(9), Offset(0), true)).unwrap();
        assert_eq!((damaged_offsets(&log), log.log_end_offset()), (vec![(8, 9)], Offset(9)));
    }
}

#[test]
fn after_a_kill_a_raised_base_offset_past_the_recovery_point_is_damage() {
    let (fs, config, bytes) = written();
    for (batch, raise) in (3..8u64).flat_map(|batch| [(batch, 1), (batch, 65_000)]) {
        let image = fs.crash_of_process();
        let name = format!("{:020}.log", batch / 3 * 3);
        overwrite(&image, &name, batch % 3 * BATCH_BYTES, &(batch + raise).to_be_bytes());
        let log = super::batches::open_after_kill(&image, &config, hint(Offset(0), Offset(0), false));
        let (from, to) = (batch.cast_signed(), batch.cast_signed() + 1);
        assert_eq!((damaged_offsets(&log), log.log_end_offset()), (vec![(from, to)], Offset(9)), "{raise}");
        assert_eq!(contents(&log, Offset(to), 1 << 20), bytes[((batch + 1) * BATCH_BYTES) as usize..]);
    }
}

#[test]
fn a_read_that_would_not_advance_is_reported_as_corruption() {
    let (fs, config, _) = written();
    overwrite(&fs, "00000000000000000000.log", BATCH_BYTES, &0i64.to_be_bytes());
    let (log, _) = open(&fs, &config, hint(Offset(9), Offset(0), true)).unwrap();
    // The size limit falls within the second batch, whose base offset is now that of the first.
    match log.read(Offset(0), Offset(9), 300, true) {
        Err(StorageError::Corrupt { position, .. }) => assert_eq!(position, BATCH_BYTES),
        other => panic!("{other:?}"),
    }
}

#[test]
fn corrupt_or_missing_indexes_are_rebuilt() {
    let (fs, config, bytes) = written();
    for suffix in ["index", "timeindex"] {
        for segment in [0, 3, 6] {
            let path = Path::new(DIR).join(format!("{segment:020}.{suffix}"));
            let image = fs.crash(1);
            image.remove_file(&path).unwrap();
            for clean in [true, false] {
                let (log, _) = open(&image, &config, hint(Offset(9), Offset(0), clean)).unwrap();
                assert_eq!(contents(&log, Offset(0), 1 << 20), bytes);
                let waits = clean && segment == 6;
                assert_eq!(image.exists(&path), !waits, "that of the active segment waits");
            }
        }
    }
    for garbage in [&[0xff; 24][..], &[0; 16], &[1, 2, 3]] {
        let image = fs.crash(1);
        overwrite(&image, "00000000000000000006.index", 0, garbage);
        overwrite(&image, "00000000000000000006.timeindex", 0, garbage);
        let (log, _) = open(&image, &config, hint(Offset(9), Offset(0), false)).unwrap();
        assert_eq!(contents(&log, Offset(0), 1 << 20), bytes);
    }
}

#[test]
fn trailing_zeros_are_preallocated_space() {
    let (fs, config, bytes) = written();
    for clean in [true, false] {
        let image = fs.crash(1);
        overwrite(&image, "00000000000000000006.log", 3 * BATCH_BYTES, &[0; 5000]);
        let (log, report) = open(&image, &config, hint(Offset(9), Offset(0), clean)).unwrap();
        assert_eq!((contents(&log, Offset(0), 1 << 20), report.bytes_cut), (bytes.clone(), 5000));
    }
}

#[test]
fn epochs_are_read_from_the_batches_if_the_checkpoint_is_lost() {
    let (fs, config, _) = written();
    for clean in [true, false] {
        for text in [None, Some(&b"garbage"[..]), Some(b"")] {
            let image = fs.crash(1);
            let path = Path::new(DIR).join("leader-epoch-checkpoint");
            image.remove_file(&path).unwrap();
            if let Some(text) = text {
                let file = image.open(&path, Open::CreateNew).unwrap();
                file.write_at(&[IoSlice::new(text)], 0).unwrap();
            }
            let (log, _) = open(&image, &config, hint(Offset(9), Offset(0), clean)).unwrap();
            assert_eq!(log.end_offset_for_epoch(LeaderEpoch(0)), (LeaderEpoch(0), Offset(0)));
            assert_eq!(log.latest_epoch(), Some(LeaderEpoch(1)));
        }
    }
}

#[test]
fn interrupted_compaction_is_completed_or_discarded() {
    let (fs, config, bytes) = written();
    let path = |name: &str| Path::new(DIR).join(name);
    let put = |name: &str, contents: &[u8]| {
        let file = fs.open(&path(name), Open::CreateNew).unwrap();
        file.write_at(&[IoSlice::new(contents)], 0).unwrap();
    };
    put("00000000000000000006.log.cleaned", b"half");
    put("00000000000000000006.index.swap", b"not all were renamed");
    put("00000000000000000003.index.deleted", b"");
    // The first two segments, compacted to their first and last batches.
    let batch = |index: usize| &bytes[index * BATCH_BYTES as usize..(index + 1) * BATCH_BYTES as usize];
    put("00000000000000000000.log.swap", &[batch(0), batch(5)].concat());
    put("00000000000000000000.index.swap", b"");
    put("00000000000000000000.timeindex.swap", b"");
    let (log, _) = open(&fs, &config, hint(Offset(9), Offset(0), true)).unwrap();
    assert_eq!((log.segment_count(), log.log_end_offset()), (2, Offset(9)));
    let expected = [batch(0), batch(5), batch(6), batch(7), batch(8)].concat();
    assert_eq!(contents(&log, Offset(0), 1 << 20), expected);
    assert_eq!(contents(&log, Offset(2), 1 << 20), expected[BATCH_BYTES as usize..], "from within the gap");
    let names = fs.read_dir(Path::new(DIR)).unwrap();
    assert!(names.iter().all(|name| !name.ends_with(".cleaned") && !name.ends_with(".swap")));
    assert!(!names.contains(&"00000000000000000003.index.deleted".to_owned()));
}

#[test]
fn after_a_kill_only_the_torn_write_is_checked_and_truncated() {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    let config = LogConfig { segment_bytes: 1000, index_interval_bytes: 100, ..LogConfig::default() };
    let batch = BatchOf { value_len: 200, producer: Some((4, 0, 0)), ..BatchOf::default() };
    let mut log = new_log(&fs, &config);
    for sequence in 0..8 {
        let batch = BatchOf { producer: Some((4, 0, sequence)), ..batch };
        log.append_as_leader(&batch.valid(), LeaderEpoch(1), NOW).unwrap();
    }
    let bytes = contents(&log, Offset(0), 1 << 20);
    let last = Path::new(DIR).join("00000000000000000006.log");
    for (cut, zeros) in (0..2 * BATCH_BYTES).flat_map(|cut| [(cut, 0), (cut, 700)]) {
        let image = fs.crash_of_process();
        let file = image.open(&last, Open::Write).unwrap();
        file.set_len(cut).unwrap();
        file.set_len(cut + zeros).unwrap();
        let log = super::batches::open_after_kill(&image, &config, hint(Offset(0), Offset(0), false));
        // A batch's last byte is zero.
        let batches = 6 + (cut + u64::from(zeros > 0)) / BATCH_BYTES;
        assert_eq!(log.log_end_offset().0 as u64, batches, "cut at {cut}");
        assert_eq!(contents(&log, Offset(0), 1 << 20), bytes[..(batches * BATCH_BYTES) as usize]);
        assert_eq!(log.producers()[0].last_sequence() as u64, batches - 1);
        assert_eq!(log.recovery_point(), Offset(0));
        assert!(log.flush_handle().files.len() >= 3, "nothing was synced yet");
    }
}

#[test]
fn a_log_keeps_its_start_if_the_batch_that_begins_before_it_fails() {
    let fs = SimFs::new();
    let mut log = new_log(&fs, &LogConfig::default());
    log.truncate_fully_and_start_at(Offset(2), NOW).unwrap();
    let mut batch = BatchOf { records: 3, ..BatchOf::default() }.bytes().to_vec();
    *batch.last_mut().unwrap() ^= 1;
    log.append_as_follower(batch.into(), NOW).unwrap_err();
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(2), Offset(2)));
}
