//! Flipped bits in base offsets, which no batch checksum covers.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use model::{Compression, Offset};

use super::world::{World, compacted};
use crate::error::StorageError;
use crate::fs::{Fs, Open};
use crate::scrub::{Copies, Scrubber, check_read, repair};

const SEGMENT: &str = "/data/orders-0/00000000000000000000.log";
const GAP_INDEX: &str = "/data/orders-0/00000000000000000000.gapindex";
const END: Offset = Offset(i64::MAX);

/// Returns a log whose records 0, 5, 6 and 15 are the newest of their keys. Each has its own batch and timestamp.
fn dirty_log() -> World {
    let mut world = World::new(compacted());
    for offset in 0..16 {
        let key = if [0, 5, 6].contains(&offset) { offset } else { 1 };
        world.write(&[(key, Some(offset.into()))], Compression::None);
        world.pass(1);
    }
    world.roll();
    world
}

fn compacted_log() -> World {
    let mut world = dirty_log();
    world.clean().unwrap();
    world
}

/// Changes the base offset of a batch in the first segment.
fn move_batch(world: &World, from: u8, to: u8) {
    let read = world.log.lock().unwrap().read(Offset(from.into()), END, 1, true).unwrap();
    let position = read.extent.unwrap().positions.start as usize;
    world.fs.flip_bits(Path::new(SEGMENT), position + 7, from ^ to).unwrap();
}

/// Returns the batch that a consumer at `offset` receives.
fn read(world: &World, offset: i64) -> Result<Bytes, StorageError> {
    let read = world.log.lock().unwrap().read(Offset(offset), END, 1, true)?;
    let (slice, mut bytes) = (read.slice.unwrap(), Vec::new());
    check_read(&world.log, &slice, &read.extent.unwrap())?;
    slice.read_to(&mut bytes).unwrap();
    Ok(bytes.into())
}

fn scrub(world: &World) -> Vec<(i64, i64)> {
    let scrubber = Scrubber::load(Arc::clone(&world.manager), Arc::clone(world.log.dir()));
    let known = (world.log.topic_id(), world.config.clone());
    scrubber.run_pass(&*world.pace);
    scrubber.examine_suspects(&|_: &_| Some(known.clone()), &*world.pace);
    world.log.lock().unwrap().damage().iter().map(|it| (it.from.0, it.to.0)).collect()
}

#[test]
fn a_batch_that_moves_within_a_gap_is_never_served_or_skipped_and_is_repaired() {
    let intact = compacted_log();
    let moves = [(0, 2, (0, 5)), (5, 1, (1, 6)), (5, 4, (1, 6)), (6, 7, (6, 15)), (6, 14, (6, 15))];
    for (from, to, damaged) in moves {
        let mut world = compacted_log();
        world.restart_from(world.fs.only_synced());
        move_batch(&world, from, to);
        for offset in 0..16 {
            let [found, expected] = [&world, &intact].map(|it| read(it, offset).ok());
            assert!(found.is_none() || found == expected, "{from} to {to}, read at {offset}");
            let [found, expected] = [&world, &intact]
                .map(|it| it.log.lock().unwrap().offset_for_timestamp(10_000 + offset, END).ok());
            assert!(found.is_none() || found == expected, "{from} to {to}, lookup of {offset}");
        }
        assert_eq!(scrub(&world), [damaged]);
        let copies = || Box::new(|offset: Offset| read(&intact, offset.0).ok()) as Copies<'_>;
        repair(&world.log, Offset(0), &mut |_| Ok(Some(copies())), &*world.pace).unwrap();
        assert_eq!((scrub(&world), world.all()), (vec![], intact.all()));
    }
}

#[test]
fn compaction_does_not_make_a_wrong_offset_legitimate() {
    for (mut world, from, to) in [(dirty_log(), 15, 7), (dirty_log(), 6, 14), (compacted_log(), 6, 14)] {
        move_batch(&world, from, to);
        world.roll();
        assert!(world.clean().is_none(), "{from} to {to}");
        assert_eq!(scrub(&world).len(), 1);
    }
}

#[test]
fn a_damaged_gap_index_hides_no_records() {
    let (world, path) = (compacted_log(), Path::new(GAP_INDEX));
    let read_all = || (0..16).map(|offset| read(&world, offset).unwrap()).collect::<Vec<_>>();
    let intact = read_all();
    for at in 0..world.fs.file_len(path).unwrap() as usize {
        world.fs.flip_bits(path, at, 4).unwrap();
        assert_eq!((scrub(&world), &read_all()), (vec![], &intact), "byte {at}");
        world.fs.flip_bits(path, at, 4).unwrap();
    }
    world.fs.open(path, Open::Write).unwrap().set_len(17).unwrap();
    assert_eq!((scrub(&world), read_all()), (vec![], intact));
}

/// All batches are equal, so the segments differ only in their offsets.
#[test]
fn the_gap_indexes_that_an_earlier_release_leaves_behind_are_ignored() {
    let (mut world, path) = (World::new(compacted()), Path::new(GAP_INDEX));
    world.write(&[(255, Some(0)); 40], Compression::None);
    world.roll();
    world.clean().unwrap();
    let mut outdated = vec![0; world.fs.file_len(path).unwrap() as usize];
    world.fs.open(path, Open::Read).unwrap().read_at(&mut outdated, 0).unwrap();
    let before = read(&world, 0).unwrap();
    world.roll();
    // Lets compaction merge both segments.
    world.config.segment_bytes *= 2;
    world.restart_from(world.fs.only_synced());
    world.clean().unwrap();
    let after = read(&world, 0).unwrap();
    assert!(before != after && before[8..] == after[8..]);

    let orphan = path.with_file_name("00000000000000000007.gapindex");
    for (path, how) in [(path, Open::Write), (&orphan, Open::CreateNew)] {
        world.fs.open(path, how).unwrap().write_at(&[IoSlice::new(&outdated)], 0).unwrap();
    }
    world.fs.sync_all();
    world.restart_from(world.fs.only_synced());
    assert_eq!((scrub(&world), read(&world, 0).unwrap()), (vec![], after));
    assert!(!world.fs.exists(&orphan));
}
