use std::sync::atomic::Ordering;

use model::Offset;

use super::{World, batch, initialize, key, read, write};
use crate::share::records::{self, ShareRecord};
use crate::share::{DeliveryState, ShareRequest, ShareResponse};

/// `S` for each snapshot, `u` for each update, `x` for each removal in the log.
fn kinds(world: &World) -> String {
    let kinds =
        world.log.iter().map(|(_, record)| match records::decode(&record.key, record.value.as_deref()) {
            Some(ShareRecord::Snapshot(_, Some(_))) => 'S',
            Some(ShareRecord::Snapshot(_, None)) => 'x',
            Some(ShareRecord::Update(..)) => 'u',
            None => '?',
        });
    kinds.collect()
}

fn redundant(world: &mut World) -> Option<Offset> {
    let ShareResponse::RedundantOffset(offset) = world.ask(ShareRequest::RedundantOffset) else { panic!() };
    offset
}

#[test]
fn snapshot_is_written_after_many_updates() {
    let mut world = World::new(3);
    world.ask(initialize(0, 0, 0));
    for offset in 0..9 {
        world.ask(write(0, 0, vec![batch(offset, offset, DeliveryState::Acknowledged, 1)]));
    }
    assert_eq!(kinds(&world), "SuuuSuuuSu");
    world.restart();
    let ShareResponse::Read(Ok(state)) = world.ask(read(0, 0)) else { panic!() };
    assert_eq!(state.batches, [batch(0, 8, DeliveryState::Acknowledged, 1)]);
    assert_eq!(state.snapshot_epoch, 2);
}

#[test]
fn log_is_retained_from_the_oldest_live_snapshot() {
    let mut world = World::new(0);
    assert_eq!(redundant(&mut world), None);
    world.ask(initialize(0, 0, 0));
    world.ask(initialize(1, 0, 0));
    assert_eq!(redundant(&mut world), None);
    world.ask(write(0, 1, Vec::new()));
    assert_eq!(redundant(&mut world), Some(Offset(1)));
    world.ask(write(1, 1, Vec::new()));
    assert_eq!(redundant(&mut world), Some(Offset(2)));
    world.ask(ShareRequest::Delete { key: key(0) });
    assert_eq!(redundant(&mut world), Some(Offset(3)));
    world.ask(ShareRequest::Delete { key: key(1) });
    assert_eq!(redundant(&mut world), Some(Offset(5)));
    assert_eq!(kinds(&world), "SSSSxx");
}

#[test]
fn cold_share_partition_does_not_block_log_pruning() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 0));
    world.ask(initialize(1, 0, 0));
    world.pass(299_999);
    assert_eq!(kinds(&world), "SS");
    world.pass(1);
    assert_eq!(kinds(&world), "SSSS");
    world.pass(10_000_000);
    assert_eq!(kinds(&world), "SSSS", "once is enough");
    world.prune();
    world.restart();
    let ShareResponse::Read(Ok(state)) = world.ask(read(1, 0)) else { panic!() };
    assert_eq!(state.start_offset, Some(Offset(0)));
}

#[test]
fn the_state_of_a_topic_that_was_purged_meanwhile_is_not_loaded() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 0));
    world.restart();
    assert_eq!(kinds(&world), "S");
    world.partitions.store(0, Ordering::Relaxed);
    world.is_purged = true;
    world.restart();
    assert_eq!(kinds(&world), "Sx");
    world.partitions.store(1, Ordering::Relaxed);
    assert!(matches!(world.ask(read(0, 0)), ShareResponse::Read(Err(_))));
}

#[test]
fn the_state_of_an_unknown_topic_stays_until_its_group_deletes_it() {
    let mut world = World::new(500);
    world.ask(initialize(0, 0, 7));
    world.partitions.store(0, Ordering::Relaxed);
    world.restart();
    assert_eq!(kinds(&world), "S");
    assert_eq!(world.ask(ShareRequest::Delete { key: key(0) }), ShareResponse::Done(Ok(())));
    assert_eq!(kinds(&world), "Sx");
}
