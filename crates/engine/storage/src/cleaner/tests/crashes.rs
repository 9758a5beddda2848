//! Simulates a power loss or a process crash after every change to the disk.

use std::sync::Arc;

use model::{Compression, TransactionMarker};
use parking_lot::Mutex;

use super::world::{World, compacted};
use crate::cleaner::CleanerOptions;
use crate::log::LogConfig;
use crate::sim_fs::SimFs;

/// Writes repeated keys, tombstones, and both committed and aborted transactions.
fn write_some(world: &mut World, rounds: u32, salt: u32) {
    for round in 0..rounds {
        let key = |i: u32| ((round * 7 + i * 3 + salt) % 11) as u8;
        let value = |i: u32| (!(round + i + salt).is_multiple_of(5)).then_some(round * 10 + i);
        let records: Vec<_> = (0..4).map(|i| (key(i), value(i))).collect();
        match round % 5 {
            0 => drop(world.write(&records, Compression::Zstd)),
            1 => drop(world.write_idempotent(i64::from(round % 2), &records)),
            2 => {
                world.write_in_transaction(0, &records);
                world.write_in_transaction(1, &records);
                world.end_transaction(0, TransactionMarker::Abort);
                world.end_transaction(1, TransactionMarker::Commit);
            }
            _ => drop(world.write(&records, Compression::None)),
        }
    }
}

/// Returns the crash images of the disk after every change that `work` makes.
pub(super) fn images(fs: &SimFs, work: impl FnOnce()) -> Vec<SimFs> {
    let images = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&images);
    fs.observe(move |fs| {
        let mut images = seen.lock();
        let seed = images.len() as u64;
        images.push(fs.crash_of_process());
        for crash in 0..3 {
            images.push(fs.crash(seed * 3 + crash));
        }
    });
    work();
    fs.observe(|_| {});
    std::mem::take(&mut images.lock())
}

#[test]
fn crash_at_any_point_leaves_a_valid_log() {
    // Once with a map that holds all keys, and once with a tiny one.
    for (salt, dedupe_buffer_bytes) in [(0, 1 << 20), (1, 0)] {
        let options = CleanerOptions { dedupe_buffer_bytes, ..CleanerOptions::default() };
        let mut world = World::on(SimFs::new(), compacted(), options);
        write_some(&mut world, 60, salt);
        world.clean().unwrap();
        world.pass(2_000);
        write_some(&mut world, 60, salt + 1);
        world.check();
        let mut before = world.history.clone();
        before.note_failure(world.log.high_watermark());
        let fs = world.fs.clone();
        let mut after = None;
        let images = images(&fs, || {
            world.clean().unwrap();
            after = Some(world.history.clone());
        });
        assert!(images.len() > 100);
        let producers = |world: &World| {
            let mut known = world.log.lock().unwrap().producers();
            known.sort_by_key(|entry| entry.producer_id);
            known.into_iter().map(|entry| (entry.producer_id, entry.last_sequence())).collect::<Vec<_>>()
        };
        let known = producers(&world);
        for (index, image) in images.into_iter().enumerate() {
            // The history from before the run is the weaker check: it allows more records to remain.
            world.history = before.clone();
            world.restart_from(image);
            world.check();
            assert_eq!(producers(&world), known, "image {index}");
            assert_eq!(world.log.dir().found_damage().count, 0, "image {index}");
            let names = world.names();
            let is_left = |name: &&String| name.ends_with(".cleaned") || name.ends_with(".swap");
            assert!(!names.iter().any(|name| is_left(&name)), "image {index}: {names:?}");
            // Compact again, to completion.
            world.history = after.clone().unwrap();
            while world.clean().is_some() {}
            world.check();
        }
    }
}

/// Compaction gaps do not count as corruption, even if the topic is no longer compacted.
#[test]
fn compacted_log_survives_power_loss_after_a_policy_change() {
    for seed in 0..20 {
        let mut world = World::new(compacted());
        write_some(&mut world, 60, 1);
        world.clean().unwrap();
        world.config.cleanup_policy = LogConfig::default().cleanup_policy;
        let end = world.log.lock().unwrap().log_end_offset();
        world.restart_from(world.fs.crash(seed));
        assert_eq!(world.log.lock().unwrap().log_end_offset(), end, "seed {seed}");
        world.check();
    }
}

/// Records lost in a power failure must not look like a compaction gap: a replica would never fetch them
/// again.
#[test]
fn a_power_cut_leaves_no_hole_in_a_compacted_log() {
    let mut cut_short = 0;
    for seed in 0..60 {
        let mut world = World::new(compacted());
        write_some(&mut world, 20, 1);
        world.flushes = false;
        write_some(&mut world, 60, 2);
        let end = world.log.lock().unwrap().log_end_offset();
        world.restart_from(world.fs.crash(seed));
        cut_short += i32::from(world.log.lock().unwrap().log_end_offset() < end);
        world.check();
    }
    assert!(cut_short > 10, "{cut_short} power cuts took something");
}
