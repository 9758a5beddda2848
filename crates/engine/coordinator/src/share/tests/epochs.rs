use std::sync::atomic::Ordering;

use model::{ErrorCode, LeaderEpoch, Offset};

use super::{TOPIC, World, batch, error, initialize, key, read, write};
use crate::share::{DeliveryState, ShareRequest, ShareResponse, StateSummary, WriteState};

fn write_as(state_epoch: i32, leader_epoch: i32) -> ShareRequest {
    let ShareRequest::Write { key, write } = write(0, 0, Vec::new()) else { unreachable!() };
    let write = WriteState { state_epoch, leader_epoch: LeaderEpoch(leader_epoch), ..write };
    ShareRequest::Write { key, write }
}

#[test]
fn reads_and_writes_require_initialization() {
    let mut world = World::new(500);
    assert_eq!(error(world.ask(read(0, 0))), Some(ErrorCode::InvalidRequest));
    assert_eq!(error(world.ask(write(0, 0, Vec::new()))), Some(ErrorCode::InvalidRequest));
    let ShareResponse::ReadSummary(Ok(summary)) = world.ask(ShareRequest::ReadSummary { key: key(0) }) else {
        panic!()
    };
    let nothing = StateSummary {
        state_epoch: 0,
        leader_epoch: LeaderEpoch(0),
        start_offset: None,
        delivery_complete_count: -1,
        progress: None,
    };
    assert_eq!(summary, nothing);
    assert_eq!(error(world.ask(initialize(0, 0, 5))), None);
    assert_eq!(error(world.ask(read(0, 0))), None);
    assert_eq!(error(world.ask(write(0, 5, Vec::new()))), None);
}

#[test]
fn a_new_leader_fences_the_one_before_it() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 5));
    assert_eq!(error(world.ask(read(0, 3))), None);
    assert_eq!(error(world.ask(write_as(0, 2))), Some(ErrorCode::FencedLeaderEpoch));
    assert_eq!(error(world.ask(read(0, 2))), Some(ErrorCode::FencedLeaderEpoch));
    world.restart();
    assert_eq!(error(world.ask(write_as(0, 2))), Some(ErrorCode::FencedLeaderEpoch));
    assert_eq!(error(world.ask(write_as(0, 3))), None);
}

#[test]
fn a_leader_that_reads_again_writes_nothing() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 5));
    world.ask(read(0, 3));
    let records = world.log.len();
    assert_eq!(error(world.ask(read(0, 3))), None);
    assert_eq!(world.log.len(), records);
}

#[test]
fn stale_state_epoch_is_fenced() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 5));
    world.ask(write(0, 5, vec![batch(5, 9, DeliveryState::Acknowledged, 1)]));
    assert_eq!(error(world.ask(initialize(0, 2, 100))), None);
    assert_eq!(error(world.ask(write_as(1, 0))), Some(ErrorCode::FencedStateEpoch));
    assert_eq!(error(world.ask(initialize(0, 1, 0))), Some(ErrorCode::FencedStateEpoch));
    let ShareResponse::Read(Ok(state)) = world.ask(read(0, 0)) else { panic!() };
    assert_eq!((state.state_epoch, state.start_offset, state.batches), (2, Some(Offset(100)), Vec::new()));
}

#[test]
fn a_late_duplicate_of_the_first_initialization_keeps_the_progress() {
    let mut world = World::new(500);
    let first = |state_epoch| ShareRequest::Initialize { key: key(0), state_epoch, start_offset: None };
    let start_offset_after = |world: &mut World, request| {
        assert_eq!(error(world.ask(request)), None);
        let ShareResponse::Read(Ok(state)) = world.ask(read(0, 0)) else { panic!() };
        state.start_offset
    };
    assert_eq!(start_offset_after(&mut world, first(0)), None);
    assert_eq!(start_offset_after(&mut world, write(0, 7, Vec::new())), Some(Offset(7)));
    assert_eq!(start_offset_after(&mut world, first(0)), Some(Offset(7)));
    assert_eq!(start_offset_after(&mut world, first(1)), None);
}

#[test]
fn unknown_partitions_and_negative_numbers_are_rejected() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 5));
    assert_eq!(error(world.ask(initialize(4, 0, 0))), Some(ErrorCode::UnknownTopicOrPartition));
    for request in [initialize(-1, 0, 0), initialize(0, -1, 0), read(0, -1), write_as(-1, 0), write_as(0, -1)]
    {
        assert_eq!(error(world.ask(request)), Some(ErrorCode::InvalidRequest));
    }
    world.partitions.store(0, Ordering::Relaxed);
    for request in [
        initialize(0, 0, 0),
        read(0, 0),
        write(0, 0, Vec::new()),
        ShareRequest::Delete { key: key(1) },
        ShareRequest::ReadSummary { key: key(0) },
    ] {
        assert_eq!(error(world.ask(request)), Some(ErrorCode::UnknownTopicOrPartition));
    }
}

#[test]
fn deleted_state_is_uninitialized() {
    let mut world = World::new(500);
    assert_eq!(error(world.ask(ShareRequest::Delete { key: key(0) })), None);
    assert_eq!(world.log.len(), 0);
    for partition in 0..3 {
        world.ask(initialize(partition, 4, 5));
    }
    assert_eq!(error(world.ask(ShareRequest::Delete { key: key(0) })), None);
    assert_eq!(error(world.ask(read(0, 0))), Some(ErrorCode::InvalidRequest));
    assert_eq!(error(world.ask(initialize(0, 0, 0))), None, "an older state epoch is forgotten too");
    assert_eq!(error(world.ask(ShareRequest::TopicsDeleted(vec![TOPIC]))), None);
    assert_eq!(error(world.ask(read(2, 0))), Some(ErrorCode::InvalidRequest));
    assert_eq!(error(world.ask(ShareRequest::TopicsDeleted(vec![TOPIC]))), None);
}
