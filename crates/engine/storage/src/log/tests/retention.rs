use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::{LeaderEpoch, Millis, Offset};
use parking_lot::Mutex;

use super::batches::{BatchOf, DIR, NOW, contents, flush, hint, new_log, open};
use crate::fs::{Fs, Open};
use crate::log::{CleanupPolicy, Expired, Log, LogConfig, Obstacle};
use crate::sim_fs::SimFs;

const EPOCH: LeaderEpoch = LeaderEpoch(3);
/// The first batch of a transaction as a follower receives it, without producer verification.
const TRANSACTIONAL: BatchOf = BatchOf {
    base_offset: 0,
    records: 1,
    value_len: 10,
    first_timestamp: 1_000,
    epoch: 3,
    producer: Some((7, 0, 0)),
    attributes: 0x10,
};
const END: Offset = Offset(i64::MAX);

fn disk() -> SimFs {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.sync_all();
    fs
}

fn append(log: &mut Log, batch: BatchOf) {
    log.append_as_leader(&batch.valid(), EPOCH, NOW).unwrap();
}

/// Builds a log of one batch per segment, with these timestamps.
fn log_of(fs: &SimFs, timestamps: &[i64], config: &LogConfig) -> Log {
    let bytes = BatchOf::default().bytes().len() as i32;
    let mut log = new_log(fs, &LogConfig { segment_bytes: bytes, ..config.clone() });
    for first_timestamp in timestamps {
        append(&mut log, BatchOf { first_timestamp: *first_timestamp, ..BatchOf::default() });
    }
    log
}

/// Returns the segments expired by size, those expired by time, and the new log start offset.
fn retain(log: &mut Log, high_watermark: Offset, now: i64) -> (u64, u64, i64) {
    let Expired { by_size, by_time, .. } = log.enforce_retention(high_watermark, Millis(now)).unwrap();
    log.check();
    (by_size, by_time, log.log_start_offset().0)
}

fn names(fs: &SimFs, part: &str) -> Vec<String> {
    let mut names = fs.read_dir(Path::new(DIR)).unwrap();
    names.retain(|name| name.contains(part));
    names.sort();
    names
}

fn ms(retention_ms: i64) -> LogConfig {
    LogConfig { retention_ms, ..LogConfig::default() }
}

#[test]
fn a_timestamp_in_the_future_is_reported_as_the_obstacle_to_retention() {
    let now = Millis(NOW.0 + 10_000);
    let obstacle = |timestamp: i64, high_watermark: Offset| {
        let fs = disk();
        let mut log = log_of(&fs, &[timestamp, 1_000], &ms(500));
        log.due_retention(high_watermark, now).unwrap().expect("retention is due").obstacle
    };
    assert_eq!(obstacle(now.0 + 1, END), Some(Obstacle::FutureTimestamp));
    assert_eq!(obstacle(now.0 + 1, Offset(0)), Some(Obstacle::Uncommitted(Offset(0))));
    assert_eq!(obstacle(1_000, END), None);
}

#[test]
fn segments_expire_by_their_max_timestamp() {
    let fs = disk();
    let mut log = log_of(&fs, &[1_000, 3_000, 2_000, 9_000], &ms(500));
    assert_eq!(retain(&mut log, END, 1_500), (0, 0, 0), "as old as allowed");
    assert_eq!(retain(&mut log, END, 1_501), (0, 1, 1));
    assert_eq!(retain(&mut log, END, 2_900), (0, 0, 1), "an older one behind a younger one stays");
    assert_eq!(retain(&mut log, END, 3_501), (0, 2, 3));
    assert_eq!(retain(&mut log, END, 3_501), (0, 0, 3));
    assert_eq!(log.segment_count(), 4, "the files wait for the checkpoint");
    let beyond = log.read(Offset(2), Offset(4), 1 << 20, true);
    assert!(beyond.is_err(), "but nobody reads them");
}

#[test]
fn segments_that_were_written_since_the_start_are_not_read_to_know_their_age() {
    let fs = disk();
    let mut log = log_of(&fs, &[1_000, 1_000, 9_000], &ms(500));
    let reads = fs.counts().reads;
    assert_eq!(retain(&mut log, END, 2_000), (0, 2, 2));
    assert_eq!(fs.counts().reads, reads);
}

#[test]
fn truncated_time_index_does_not_expire_a_segment() {
    for entries in 0..3 {
        let fs = disk();
        let segment_bytes = BatchOf::default().bytes().len() as i32 * 4;
        let config = LogConfig { index_interval_bytes: 0, segment_bytes, ..ms(500) };
        let mut log = new_log(&fs, &config);
        for first_timestamp in [1_000, 2_000, 3_000, 9_000, 9_000] {
            append(&mut log, BatchOf { first_timestamp, ..BatchOf::default() });
        }
        log.close_clean().unwrap();
        let index = Path::new(DIR).join("00000000000000000000.timeindex");
        fs.open(&index, Open::Write).unwrap().set_len(entries * 12).unwrap();
        let end = log.log_end_offset();
        let mut log = open(&fs, &config, hint(end, Offset(0), true));
        assert_eq!((log.segment_count(), retain(&mut log, END, 9_400)), (2, (0, 0, 0)), "{entries}");
        assert_eq!(retain(&mut log, END, 9_600), (0, 2, end.0), "{entries}");
    }
}

#[test]
fn expired_active_segment_is_rolled_and_deleted() {
    let fs = disk();
    let mut log = log_of(&fs, &[1_000, 2_000], &ms(500));
    assert_eq!(retain(&mut log, END, 10_000), (0, 2, 2));
    assert_eq!((log.log_end_offset(), log.size_bytes()), (Offset(2), 0));
    assert_eq!(retain(&mut log, END, 1 << 40), (0, 0, 2), "an empty segment is never old");
    log.rename_old_segments(Offset(2)).unwrap();
    assert_eq!(names(&fs, ".log").len(), 3, "{:?}", names(&fs, ""));
    append(&mut log, BatchOf { first_timestamp: 20_000, ..BatchOf::default() });
    assert_eq!(
        (log.log_start_offset(), log.log_end_offset(), log.segment_count()),
        (Offset(2), Offset(3), 1)
    );
    log.close_clean().unwrap();
    let again = open(&fs, log.config(), hint(Offset(3), Offset(2), true));
    assert_eq!((again.log_start_offset(), again.log_end_offset()), (Offset(2), Offset(3)));
    assert_eq!(contents(&again, Offset(2), 1 << 20), contents(&log, Offset(2), 1 << 20));
}

#[test]
fn retention_stops_at_the_high_watermark() {
    let fs = disk();
    let mut log = log_of(&fs, &[1_000, 1_000, 1_000], &LogConfig { retention_bytes: 0, ..ms(0) });
    assert_eq!(retain(&mut log, Offset(0), 9_000).2, 0);
    assert_eq!(retain(&mut log, Offset(2), 9_000).2, 2);
    assert_eq!(retain(&mut log, Offset(2), 9_000).2, 2);
    assert_eq!(retain(&mut log, Offset(3), 9_000).2, 3);
}

/// Similar to KAFKA-20732: after an election, size-based retention counted records that were later truncated.
#[test]
fn uncommitted_bytes_do_not_count_for_size_retention() {
    let fs = disk();
    let bytes = i64::try_from(BatchOf::default().bytes().len()).unwrap();
    let mut log = log_of(&fs, &[1, 1, 1, 1, 1], &LogConfig { retention_bytes: 3 * bytes, ..ms(-1) });
    assert_eq!(retain(&mut log, Offset(3), 1 << 40), (0, 0, 0), "three are committed");
    log.truncate_to(Offset(3)).unwrap();
    assert_eq!(retain(&mut log, Offset(3), 1 << 40), (0, 0, 0));
    log.assign_epoch_start(LeaderEpoch(4));
    for _ in 0..2 {
        log.append_as_leader(
            &BatchOf { first_timestamp: 1, ..BatchOf::default() }.valid(),
            LeaderEpoch(4),
            NOW,
        )
        .unwrap();
    }
    assert_eq!(retain(&mut log, Offset(4), 1 << 40), (1, 0, 1));
    assert_eq!(retain(&mut log, Offset(5), 1 << 40), (1, 0, 2));
}

#[test]
fn size_retention_keeps_at_least_the_limit() {
    let fs = disk();
    let bytes = i64::try_from(BatchOf::default().bytes().len()).unwrap();
    let keep = |retention_bytes: i64| LogConfig { retention_bytes, ..ms(-1) };
    let mut log = log_of(&fs, &[1, 1, 1, 1, 1], &keep(3 * bytes + 1));
    assert_eq!(retain(&mut log, END, 1 << 40), (1, 0, 1), "four are just enough");
    let config = log.config().clone();
    log.update_config(LogConfig { retention_bytes: 2 * bytes, ..config.clone() });
    assert_eq!(retain(&mut log, END, 1 << 40), (2, 0, 3));
    log.update_config(LogConfig { retention_bytes: -1, ..config.clone() });
    assert_eq!(retain(&mut log, END, 1 << 40), (0, 0, 3));
    log.update_config(LogConfig { retention_bytes: 0, ..config });
    assert_eq!(retain(&mut log, END, 1 << 40), (2, 0, 5), "the active one too");
}

#[test]
fn both_limits_apply_only_with_the_delete_policy() {
    let fs = disk();
    let bytes = i64::try_from(BatchOf::default().bytes().len()).unwrap();
    let none = CleanupPolicy { compact: true, delete: false };
    let config = LogConfig { retention_bytes: 4 * bytes, cleanup_policy: none, ..ms(500) };
    let mut log = log_of(&fs, &[9_000, 1_000, 1_000, 9_000, 9_000], &config);
    assert_eq!(retain(&mut log, END, 9_100), (0, 0, 0));
    let both = CleanupPolicy { compact: true, delete: true };
    log.update_config(LogConfig { cleanup_policy: both, ..log.config().clone() });
    assert_eq!(retain(&mut log, END, 9_100), (1, 2, 3));
}

#[test]
fn future_timestamps_retain_and_missing_ones_use_the_file_time() {
    let fs = disk();
    fs.set_time(Millis(5_000));
    let mut log = log_of(&fs, &[1 << 50, 1_000, -1, -1], &ms(500));
    assert_eq!(retain(&mut log, END, 1 << 40), (0, 0, 0));
    log.delete_records_before(Offset(1)).unwrap();
    assert_eq!(retain(&mut log, END, 5_500), (0, 1, 2));
    assert_eq!(retain(&mut log, END, 5_501), (0, 2, 4));
}

#[test]
fn segment_snapshot_and_txn_files_are_renamed_after_the_checkpoint() {
    let fs = disk();
    let bytes = BatchOf::default().bytes().len() as i32;
    let mut log = new_log(&fs, &LogConfig { segment_bytes: 2 * bytes, file_delete_delay_ms: 77, ..ms(500) });
    log.append_as_follower(TRANSACTIONAL.bytes(), NOW).unwrap();
    let abort = BatchOf { base_offset: 1, epoch: 3, producer: Some((7, 0, -1)), ..BatchOf::default() };
    log.append_as_follower(abort.marker(0, 0), NOW).unwrap();
    for _ in 0..4 {
        append(&mut log, BatchOf::default());
    }
    assert_eq!(names(&fs, ".txnindex").len(), 1);
    let before = names(&fs, "");
    assert_eq!(retain(&mut log, Offset(4), 9_000).1, 2);
    assert_eq!(log.rename_old_segments(Offset(0)).unwrap().segments, 0);
    assert_eq!(names(&fs, ""), before, "the checkpoint still has the old start");
    let gone = log.rename_old_segments(Offset(4)).unwrap();
    assert_eq!((gone.segments, gone.delay_ms), (2, 77));
    let deleted = names(&fs, ".deleted");
    assert_eq!(deleted.len(), gone.files.len());
    for name in ["00000000000000000000.log", "00000000000000000000.txnindex", "00000000000000000002.snapshot"]
    {
        assert!(deleted.contains(&format!("{name}.deleted")), "{name} in {deleted:?}");
    }
    assert!(names(&fs, ".snapshot").contains(&"00000000000000000004.snapshot".to_owned()));
    let again = open(&fs, log.config(), hint(log.recovery_point(), Offset(4), false));
    assert!(names(&fs, ".deleted").is_empty(), "what is left of them goes at the next start");
    assert_eq!((again.log_start_offset(), again.log_end_offset()), (Offset(4), Offset(6)));
}

#[test]
fn open_transaction_does_not_block_retention() {
    let fs = disk();
    let mut log = log_of(&fs, &[], &ms(500));
    log.append_as_follower(TRANSACTIONAL.bytes(), NOW).unwrap();
    append(&mut log, BatchOf { first_timestamp: 9_000, ..BatchOf::default() });
    assert_eq!(log.first_unstable_offset(END), Some(Offset(0)));
    assert_eq!(retain(&mut log, END, 9_001), (0, 1, 1));
    assert_eq!(log.first_unstable_offset(END), Some(Offset(1)));
    log.rename_old_segments(Offset(1)).unwrap();
    flush(&fs, &mut log);
    let mut again = open(&fs.crash(1), log.config(), hint(log.recovery_point(), Offset(1), false));
    assert_eq!(again.first_unstable_offset(END), Some(Offset(1)), "the snapshot remembers it");
}

#[test]
fn new_segment_can_be_preallocated() {
    let fs = disk();
    let bytes = BatchOf::default().bytes().len() as i32;
    let config = LogConfig { preallocate: true, segment_bytes: 3 * bytes, ..ms(-1) };
    let mut log = new_log(&fs, &config);
    let len = |name: &str| fs.file_len(&Path::new(DIR).join(name)).unwrap();
    for _ in 0..4 {
        append(&mut log, BatchOf::default());
    }
    assert_eq!(len("00000000000000000003.log"), 3 * u64::from(bytes.unsigned_abs()));
    flush(&fs, &mut log);
    for seed in 0..20 {
        let image = fs.crash(seed);
        let again = open(&image, &config, hint(log.recovery_point(), Offset(0), false));
        assert_eq!(again.log_end_offset(), Offset(4));
    }
    log.close_clean().unwrap();
    assert_eq!(len("00000000000000000003.log"), u64::from(bytes.unsigned_abs()));
    assert_eq!(open(&fs, &config, hint(Offset(4), Offset(0), true)).log_end_offset(), Offset(4));
}

/// The state that must survive a power loss.
#[derive(Default)]
struct Promised {
    checkpoint: Offset,
    flushed: Offset,
    recovery_point: Offset,
    end: Offset,
    config: LogConfig,
    batches: Vec<BatchOf>,
}

impl Promised {
    fn judge(&self, image: &SimFs) {
        let log = open(image, &self.config, hint(self.recovery_point, self.checkpoint, false));
        log.check();
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        assert_eq!(start, self.checkpoint);
        assert!(end >= self.flushed.max(start) && end <= self.end.max(start), "{start} to {end}");
        let is_in = |batch: &&BatchOf| batch.base_offset >= start.0 && batch.next_offset() <= end.0;
        let expected: Vec<u8> =
            self.batches.iter().filter(is_in).flat_map(|batch| batch.bytes().to_vec()).collect();
        assert_eq!(contents(&log, start, 1 << 20), expected, "{start} to {end}");
    }
}

/// Runs appends, flushes, retention, checkpoints and file removal in random order, with a power loss after
/// every change to the disk.
#[test]
fn a_power_cut_during_deletion_neither_loses_nor_brings_back_records() {
    for history in 0..30u64 {
        let fs = disk();
        let batch = BatchOf { epoch: EPOCH.0, ..BatchOf::default() };
        let bytes = batch.bytes().len() as i32;
        let config = LogConfig { segment_bytes: 2 * bytes, retention_bytes: 5 * i64::from(bytes), ..ms(400) };
        let promised = Arc::new(Mutex::new(Promised { config: config.clone(), ..Promised::default() }));
        let seed = AtomicU64::new(history * 1_000_000);
        let judge = Arc::clone(&promised);
        fs.observe(move |fs| judge.lock().judge(&fs.crash(seed.fetch_add(1, Ordering::Relaxed))));
        let mut log = new_log(&fs, &config);
        let mut random = history.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        for step in 0..60i64 {
            random ^= random << 13;
            random ^= random >> 7;
            random ^= random << 17;
            match random % 8 {
                0..=3 => {
                    let end = log.log_end_offset();
                    let batch = BatchOf { base_offset: end.0, first_timestamp: step * 100, ..batch };
                    {
                        let mut promised = promised.lock();
                        promised.batches.push(batch);
                        promised.end = Offset(end.0 + 1);
                    }
                    append(&mut log, batch);
                }
                4 | 5 => {
                    flush(&fs, &mut log);
                    promised.lock().flushed = log.recovery_point();
                }
                6 => drop(log.enforce_retention(END, Millis(step * 100)).unwrap()),
                _ => {
                    let mut known = promised.lock();
                    (known.checkpoint, known.recovery_point) = (log.log_start_offset(), log.recovery_point());
                    drop(known);
                    log.remove_old_segments(log.log_start_offset()).unwrap();
                }
            }
        }
    }
}

#[test]
fn a_producer_continues_after_its_records_were_deleted_and_the_power_failed() {
    let batch = |sequence| BatchOf { producer: Some((9, 0, sequence)), ..BatchOf::default() };
    let fs = disk();
    let mut log = new_log(&fs, &ms(-1));
    append(&mut log, batch(0));
    // Writes a snapshot that expects sequence number 1.
    log.close_clean().unwrap();
    let mut log = open(&fs, log.config(), hint(Offset(1), Offset(0), true));
    append(&mut log, batch(1));
    flush(&fs, &mut log);
    log.delete_records_before(Offset(2)).unwrap();
    retain(&mut log, END, 9_000);
    assert_eq!(names(&fs, ".snapshot").len(), 2, "the roll has written one, and not synced it");
    for seed in 0..64 {
        let mut log = open(&fs.crash(seed), log.config(), hint(Offset(2), Offset(2), false));
        let appended = log.append_as_leader(&batch(2).valid(), EPOCH, NOW);
        assert_eq!(appended.unwrap().base_offset, Offset(2), "seed {seed}");
    }
}
