//! Chooses the partition of a record, as Java's producer does.

use std::collections::BTreeMap;
use std::sync::Arc;

pub use model::murmur2;
use model::{BATCH_HEADER_LEN, clamp};

use super::NewRecord;
use crate::{Partition, partitioning};

/// Slow input would take hours to fill a large batch. It moves on after Java's default `batch.size`, if that took a second.
const SLOW_BYTES: usize = 16 << 10;
const SLOW_MS: i64 = 1_000;

#[derive(Debug, Default)]
pub(super) struct Partitioner {
    pub(super) is_round_robin: bool,
    pub(super) of_keys: partitioning::Partitioner,
    turns: BTreeMap<Arc<str>, Turn>,
}

/// A topic's current partition for records that may go to any. It changes after one batch's worth of bytes, however many
/// batches have carried them (KIP-794).
#[derive(Debug)]
struct Turn {
    index: usize,
    bytes: usize,
    started_ms: i64,
}

impl Partitioner {
    /// Returns the partition of a record whose estimated size is `record_bytes`.
    pub(super) fn choose(
        &mut self,
        record: &NewRecord,
        record_bytes: usize,
        batch_bytes: usize,
        partitions: &[Partition],
        now_ms: i64,
    ) -> i32 {
        let count = partitions.len().max(1);
        match (record.partition, &record.key) {
            (Some(partition), _) => return partition,
            (None, Some(key)) if !self.is_round_robin => {
                return self.of_keys.partition(key, clamp::count_i32(count));
            }
            _ => {}
        }
        let start_at = |first: usize| {
            let has_leader = |index: &usize| partitions.get(*index).is_some_and(|it| it.leader.is_some());
            let index = (first..first + count).map(|index| index % count).find(has_leader);
            Turn { index: index.unwrap_or(first % count), bytes: 0, started_ms: now_ms }
        };
        let first = if self.is_round_robin { 0 } else { usize::try_from(now_ms & 0xffff).unwrap_or(0) };
        let turn = self.turns.entry(Arc::clone(&record.topic)).or_insert_with(|| start_at(first));
        let is_over = self.is_round_robin
            || partitions.get(turn.index).is_none_or(|it| it.leader.is_none())
            || BATCH_HEADER_LEN + turn.bytes + record_bytes > batch_bytes
            || (turn.bytes >= SLOW_BYTES && now_ms - turn.started_ms >= SLOW_MS);
        if is_over && turn.bytes > 0 {
            *turn = start_at(turn.index + 1);
        }
        clamp::count_i32(turn.index)
    }

    /// Counts the encoded size of the record that [`Self::choose`] was last called for.
    pub(super) fn count(&mut self, record: &NewRecord, bytes: usize) {
        let takes_turns = record.partition.is_none() && (record.key.is_none() || self.is_round_robin);
        if takes_turns && let Some(turn) = self.turns.get_mut(&record.topic) {
            turn.bytes += bytes;
        }
    }
}

/// Returns the partition for `key` in a topic with `count` partitions.
#[must_use]
pub fn partition_of(key: &[u8], count: i32) -> i32 {
    partitioning::Partitioner::Murmur2.partition(key, count)
}

#[test]
fn slow_input_visits_every_partition_that_has_a_leader() {
    let partitions = [0, 1, 2].map(|index| Partition {
        index,
        error: model::ErrorCode::None,
        leader: (index != 1).then_some(model::BrokerId(1)),
        leader_epoch: model::LeaderEpoch(0),
        replicas: Vec::new(),
        isr: Vec::new(),
        offline: Vec::new(),
    });
    let (mut partitioner, record) = (Partitioner::default(), NewRecord::default());
    let chosen = [0, 1, 2, 1_000, 5_000, 9_000].map(|now_ms| {
        let partition = partitioner.choose(&record, 10_000, 512 << 10, &partitions, now_ms);
        partitioner.count(&record, 10_000);
        partition
    });
    assert_eq!(chosen, [0, 0, 0, 2, 2, 0]);
}
