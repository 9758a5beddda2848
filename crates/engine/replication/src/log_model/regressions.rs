//! Scripts that the model has found, shrunk.

mod crashes;
mod damage;

use super::run;
use super::script::BackupKind::*;
use super::script::Harm::*;
use super::script::Policy::*;
use super::script::Role::*;
use super::script::Setting::*;
use super::script::Step::{self, *};
use super::script::Stop::*;
use super::script::Timestamps::*;
use super::script::{DAY_MS, Topic};
use super::world::World;

fn write(producer: i64, commits: bool, dice: u8) -> Step {
    Write { producer, commits, dice }
}

#[test]
fn a_follower_waits_for_the_marker_of_a_transaction_in_remote_storage() {
    let steps = [
        write(1, false, 104),
        write(1, false, 117),
        write(2, false, 250),
        End(1),
        write(3, false, 204),
        End(2),
        Commit { alone: true },
        Fetch(100_000),
        Upload,
        Fetch(1),
        Retention(Follower),
    ];
    run(Topic { policy: Tiered, timestamps: Missing, segment_bytes: 400 }, &steps);
}

#[test]
fn the_minimum_lag_protects_records_without_timestamps() {
    let steps = [
        write(4, true, 96),
        write(4, true, 161),
        write(0, true, 51),
        Commit { alone: true },
        Set(MinLagMs(3_600_000)),
        Compaction(Leader),
    ];
    run(Topic { policy: CompactAndDelete, timestamps: Missing, segment_bytes: 200 }, &steps);
}

#[test]
fn a_truncation_that_fails_halfway_is_not_read() {
    let steps = [
        write(1, false, 55),
        End(1),
        write(4, false, 239),
        write(2, true, 225),
        Restart(Leader, Clean),
        End(2),
        write(2, false, 75),
        write(4, true, 89),
        write(1, true, 209),
        write(2, true, 77),
        write(0, true, 121),
        write(0, false, 189),
        Settle,
        End(1),
        write(1, false, 99),
        FailWithin(Leader, 0),
        Failover,
        Fetch(100_000),
    ];
    run(Topic { policy: Delete, timestamps: Missing, segment_bytes: 400 }, &steps);
}

/// The power cut brings back the original of the first move, whose name once marked the third move as complete.
#[test]
fn a_power_cut_does_not_replace_a_log_by_a_partial_copy() {
    let steps = [
        write(2, false, 144),
        write(3, true, 100),
        End(2),
        write(1, false, 73),
        write(0, true, 154),
        Settle,
        Move(Leader),
        Move(Leader),
        End(1),
        Failover,
        Maintain(Follower),
        Copy(Follower),
        Restart(Follower, PowerCut(116)),
    ];
    run(Topic { policy: CompactAndDelete, timestamps: Ordered, segment_bytes: 400 }, &steps);
}

/// The transaction is open where the follower starts, so only the snapshot from the bucket lets it index the abort.
#[test]
fn a_follower_that_starts_after_the_bucket_on_a_full_disk_knows_the_open_transactions() {
    for writes in 0..8 {
        let before = [
            write(0, false, 2),
            write(4, true, 2),
            write(4, true, 2),
            End(0),
            Commit { alone: true },
            Upload,
            Retention(Leader),
        ];
        let after = [
            Fetch(1),
            Maintain(Follower),
            Flush(Follower),
            Maintain(Follower),
            Restart(Follower, Kill),
            Settle,
        ];
        let steps = [&before[..], &[FailWithin(Follower, writes)], &after].concat();
        run(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 200 }, &steps);
    }
}

#[test]
fn a_roll_that_fails_leaves_no_segment_behind() {
    let steps = [
        write(4, false, 222),
        Fetch(300),
        write(0, true, 95),
        write(4, true, 215),
        write(4, true, 136),
        Upload,
        Restart(Leader, PowerCut(128)),
        Maintain(Follower),
        Fetch(1),
        Fetch(1),
        FailWithin(Follower, 1),
        Fetch(1),
        End(0),
        Commit { alone: true },
        Upload,
        Retention(Leader),
        Fetch(100_000),
        Restart(Follower, Clean),
    ];
    run(Topic { policy: Tiered, timestamps: Unordered, segment_bytes: 200 }, &steps);
}

/// The large batch needs a roll, which fails. The small ones still fit into the old segment.
#[test]
fn records_after_a_failed_roll_survive_a_restart() {
    for (writes, stop) in (0..4).flat_map(|writes| [(writes, Clean), (writes, Kill)]) {
        let steps = [
            write(4, true, 2),
            write(4, true, 0),
            Settle,
            FailWithin(Leader, writes),
            write(4, true, 2),
            write(4, true, 3),
            Settle,
            Restart(Leader, stop),
        ];
        run(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 250 }, &steps);
    }
}

/// The snapshot at the log's start has a transaction open, whose records are deleted and whose marker compaction has removed.
#[test]
fn a_restored_log_does_not_wait_for_a_marker_that_was_compacted() {
    let fill = [write(4, true, 2), write(4, true, 2), write(4, true, 2), Settle];
    let compact = [Pass(2 * DAY_MS), ExpireProducers(Follower), Compaction(Follower)];
    let delete = [
        write(0, true, 2),
        write(4, true, 2),
        write(4, true, 2),
        Settle,
        DeleteRecords(255),
        Settle,
        Maintain(Follower),
    ];
    let steps = [
        &delete[..],
        &[End(0)],
        &fill,
        &compact,
        &fill,
        &compact,
        &fill,
        &compact,
        &[Backup(Follower, Atomic), Restore { has_leader: true }, Settle],
    ]
    .concat();
    run(Topic { policy: Compact, timestamps: Ordered, segment_bytes: 200 }, &steps);
}

#[test]
fn a_follower_that_stops_while_it_starts_after_the_bucket_knows_the_open_transactions() {
    for (changes, stop) in (0..24).flat_map(|changes| [(changes, Kill), (changes, PowerCut(7))]) {
        let before = [
            write(1, false, 122),
            write(4, false, 47),
            End(1),
            Backup(Follower, Atomic),
            Settle,
            Upload,
            Retention(Leader),
        ];
        let steps =
            [&before[..], &[Restore { has_leader: true }, StopWithin(Follower, stop, changes), Settle]]
                .concat();
        run(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 200 }, &steps);
    }
}

/// The marker at 7 is in the active segment, and the transaction's batch at 0 is only in the bucket.
const ABORT_AFTER_THE_BUCKET: [Step; 10] = [
    Write { producer: 0, commits: false, dice: 2 },
    Write { producer: 4, commits: true, dice: 2 },
    Write { producer: 4, commits: true, dice: 0 },
    End(0),
    Settle,
    Upload,
    Retention(Leader),
    Retention(Follower),
    Maintain(Leader),
    Maintain(Follower),
];

#[test]
fn a_move_of_an_empty_tiered_log_keeps_its_beginning() {
    let follower_begins = [&ABORT_AFTER_THE_BUCKET[..], &[Reassign, Fetch(1), Fetch(1)]].concat();
    let steps = [&follower_begins[..], &[Probe(Follower, 1), Move(Follower), Settle]].concat();
    run(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 200 }, &steps);
}

#[test]
fn a_resumed_move_syncs_its_topic_id() {
    for changes in 0..16 {
        let interrupted = [write(3, true, 52), Settle, StopWithin(Leader, Kill, changes), Copy(Leader)];
        let steps = [&interrupted[..], &[Move(Leader), DeleteAndUndelete(Leader, Some(Clean))]].concat();
        run(Topic { policy: Delete, timestamps: Missing, segment_bytes: 200 }, &steps);
    }
}

#[test]
fn a_segment_that_recovery_has_removed_does_not_return_behind_new_batches() {
    let steps = [
        write(3, true, 75),
        Settle,
        write(0, false, 86),
        StopWithin(Leader, Kill, 2),
        write(2, false, 71),
        write(4, true, 28),
        Misread(Leader, 91, 1),
        End(0),
        write(4, false, 107),
        write(4, true, 0),
        write(0, true, 232),
    ];
    for seed in 0..100 {
        let cuts =
            [Restart(Leader, PowerCut(seed)), write(1, true, 69), Probe(Leader, 1), write(1, true, 217)];
        run(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 200 }, &[&steps[..], &cuts].concat());
    }
}

#[test]
fn an_interrupted_swap_survives_the_next_rewrite() {
    let before = [
        write(0, false, 115),
        write(3, false, 55),
        write(0, true, 218),
        write(4, true, 89),
        Compaction(Leader),
        End(0),
        Settle,
    ];
    for changes in 40..80 {
        let after = [Compaction(Leader), Maintain(Leader), Probe(Leader, 1), Misread(Leader, 22, 1)];
        let steps = [&before[..], &[StopWithin(Leader, Kill, changes)], &after].concat();
        run(Topic { policy: CompactAndDelete, timestamps: Ordered, segment_bytes: 400 }, &steps);
    }
}

/// The producers have expired, so nothing in the last snapshot tells that the log has transactions.
#[test]
fn a_kill_during_a_truncation_forgets_no_abort() {
    let before = [
        write(2, false, 148),
        Settle,
        End(2),
        write(4, true, 2),
        write(4, true, 2),
        Pass(8 * DAY_MS),
        Failover,
    ];
    for changes in 0..40 {
        let steps = [&before[..], &[StopWithin(Follower, Kill, changes), Fetch(1)]].concat();
        run(Topic { policy: Tiered, timestamps: Missing, segment_bytes: 200 }, &steps);
    }
}

#[test]
fn a_tiered_segment_does_not_return_without_its_transaction_index() {
    for count in 1..12 {
        let aborted = [write(2, false, 9), End(2), write(4, true, 2), write(4, true, 2), Settle, Upload];
        let steps = [
            &aborted[..],
            &[Maintain(Follower), Probe(Follower, count), Retention(Follower), Maintain(Follower)],
        ]
        .concat();
        run(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 200 }, &steps);
    }
}

#[test]
fn a_swap_that_fails_halfway_is_not_followed_by_another() {
    for changes in 30..80 {
        let steps = [
            write(4, false, 39),
            write(4, true, 244),
            write(0, true, 234),
            Settle,
            RefuseWithin(Leader, changes),
            Compaction(Leader),
            Compaction(Leader),
        ];
        run(Topic { policy: Compact, timestamps: Missing, segment_bytes: 200 }, &steps);
    }
}

/// The first move fails after it has created its directory, which then lies beside the log.
#[test]
fn a_leftover_future_log_does_not_take_the_checkpoints_of_its_log() {
    let steps = [
        write(0, false, 134),
        Settle,
        RefuseWithin(Leader, 1),
        Move(Leader),
        Move(Leader),
        DeleteRecords(197),
        Restart(Leader, Kill),
    ];
    run(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 1_000 }, &steps);
}

/// The second power cut brings back the indexes of the deleted segment, but not its renamed `.log` file.
#[test]
fn the_indexes_of_a_deleted_tiered_segment_do_not_become_an_empty_segment() {
    let steps = [
        Restart(Follower, PowerCut(0)),
        Failover,
        write(0, false, 117),
        write(1, true, 205),
        write(1, true, 117),
        write(0, false, 133),
        write(4, true, 182),
        End(0),
        End(1),
        Settle,
        Misread(Leader, 69, 2),
        Failover,
        Upload,
        StopWithin(Follower, PowerCut(8), 13),
        Retention(Follower),
        Restart(Follower, PowerCut(242)),
    ];
    run(Topic { policy: Tiered, timestamps: Missing, segment_bytes: 400 }, &steps);
}

/// The removed segment has the markers of two aborted transactions, whose records are in the bucket.
#[test]
fn the_repair_of_a_first_local_segment_does_not_forget_aborts_that_began_in_remote_storage() {
    let steps = [
        write(0, false, 248),
        write(2, true, 11),
        write(1, false, 88),
        End(2),
        Upload,
        Pass(DAY_MS + 1),
        End(0),
        End(1),
        ExpireProducers(Leader),
        write(2, true, 104),
        write(2, false, 211),
        Settle,
        Upload,
        End(2),
        Retention(Leader),
        Upload,
        Damage { role: Leader, stop: None, file: 106, harm: SegmentRemoved },
        Compaction(Leader),
        Settle,
    ];
    run(Topic { policy: Tiered, timestamps: Missing, segment_bytes: 400 }, &steps);
}

#[test]
fn a_failed_sync_does_not_block_a_repair_for_good() {
    for changes in 20..35 {
        let steps = [
            write(4, true, 153),
            Fetch(100_000),
            Backup(Follower, Interrupted),
            write(1, true, 104),
            write(1, true, 54),
            write(2, true, 182),
            write(1, true, 47),
            Settle,
            Restore { has_leader: false },
            RefuseWithin(Follower, changes),
            Settle,
        ];
        run(Topic { policy: Delete, timestamps: Unordered, segment_bytes: 400 }, &steps);
    }
}

#[test]
fn a_lookup_corrects_a_time_index_off_the_serving_thread() {
    let steps = [
        Scrub(Leader),
        write(0, true, 202),
        write(4, true, 254),
        Pass(360_000),
        write(2, true, 18),
        End(2),
        write(4, false, 137),
        Damage { role: Leader, stop: Some(Clean), file: 509, harm: FlippedBit(55_687) },
        Upload,
        Misread(Leader, 206, 1),
        write(4, true, 214),
    ];
    run(Topic { policy: Tiered, timestamps: Unordered, segment_bytes: 400 }, &steps);
}

#[test]
fn a_failed_sync_does_not_stall_a_follower_for_good() {
    let steps = [
        write(4, true, 175),
        Fetch(100_000),
        write(0, false, 17),
        write(0, true, 41),
        write(0, false, 120),
        End(0),
        Commit { alone: true },
        SetDuringCompaction(Leader, SegmentMs(7 * DAY_MS), 2),
        Fetch(1),
        Move(Follower),
        RefuseWithin(Follower, 3),
        Settle,
    ];
    run(Topic { policy: Compact, timestamps: Missing, segment_bytes: 200 }, &steps);
}

#[test]
fn a_kill_keeps_the_aborts_of_a_log_that_starts_after_its_recovery_point() {
    for share in (40..200).step_by(20) {
        let mut steps = vec![write(0, false, 17)];
        steps.extend([write(4, true, 175); 4]);
        steps.push(End(0));
        steps.extend([write(4, true, 175); 4]);
        steps.extend([Flush(Leader), Commit { alone: true }, DeleteRecords(share)]);
        steps.push(Restart(Leader, Kill));
        let mut world = World::new(Topic { policy: Tiered, timestamps: Ordered, segment_bytes: 400 });
        world.run(&steps);
        assert_eq!(world.replica(Leader).log.dir().found_damage().latest, "");
    }
}

#[test]
fn a_repair_does_not_bring_an_overwritten_value_back_into_the_compacted_part() {
    let steps = [
        write(0, false, 26),
        write(3, false, 31),
        write(4, false, 113),
        write(4, true, 99),
        write(2, true, 175),
        End(2),
        Settle,
        DeleteRecords(182),
        write(3, true, 37),
        Reassign,
        Settle,
        Scrub(Follower),
        Compaction(Follower),
        Compaction(Follower),
        Pass(8 * DAY_MS),
        write(0, true, 1),
        Settle,
        Damage { role: Follower, stop: Some(Clean), file: 125, harm: FlippedBit(13058) },
        Settle,
        Compaction(Follower),
    ];
    run(Topic { policy: Compact, timestamps: Ordered, segment_bytes: 200 }, &steps);
}

#[test]
fn a_transaction_in_an_emptied_segment_is_not_taken_for_a_compacted_one() {
    let steps = [
        write(1, false, 36),
        Settle,
        write(0, true, 224),
        DeleteRecords(255),
        Copy(Leader),
        UncleanElection,
        write(0, false, 171),
        write(1, true, 165),
        Settle,
        Move(Follower),
        Maintain(Follower),
        Failover,
        End(1),
        write(3, false, 74),
        Settle,
        write(3, false, 209),
        Restart(Leader, PowerCut(215)),
        write(3, true, 198),
        Flush(Leader),
        write(3, true, 228),
        End(0),
        write(1, true, 3),
        Damage { role: Leader, stop: Some(PowerCut(219)), file: 175, harm: Cut(0) },
        End(0),
        Settle,
    ];
    run(Topic { policy: Compact, timestamps: Missing, segment_bytes: 200 }, &steps);
}

#[test]
fn a_segment_whose_deletion_fails_halfway_does_not_block_a_truncation() {
    let steps = [
        write(2, false, 199),
        Pass(8 * DAY_MS),
        write(2, false, 135),
        Pass(8 * DAY_MS),
        Settle,
        End(2),
        RefuseWithin(Leader, 35),
        Retention(Leader),
        Failover,
        Settle,
    ];
    run(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 1000 }, &steps);
}

#[test]
fn a_producer_that_has_written_since_the_snapshot_can_retry_a_batch_before_it() {
    let steps = [
        write(3, false, 29),
        write(3, false, 23),
        Settle,
        write(3, false, 47),
        Set(SegmentBytes(200)),
        Reassign,
        Settle,
        write(3, true, 206),
        DeleteAndUndelete(Follower, None),
        write(3, false, 106),
        Settle,
        Failover,
        Retry { producer: 3, back: 4 },
    ];
    run(Topic { policy: CompactAndDelete, timestamps: Missing, segment_bytes: 400 }, &steps);
}

#[test]
fn a_replica_that_has_copied_old_batches_knows_them_after_a_restart() {
    let steps = [
        write(0, false, 27),
        write(0, false, 236),
        Commit { alone: true },
        Settle,
        UncleanElection,
        Restart(Leader, Clean),
        Retry { producer: 0, back: 1 },
    ];
    run(Topic { policy: Delete, timestamps: Missing, segment_bytes: 200 }, &steps);
}

#[test]
fn a_follower_that_was_killed_while_it_started_after_the_remote_segments_keeps_its_next_records() {
    for changes in 20..30 {
        let steps = [
            write(3, true, 218),
            Set(SegmentBytes(200)),
            write(4, false, 102),
            write(1, true, 229),
            Commit { alone: true },
            Upload,
            Retention(Leader),
            Compaction(Follower),
            StopWithin(Follower, Kill, changes),
            Settle,
            Restart(Follower, PowerCut(16)),
        ];
        run(Topic { policy: Tiered, timestamps: Unordered, segment_bytes: 400 }, &steps);
    }
}

#[test]
fn a_moved_log_keeps_the_epochs_of_a_segment_that_its_original_has_lost() {
    let steps = [
        write(0, true, 250),
        Misread(Leader, 125, 2),
        Compaction(Leader),
        Copy(Leader),
        write(1, false, 157),
        Damage { role: Leader, stop: Some(Kill), file: 648, harm: SegmentRemoved },
        Move(Leader),
    ];
    run(Topic { policy: Delete, timestamps: Ordered, segment_bytes: 1000 }, &steps);
}
