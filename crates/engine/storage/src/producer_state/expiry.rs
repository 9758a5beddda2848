//! Decides when a producer has expired.
//!
//! Expiry counts from a producer's last append, but a log does not record that time. A replica that copies or replays old batches has
//! only their timestamps, which Apache Kafka always uses. They are the client's choice: a producer that backfills last year's events
//! looks expired, although it may retry its batch after a failover. Such a producer is therefore only *presumed* expired, and is kept
//! for a grace period.

use std::collections::HashMap;

use model::{BatchHeader, Millis, Offset, ProducerId};

use super::ProducerState;

/// A producer that has been idle for this long is assumed not to retry its batches.
pub(crate) const RESENT_WITHIN_MS: i64 = 60 * 60 * 1000;
/// The grace period is that time, or `producer.id.expiration.ms` divided by this if that is less.
const GRACE_DIVISOR: i64 = 8;
/// The number of presumably expired producers that are sure of their grace period: those that wrote last. Up to twice as many are held.
pub(crate) const PRESUMED_EXPIRED_KEPT: usize = 10_000;

/// An upper bound on the time at which the leader appended a batch.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Appended {
    /// At this time, or not long before.
    By(Millis),
    /// At any time before `now`.
    Earlier { now: Millis, expiration_ms: i64 },
}

/// The evidence from the batches whose time of append is unknown.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    /// Their largest timestamp that was not in the future. A later batch was appended later, whatever its own timestamp.
    max_timestamp: i64,
    /// The last offset of each producer that is presumed expired.
    presumed_expired: HashMap<ProducerId, Offset>,
}

impl ProducerState {
    /// Returns the time from which the expiry of the batch's producer counts. Call this in log order, before the batch is recorded.
    pub(crate) fn date(&mut self, batch: &BatchHeader, appended: Appended) -> Millis {
        if let Some(history) = &mut self.history {
            history.presumed_expired.remove(&batch.producer_id);
        }
        let (now, expiration_ms) = match appended {
            Appended::By(time) => return time,
            Appended::Earlier { now, expiration_ms } => (now.0, expiration_ms),
        };
        self.limit_presumed_expired();
        let history = self.history.get_or_insert_default();
        if batch.max_timestamp <= now {
            history.max_timestamp = history.max_timestamp.max(batch.max_timestamp);
        }
        let previous = self.producers.get(&batch.producer_id).map_or(-1, |entry| entry.last_written.0);
        let estimate = batch.max_timestamp.max(history.max_timestamp).max(previous).min(now);
        let grace_ms = (expiration_ms / GRACE_DIVISOR).min(RESENT_WITHIN_MS);
        let earliest = now.saturating_sub(expiration_ms - grace_ms);
        if estimate <= earliest {
            history.presumed_expired.insert(batch.producer_id, batch.last_offset());
        }
        Millis(estimate.max(earliest))
    }

    /// Keeps the memory for copying a log independent of the number of producers that it ever had.
    fn limit_presumed_expired(&mut self) {
        let Some(History { presumed_expired, .. }) = self.history.as_deref_mut() else { return };
        if presumed_expired.len() < 2 * PRESUMED_EXPIRED_KEPT {
            return;
        }
        let mut offsets: Vec<Offset> = presumed_expired.values().copied().collect();
        let kept_from = *offsets.select_nth_unstable(PRESUMED_EXPIRED_KEPT).1;
        for (id, _) in presumed_expired.extract_if(|_, offset| *offset < kept_from) {
            if self.producers.get(&id).is_some_and(|entry| entry.current_txn_first_offset.is_none()) {
                self.producers.remove(&id);
            }
        }
    }

    /// Removes producers that have been idle for `expiration_ms` and have no open transaction, and frees their memory.
    pub fn remove_expired(&mut self, now: Millis, expiration_ms: i64) {
        self.producers.retain(|_, entry| {
            entry.current_txn_first_offset.is_some()
                || now.0.saturating_sub(entry.last_written.0) < expiration_ms
        });
        self.producers.shrink_to(2 * self.producers.len());
        if let Some(History { presumed_expired, .. }) = self.history.as_deref_mut() {
            presumed_expired.retain(|id, _| self.producers.contains_key(id));
            presumed_expired.shrink_to(2 * presumed_expired.len());
        }
        self.expire_verifications(now, expiration_ms);
    }

    /// Returns the number of entries that have memory allocated.
    #[cfg(test)]
    pub(crate) fn capacity(&self) -> usize {
        self.producers.capacity() + self.history.as_ref().map_or(0, |it| it.presumed_expired.capacity())
    }
}
