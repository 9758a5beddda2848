//! A log keeps all its records when the directory's checkpoints are missing. Data that recovery removes is
//! preserved next to it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{LeaderEpoch, Offset, TopicPartition, Uuid};

use super::batches::{BatchOf, DIR, NOW, contents, flush, hint, new_log, open};
use crate::fs::{Fs, Open};
use crate::log::{Log, LogConfig, OpenHint, RecoveryReport};
use crate::sim_fs::SimFs;

const NOTHING_KNOWN: OpenHint =
    OpenHint { recovery_point: None, log_start_offset: None, clean_shutdown: false };

fn disk() -> SimFs {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.sync_all();
    fs
}

/// One batch per segment.
fn small_segments() -> LogConfig {
    LogConfig { segment_bytes: BatchOf::default().bytes().len() as i32, ..LogConfig::default() }
}

/// Builds a log of single-record batches at these offsets, as a follower receives them from a compacted
/// leader.
fn log_at(fs: &SimFs, config: &LogConfig, offsets: &[i64]) -> Log {
    let mut log = new_log(fs, config);
    for base_offset in offsets {
        let batch = BatchOf { base_offset: *base_offset, epoch: 3, ..BatchOf::default() };
        log.append_as_follower(batch.bytes(), NOW).unwrap();
    }
    flush(fs, &mut log);
    log
}

fn strays(fs: &SimFs) -> Vec<String> {
    let mut names = fs.read_dir(Path::new(DIR)).unwrap();
    names.retain(|name| name.contains("stray"));
    names.sort();
    names
}

fn reopen(fs: &SimFs, config: &LogConfig, hint: OpenHint) -> (Log, RecoveryReport) {
    let (partition, id) = (TopicPartition::new("orders", 0), Uuid::from_u128(1 << 100));
    Log::open(Arc::new(fs.clone()), PathBuf::from(DIR), partition, id, config.clone(), hint, NOW).unwrap()
}

#[test]
fn log_start_defaults_to_the_first_segment() {
    let (fs, config) = (disk(), small_segments());
    let mut log = new_log(&fs, &config);
    for _ in 0..9 {
        log.append_as_leader(&BatchOf::default().valid(), LeaderEpoch(3), NOW).unwrap();
    }
    flush(&fs, &mut log);
    let first = Offset(log.log_end_offset().0 / 3);
    log.delete_records_before(first).unwrap();
    log.remove_old_segments(first).unwrap();
    let (bytes, end) = (contents(&log, first, 1 << 20), log.log_end_offset());
    fs.sync_all();
    for image in [fs.crash(1), fs.crash_of_process()] {
        let (log, report) = reopen(&image, &config, NOTHING_KNOWN);
        assert_eq!((log.log_start_offset(), log.log_end_offset()), (first, end));
        assert_eq!((contents(&log, first, 1 << 20), report.segments_removed), (bytes.clone(), 0));
    }
    // Here the checkpoints say that the log started at 0 and that nothing was flushed.
    let lost = open(&fs.crash(1), &config, hint(Offset(0), Offset(0), false));
    assert_eq!((lost.log_start_offset(), lost.log_end_offset()), (Offset(0), Offset(0)));
}

#[test]
fn gaps_count_as_compaction_without_a_recovery_point() {
    for config in [LogConfig::default(), small_segments()] {
        let fs = disk();
        let log = log_at(&fs, &config, &[3, 4, 9, 17, 18]);
        let bytes = contents(&log, Offset(3), 1 << 20);
        let (start, image) = (log.log_start_offset(), fs.crash(1));
        let (log, report) = reopen(&image, &config, NOTHING_KNOWN);
        assert_eq!((log.log_start_offset(), log.log_end_offset()), (start, Offset(19)));
        assert_eq!((contents(&log, Offset(3), 1 << 20), report.bytes_cut), (bytes.clone(), 0));
        assert_eq!(strays(&image), Vec::<String>::new());

        let image = fs.crash(1);
        let log = open(&image, &config, hint(Offset(5), Offset(3), false));
        assert_eq!(log.log_end_offset(), Offset(5));
        let kept: u64 =
            strays(&image).iter().map(|name| image.file_len(&Path::new(DIR).join(name)).unwrap()).sum();
        assert_eq!(kept as usize, bytes.len() / 5 * 3, "{:?}", strays(&image));
    }
}

#[test]
fn corrupt_tail_is_quarantined_but_a_torn_write_is_not() {
    for config in [LogConfig::default(), small_segments()] {
        let fs = disk();
        let log = log_at(&fs, &config, &[0, 1, 2, 3]);
        let bytes = contents(&log, Offset(0), 1 << 20);
        let size = bytes.len() as u64 / 4;
        let damage = |image: &SimFs, offset: u64| {
            let is_one_segment = config.segment_bytes as u64 > size;
            let (name, at) = if is_one_segment { (0, offset * size) } else { (offset, 0) };
            let file = image.open(&Path::new(DIR).join(format!("{name:020}.log")), Open::Write).unwrap();
            file.write_at(&[std::io::IoSlice::new(&[0xff; 4])], at + size - 4).unwrap();
        };
        let image = fs.crash(1);
        damage(&image, 1);
        let (log, _) = reopen(&image, &config, NOTHING_KNOWN);
        assert_eq!(log.log_end_offset(), Offset(1));
        assert!(!strays(&image).is_empty());
        // Reopen the log, with other records in place of the removed ones.
        drop(log);
        let again = reopen(&image, &config, NOTHING_KNOWN).0;
        assert_eq!(
            (again.log_end_offset(), contents(&again, Offset(0), 1 << 20)),
            (Offset(1), bytes[..size as usize].to_vec())
        );

        let image = fs.crash(1);
        damage(&image, 3);
        assert_eq!(reopen(&image, &config, NOTHING_KNOWN).0.log_end_offset(), Offset(3));
        assert_eq!(strays(&image), Vec::<String>::new());
    }
}
