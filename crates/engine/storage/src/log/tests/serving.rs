//! Tests which log operations run inline on a serving thread and which are handed off.

use std::cell::Cell;
use std::path::Path;

use model::{LeaderEpoch, Offset};

use super::batches::{BatchOf, DIR, NOW, new_log};
use crate::fs::Fs;
use crate::fs::serving::{self, try_nonblocking};
use crate::log::{Log, LogConfig};
use crate::producer_snapshots::snapshots;
use crate::sim_fs::SimFs;

thread_local! {
    static LEFT: Cell<u32> = const { Cell::new(0) };
}

fn hand_over(work: &mut dyn FnMut()) {
    LEFT.set(LEFT.get() + 1);
    work();
}

/// Returns whether `work` handed off the thread.
fn leaves(work: impl FnOnce()) -> bool {
    LEFT.set(0);
    work();
    LEFT.get() > 0
}

/// Two batches fit into a segment.
fn log_on(fs: &SimFs) -> Log {
    fs.create_dir_all(Path::new("/data")).unwrap();
    new_log(fs, &LogConfig { segment_bytes: 1000, ..LogConfig::default() })
}

fn append(log: &mut Log) {
    let batch = BatchOf { value_len: 400, ..BatchOf::default() };
    log.append_as_leader(&batch.valid(), LeaderEpoch(0), NOW).unwrap();
}

#[test]
fn append_blocks_only_to_create_files() {
    let mut log = log_on(&SimFs::new());
    serving::begin(hand_over);
    let left = [(); 5].map(|()| leaves(|| append(&mut log)));
    assert_eq!(left, [true, false, true, false, true]);
    assert_eq!(log.segment_count(), 3);
}

#[test]
fn producers_are_stored_in_the_middle_of_a_segment_without_a_wait() {
    let fs = SimFs::new();
    let mut log = new_log(&fs, &LogConfig::default());
    append(&mut log);
    for end in 2..4 {
        // Pretend that this much has been written.
        log.stored.as_mut().unwrap().derived.add(1 << 30);
        serving::begin(hand_over);
        assert!(leaves(|| append(&mut log)));
        let names = serving::allow_blocking(|| fs.read_dir(Path::new(DIR)).unwrap())();
        assert_eq!(snapshots(&names), [Offset(end)], "the one before is gone");
    }
}

#[test]
fn uncached_reads_never_block_the_serving_thread() {
    let fs = SimFs::new();
    let mut log = log_on(&fs);
    (0..4).for_each(|_| append(&mut log));
    let read = |offset| log.read(Offset(offset), Offset(4), 1 << 20, true).unwrap().slice.unwrap().len();
    read(0);
    serving::begin(hand_over);
    assert!(!leaves(|| assert!(read(0) > 0)), "all is in the cache");
    fs.set_cold(true);
    assert!(leaves(|| assert!(read(0) > 0)));
    assert!(!leaves(|| assert!(read(3) > 0)), "where the last batches lie is known without a look");
    let attempt = || log.read(Offset(0), Offset(4), 1 << 20, true);
    assert!(!leaves(|| assert!(try_nonblocking(attempt).is_none())));
    assert!(serving::allow_blocking(|| try_nonblocking(attempt))().unwrap().is_ok());
    fs.set_cold(false);
    assert!(try_nonblocking(attempt).unwrap().is_ok(), "the attempt before is forgotten");
}

#[test]
#[should_panic(expected = "`sync_dir` may wait for the disk")]
#[cfg(debug_assertions)]
fn a_serving_thread_does_not_sync() {
    serving::begin(hand_over);
    drop(SimFs::new().sync_dir(Path::new("/")));
}
