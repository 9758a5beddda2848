//! Full disks, failed disks and corrupt segments: the log is unchanged and is marked uncleanable.

use std::io::IoSlice;
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};

use model::{Compression, Millis};
use platform::Errno;
use timebase::Monotonic;

use super::world::{DIR, World, compacted, partition};
use crate::cleaner::{CleanerOptions, Pace};
use crate::fs::{Fs, Open};
use crate::log_manager::LogManager;
use crate::sim_fs::SimFs;

fn dirty() -> World {
    let mut world = World::new(compacted());
    for value in 0..80 {
        world.write(&[(1, Some(value)), (2, Some(value)), (3, None)], Compression::None);
    }
    world
}

/// Builds a dirty log with more keys than the map can hold.
fn dirty_with_a_small_map() -> World {
    let options = CleanerOptions { dedupe_buffer_bytes: 0, ..CleanerOptions::default() };
    let mut world = World::on(SimFs::new(), compacted(), options);
    for value in 0..80u8 {
        let records = [0, 1, 2].map(|i| (value % 20 + i, Some(value.into())));
        world.write(&records, Compression::None);
    }
    world
}

#[test]
fn a_full_disk_ends_the_run_and_it_is_tried_again_later() {
    let mut world = dirty();
    let used: u64 =
        world.names().iter().map(|name| world.fs.file_len(&Path::new(DIR).join(name)).unwrap()).sum();
    world.fs.set_capacity(Some(used + 300));
    assert!(world.clean().is_none());
    world.check();
    let uncleanable = world.cleaner.uncleanable(Path::new("/data"));
    assert!(uncleanable.partitions == 1 && uncleanable.bytes > 0);
    assert!(!world.names().iter().any(|name| name.ends_with(".cleaned")), "{:?}", world.names());
    world.fs.set_capacity(None);
    assert!(world.clean().is_none(), "not at once");
    world.pass(60_000);
    world.clean().unwrap();
    assert_eq!(world.cleaner.uncleanable(Path::new("/data")).partitions, 0);
    world.check();
}

#[test]
fn a_run_is_retried_after_any_error_that_leaves_the_directory_online() {
    for errno in [Errno::MFILE, Errno::NOMEM, Errno::ROFS, Errno::BUSY] {
        let mut world = dirty();
        for delay_ms in [15_000, 30_000] {
            world.fs.fail_write(0, errno);
            assert!(world.clean().is_none() && world.cleaner.failure(&partition()).is_some(), "{errno}");
            world.pass(delay_ms - 1);
            assert!(world.clean().is_none(), "not before the delay has passed");
            world.pass(1);
        }
        assert!(world.clean().is_some(), "{errno}");
        assert_eq!(world.cleaner.failure(&partition()), None);
        world.check();
    }
}

#[test]
fn no_space_for_the_key_file_compacts_as_much_as_the_map_holds() {
    let mut world = dirty_with_a_small_map();
    let all = dirty_with_a_small_map().clean().unwrap().end_offset;
    world.fs.fail_write(0, Errno::NOSPC);
    assert!(world.clean().unwrap().end_offset < all);
    world.check();
    assert_eq!(world.clean().unwrap().end_offset, all);
    world.check();
}

#[test]
fn a_failure_of_any_operation_leaves_a_log_that_reads_and_starts() {
    for failing in 0..120 {
        let mut world = if failing < 60 { dirty() } else { dirty_with_a_small_map() };
        world.fs.fail_operation(failing % 60, Errno::NOSPC);
        let cleaned = world.clean();
        world.check();
        let image = world.fs.crash_of_process();
        world.restart_from(image);
        world.check();
        if let Some(cleaned) = cleaned {
            assert!(cleaned.stats.records_kept > 0);
        }
    }
}

#[test]
fn corrupt_segment_marks_only_its_log_uncleanable() {
    let mut world = dirty();
    let path = Path::new(DIR).join("00000000000000000000.log");
    let file = world.fs.open(&path, Open::Write).unwrap();
    file.write_at(&[IoSlice::new(b"x")], 300).unwrap();
    assert!(world.clean().is_none());
    assert_eq!(world.cleaner.uncleanable(Path::new("/data")).partitions, 1);
    world.pass(1_000_000);
    assert!(world.clean().is_none(), "until it is repaired");
    let before = world.log.lock().unwrap().segment_count();
    assert!(before > 1, "the log is as it was");
}

/// Deletes the log after a number of the cleaner's reads and writes.
struct Deleting<'a> {
    logs: &'a LogManager,
    now: Millis,
    operations_left: AtomicI64,
}

impl Pace for Deleting<'_> {
    fn now(&self) -> Millis {
        self.now
    }
    fn monotonic(&self) -> Monotonic {
        Monotonic(0)
    }
    fn did_io(&self, _: u64) {
        if self.operations_left.fetch_sub(1, Ordering::Relaxed) == 0 {
            self.logs.delete_later(&partition());
            self.logs.finish_deletions();
        }
    }
    fn is_stopping(&self) -> bool {
        false
    }
}

/// The mark would outlast the log, and stop compaction if the replica returned to this broker.
#[test]
fn a_log_that_is_deleted_during_a_run_is_not_marked_uncleanable() {
    for operations in 0.. {
        let world = dirty();
        let pace = Deleting { logs: &world.manager, now: world.now(), operations_left: operations.into() };
        world.cleaner.clean_filthiest(&pace);
        assert_eq!(world.cleaner.uncleanable(Path::new("/data")).partitions, 0, "after {operations}");
        if pace.operations_left.into_inner() >= 0 {
            return assert!(operations > 2);
        }
    }
}
