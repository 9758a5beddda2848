//! Recovery of a damaged log directory: segments, indexes, snapshots, checkpoints and the flush journal.
//!
//! Input: one byte that selects how the broker stopped, then a list of edits to its files (`edit.rs`).
//! Recovery may reject a log. It must not panic or loop, a log that it accepts must be usable, and damage to
//! one log must not affect another.

mod edit;
mod image;

use std::path::Path;

use model::{LeaderEpoch, Offset};
use storage::Log;

use image::{IMAGES, NOW, PARTITIONS, batch, open_log, open_manager};

/// Far more reads than a log of this size needs.
const READS_MAX: usize = 1_000;

pub fn run(input: &[u8]) {
    let Some((selector, edits)) = input.split_first() else { return };
    let image = &IMAGES[usize::from(*selector) % IMAGES.len()];
    let fs = image.fs.crash_of_process();
    let edited = edit::apply_all(&fs, &image.files, edits);
    let is_intact = |partition: i32| {
        let is_other_log = |path: &&Path| {
            (0..PARTITIONS).any(|other| other != partition && path.starts_with(image::log_dir(other)))
        };
        edited.iter().all(is_other_log)
    };
    let Ok(manager) = open_manager(&fs) else {
        assert!(!(0..PARTITIONS).any(is_intact), "a damaged log prevented startup");
        return;
    };
    for (partition, expected) in (0..).zip(&image.contents) {
        let opened = open_log(&manager, partition);
        let Ok(mut log) = opened.as_ref().map_err(drop).and_then(|log| log.lock().map_err(drop)) else {
            assert!(
                !is_intact(partition),
                "failed to open intact log {partition}: {:?}",
                opened.as_ref().err()
            );
            continue;
        };
        log.check();
        let contents = read_all(&log);
        if is_intact(partition) {
            assert!(contents.as_ref() == Some(expected), "intact log {partition} changed");
        }
        look_up(&mut log);
        append(&mut log);
    }
    manager.close(1);
}

/// Returns the log's batches, or `None` if it reports corruption.
fn read_all(log: &Log) -> Option<Vec<u8>> {
    let (mut next, end) = (log.log_start_offset(), log.log_end_offset());
    let mut contents = Vec::new();
    for _ in 0..READS_MAX {
        let read = log.read(next, end, 300, true).ok()?;
        let Some(slice) = read.slice else { return Some(contents) };
        let mut bytes = Vec::new();
        slice.read_to(&mut bytes).ok()?;
        contents.extend(bytes);
        if read.next_offset >= end {
            return Some(contents);
        }
        next = read.next_offset;
    }
    panic!("reading makes no progress at offset {next}");
}

/// Queries the time index, the transaction index, the producer state and the leader epochs.
fn look_up(log: &mut Log) {
    let (start, end) = (log.log_start_offset(), log.log_end_offset());
    for timestamp in [0, NOW.0 + 5, NOW.0 + 20, i64::MAX] {
        if let Ok(Some(found)) = log.offset_for_timestamp(timestamp, end) {
            assert!(found.timestamp >= timestamp && found.offset < end, "{found:?} for {timestamp}");
        }
    }
    drop(log.offset_of_max_timestamp());
    if let Ok(aborted) = log.aborted_transactions(start, end) {
        assert!(aborted.is_sorted_by_key(|aborted| aborted.first_offset));
    }
    if let Some(unstable) = log.first_unstable_offset(end) {
        assert!(unstable >= start, "first unstable offset {unstable}, log start offset {start}");
    }
    for epoch in 0..4 {
        let (_, offset) = log.end_offset_for_epoch(LeaderEpoch(epoch));
        assert!(offset <= end, "epoch {epoch} ends at {offset}, the log at {end}");
    }
}

/// Checks that a new batch is appended at the log end offset.
fn append(log: &mut Log) {
    let end = log.log_end_offset();
    let epoch = log.latest_epoch().unwrap_or(LeaderEpoch(0));
    if let Ok(appended) = log.append_as_leader(&batch(model::BatchBuilder::new(), 100), epoch, NOW) {
        assert_eq!(appended.base_offset, end);
        assert_eq!(log.log_end_offset(), Offset(end.0.saturating_add(2)));
    }
    log.check();
}
