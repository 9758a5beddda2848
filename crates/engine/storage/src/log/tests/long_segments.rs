//! Retention and lookups by time read little under the log's lock, even if an early timestamp leaves the time index with few entries.

use std::path::Path;
use std::task::Poll;

use model::{LeaderEpoch, Millis, Offset};

use super::batches::{BatchOf, NOW, hint, new_log, open};
use crate::fs::{Fs, Open};
use crate::log::{Log, LogConfig, TimeLookup};
use crate::sim_fs::SimFs;

const BATCHES: i64 = 1_000;
/// The offset and timestamp of the record from a clock that is ahead. Other records have 1,000 plus their offset.
const AHEAD: (i64, i64) = (10, 9_000);
const READS_PER_STEP_MAX: u64 = 40;
const STORED: &str = "/data/orders-0/00000000000000000000.maxtimestamp";
const TIME_INDEX: &str = "/data/orders-0/00000000000000000000.timeindex";

fn config() -> LogConfig {
    LogConfig { retention_ms: 500, ..LogConfig::default() }
}

fn append(log: &mut Log, first_timestamp: i64) {
    let batch = BatchOf { first_timestamp, value_len: 5_000, ..BatchOf::default() };
    log.append_as_leader(&batch.valid(), LeaderEpoch(0), NOW).unwrap();
}

fn fill(log: &mut Log, end: i64) {
    for offset in log.log_end_offset().0..end {
        append(log, if offset == AHEAD.0 { AHEAD.1 } else { 1_000 + offset });
    }
}

fn filled(end: i64) -> (SimFs, Log) {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    let mut log = new_log(&fs, &config());
    fill(&mut log, end);
    (fs, log)
}

fn reopen(fs: &SimFs, end: i64) -> Log {
    open(fs, &config(), hint(Offset(end), Offset(0), true))
}

/// Returns the disk after a clean stop, with a long sealed segment and a recent record after it.
fn stopped((fs, mut log): (SimFs, Log)) -> SimFs {
    fill(&mut log, BATCHES);
    log.roll(Offset(BATCHES), NOW).unwrap();
    append(&mut log, NOW.0);
    log.close_clean().unwrap();
    fs.sync_all();
    fs
}

#[track_caller]
fn bounded<T>(fs: &SimFs, step: impl FnOnce() -> T) -> T {
    let (before, result) = (fs.counts().reads, step());
    let reads = fs.counts().reads - before;
    assert!(reads <= READS_PER_STEP_MAX, "{reads} reads");
    result
}

/// Returns the log start offset after retention.
fn retain(fs: &SimFs, log: &mut Log, now: i64) -> i64 {
    let end = Offset(i64::MAX);
    while bounded(fs, || log.enforce_retention_as(Some(end), end, Millis(now).into())).unwrap().is_unfinished
    {
    }
    log.log_start_offset().0
}

fn find(fs: &SimFs, log: &mut Log, mut lookup: TimeLookup) -> Option<i64> {
    loop {
        match bounded(fs, || lookup.step(log, Offset(i64::MAX))).unwrap() {
            Poll::Ready(found) => return found.map(|it| it.offset.0),
            Poll::Pending => lookup.search(),
        }
    }
}

#[test]
fn expiry_after_a_restart_does_not_scan_the_segment() {
    for restart_at in [None, Some(20), Some(BATCHES / 2)] {
        let (fs, mut log) = filled(restart_at.unwrap_or(0));
        if let Some(end) = restart_at {
            log.close_clean().unwrap();
            log = reopen(&fs, end);
        }
        let fs = stopped((fs, log));
        let (mut log, before) = (reopen(&fs, BATCHES + 1), fs.counts().reads);
        assert_eq!(retain(&fs, &mut log, AHEAD.1 + 501), BATCHES);
        assert_eq!(fs.counts().reads - before, 3, "an index entry, the stored timestamp and a header");
        log.remove_old_segments(Offset(BATCHES)).unwrap();
        assert!(!fs.exists(Path::new(STORED)));
    }
}

#[test]
fn damaged_files_cost_more_steps_and_change_no_result() {
    let harms: [fn(&SimFs, &Path); 6] = [
        |_, _| {},
        |fs, path| fs.remove_file(path).unwrap(),
        |fs, path| fs.open(path, Open::Write).unwrap().set_len(24).unwrap(),
        |fs, path| {
            let (file, len) = (fs.open(path, Open::Write).unwrap(), fs.file_len(path).unwrap());
            file.set_len(0).and_then(|()| file.set_len(len)).unwrap();
        },
        // These lower the first timestamp of either file, and the last one of the index.
        |fs, path| fs.flip_bits(path, 6, 2).unwrap(),
        |fs, path| fs.flip_bits(path, fs.file_len(path).unwrap() as usize - 6, 32).unwrap(),
    ];
    let disk = stopped(filled(0));
    for (of_stored, of_index) in harms.into_iter().flat_map(|one| harms.map(|other| (one, other))) {
        let fs = disk.only_synced();
        of_stored(&fs, Path::new(STORED));
        of_index(&fs, Path::new(TIME_INDEX));
        for (timestamp, offset) in [(AHEAD.1, AHEAD.0), (AHEAD.1 + 1, BATCHES)] {
            assert_eq!(
                find(&fs, &mut reopen(&fs, BATCHES + 1), TimeLookup::at_or_after(timestamp)),
                Some(offset)
            );
        }
        let mut log = reopen(&fs, BATCHES + 1);
        assert_eq!([500, 501].map(|age| retain(&fs, &mut log, AHEAD.1 + age)), [0, BATCHES]);
    }
}

#[test]
fn a_stored_timestamp_does_not_describe_the_batches_that_replace_its_own() {
    let fs = stopped(filled(0));
    let mut log = reopen(&fs, BATCHES + 1);
    log.truncate_to(Offset(BATCHES - 2)).unwrap();
    [20_000, 1_000].into_iter().for_each(|timestamp| append(&mut log, timestamp));
    let fs = stopped((fs, log));
    assert!(fs.exists(Path::new(STORED)));
    fs.open(Path::new(TIME_INDEX), Open::Write).unwrap().set_len(12).unwrap();
    assert_eq!(retain(&fs, &mut reopen(&fs, BATCHES + 1), 20_500), 0);
}

#[test]
fn a_segment_without_a_stored_timestamp_is_verified_in_steps_with_large_reads() {
    let fs = stopped(filled(0));
    fs.remove_file(Path::new(STORED)).unwrap();
    assert_eq!(find(&fs, &mut reopen(&fs, BATCHES + 1), TimeLookup::of_max_timestamp()), Some(BATCHES));
    let (mut log, before) = (reopen(&fs, BATCHES + 1), fs.counts().reads);
    while !bounded(&fs, || log.prepare_copy(Offset(0))).unwrap() {}
    assert!((50..120).contains(&(fs.counts().reads - before)));
}

#[test]
fn many_segments_are_verified_in_many_steps() {
    let (fs, mut log) = filled(0);
    log.update_config(LogConfig { segment_bytes: 6_000, ..config() });
    fill(&mut log, 60);
    log.close_clean().unwrap();
    assert_eq!(find(&fs, &mut reopen(&fs, 60), TimeLookup::of_max_timestamp()), Some(AHEAD.0));
    assert_eq!(retain(&fs, &mut reopen(&fs, 60), NOW.0), 60);
}

#[test]
fn a_lookup_skips_batches_between_its_steps() {
    let (fs, mut log) = filled(BATCHES);
    append(&mut log, AHEAD.1 + 2);
    assert_eq!(find(&fs, &mut log, TimeLookup::at_or_after(AHEAD.1 + 1)), Some(BATCHES));
}

#[test]
fn a_lookup_does_not_return_a_record_that_was_removed_between_its_steps() {
    for (is_truncated, expected) in [(true, None), (false, Some(7))] {
        let ((fs, mut log), mut lookup) = (filled(8), TimeLookup::at_or_after(1_005));
        assert!(lookup.step(&mut log, Offset(8)).unwrap().is_pending());
        lookup.search();
        if is_truncated {
            log.truncate_to(Offset(3)).unwrap();
            (3..8).for_each(|_| append(&mut log, 1_000));
        } else {
            log.delete_records_before(Offset(7)).unwrap();
        }
        assert_eq!(find(&fs, &mut log, lookup), expected);
    }
}

/// Returns a disk whose only segment has lost all but the first entries of its time index.
fn with_short_time_index(entries: u64) -> SimFs {
    let (fs, mut log) = filled(40);
    log.close_clean().unwrap();
    fs.open(Path::new(TIME_INDEX), Open::Write).unwrap().set_len(entries * 12).unwrap();
    fs.sync_all();
    fs
}

/// Checks a log that was filled up to `end`, as it is and after a restart.
fn assert_knows_the_record_ahead(fs: &SimFs, mut log: Log, end: i64) {
    for _ in 0..2 {
        assert_eq!(find(fs, &mut log, TimeLookup::at_or_after(AHEAD.1 - 1)), Some(AHEAD.0));
        assert_eq!(find(fs, &mut log, TimeLookup::of_max_timestamp()), Some(AHEAD.0));
        assert_eq!(retain(fs, &mut log, AHEAD.1), 0);
        log.close_clean().unwrap();
        log = reopen(fs, end);
    }
}

#[test]
fn later_batches_do_not_vouch_for_the_entries_that_the_active_time_index_has_lost() {
    for (entries, is_clean) in [(0, true), (3, true), (0, false), (3, false)] {
        let fs = with_short_time_index(entries);
        let mut log = open(&fs, &config(), hint(Offset(40), Offset(0), is_clean));
        fill(&mut log, 50);
        log.close_clean().unwrap();
        assert_knows_the_record_ahead(&fs, reopen(&fs, 50), 50);
    }
}

#[test]
fn a_time_index_is_corrected_if_its_loss_shows_only_after_further_appends() {
    // Only the longer segment has a stored timestamp.
    for (end, is_clean) in [(20, true), (20, false), (200, true)] {
        let (fs, mut log) = filled(end);
        // The last batch is older than the entries that remain, so it does not reveal the loss.
        append(&mut log, 900);
        log.close_clean().unwrap();
        fs.open(Path::new(TIME_INDEX), Open::Write).unwrap().set_len(3 * 12).unwrap();
        let mut log = open(&fs, &config(), hint(Offset(end + 1), Offset(0), is_clean));
        fill(&mut log, end + 10);
        assert_eq!(find(&fs, &mut log, TimeLookup::at_or_after(AHEAD.1)), Some(AHEAD.0));
        assert_knows_the_record_ahead(&fs, log, end + 10);
    }
}

#[test]
fn a_power_cut_that_shortens_the_time_index_of_a_sealed_segment_changes_no_result() {
    let (fs, mut log) = filled(20);
    append(&mut log, 900);
    fill(&mut log, 30);
    log.roll(Offset(30), NOW).unwrap();
    fill(&mut log, 31);
    fs.open(Path::new(TIME_INDEX), Open::Write).unwrap().set_len(3 * 12).unwrap();
    fs.sync_all();
    let fs = fs.only_synced();
    assert_knows_the_record_ahead(&fs, open(&fs, &config(), hint(Offset(21), Offset(0), false)), 31);
}
