//! Changes of a log whose newest records are durable only in the flush journal, with a crash after every disk change.

use std::path::Path;

use model::{BatchBuilder, LeaderEpoch, Millis, Offset};
use storage::fs::Fs as _;
use storage::log_manager::Redundancy;

use super::*;
use crate::log_model::replica::Replica;
use crate::log_model::watch::image;
use crate::log_model::world::Promise;

const PLAIN: Topic = Topic { policy: Delete, timestamps: Ordered, segment_bytes: 100_000 };
/// A batch of three records.
const WRITE: Step = Write { producer: 4, commits: true, dice: 2 };

/// Returns replicas whose own files have offsets 0 to 2, while 3 to 14 are durable only in the journal.
fn journaled() -> World {
    let mut world = World::new(PLAIN);
    world.run(&[WRITE, Settle, WRITE, WRITE, Settle, WRITE, WRITE, Settle]);
    assert_eq!(world.replica(Follower).lock().recovery_point(), Offset(3));
    world
}

fn survives(steps: &[Step]) {
    // The number of steps also varies the crash images.
    for count in 1_000..1_004 {
        let mut world = journaled();
        world.run(&[Probe(Leader, count), Probe(Follower, count)]);
        world.run(steps);
        world.run(&[Settle, WRITE, Settle, Restart(Leader, PowerCut(count as u8)), Restart(Follower, Kill)]);
    }
}

#[test]
fn log_start_inside_a_journaled_batch() {
    survives(&[DeleteRecords(125), Maintain(Leader), Restart(Leader, PowerCut(1))]);
}

#[test]
fn restart_after_the_end_of_an_empty_log() {
    let emptied = [DeleteRecords(255), Settle, Maintain(Follower)];
    survives(&[&emptied[..], &[WRITE, Commit { alone: true }, DeleteRecords(255), WRITE]].concat());
}

#[test]
fn restart_inside_the_first_batch() {
    survives(&[Maintain(Follower), WRITE, WRITE, Commit { alone: true }, DeleteRecords(231)]);
}

#[test]
fn truncation_below_the_checkpointed_log_start() {
    // The log starts at 16, within the first batch that it loses, or at 19.
    for share in [195, 231] {
        survives(&[
            WRITE,
            WRITE,
            Commit { alone: true },
            DeleteRecords(share),
            Maintain(Leader),
            UncleanElection,
        ]);
    }
}

/// Each replica leads in turn and writes alone. The first is elected again, so its older batches replace the other's.
#[test]
fn journaled_records_replaced_by_those_of_an_older_epoch() {
    let alone = [WRITE, Flush(Leader), WRITE, Flush(Leader), Failover];
    survives(&alone.repeat(2));
    survives(&[&alone[2..], &alone].concat());
}

/// The first truncated batch is fetched again, so the other one continues the log, and only the later tail rules it out.
#[test]
fn journaled_records_replaced_by_later_journaled_ones() {
    let mut world = journaled();
    world.run(&[WRITE, Flush(Leader), Fetch(1), Flush(Follower), WRITE, Flush(Leader), Failover]);
    world.node(Follower).divergence.iter_mut().for_each(|it| it.at = 15);
    world.run(&[Probe(Follower, 1_000), Settle, WRITE, Settle, WRITE, Settle]);
}

#[test]
fn truncated_batches_do_not_return_behind_new_ones() {
    survives(&[Set(Payload(200)), WRITE, WRITE, WRITE, Restart(Leader, Clean), Failover, WRITE]);
}

/// A leader forgets the epochs of deleted records, so a follower can keep deleted batches that the leader never had.
#[test]
fn older_epoch_after_deleted_records() {
    let mut world = journaled();
    let now = Millis(world.now);
    let config = world.config.clone();
    let replica = &mut world.node(Follower).replica;
    let append = |replica: &mut Replica, offset: i64, epoch: i32| {
        let mut batch =
            BatchBuilder::new().with_base_offset(Offset(offset)).with_leader_epoch(LeaderEpoch(epoch));
        batch.push(now.0, None, Some(b"value"), &[]);
        replica.lock().append_as_follower(batch.build(), now).unwrap();
        replica.flush();
    };
    (15..17).for_each(|offset| append(replica, offset, 5));
    replica.lock().delete_records_before(Offset(16)).unwrap();
    replica.log.truncate_to(Offset(16)).unwrap();
    for offset in 16..18 {
        append(replica, offset, 3);
        let promise = Promise { redundancy: Redundancy::InSync, end: offset + 1, ..Promise::NONE };
        for stop in (0..20).map(PowerCut).chain([Kill]) {
            Replica::start(image(&replica.fs, stop, 0), 1, promise, &config, &Default::default(), now)
                .unwrap()
                .check_promise(promise);
        }
    }
}

#[test]
fn records_whose_deletion_was_not_checkpointed_return_with_their_epochs() {
    let mut world = journaled();
    world.run(&[Restart(Leader, Kill), WRITE, Settle, Maintain(Follower), DeleteRecords(240), Fetch(1)]);
    world.step(Restart(Follower, Kill));
    let log = world.replica(Follower).lock();
    assert_eq!(log.log_start_offset(), Offset(0));
    assert_eq!(log.end_offset_for_epoch(LeaderEpoch(0)), (LeaderEpoch(0), Offset(15)));
}

#[test]
fn undelete_leaves_no_cleaner_offset_that_a_truncation_would_miss() {
    let mut world = World::new(Topic { policy: Compact, segment_bytes: 200, ..PLAIN });
    world.run(&[WRITE, Settle].repeat(8));
    world.step(Compaction(Leader));
    assert!(world.replica(Leader).clean_below() > 0);
    world.run(&[DeleteAndUndelete(Leader, None), Restart(Leader, PowerCut(0))]);
    assert_eq!(world.replica(Leader).clean_below(), 0);
}

/// Without its topic ID, a deleted log cannot be found again.
#[test]
fn topic_id_of_a_log_that_was_interrupted_before_its_first_flush() {
    for seed in 0..8 {
        let undelete = |role| DeleteAndUndelete(role, Some(PowerCut(seed)));
        for stop in [Kill, PowerCut(seed + 8)] {
            run(PLAIN, &[WRITE, Restart(Leader, stop), WRITE, Settle, undelete(Leader)]);
        }
        let restart = [WRITE, Fetch(1), WRITE, Commit { alone: true }, DeleteRecords(255), WRITE, Settle];
        run(PLAIN, &[&restart[..], &[undelete(Follower)]].concat());
    }
}

#[test]
fn undelete_after_a_power_cut() {
    for stop in [None, Some(PowerCut(0)), Some(PowerCut(1))] {
        survives(&[DeleteRecords(75), DeleteAndUndelete(Leader, stop)]);
    }
}

#[test]
fn restart_after_remote_storage_keeps_the_epochs_of_the_remote_records() {
    for seed in 0..20 {
        let mut world = World::new(Topic { policy: Tiered, segment_bytes: 200, ..PLAIN });
        world.run(&ABORT_AFTER_THE_BUCKET);
        world.run(&[Reassign, Fetch(1), Fetch(1), Restart(Follower, PowerCut(seed))]);
        assert_eq!(world.replica(Follower).lock().epoch_for_offset(Offset(1)), Some(LeaderEpoch(0)));
    }
}

#[test]
fn in_sync_replica_that_lost_journaled_records_stays_offline() {
    let mut world = World::new(PLAIN);
    world.run(&[WRITE, Settle].repeat(4));
    world.run(&[WRITE, Flush(Leader), Fetch(1)]);
    // This frame begins the journal's second file. A further round would sync the log's own.
    let log = &world.replica(Follower).log;
    log.request_flush();
    let mut round = log.dir().flusher().begin_round().unwrap();
    round.sync();
    round.end();
    world.run(&[Commit { alone: false }, Fetch(1), Maintain(Follower)]);
    let promise = world.promise(Follower);
    let mut refused = 0;
    for seed in 0..20 {
        let image = image(&world.replica(Follower).fs, PowerCut(seed), 0);
        let start = |promise| {
            Replica::start(
                image.crash_of_process(),
                1,
                promise,
                &world.config,
                &world.bucket,
                Millis(world.now),
            )
        };
        // Before format 5 there was no receipt. With one, a missing journal would mark the whole directory as restored.
        let remove = |number: u8| {
            for suffix in ["", ".receipt"] {
                image.remove_file(Path::new(&format!("/a/.flush-journal.{number}{suffix}"))).unwrap();
            }
        };
        remove(0);
        assert!(start(promise).unwrap().is_restored, "the other file's frames name the lost ones");
        remove(1);
        match start(promise) {
            Ok(replica) => assert_eq!(replica.lock().log_end_offset(), Offset(15)),
            Err(_) => refused += 1,
        }
        start(Promise::NONE).unwrap();
    }
    assert!(refused > 0);
}

#[test]
fn retention_rolls_a_new_log_only_after_its_first_checkpoint() {
    run(
        Topic { policy: Compact, timestamps: Ordered, segment_bytes: 200 },
        &[
            write(1, true, 110),
            Settle,
            write(0, false, 155),
            Commit { alone: true },
            Set(Policy(Delete)),
            Probe(Leader, 1),
            Pass(86_400_001),
            Retention(Leader),
        ],
    );
}

#[test]
fn an_undelete_ignores_the_copy_of_an_unfinished_move() {
    run(
        Topic { policy: Tiered, timestamps: Unordered, segment_bytes: 200 },
        &[
            write(0, true, 140),
            Copy(Leader),
            Failover,
            Fetch(1),
            Failover,
            DeleteAndUndelete(Leader, Some(PowerCut(60))),
        ],
    );
    run(
        Topic { policy: CompactAndDelete, timestamps: Missing, segment_bytes: 200 },
        &[
            write(3, true, 201),
            Copy(Leader),
            StopWithin(Leader, PowerCut(139), 3),
            Commit { alone: true },
            DeleteAndUndelete(Leader, Some(Clean)),
        ],
    );
}

#[test]
fn a_moved_log_without_records_can_be_undeleted() {
    run(
        Topic { policy: Compact, timestamps: Unordered, segment_bytes: 200 },
        &[
            write(0, false, 221),
            Commit { alone: true },
            DeleteRecords(202),
            Fetch(300),
            Move(Follower),
            DeleteAndUndelete(Follower, Some(Kill)),
        ],
    );
}

#[test]
fn a_lagging_follower_can_be_undeleted_after_a_power_cut() {
    run(
        Topic { policy: Compact, timestamps: Ordered, segment_bytes: 200 },
        &[
            write(0, false, 75),
            Settle,
            End(0),
            write(4, false, 131),
            Commit { alone: true },
            Fetch(300),
            Fetch(300),
            DeleteAndUndelete(Follower, Some(PowerCut(39))),
        ],
    );
}

#[test]
fn a_kill_during_a_recovery_keeps_the_abort_of_an_expired_producer() {
    run(
        Topic { policy: Compact, timestamps: Unordered, segment_bytes: 400 },
        &[
            write(0, false, 198),
            write(1, true, 144),
            End(1),
            write(3, true, 195),
            End(0),
            write(4, true, 138),
            Pass(8 * DAY_MS),
            Probe(Leader, 1),
            DeleteAndUndelete(Leader, Some(Kill)),
        ],
    );
}
