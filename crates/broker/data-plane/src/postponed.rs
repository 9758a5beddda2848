//! Keeps an idempotent producer's batches in order when one of them is refused with a retriable error.
//!
//! A log accepts any sequence number from a producer that it does not know. So if that producer's first batch is refused because the
//! partition, its replicas or the schema registry are not ready, the log would append the next one in flight, and then refuse the first
//! one's retry as out of order, for good.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{BatchHeader, ErrorCode, ProducerEpoch, ProducerId};
use parking_lot::Mutex;
use timebase::Monotonic;

/// Time after its last attempt at which a producer is assumed to have abandoned the batch.
const EXPIRY_MS: i64 = 120_000;
/// Further batches are not remembered.
const BATCHES_MAX: usize = 100_000;

/// A hash of the topic as the request names it, and a partition index. The topic need not exist yet.
pub(crate) type PartitionKey = (u64, i32);
type Key = (PartitionKey, ProducerId, ProducerEpoch);

#[derive(Debug)]
struct Postponed {
    base_sequence: i32,
    attempted_at: Monotonic,
    /// The highest base sequence that has been refused since that attempt.
    refused_up_to: i32,
}

/// The first postponed batch of each producer and partition.
#[derive(Debug, Default)]
pub(crate) struct PostponedBatches {
    batches: Mutex<HashMap<Key, Postponed>>,
    /// Spares the produce path the lock.
    has_any: AtomicBool,
}

impl PostponedBatches {
    /// Returns whether any batch is postponed.
    pub(crate) fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Acquire)
    }

    /// Returns whether the producer has yet to retry an earlier batch.
    pub(crate) fn has_earlier(&self, partition: PartitionKey, batch: &BatchHeader) -> bool {
        let batches = self.batches.lock();
        batches.get(&key(partition, batch)).is_some_and(|first| first.base_sequence < batch.base_sequence)
    }

    /// Records the response to a batch. Its producer may continue once the batch is accepted or rejected for good.
    ///
    /// Producers retry in order. If batch 7 comes twice without batch 6 in between, then 6 has been given up, or has gone to another
    /// broker, and 7 takes its place.
    ///
    /// If 6 and 7 were refused and 6 is accepted, 7 is still postponed. The accepted 6 may come from a connection that the producer
    /// has given up, so 8 can be the next to arrive.
    pub(crate) fn record(
        &self,
        partition: PartitionKey,
        batch: &BatchHeader,
        error: ErrorCode,
        now: Monotonic,
    ) {
        let (mut batches, key) = (self.batches.lock(), key(partition, batch));
        let base_sequence = batch.base_sequence;
        if error != ErrorCode::None
            && let Some(first) = batches.get_mut(&key).filter(|first| first.refused_up_to < base_sequence)
        {
            first.refused_up_to = base_sequence;
            return;
        }
        if error == ErrorCode::None
            && let Some(first) = batches.get_mut(&key).filter(|first| first.refused_up_to > base_sequence)
        {
            first.base_sequence = first.base_sequence.max(base_sequence.saturating_add(batch.records_count));
        } else if !is_retried(error) {
            batches.remove(&key);
        } else if batches.contains_key(&key) || batches.len() < BATCHES_MAX {
            batches.insert(key, Postponed { base_sequence, attempted_at: now, refused_up_to: base_sequence });
            self.has_any.store(true, Ordering::Release);
        }
    }

    /// Records that a batch is on its way to a mirror's source. An earlier batch that has failed meanwhile stays postponed.
    pub(crate) fn record_sent(&self, partition: PartitionKey, batch: &BatchHeader) {
        let (mut batches, key) = (self.batches.lock(), key(partition, batch));
        if batches.get(&key).is_some_and(|first| first.base_sequence >= batch.base_sequence) {
            batches.remove(&key);
        }
    }

    /// Forgets abandoned batches. Call this periodically.
    pub(crate) fn expire(&self, now: Monotonic) {
        let mut batches = self.batches.lock();
        batches.retain(|_, first| now.ms_since(first.attempted_at) < EXPIRY_MS);
        batches.shrink_to_fit();
        self.has_any.store(!batches.is_empty(), Ordering::Release);
    }
}

/// Returns whether the batch was not appended and every client sends it again.
fn is_retried(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::KafkaStorageError
    )
}

fn key(partition: PartitionKey, batch: &BatchHeader) -> Key {
    (partition, batch.producer_id, batch.producer_epoch)
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;

    use super::*;

    /// Returns batches of one record.
    fn batches<const N: usize>(base_sequences: [i32; N]) -> [BatchHeader; N] {
        let mut builder = BatchBuilder::new();
        builder.push(0, None, Some(b"x"), &[]);
        let header = BatchHeader::parse(&builder.build()).unwrap();
        base_sequences.map(|base_sequence| BatchHeader { base_sequence, ..header })
    }

    #[test]
    fn accepting_the_first_refused_batch_keeps_the_second_postponed() {
        let [first, second, third] = batches([6, 7, 8]);
        let (postponed, partition) = (PostponedBatches::default(), (1, 0));
        postponed.record(partition, &first, ErrorCode::KafkaStorageError, Monotonic(0));
        postponed.record(partition, &second, ErrorCode::KafkaStorageError, Monotonic(0));
        postponed.record(partition, &first, ErrorCode::None, Monotonic(0));
        assert!(!postponed.has_earlier(partition, &second));
        assert!(postponed.has_earlier(partition, &third));
        postponed.record(partition, &second, ErrorCode::None, Monotonic(0));
        assert!(!postponed.has_earlier(partition, &third));
    }

    #[test]
    fn sending_a_later_batch_keeps_an_earlier_one_postponed() {
        let [first, second] = batches([6, 7]);
        let (postponed, partition) = (PostponedBatches::default(), (1, 0));
        postponed.record(partition, &first, ErrorCode::NotEnoughReplicas, Monotonic(0));
        postponed.record_sent(partition, &second);
        assert!(postponed.has_earlier(partition, &second));
        postponed.record_sent(partition, &first);
        assert!(!postponed.has_earlier(partition, &second));
    }
}
