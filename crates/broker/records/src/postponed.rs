//! Keeps an idempotent producer's batches in order when its first one is refused with a retriable error.
//!
//! A log accepts any sequence number from a producer that it does not know. So if schema validation postpones that producer's first
//! batch, the log would append the next one in flight, and then refuse the first one's retry as out of order.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{BatchHeader, ProducerEpoch, ProducerId, Uuid};
use parking_lot::Mutex;
use timebase::Monotonic;

/// Time after its last attempt at which a producer is assumed to have abandoned the batch.
const EXPIRY_MS: i64 = 120_000;
/// Further batches are not remembered.
const BATCHES_MAX: usize = 100_000;

/// A topic id and a partition index.
pub(crate) type PartitionKey = (Uuid, i32);
type Key = (PartitionKey, ProducerId, ProducerEpoch);

/// The first postponed batch of each producer and partition.
#[derive(Debug, Default)]
pub(crate) struct PostponedBatches {
    /// Each one's base sequence, and the time of its last attempt.
    batches: Mutex<HashMap<Key, (i32, Monotonic)>>,
    /// Spares the produce path the lock.
    has_any: AtomicBool,
}

impl PostponedBatches {
    /// Returns whether the producer has yet to retry another batch.
    pub(crate) fn has_other(&self, partition: PartitionKey, batch: &BatchHeader) -> bool {
        self.has_any.load(Ordering::Acquire)
            && self
                .batches
                .lock()
                .get(&key(partition, batch))
                .is_some_and(|(sequence, _)| *sequence != batch.base_sequence)
    }

    pub(crate) fn insert(&self, partition: PartitionKey, batch: &BatchHeader, now: Monotonic) {
        let (mut batches, key) = (self.batches.lock(), key(partition, batch));
        if batch.has_producer_id() && (batches.len() < BATCHES_MAX || batches.contains_key(&key)) {
            batches.insert(key, (batch.base_sequence, now));
            self.has_any.store(true, Ordering::Release);
        }
    }

    /// Lets the producer continue, after its batch was accepted or rejected for good.
    pub(crate) fn remove(&self, partition: PartitionKey, batch: &BatchHeader) {
        if self.has_any.load(Ordering::Acquire) {
            self.batches.lock().remove(&key(partition, batch));
        }
    }

    /// Forgets abandoned batches. Call this periodically.
    pub(crate) fn expire(&self, now: Monotonic) {
        let mut batches = self.batches.lock();
        batches.retain(|_, (_, attempted_at)| now.ms_since(*attempted_at) < EXPIRY_MS);
        batches.shrink_to_fit();
        self.has_any.store(!batches.is_empty(), Ordering::Release);
    }
}

fn key(partition: PartitionKey, batch: &BatchHeader) -> Key {
    (partition, batch.producer_id, batch.producer_epoch)
}
