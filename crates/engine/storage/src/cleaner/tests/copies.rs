//! Copies of a log whose tombstones and markers compaction removes.

use std::path::Path;

use model::{Compression, LeaderEpoch, Millis, Offset, TransactionMarker};
use timebase::Monotonic;

use super::crashes::images;
use super::world::{DIR, TestPace, World, compacted};
use crate::cleaner::Pace;
use crate::fs::{Fs, Open};
use crate::log::tests::batches::contents;
use crate::tombstones::CopyPosition;

const AN_HOUR_MS: i64 = 3_600_000;

fn copy_at(offset: i64) -> CopyPosition {
    CopyPosition { reader: 2, session: (0, 0), offset: Offset(offset), is_empty: offset == 0 }
}

fn admits(world: &World, copy: CopyPosition) -> bool {
    world.log.admit_copy(copy, Monotonic(world.now().0)).unwrap()
}

fn compact_after(world: &mut World, ms: i64) {
    world.pass(ms);
    world.roll();
    world.clean().unwrap();
}

/// Returns a log with a value at offset 0 and an expired tombstone at 2.
fn with_expired_tombstone() -> World {
    let mut world = World::new(compacted());
    for record in [(2, Some(2)), (1, Some(1)), (1, None)] {
        world.write(&[record], Compression::None);
    }
    compact_after(&mut world, 0);
    world.pass(1_000);
    world.roll();
    world
}

fn has_tombstone(world: &World) -> bool {
    world.all().iter().any(|record| record.0 == 2)
}

#[test]
fn a_copy_that_ends_before_a_removed_tombstone_starts_over() {
    let mut world = with_expired_tombstone();
    assert!(admits(&world, copy_at(2)));
    compact_after(&mut world, AN_HOUR_MS);
    assert!(!has_tombstone(&world), "an absent copy holds nothing back");
    assert!(!admits(&world, copy_at(2)));
    assert!(admits(&world, copy_at(3)));

    assert!([0, 1, 2].into_iter().all(|offset| admits(&world, copy_at(offset))));
    assert!(!admits(&world, copy_at(1)), "it lost records");
    assert!(!admits(&world, CopyPosition { session: (1, 0), ..copy_at(2) }), "it may have read another log");
}

#[test]
fn a_copy_that_ends_before_a_removed_marker_starts_over() {
    let mut world = World::new(compacted());
    world.write_in_transaction(1, &[(1, Some(1))]);
    world.end_transaction(1, TransactionMarker::Abort);
    (0..2).for_each(|_| compact_after(&mut world, 0));
    assert!(admits(&world, copy_at(1)));
    compact_after(&mut world, AN_HOUR_MS);
    assert!(!admits(&world, copy_at(1)) && admits(&world, copy_at(2)));
}

#[test]
fn a_copy_in_progress_keeps_the_tombstones_ahead_of_it() {
    let mut world = with_expired_tombstone();
    assert!(admits(&world, copy_at(2)));
    compact_after(&mut world, 0);
    assert!(has_tombstone(&world) && admits(&world, copy_at(3)));
    compact_after(&mut world, 0);
    assert!(!has_tombstone(&world));
}

/// Calls a function whenever the cleaner has read or written.
struct OnIo<'a, F>(&'a TestPace, F);

impl<F: Fn()> Pace for OnIo<'_, F> {
    fn now(&self) -> Millis {
        self.0.now()
    }

    fn monotonic(&self) -> Monotonic {
        self.0.monotonic()
    }

    fn did_io(&self, _: u64) {
        self.1();
    }

    fn is_stopping(&self) -> bool {
        false
    }
}

#[test]
fn a_copy_that_begins_during_a_run_keeps_them_too() {
    let mut world = with_expired_tombstone();
    let hooked = OnIo(&world.pace, || assert!(admits(&world, copy_at(2))));
    assert!(world.cleaner.clean_filthiest(&hooked).is_none());
    assert!(world.clean().is_some() && has_tombstone(&world));
}

#[test]
fn a_removal_is_remembered_after_a_crash_at_any_point() {
    let mut world = with_expired_tombstone();
    let (fs, mut removed) = (world.fs.clone(), 0);
    for image in images(&fs, || drop(world.clean().unwrap())) {
        let restarted = World::on(image, compacted(), world.options);
        restarted.settle();
        if !has_tombstone(&restarted) {
            assert!(!admits(&restarted, copy_at(2)));
            removed += 1;
        }
    }
    assert!(removed > 0);
    world.restart_from(fs.crash(0));
    assert!(admits(&world, copy_at(3)));
}

#[test]
fn a_log_inherits_the_removals_of_the_log_that_it_was_copied_from() {
    let mut leader = with_expired_tombstone();
    leader.clean().unwrap();
    let batches = contents(&leader.log.lock().unwrap(), Offset(0), 1 << 20);
    let mut follower = World::new(compacted());
    follower.log.lock().unwrap().append_as_follower(batches.into(), follower.now()).unwrap();
    follower.settle();
    follower.manager.write_checkpoints();
    let is_protected = |world: &World| !admits(world, copy_at(2));
    assert!(is_protected(&follower));
    assert!(is_protected(&World::on(follower.fs.crash(0), compacted(), follower.options)));

    compact_after(&mut follower, 0);
    let end = follower.log.lock().unwrap().log_end_offset();
    let restarted = World::on(follower.fs.crash(0), compacted(), follower.options);
    assert!(is_protected(&restarted) && admits(&restarted, copy_at(end.0 - 1)));
}

#[test]
fn a_copy_of_a_compacted_log_knows_where_each_leader_epoch_ends() {
    let mut leader = World::new(compacted());
    leader.write(&[(1, Some(1))], Compression::None);
    leader.leader_epoch = LeaderEpoch(2);
    (0..3).for_each(|value| _ = leader.write(&[(2, Some(value))], Compression::None));
    (0..2).for_each(|_| {
        leader.write(&[(2, Some(9))], Compression::None);
        compact_after(&mut leader, 0);
    });
    let follower = World::new(compacted());
    let mut copy = follower.log.lock().unwrap();
    let original = leader.log.lock().unwrap();
    while copy.log_end_offset() < original.log_end_offset() {
        let batches = contents(&original, copy.log_end_offset(), 1 << 20);
        copy.append_as_follower(batches.into(), follower.now()).unwrap();
    }
    assert_eq!(copy.end_offset_for_epoch(LeaderEpoch(1)), (LeaderEpoch(1), Offset(1)));
}

#[test]
fn without_a_usable_checkpoint_any_tombstone_may_be_missing() {
    let mut world = World::new(compacted());
    world.write(&[(1, Some(1))], Compression::None);
    compact_after(&mut world, 0);
    let path = Path::new(DIR).join("tombstone-checkpoint");
    let admits_after = |damage: &dyn Fn(&dyn Fs)| {
        let fs = world.fs.crash_of_process();
        damage(&fs);
        admits(&World::on(fs, compacted(), world.options), copy_at(1))
    };
    assert!(admits_after(&|_| {}));
    assert!(!admits_after(&|fs| fs.remove_file(&path).unwrap()));
    assert!(!admits_after(&|fs| fs.open(&path, Open::Write).unwrap().set_len(30).unwrap()));
}
