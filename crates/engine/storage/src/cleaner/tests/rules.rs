//! One test for each of Kafka's compaction rules.

use model::{Batches, Compression, Offset, TopicPartition, TransactionMarker, Uuid};
use timebase::Monotonic;

use super::history::{History, Reader, read};
use super::world::{World, compacted, partition};
use crate::cleaner::CleanerOptions;
use crate::log::LogConfig;
use crate::sim_fs::SimFs;

fn offsets(world: &World) -> Vec<i64> {
    let log = world.log.lock().unwrap();
    read(&log, log.log_end_offset(), Reader::Committed)
        .into_iter()
        .filter(|record| record.1 != 255)
        .map(|record| record.0)
        .collect()
}

fn headers(world: &World) -> Vec<model::BatchHeader> {
    let log = world.log.lock().unwrap();
    let (mut from, end) = (log.log_start_offset(), log.log_end_offset());
    let mut headers = Vec::new();
    while from < end {
        let read = log.read(from, end, 1 << 20, true).unwrap();
        let mut bytes = Vec::new();
        read.slice.unwrap().read_to(&mut bytes).unwrap();
        headers.extend(Batches::new(&bytes).map(|batch| batch.unwrap().0));
        from = read.next_offset;
    }
    headers
}

#[test]
fn the_newest_record_of_each_key_stays_where_it_was() {
    for codec in Compression::ALL {
        let mut world = World::new(compacted());
        world.write(&[(1, Some(1)), (2, Some(2)), (1, Some(3))], codec);
        world.write(&[(3, Some(4)), (2, Some(5)), (4, Some(6))], codec);
        world.roll();
        let before = headers(&world);
        assert!(world.clean().is_some());
        assert_eq!(offsets(&world), [2, 3, 4, 5], "{codec}");
        let after = headers(&world);
        let (first, second) = (&after[0], &after[1]);
        assert_eq!((first.base_offset, first.last_offset_delta, first.records_count), (Offset(0), 2, 1));
        assert_eq!(first.attributes, before[0].attributes);
        assert_eq!(*second, before[1], "a batch that keeps all stays as it was");
        world.check();
    }
}

#[test]
fn active_segment_and_unstable_records_are_kept() {
    let mut world = World::new(compacted());
    world.write(&[(1, Some(1)), (1, Some(2))], Compression::None);
    assert!(world.clean().is_none(), "there is only the active segment");
    world.write_in_transaction(0, &[(2, Some(3)), (2, Some(4))]);
    world.roll();
    assert!(world.clean().is_none(), "the first segment has an open transaction");
    world.end_transaction(0, TransactionMarker::Commit);
    assert!(world.clean().is_some());
    assert_eq!(offsets(&world), [1, 3]);
}

#[test]
fn a_tombstone_stays_until_its_horizon_and_then_goes() {
    let mut world = World::new(compacted());
    world.write(&[(1, Some(1)), (2, Some(2)), (1, None)], Compression::Lz4);
    world.roll();
    world.clean().unwrap();
    assert_eq!(offsets(&world), [1, 2]);
    let first = headers(&world)[0];
    assert!(first.attributes.has_delete_horizon());
    assert_eq!(first.base_timestamp, world.now().0 + world.config.delete_retention_ms);
    world.check();
    world.pass(999);
    world.roll();
    world.clean().unwrap();
    assert_eq!(offsets(&world), [1, 2]);
    assert_eq!(headers(&world)[0].base_timestamp, first.base_timestamp, "the horizon is set once");
    world.pass(1);
    world.roll();
    world.clean().unwrap();
    assert_eq!(offsets(&world), [1]);
    world.check();
}

#[test]
fn aborted_records_are_removed_before_their_marker() {
    let mut world = World::new(compacted());
    world.write_in_transaction(0, &[(1, Some(1)), (2, Some(2))]);
    world.end_transaction(0, TransactionMarker::Abort);
    world.write_in_transaction(0, &[(1, Some(3))]);
    world.end_transaction(0, TransactionMarker::Commit);
    world.write_in_transaction(0, &[(7, Some(7))]);
    world.end_transaction(0, TransactionMarker::Commit);
    world.roll();
    let markers = |world: &World| headers(world).iter().filter(|h| h.attributes.is_control()).count();
    world.clean().unwrap();
    assert_eq!((offsets(&world), markers(&world)), (vec![3, 5], 3));
    world.check();
    world.roll();
    world.clean().unwrap();
    let aborting = headers(&world).into_iter().find(|h| h.attributes.is_control()).unwrap();
    assert!(aborting.attributes.has_delete_horizon(), "its data is gone, so it may go some day");
    world.pass(1_000);
    world.roll();
    world.clean().unwrap();
    assert_eq!((offsets(&world), markers(&world)), (vec![3, 5], 2));
    assert!(!world.names().iter().any(|name| name.ends_with(".txnindex")), "{:?}", world.names());
    world.check();
}

#[test]
fn the_last_batch_of_a_producer_stays_as_a_header() {
    let mut world = World::new(compacted());
    world.write_idempotent(0, &[(1, Some(1)), (2, Some(1))]);
    world.write_idempotent(0, &[(1, Some(2)), (2, Some(2))]);
    world.write(&[(1, Some(3)), (2, Some(3))], Compression::None);
    world.roll();
    let before = world.log.lock().unwrap().producers();
    world.clean().unwrap();
    assert_eq!(offsets(&world), [4, 5]);
    let first = headers(&world)[0];
    assert_eq!((first.base_offset, first.records_count, first.base_sequence), (Offset(2), 0, 2));
    // Rebuild the producer state from the log, like a follower or a broker that lost its snapshots.
    for name in world.names().iter().filter(|name| name.ends_with(".snapshot")) {
        crate::fs::Fs::remove_file(&world.fs, &std::path::Path::new(super::world::DIR).join(name)).unwrap();
    }
    world.restart_from(world.fs.crash_of_process());
    let after = world.log.lock().unwrap().producers();
    assert_eq!(after.len(), before.len());
    assert_eq!(after[0].last_sequence(), before[0].last_sequence());
    world.check();
}

#[test]
fn small_segments_are_joined_and_the_checkpoint_is_kafkas() {
    let mut world = World::new(compacted());
    for value in 0..60 {
        world.write(&[(1, Some(value)); 10], Compression::None);
    }
    let before = world.log.lock().unwrap().segment_count();
    world.log.lock().unwrap().update_config(LogConfig { segment_bytes: 100_000, ..compacted() });
    let cleaned = world.clean().unwrap();
    let after = world.log.lock().unwrap().segment_count();
    assert!(before > 4 && after == 2, "{before} segments became {after}");
    let text =
        crate::checkpoint::load_offsets(&world.fs, "/data/cleaner-offset-checkpoint".as_ref()).unwrap();
    assert_eq!(text.get(&partition()), Some(&cleaned.end_offset));
    assert!(world.clean().is_none(), "nothing is dirty any more");
    world.check();
    world.restart_from(world.fs.crash_of_process());
    assert!(world.clean().is_none(), "the checkpoint is read at the start");
}

/// Builds a log with 250 keys, each written `rounds` times, and a cleaner with a map of
/// `dedupe_buffer_bytes`.
fn with_many_keys(rounds: u32, dedupe_buffer_bytes: u64) -> World {
    let options = CleanerOptions { dedupe_buffer_bytes, ..CleanerOptions::default() };
    let mut world = World::on(SimFs::new(), compacted(), options);
    for value in 0..rounds {
        for chunk in 0..25u8 {
            let value = (!(value + u32::from(chunk)).is_multiple_of(7)).then_some(value);
            let records: Vec<_> = (0..10).map(|i| (chunk * 10 + i, value)).collect();
            world.write(&records, Compression::None);
        }
    }
    world
}

#[test]
fn more_keys_than_the_map_holds_take_one_run() {
    let mut worlds = [0, 1 << 20].map(|buffer| with_many_keys(3, buffer));
    for _ in 0..3 {
        let cleaned = worlds.each_mut().map(|world| world.clean().unwrap());
        assert_eq!(cleaned[0].end_offset, cleaned[1].end_offset);
        worlds.iter().for_each(World::check);
        assert_eq!(worlds[0].all(), worlds[1].all());
        assert_eq!(headers(&worlds[0]), headers(&worlds[1]));
        for world in &mut worlds {
            assert!(world.clean().is_none(), "all of it was compacted");
            world.pass(1_000);
            // The dirty part now has few keys; most are in the clean part.
            world.write(&[(1, Some(1)), (2, None), (3, Some(3))], Compression::Zstd);
            world.roll();
        }
    }
}

#[test]
fn more_records_than_bits_take_several_runs() {
    let mut world = with_many_keys(12, 0);
    let mut runs = 0;
    while world.clean().is_some() {
        runs += 1;
        world.check();
        assert!(runs < 100);
    }
    assert!(runs > 1);
    let kept = offsets(&world).iter().filter(|offset| **offset < 2_500).count();
    assert_eq!(kept, 0, "all that is old is superseded");
}

#[test]
fn records_before_the_log_start_are_ignored() {
    let mut world = World::new(compacted());
    for value in 0..40 {
        world.write(&[(1, Some(value)), (2, Some(value)), (3, None)], Compression::None);
    }
    world.clean().unwrap();
    let start = world.log.lock().unwrap().delete_records_before(Offset(80)).unwrap();
    assert_eq!(start, Offset(80));
    for value in 0..40 {
        world.write(&[(1, Some(value)), (2, Some(value)), (3, None)], Compression::None);
    }
    world.check();
    world.clean().unwrap();
    world.check();
    world.restart_from(world.fs.crash_of_process());
    world.check();
}

#[test]
fn truncation_lowers_the_checkpoint_first() {
    let mut world = World::new(compacted());
    for value in 0..80 {
        world.write(&[(1, Some(value)), (2, Some(value))], Compression::None);
    }
    let cleaned = world.clean().unwrap();
    let to = Offset(cleaned.end_offset.0 - 20);
    world.log.truncate_to(to).unwrap();
    world.history.truncate(world.log.lock().unwrap().log_end_offset());
    let stored =
        crate::checkpoint::load_offsets(&world.fs, "/data/cleaner-offset-checkpoint".as_ref()).unwrap();
    assert!(stored[&partition()] <= to);
    for value in 0..80 {
        world.write(&[(1, Some(value)), (2, None)], Compression::None);
    }
    world.clean().unwrap();
    world.check();
}

#[test]
fn records_within_the_min_compaction_lag_are_kept() {
    let config = LogConfig { min_compaction_lag_ms: 500, ..compacted() };
    let mut world = World::new(config);
    world.write(&[(1, Some(1)), (1, Some(2))], Compression::None);
    world.roll();
    assert!(world.clean().is_none());
    world.pass(600);
    assert!(world.clean().is_some());
    assert_eq!(offsets(&world), [1]);
}

#[test]
fn a_log_that_is_not_compacted_is_left_alone() {
    let mut world =
        World::new(LogConfig { cleanup_policy: LogConfig::default().cleanup_policy, ..compacted() });
    world.write(&[(1, Some(1)), (1, Some(2))], Compression::None);
    world.roll();
    assert!(world.clean().is_none());
}

#[test]
fn open_slices_of_a_replaced_segment_stay_readable() {
    let mut world = World::new(LogConfig { file_delete_delay_ms: 1_000, ..compacted() });
    for value in 0..60 {
        world.write(&[(1, Some(value)); 3], Compression::None);
    }
    let slice = world.log.lock().unwrap().read(Offset(0), Offset(30), 1 << 20, true).unwrap().slice.unwrap();
    let mut before = Vec::new();
    slice.read_to(&mut before).unwrap();
    world.clean().unwrap();
    let deleted = |world: &World| world.names().iter().filter(|name| name.ends_with(".deleted")).count();
    assert!(deleted(&world) > 0, "{:?}", world.names());
    world.pass(1_000);
    world.manager.remove_old_files(Monotonic(world.now().0), 0);
    assert_eq!(deleted(&world), 0);
    let mut after = Vec::new();
    slice.read_to(&mut after).unwrap();
    assert_eq!(before, after);
}

#[test]
fn the_dirtiest_log_is_compacted_first() {
    // With one more segment, the dirty ratio of a compacted log is still below that of a new one.
    for name in ["audit", "payments"] {
        let mut world = World::new(compacted());
        world.write(&[(1, Some(1))], Compression::None);
        world.roll();
        world.clean().unwrap();
        world.roll();
        let new = TopicPartition::new(name, 0);
        let id = Uuid::from_u128(1 << 91);
        world.log = world.manager.get_or_create(&new, id, compacted(), world.now()).unwrap();
        world.history = History::default();
        world.manager.write_checkpoints();
        world.write(&[(1, Some(1))], Compression::None);
        world.roll();
        let next = || world.cleaner.clean_filthiest(&*world.pace).map(|cleaned| cleaned.partition);
        assert_eq!([next(), next(), next()], [Some(new), Some(partition()), None]);
    }
}

/// Calls a function at each I/O of a run.
struct During<F>(model::Millis, F);

impl<F: Fn() + Sync> crate::cleaner::Pace for During<F> {
    fn now(&self) -> model::Millis {
        self.0
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(self.0.0)
    }

    fn did_io(&self, _: u64) {
        self.1();
    }

    fn is_stopping(&self) -> bool {
        false
    }
}

#[test]
fn replaced_segments_are_removed_during_a_run() {
    let mut world = World::new(compacted());
    (0..8).for_each(|_| world.roll());
    let remove = || _ = world.manager.remove_old_files(Monotonic(0), 0);
    world.cleaner.clean_filthiest(&During(world.now(), remove)).unwrap();
    assert_eq!(world.names().iter().filter(|name| name.ends_with(".log.deleted")).count(), 1);
}

#[test]
fn a_run_removes_nothing_once_the_settings_forbid_it() {
    for changed in [LogConfig::default(), LogConfig { min_compaction_lag_ms: 1 << 40, ..compacted() }] {
        let (mut world, shared) = (World::new(compacted()), crate::SharedConfig::from(compacted()));
        world.log.lock().unwrap().update_config(shared.clone());
        world.roll();
        world.roll();
        let before = world.log.lock().unwrap().size_bytes();
        assert_eq!(
            world.cleaner.clean_filthiest(&During(world.now(), || shared.store(changed.clone()))),
            None
        );
        assert_eq!(world.log.lock().unwrap().size_bytes(), before);
        shared.store(compacted());
        assert!(world.clean().is_some());
    }
}

/// Writes two batches of three keys each, from `first_key` on. They fill a segment of [`with_full_segments`].
fn fill_segment(world: &mut World, first_key: u8) {
    for key in [first_key, first_key + 3] {
        world.write(&[key, key + 1, key + 2].map(|key| (key, Some(u32::from(key)))), Compression::None);
    }
}

/// Returns a log of distinct keys, whose segments are too large to be merged.
fn with_full_segments() -> World {
    let mut world = World::new(LogConfig { segment_bytes: 250, ..compacted() });
    for first_key in [0, 10, 20, 30] {
        fill_segment(&mut world, first_key);
    }
    world
}

#[test]
fn only_a_segment_that_loses_a_record_is_rewritten() {
    let mut world = with_full_segments();
    let first_run = world.clean().unwrap().stats;
    assert_eq!((first_run.bytes_written, first_run.bytes_left_in_place), (0, 3 * 202));

    // This repeats key 15, which is the last of the second segment.
    world.write(&[(15, Some(1)), (41, Some(2)), (42, Some(3))], Compression::None);
    fill_segment(&mut world, 50);
    let second_run = world.clean().unwrap().stats;
    assert_eq!(second_run.records_read - second_run.records_kept, 1);
    assert_eq!(second_run.bytes_written, 202 - 16);
    assert_eq!(second_run.bytes_left_in_place, second_run.bytes_read - 202);
    world.check();
}

#[test]
fn a_tombstone_in_a_segment_that_stays_is_removed_on_time() {
    let mut world = with_full_segments();
    let tombstone = world.write(&[(40, None), (41, Some(1)), (42, Some(2))], Compression::None);
    fill_segment(&mut world, 50);
    assert!(world.clean().unwrap().stats.bytes_written > 0, "the tombstone gets its horizon");
    fill_segment(&mut world, 60);
    assert_eq!(world.clean().unwrap().stats.bytes_written, 0);
    assert!(offsets(&world).contains(&tombstone.0));

    let with_deadline = LogConfig { max_compaction_lag_ms: 1, ..world.config.clone() };
    world.log.lock().unwrap().update_config(with_deadline);
    world.pass(1_001);
    world.clean().unwrap();
    assert!(!offsets(&world).contains(&tombstone.0));
    world.check();
}

#[test]
fn small_segments_are_merged_although_they_lose_nothing() {
    let mut world = with_full_segments();
    world.log.lock().unwrap().update_config(compacted());
    let stats = world.clean().unwrap().stats;
    assert_eq!((stats.bytes_written, stats.bytes_left_in_place), (3 * 202, 0));
    assert_eq!(world.log.lock().unwrap().segment_count(), 2);
}
