//! Retry delays when members leave, share partitions are reloaded, and settings change.

use super::*;
use crate::share_partition::{DelayedRecords, RetryDelay};

const LOG: [(i64, i64); 1] = [(0, 0)];

fn with_delay(first_ms: i64) -> SharePartitionConfig {
    let retry_delay = (first_ms > 0).then_some(RetryDelay { first_ms, max_ms: i64::MAX });
    SharePartitionConfig { retry_delay, ..SharePartitionConfig::default() }
}

/// Returns a reader whose only member has just crashed while it held offset 0.
fn after_a_crash() -> Reader {
    let mut reader = reader(with_delay(1_000));
    assert_eq!(reader.acquire("a", 1, &LOG), [(0, 0, 1)]);
    let effects = reader.partition.release(reader.now, "a");
    assert_eq!(reader.write(effects).0, [state(0, 0, DeliveryState::Available, 1)]);
    reader
}

impl Reader {
    fn reload(&mut self, stored: &[StateBatch], leader_since: Instant, saved: &[DelayedRecords]) {
        self.partition = SharePartition::load(with_delay(1_000), Offset(0), stored).0;
        self.partition.restore_delays(self.now, leader_since, saved);
        self.partition.check();
    }

    #[track_caller]
    fn assert_retried_after(&mut self, ms: u64, delivery_count: i16) {
        self.pass(ms - 1);
        assert_eq!(self.acquire("b", 1, &LOG), []);
        assert_eq!(self.pass(1), [Effect::Wake]);
        assert_eq!(self.acquire("b", 1, &LOG), [(0, 0, delivery_count)]);
    }
}

#[test]
fn the_records_of_a_crashed_member_wait() {
    after_a_crash().assert_retried_after(1_000, 2);
}

#[test]
fn a_reload_neither_ends_nor_extends_a_delay() {
    let mut reader = after_a_crash();
    let leader_since = reader.now - Duration::from_secs(5);
    for _ in 0..3 {
        reader.pass(200);
        let saved = reader.partition.delayed();
        reader.reload(&[state(0, 0, DeliveryState::Available, 1)], leader_since, &saved);
    }
    reader.assert_retried_after(400, 2);
}

#[test]
fn a_new_leader_restarts_a_delay_once() {
    let mut reader = reader(with_delay(1_000));
    let (leader_since, stored) = (reader.now, [state(0, 0, DeliveryState::Available, 2)]);
    reader.reload(&stored, leader_since, &[]);
    reader.assert_retried_after(2_000, 3);
    reader.reload(&stored, leader_since, &[]);
    assert_eq!(reader.acquire("b", 1, &LOG), [(0, 0, 3)]);
}

#[test]
fn a_saved_delay_does_not_apply_after_the_group_was_reset() {
    let mut reader = after_a_crash();
    let saved = reader.partition.delayed();
    reader.reload(&[state(1, 1, DeliveryState::Acknowledged, 1)], reader.now, &saved);
    assert_eq!(reader.acquire("b", 1, &LOG), [(0, 0, 1)]);
}

#[test]
fn lowering_the_delay_shortens_pending_delays() {
    let mut reader = after_a_crash();
    reader.partition.configure(reader.now, with_delay(10));
    reader.assert_retried_after(10, 2);

    let mut reader = after_a_crash();
    reader.partition.configure(reader.now, with_delay(0));
    assert_eq!(reader.pass(0), [Effect::Wake]);
    assert_eq!(reader.acquire("b", 1, &LOG), [(0, 0, 2)]);
}
