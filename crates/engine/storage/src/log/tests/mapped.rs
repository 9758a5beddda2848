//! A log on the real file system reads its files through maps.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::sync::Arc;

use model::{LeaderEpoch, Offset, TopicPartition, Uuid};
use tempfile::TempDir;

use super::batches::{BatchOf, NOW, contents, hint};
use crate::fs::{MapCache, RealFs, Viewed};
use crate::log::{Log, LogConfig, LogSlice};

const BATCHES: i64 = 300;
const FIRST_SEGMENT: &str = "00000000000000000000";

fn open(dir: &TempDir) -> Log {
    let fs = Arc::new(RealFs::with_maps(MapCache::new(64)));
    let config = LogConfig { segment_bytes: 200_000, ..LogConfig::default() };
    let (partition, id) = (TopicPartition::new("orders", 0), Uuid::from_u128(1 << 100));
    let hint = hint(Offset(0), Offset(0), false);
    Log::open(fs, dir.path().join("orders-0"), partition, id, config, hint, NOW).unwrap().0
}

/// Creates a log of one sealed and one active segment. Each record's timestamp is its offset.
fn filled(dir: &TempDir) -> Log {
    let mut log = open(dir);
    for first_timestamp in 0..BATCHES {
        let batch = BatchOf { value_len: 1000, first_timestamp, ..BatchOf::default() };
        log.append_as_leader(&batch.valid(), LeaderEpoch(0), NOW).unwrap();
    }
    assert_eq!(log.segment_count(), 2);
    log
}

fn mapped_files(dir: &TempDir) -> BTreeSet<String> {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
    let own = maps.lines().filter(|line| line.contains(dir.path().to_str().unwrap()));
    own.map(|line| line.rsplit_once('/').unwrap().1.to_owned()).collect()
}

fn slice_from(log: &Log, from: i64) -> LogSlice {
    log.read(Offset(from), Offset(BATCHES), 1 << 20, true).unwrap().slice.unwrap()
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: memory maps")]
fn a_lookup_by_time_maps_the_segment_and_its_indexes_and_deletion_unmaps_them() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(&dir);
    assert_eq!(mapped_files(&dir), BTreeSet::new(), "appends map nothing");
    assert_eq!(log.offset_for_timestamp(100, Offset(BATCHES)).unwrap().unwrap().offset, Offset(100));
    let expected = ["log", "index", "timeindex"].map(|suffix| format!("{FIRST_SEGMENT}.{suffix}"));
    assert_eq!(mapped_files(&dir), expected.into());
    // The log keeps unflushed files open, deleted or not.
    let flush = log.flush_handle();
    flush.files.into_iter().for_each(|file| file.sync_data().unwrap());
    log.mark_flushed(flush.up_to);
    log.delete_records_before(Offset(BATCHES - 1)).unwrap();
    assert_eq!(log.remove_old_segments(Offset(BATCHES - 1)).unwrap(), 1);
    assert_eq!(mapped_files(&dir), BTreeSet::new());
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: memory maps")]
fn recovery_checks_batches_in_the_map() {
    let dir = tempfile::tempdir().unwrap();
    drop(filled(&dir));
    let log = open(&dir);
    assert_eq!(log.log_end_offset(), Offset(BATCHES));
    assert!(mapped_files(&dir).contains(&format!("{FIRST_SEGMENT}.log")));
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: memory maps")]
fn a_mapped_slice_fails_once_a_follower_has_truncated_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(&dir);
    let (slice, kept) = (slice_from(&log, BATCHES - 20), slice_from(&log, BATCHES - 40).part(0..5000));
    let before = contents(&log, Offset(BATCHES - 40), 1 << 20);
    assert_eq!(slice.view(&mut |_| ()), Viewed::Valid);
    log.truncate_to(Offset(BATCHES - 10)).unwrap();
    assert_ne!(slice.view(&mut |_| ()), Viewed::Valid);
    assert_eq!(slice.read_to(&mut Vec::new()).unwrap_err().kind(), ErrorKind::UnexpectedEof);
    assert_eq!(kept.view(&mut |bytes| assert_eq!(bytes, &before[..5000])), Viewed::Valid);
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: memory maps")]
fn a_mapped_slice_outlives_the_zeros_after_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(&dir);
    let stored = log.stored.as_mut().unwrap();
    let (file, size) = (stored.active().file().unwrap(), stored.active().size);
    file.allocate_zeroed(size, size + 50_000).unwrap();
    stored.file.assume_padding(size + 50_000);
    let (slice, mut before) = (slice_from(&log, BATCHES - 5), Vec::new());
    assert_eq!(slice.view(&mut |bytes| before.extend(bytes)), Viewed::Valid);
    log.cut_unused_padding().unwrap();
    assert_eq!(file.len().unwrap(), size);
    assert_eq!(slice.view(&mut |bytes| assert_eq!(bytes, before)), Viewed::Valid);
}
