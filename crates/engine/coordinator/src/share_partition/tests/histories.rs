//! Randomized histories: random members and logs, failed writes, lost responses and leader changes. The
//! invariants are:
//!
//! - No record is held by two members while its lock is valid.
//! - No record is delivered after its completion was confirmed to a member.
//! - In the end, each record was accepted, archived for a valid reason, or copied to the dead-letter queue.

mod world;

use model::Offset;

use super::{AcknowledgeBatch, AcknowledgeType, AcquireMode, AcquireOptions, Effect, SharePartitionConfig};
use crate::share_partition::RetryDelay;
use world::World;

const MEMBERS: [&str; 4] = ["a", "b", "c", "d"];

fn config(world: &mut World, is_ordered_by_key: bool) -> SharePartitionConfig {
    SharePartitionConfig {
        delivery_count_limit: 2 + world.below(4),
        record_locks_max: 5 + world.below(60),
        is_dead_lettering: world.below(2) == 0,
        retry_delay: (world.below(2) == 0).then_some(RetryDelay { first_ms: 500, max_ms: 5_000 }),
        is_ordered_by_key,
        ..SharePartitionConfig::default()
    }
}

fn acquire(world: &mut World) {
    let member = MEMBERS[world.below(MEMBERS.len())];
    let mode = if world.below(2) == 0 { AcquireMode::BatchOptimized } else { AcquireMode::RecordLimit };
    let records_max = 1 + world.below(30);
    world.acquire(member, &AcquireOptions { mode, records_max, batch_size: 10 });
}

/// Makes a random member acknowledge records that it holds or once held.
fn acknowledge(world: &mut World) {
    let member = MEMBERS[world.below(MEMBERS.len())];
    let Some(first) = world.held_by(member) else { return };
    let last = first + world.below(6);
    let types = (first..=last).map(|offset| {
        if !world.has_record(offset) {
            return AcknowledgeType::Gap;
        }
        match world.below(10) {
            0 | 1 => AcknowledgeType::Release,
            2 => AcknowledgeType::Reject,
            3 => AcknowledgeType::Renew,
            _ => AcknowledgeType::Accept,
        }
    });
    let types = types.collect();
    world.acknowledge(
        member,
        &AcknowledgeBatch { first_offset: Offset(first), last_offset: Offset(last), types },
    );
}

fn live(seed: u64, is_ordered_by_key: bool) {
    let mut world = World::new(seed, is_ordered_by_key);
    let config = config(&mut world, is_ordered_by_key);
    world.lead(config);
    for _ in 0..1_000 {
        match world.below(40) {
            0..15 => acquire(&mut world),
            15..30 => acknowledge(&mut world),
            30..35 => world.settle_a_write(),
            35..38 => world.pass(4_000),
            38 => world.leave(MEMBERS[0]),
            _ => match world.below(10) {
                0 | 1 => world.change_leader(),
                2 => world.cut_log(),
                _ => {}
            },
        }
    }
    world.stop_faults();
    for _ in 0..10_000 {
        if world.is_finished() {
            world.check_fates();
            return;
        }
        acquire(&mut world);
        for member in MEMBERS {
            while let Some(first) = world.held_by(member) {
                let kind =
                    if world.has_record(first) { AcknowledgeType::Accept } else { AcknowledgeType::Gap };
                world.acknowledge(member, &super::ack(first, first, kind));
            }
        }
        world.pass(1_000);
    }
    panic!("seed {seed}: it does not come to an end: {:?}", world.partition);
}

#[test]
fn every_record_reaches_a_terminal_state() {
    for seed in 1..60 {
        live(seed, false);
    }
}

#[test]
fn records_of_one_key_come_in_order_and_to_one_member_at_a_time() {
    for seed in 1..60 {
        live(seed, true);
    }
}
