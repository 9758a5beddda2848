//! Damaged and removed files.

use std::path::Path;

use storage::fs::Fs as _;

use super::*;
use crate::log_model::damage::files;
use crate::log_model::script::{Harm, Role, Stop};

/// Returns the step that harms the replica's first file whose name ends in `suffix`, after a stop that leaves all files.
fn damage(world: &World, role: Role, stop: Option<Stop>, suffix: &str, harm: Harm) -> Step {
    let all = files(&world.replica(role).fs, Path::new("/a"));
    let file = all.iter().position(|path| path.to_string_lossy().ends_with(suffix)).expect("such a file");
    Damage { role, stop, file, harm }
}

/// Harms each file in each way. The replica must then serve all that it had, by itself or with the other's help.
#[test]
fn no_damaged_file_makes_a_log_serve_anything_wrong() {
    let transactions = [write(0, true, 2), write(1, false, 0), End(0), write(1, false, 5), End(1), Settle];
    let history = [
        &transactions[..],
        &[DeleteRecords(60), Restart(Leader, Kill)],
        &transactions,
        &[Compaction(Follower), Maintain(Follower), write(3, true, 0), Settle],
    ]
    .concat();
    let flips = (0..6).map(|index| FlippedBit(101 + 331 * index));
    let harms: Vec<Harm> = flips.chain([Cut(128), Cut(0), Removed]).collect();
    for (policy, stop) in [Delete, Compact].into_iter().flat_map(|it| [(it, Clean), (it, PowerCut(0))]) {
        let intact = || {
            let mut world = World::new(Topic { policy, timestamps: Ordered, segment_bytes: 400 });
            world.run(&history);
            world
        };
        let disk = intact().node(Follower).replica.stop(stop);
        for (file, path) in files(&disk, Path::new("/a")).iter().enumerate() {
            for harm in harms.iter().copied() {
                println!("{policy:?}, {stop:?}: {harm:?} in {}", path.display());
                let mut world = intact();
                world.run(&[
                    Damage { role: Follower, stop: Some(stop), file, harm },
                    Scrub(Follower),
                    Repair,
                ]);
                // The first segment begins with deleted records, and after a power cut the journal has the last ones too.
                let name = path.to_string_lossy();
                let is_needed = (name.ends_with(".log") || name.ends_with(".txnindex"))
                    && !name.contains(&"0".repeat(20))
                    && stop == Clean;
                let is_replaced = world.node(Follower).harmed.is_none();
                assert!(
                    !is_needed || is_replaced || world.replica(Follower).log.dir().found_damage().count > 0
                );
                world.step(Settle);
            }
        }
    }
}

#[test]
fn a_tiered_log_that_loses_its_first_snapshot_does_not_serve_aborted_records() {
    for role in [Leader, Follower] {
        for (stop, afterwards) in
            [(Some(PowerCut(1)), Repair), (None, Restart(role, PowerCut(1))), (None, Move(role))]
        {
            let mut world = World::new(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 200 });
            world.run(&ABORT_AFTER_THE_BUCKET);
            world.step(damage(&world, role, stop, ".snapshot", SegmentIndexesRemoved));
            world.run(&[afterwards, Settle]);
            assert!(world.node(role).harmed.is_some(), "{role:?}, {afterwards:?}: its disk was replaced");
            assert!(
                files(&world.replica(role).fs, Path::new("/a"))
                    .iter()
                    .all(|it| it.extension().is_none_or(|it| it != "stray"))
            );
        }
    }
}

#[test]
fn transaction_indexes_that_are_lost_with_their_digest_expose_no_aborted_records() {
    for policy in [Delete, Compact, Tiered] {
        for stop in [Clean, Kill, PowerCut(1)] {
            let mut world = World::new(Topic { policy, timestamps: Ordered, segment_bytes: 200 });
            world.run(&ABORT_AFTER_THE_BUCKET);
            world.run(&[
                write(4, true, 2),
                write(4, true, 2),
                Settle,
                Maintain(Follower),
                Maintain(Follower),
            ]);
            world.step(damage(&world, Follower, Some(stop), ".txnindex", AbortsAndStateRemoved));
            world.run(&[Failover, Settle]);
        }
    }
}

#[test]
fn the_repair_of_an_empty_active_segment_keeps_its_file() {
    let steps = [write(3, true, 84), Failover, Settle, Misread(Follower, 0, 0), write(2, true, 141), Settle];
    let steps = [&steps[..], &[Restart(Follower, PowerCut(0))]].concat();
    run(Topic { policy: Delete, timestamps: Missing, segment_bytes: 1_000 }, &steps);
}

#[test]
fn a_repair_does_not_roll_a_log_that_the_checkpoints_do_not_know() {
    let steps = [write(0, false, 244), Fetch(1), Probe(Follower, 1), Misread(Follower, 15, 2)];
    run(Topic { policy: Delete, timestamps: Missing, segment_bytes: 1_000 }, &steps);
}

#[test]
fn a_first_segment_that_is_lost_before_the_checkpoints_count_it_is_damage() {
    for policy in [Delete, Compact, Tiered] {
        for (harm, is_flushed_first) in [(Removed, false), (SegmentRemoved, false), (Cut(0), true)] {
            let mut world = World::new(Topic { policy, timestamps: Missing, segment_bytes: 200 });
            world.run(&[write(3, false, 146), write(3, false, 177)]);
            world.run(&[Settle][..usize::from(is_flushed_first)]);
            world.run(&[write(1, true, 18), Flush(Leader), Fetch(100_000)]);
            world.step(damage(&world, Leader, Some(Kill), ".log", harm));
            world.step(Settle);
        }
    }
}

#[test]
fn a_tiered_log_does_not_take_a_lost_segment_for_an_uploaded_one() {
    let mut world = World::new(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 200 });
    world.run(&[write(4, true, 0), Settle, Maintain(Follower), write(4, true, 0), write(4, true, 0), Settle]);
    world.step(damage(&world, Follower, None, ".log", Removed));
    world.run(&[Restart(Follower, PowerCut(1)), Settle]);
}

/// Flips bits of the producer's id, epoch and sequence number, in a batch that recovery replays without verifying all of the log.
#[test]
fn a_damaged_header_does_not_change_the_state_of_its_producer() {
    for (byte, bit) in [(50, 0), (52, 4), (56, 1)] {
        let mut world = World::new(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 1_000 });
        world.run(&[
            write(3, true, 0),
            write(4, true, 0),
            Settle,
            Maintain(Leader),
            Maintain(Leader),
            Flush(Leader),
        ]);
        world.step(Maintain(Leader));
        world.step(damage(&world, Leader, Some(Kill), ".log", FlippedBit(8 * byte + bit)));
        world.run(&[Retry { producer: 3, back: 0 }, Settle, write(3, true, 0), write(3, true, 0), Settle]);
    }
}

/// The lost segment has offsets 3 to 6, of which 3 to 5 are committed. A log that ended at 3 would stay in the ISR without them.
#[test]
fn a_truncation_does_not_hide_the_loss_of_committed_records() {
    let mut world = World::new(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 200 });
    world.run(&[write(4, true, 2), Set(Payload(1)), write(4, true, 2), Settle, Set(Payload(0))]);
    world.run(&[write(4, true, 0), write(4, true, 2), write(4, true, 2), Flush(Leader)]);
    world.step(damage(&world, Leader, Some(Clean), "3.log", Removed));
    world.run(&[Failover, Probe(Follower, 1), Fetch(1)]);
    assert!(world.replica(Follower).lock().log_end_offset().0 >= world.committed);
    world.step(Settle);
}

#[test]
fn a_segment_that_is_lost_in_a_new_log_is_checkpointed_as_damage() {
    let steps = [write(2, false, 69), write(1, true, 128), Settle];
    for changes in 20..50 {
        let mut world = World::new(Topic { policy: Delete, timestamps: Missing, segment_bytes: 200 });
        world.run(&steps);
        world.step(damage(&world, Leader, None, ".log", SegmentRemoved));
        world.run(&[StopWithin(Leader, Kill, changes), Scrub(Leader), Settle]);
    }
}

#[test]
fn a_transaction_stays_open_if_the_segment_with_its_batch_is_lost() {
    let mut world = World::new(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 200 });
    world.run(&[write(4, true, 2), write(4, true, 2), write(0, true, 2), write(4, true, 2)]);
    world.run(&[write(4, true, 2), write(4, true, 2), write(4, true, 2), Settle, Maintain(Follower)]);
    world.replica(Follower).fs.remove_file(Path::new("/a/orders-0/00000000000000000018.snapshot")).unwrap();
    world.step(damage(&world, Follower, Some(Kill), "06.log", SegmentRemoved));
    world.step(Settle);
}

#[test]
fn a_log_that_recovery_has_synced_rolls_only_after_its_first_checkpoint() {
    run(
        Topic { policy: Compact, timestamps: Ordered, segment_bytes: 1000 },
        &[
            RefuseWithin(Leader, 7),
            write(0, false, 246),
            StopWithin(Leader, PowerCut(186), 3),
            write(4, false, 25),
            write(3, false, 25),
            BeginFlush(Leader),
            write(2, false, 187),
            Settle,
            write(3, false, 146),
            write(2, false, 158),
            write(2, false, 249),
            write(3, true, 115),
            write(3, false, 145),
            write(3, true, 33),
            Scrub(Leader),
            write(2, false, 229),
            End(2),
            write(2, false, 110),
            StopWithin(Leader, PowerCut(197), 3),
            write(3, false, 32),
            End(2),
            StopWithin(Leader, PowerCut(104), 1),
            Damage { role: Leader, stop: None, file: 898, harm: Cut(0) },
            Copy(Leader),
        ],
    );
}

#[test]
fn a_transaction_ends_when_the_lost_segment_with_its_marker_is_deleted() {
    let steps = [
        write(3, false, 126),
        write(1, false, 136),
        write(2, false, 48),
        Settle,
        write(1, false, 106),
        Fetch(100000),
        Restart(Leader, PowerCut(117)),
        Fetch(100000),
        Commit { alone: true },
        write(0, false, 229),
        write(3, true, 175),
        End(0),
        End(2),
        Fetch(100000),
        End(1),
        write(4, false, 134),
        Backup(Leader, VolumeSnapshot(211)),
        Fetch(300),
        UncleanElection,
        Commit { alone: true },
        DeleteRecords(221),
        Restore { has_leader: true },
        Fetch(100000),
        Fetch(100000),
    ];
    run(Topic { policy: Compact, timestamps: Ordered, segment_bytes: 400 }, &steps);
}

#[test]
fn a_damaged_base_offset_does_not_end_the_replay_of_producers() {
    let steps = [
        write(1, true, 251),
        Compaction(Follower),
        write(0, true, 251),
        write(3, false, 183),
        Restart(Follower, PowerCut(35)),
        Settle,
        End(1),
        Retention(Follower),
        Restart(Follower, Kill),
        Fetch(300),
        write(3, true, 169),
        Fetch(100000),
        Fetch(300),
        Restart(Follower, PowerCut(18)),
        Compaction(Follower),
        Damage { role: Follower, stop: Some(PowerCut(80)), file: 436, harm: FlippedBit(25) },
        Settle,
    ];
    run(Topic { policy: Delete, timestamps: Missing, segment_bytes: 400 }, &steps);
}
