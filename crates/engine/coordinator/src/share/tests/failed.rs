//! The failed jobs: their durability, the order of their edits, their limit, and what Apache Kafka reads of their records.

use std::fmt::Write as _;
use std::ops::Range;
use std::sync::Arc;

use model::{ErrorCode, LeaderEpoch, Millis, Offset};

use super::{World, batch, error, initialize, key, write};
use crate::share::DeliveryState::{Acknowledged, Archived, Available};
use crate::share::{
    ALL_OFFSETS, Edit, EditKind, Edits, FAILED_RANGES_MAX, FailedJobs, FailureCause, Progress, ShareRequest,
    ShareResponse, WriteState,
};

const REJECTED: EditKind = EditKind::Failed(FailureCause::Rejected);
const REDRIVEN: EditKind = EditKind::Redriven { delivery_count: 0 };

fn loaded(updates_per_snapshot: u32) -> World {
    let mut world = World::new(updates_per_snapshot);
    assert_eq!(error(world.ask(initialize(0, 0, 0))), None);
    load(&mut world, 1);
    world
}

fn load(world: &mut World, load_id: u64) -> Arc<FailedJobs> {
    let request = ShareRequest::Read { key: key(0), leader_epoch: LeaderEpoch(0), load_id: Some(load_id) };
    let ShareResponse::Read(Ok(state)) = world.ask(request) else { panic!() };
    state.failed_jobs
}

fn edit(
    world: &mut World,
    load_id: u64,
    sequence: u64,
    list: &[(Range<i64>, EditKind)],
) -> Option<ErrorCode> {
    let list = list.iter().cloned().map(|(offsets, kind)| Edit { offsets, kind }).collect();
    let ShareRequest::Write { key, write } = write(0, 20, vec![batch(20, 21, Archived, 1)]) else { panic!() };
    let edits = Some(Edits { load_id, sequence, at: Millis(5), list });
    error(world.ask(ShareRequest::Write { key, write: WriteState { edits, ..write } }))
}

fn jobs(world: &mut World) -> Arc<FailedJobs> {
    let ShareResponse::ReadFailed(jobs) = world.ask(ShareRequest::ReadFailed { key: key(0) }) else {
        panic!()
    };
    jobs
}

/// Returns the failed and the redriven ranges.
fn listed(world: &mut World) -> String {
    let jobs = jobs(world);
    let failed: Vec<_> = jobs.failed.iter().map(|(range, _)| range).collect();
    let redriven: Vec<_> = jobs.redriven.iter().map(|(range, _)| range).collect();
    format!("{failed:?} {redriven:?}")
}

fn progress(world: &mut World) -> Progress {
    let ShareResponse::ReadSummary(Ok(summary)) = world.ask(ShareRequest::ReadProgress { key: key(0) })
    else {
        panic!()
    };
    summary.progress.unwrap()
}

#[test]
fn failed_jobs_outlive_the_start_offset_snapshots_and_restarts() {
    for updates_per_snapshot in [0, 2, 500] {
        let mut world = loaded(updates_per_snapshot);
        assert_eq!(edit(&mut world, 1, 1, &[(0..5, REJECTED), (8..9, REJECTED)]), None);
        assert_eq!(edit(&mut world, 1, 2, &[(5..7, REJECTED), (1..4, REDRIVEN)]), None);
        assert_eq!(edit(&mut world, 1, 3, &[(0..2, EditKind::Finished), (8..9, EditKind::Forgotten)]), None);
        world.pass(600_000);
        world.prune();
        world.restart();
        assert_eq!(listed(&mut world), "[0..1, 4..7] [2..4]");
        assert_eq!(progress(&mut world), Progress { first_unfinished: Offset(2), redriven: 2, load_id: 1 });
        assert_eq!(edit(&mut world, 1, 4, &[(0..3, EditKind::Deleted)]), None);
        assert_eq!(listed(&mut world), "[0..1, 2..3, 4..7] [3..4]");
    }
}

#[test]
fn edits_that_were_overtaken_are_refused() {
    let mut world = loaded(500);
    let fenced = Some(ErrorCode::FencedStateEpoch);
    assert_eq!(edit(&mut world, 1, 1, &[(0..5, REJECTED)]), None);
    assert_eq!(edit(&mut world, 1, 2, &[(0..5, REDRIVEN)]), None);
    assert_eq!(edit(&mut world, 1, 2, &[(0..5, REDRIVEN)]), None, "a retry");
    assert_eq!(edit(&mut world, 1, 1, &[(0..5, REJECTED)]), fenced);
    assert_eq!(load(&mut world, 7).previous_load_id, 1);
    assert_eq!(load(&mut world, 7).previous_load_id, 1, "a retry");
    assert_eq!(edit(&mut world, 1, 3, &[(0..5, EditKind::Finished)]), fenced);
    assert_eq!(listed(&mut world), "[] [0..5]");
}

#[test]
fn a_seek_keeps_the_jobs_before_the_new_start_and_a_deletion_none() {
    let mut world = loaded(500);
    assert_eq!(edit(&mut world, 1, 1, &[(0..10, REJECTED), (2..4, REDRIVEN)]), None);
    assert_eq!(error(world.ask(initialize(0, 1, 6))), None);
    assert_eq!(listed(&mut world), "[0..2, 4..6] [2..4]");
    assert_eq!(load(&mut world, 2).previous_load_id, 0, "no receipt is inherited");
    assert_eq!(error(world.ask(ShareRequest::Delete { key: key(0) })), None);
    assert_eq!(world.ask(ShareRequest::ListFailed), ShareResponse::ListFailed(Vec::new()));
}

#[test]
fn too_many_ranges_are_joined_and_no_job_is_forgotten() {
    let mut world = loaded(500);
    // The last ones are far apart.
    let offsets: Vec<i64> =
        (0..70_000).map(|index| if index < 69_000 { 2 * index } else { 1_000 * index }).collect();
    for (sequence, offsets) in (1..).zip(offsets.chunks(2_000)) {
        let list: Vec<_> = offsets.iter().map(|offset| (*offset..offset + 1, REJECTED)).collect();
        assert_eq!(edit(&mut world, 1, sequence, &list), None);
    }
    assert!(world.log.iter().all(|(_, record)| record.value.as_ref().unwrap().len() < 400_000));
    world.restart();
    let jobs = jobs(&mut world);
    assert!(jobs.failed.len() <= FAILED_RANGES_MAX);
    assert!(offsets.iter().all(|offset| jobs.failed.count(*offset..offset + 1) == 1));
    assert!(jobs.failed.count(ALL_OFFSETS) < 85_000);
    assert!(
        jobs.failed
            .iter()
            .all(|(range, it)| (it.cause == FailureCause::Mixed) == (range.end - range.start > 1))
    );
}

#[test]
fn the_first_unfinished_job_follows_those_that_a_write_has_finished() {
    let first_unfinished = |batches, delivery_complete_count| {
        let mut world = loaded(500);
        let ShareRequest::Write { key, write } = write(0, 10, batches) else { panic!() };
        world.ask(ShareRequest::Write { key, write: WriteState { delivery_complete_count, ..write } });
        progress(&mut world).first_unfinished.0
    };
    assert_eq!(first_unfinished(vec![batch(10, 14, Acknowledged, 1)], 5), 15);
    assert_eq!(first_unfinished(vec![batch(10, 14, Acknowledged, 1), batch(15, 15, Available, 1)], 5), 15);
    let with_hole = || vec![batch(10, 14, Acknowledged, 1), batch(16, 19, Archived, 1)];
    assert_eq!(first_unfinished(with_hole(), 9), 15, "a worker holds it");
    assert_eq!(first_unfinished(with_hole(), 11), 21, "transaction markers are skipped");
}

#[test]
fn malformed_fields_are_not_decoded() {
    let mut world = loaded(500);
    assert_eq!(edit(&mut world, 1, 1, &[(0..10, REJECTED), (2..4, REDRIVEN)]), None);
    let encoded = jobs(&mut world).encode();
    assert!((0..encoded.len()).all(|length| FailedJobs::decode(&encoded[..length]).is_none()));
    for offsets in [-1..3, 4..4] {
        let edits =
            Edits { load_id: 1, sequence: 1, at: Millis(0), list: vec![Edit { offsets, kind: REJECTED }] };
        assert_eq!(Edits::decode(&edits.encode()), None);
    }
}

/// Each line of the table has a record's key and value, and then what Kafka's coordinator reads: the start offset and the batches.
/// `tests/subjects/coordinators/share_state.rs` checks that the results are Kafka's.
#[test]
fn kafka_reads_the_records_that_have_failed_jobs() {
    let mut world = loaded(2);
    assert_eq!(edit(&mut world, 1, 1, &[(0..10, REJECTED)]), None);
    assert_eq!(edit(&mut world, 1, 2, &[(2..4, REDRIVEN)]), None);
    let read = ["snapshot 0", "update 0", "update 20 20-21:4:1", "snapshot 20 20-21:4:1"];
    let mut expected = String::new();
    for ((_, record), read) in world.log.iter().zip(read) {
        writeln!(
            expected,
            "{}\t{}\t=>\t{read}",
            hex::encode(&record.key),
            hex::encode(record.value.as_ref().unwrap())
        )
        .unwrap();
    }
    assert_eq!(include_str!("../../../testdata/share/records.tsv"), expected);
}
