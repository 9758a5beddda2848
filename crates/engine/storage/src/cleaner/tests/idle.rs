//! `max.compaction.lag.ms` on a log that receives no more records.

use model::{BatchBuilder, Compression, LeaderEpoch, Offset};

use super::world::{World, compacted, valid};
use crate::log::LogConfig;

const MAX_LAG_MS: i64 = 5_000;

fn keeping() -> LogConfig {
    LogConfig { max_compaction_lag_ms: MAX_LAG_MS, min_cleanable_dirty_ratio: 1.0, ..compacted() }
}

fn erasing() -> LogConfig {
    LogConfig { erases_last_tombstone: true, ..keeping() }
}

fn world() -> World {
    World::new(erasing())
}

/// Lets time pass, runs the cleaner until it has nothing to do, and returns the number of records.
fn records_after(world: &mut World, ms: i64) -> usize {
    world.pass(ms);
    for _ in 0..2 {
        world.clean();
        world.settle();
    }
    assert!(world.clean().is_none(), "the cleaner does not rest");
    world.all().len()
}

#[test]
fn a_deleted_value_and_then_its_tombstone_are_erased_without_further_writes() {
    for restarts in [false, true] {
        let mut world = world();
        let restart = |world: &mut World| {
            if restarts {
                world.restart_from(world.fs.crash_of_process());
            }
        };
        world.write(&[(1, Some(1)), (2, Some(2)), (1, None)], Compression::None);
        restart(&mut world);
        assert_eq!(records_after(&mut world, MAX_LAG_MS), 3);
        assert_eq!(records_after(&mut world, 3), 2);
        restart(&mut world);
        assert_eq!(records_after(&mut world, 999), 2);
        assert_eq!(records_after(&mut world, 1), 1);
        world.check();
    }
}

#[test]
fn timestamps_in_the_future_do_not_postpone_compaction() {
    let mut world = world();
    let mut batch = BatchBuilder::new();
    (0..2).for_each(|_| batch.push(1 << 40, Some(&[1]), Some(&[0; 4]), &[]));
    world.log.lock().unwrap().append_as_leader(&valid(batch.build()), LeaderEpoch(1), world.now()).unwrap();
    world.settle();
    assert_eq!(records_after(&mut world, MAX_LAG_MS), 2);
    assert_eq!(records_after(&mut world, 1), 1);
}

#[test]
fn a_tombstone_that_was_compacted_early_causes_no_run_before_its_deadline() {
    let config = LogConfig { max_compaction_lag_ms: MAX_LAG_MS, erases_last_tombstone: true, ..compacted() };
    let mut world = World::new(config.clone());
    world.write(&[(1, Some(1)), (2, Some(2)), (1, None)], Compression::None);
    world.log.lock().unwrap().roll(Offset(3), world.now()).unwrap();
    assert_eq!(records_after(&mut world, 10), 2);
    assert_eq!(records_after(&mut world, MAX_LAG_MS + config.delete_retention_ms - 20), 2);
    assert_eq!(records_after(&mut world, 20), 1);
}

#[test]
fn a_log_keeps_its_largest_timestamp_when_its_last_tombstone_is_erased() {
    let mut world = world();
    world.write(&[(2, Some(2))], Compression::None);
    world.pass(10);
    world.write(&[(1, None)], Compression::None);
    let before = world.log.lock().unwrap().offset_of_max_timestamp().unwrap().unwrap();
    assert_eq!([MAX_LAG_MS + 10, 1_000].map(|ms| records_after(&mut world, ms)), [2, 1]);
    assert_eq!(world.log.lock().unwrap().offset_of_max_timestamp().unwrap(), Some(before));
}

/// Returns a log that has lost a value and a tombstone, and ends with an expired tombstone.
fn with_last_tombstone() -> World {
    let mut world = World::new(keeping());
    world.write(&[(1, Some(1)), (2, None), (1, None)], Compression::None);
    assert_eq!([MAX_LAG_MS + 10, 1_000].map(|ms| records_after(&mut world, ms)), [2, 1]);
    world.pass(1 << 30);
    assert!(world.clean().is_none(), "the last tombstone causes another run");
    world
}

#[test]
fn the_last_tombstone_stays_until_a_committed_record_follows() {
    for restarts in [false, true] {
        let mut world = with_last_tombstone();
        if restarts {
            world.restart_from(world.fs.crash_of_process());
            assert_eq!(records_after(&mut world, 1), 1);
        }
        world.commits = false;
        world.write(&[(3, Some(3))], Compression::None);
        assert!(world.clean().is_none());
        world.commits = true;
        assert_eq!(records_after(&mut world, 1), 1);
        world.check();
    }
}

#[test]
fn a_changed_setting_erases_a_tombstone_that_was_kept() {
    let mut world = with_last_tombstone();
    world.log.lock().unwrap().update_config(crate::SharedConfig::from(erasing()));
    assert_eq!(records_after(&mut world, 1), 0);
}
