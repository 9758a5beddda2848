//! Verifies with the coordinator that a partition is part of a transaction (KIP-890), before the
//! transaction's first batch is appended there. Otherwise a late batch that arrives after its transaction has
//! ended would open a new one that never ends.
//!
//! ```text
//! none ── begin ──▶ asked ── confirm ──▶ verified ── first batch ──▶ none: the transaction is now open
//!                     │                     │
//!                     └─ abandon, marker ───┴─ marker ──▶ none
//! ```
//! The state is in memory only: after a restart or a truncation, verification is repeated.
//!
//! A transaction that is open from an earlier leader epoch is *inherited*, and is verified once more. It may have ended while the topic was
//! deleted, with its marker still to come. Before transaction version 2, the batches of the producer's next transaction would then join it.

use std::collections::HashMap;

use model::{BatchHeader, LeaderEpoch, Millis, ProducerEpoch, ProducerId};

use super::{NO_SEQUENCE, ProducerError, ProducerState};
use crate::epoch_cache::EpochStart;

/// Identifies one verification request. Its response counts only if the producer's state has not changed
/// meanwhile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerificationGuard(u64);

#[derive(Clone, Debug, Default)]
pub(super) struct Verifications {
    by_producer: HashMap<ProducerId, Verification>,
    last_guard: u64,
}

#[derive(Clone, Copy, Debug)]
struct Verification {
    guard: VerificationGuard,
    epoch: ProducerEpoch,
    /// Lowest sequence number among the batches that await this verification. The first batch must not be
    /// overtaken by a later one.
    lowest_sequence: i32,
    /// Set from transaction version 2 on, where each transaction has its own epoch.
    begins_at_zero: bool,
    /// The leader epoch for which an inherited transaction is verified. `None` for a new transaction.
    inherited_in: Option<LeaderEpoch>,
    is_verified: bool,
    asked_at: Millis,
}

impl ProducerState {
    /// Starts a verification before a transactional batch is appended. Returns `None` if its transaction is
    /// already open. Otherwise ask the coordinator and pass the response to [`Self::end_verification`].
    /// `begins_at_zero` means that the producer's epoch is specific to this transaction.
    pub fn begin_verification(
        &mut self,
        batch: &BatchHeader,
        begins_at_zero: bool,
        now: Millis,
    ) -> Option<VerificationGuard> {
        if self.has_open_transaction(batch.producer_id, batch.producer_epoch) {
            return None;
        }
        Some(self.join_verification(batch, begins_at_zero, None, now))
    }

    /// Starts a verification if the batch continues a transaction that the `current` leader epoch has inherited.
    pub(crate) fn begin_reverification(
        &mut self,
        batch: &BatchHeader,
        current: EpochStart,
        now: Millis,
    ) -> Option<VerificationGuard> {
        self.is_inherited(batch, current)
            .then(|| self.join_verification(batch, false, Some(current.epoch), now))
    }

    /// Checks that the batch does not continue an inherited transaction without a verification in the `current` leader epoch.
    pub(crate) fn check_reverified(
        &self,
        batch: &BatchHeader,
        current: EpochStart,
    ) -> Result<(), ProducerError> {
        let producer_id = batch.producer_id;
        let is_current =
            |known: &Verification| known.is_verified && known.inherited_in == Some(current.epoch);
        if self.is_inherited(batch, current)
            && !self.verifications.by_producer.get(&producer_id).is_some_and(is_current)
        {
            return Err(ProducerError::NotReverified { producer_id });
        }
        Ok(())
    }

    fn is_inherited(&self, batch: &BatchHeader, current: EpochStart) -> bool {
        let last = self.producers.get(&batch.producer_id).and_then(|entry| entry.batches.back());
        last.is_none_or(|last| last.last_offset < current.start_offset)
            && self.has_open_transaction(batch.producer_id, batch.producer_epoch)
    }

    /// Returns the guard of the producer's verification, which is started unless it is in progress.
    fn join_verification(
        &mut self,
        batch: &BatchHeader,
        begins_at_zero: bool,
        inherited_in: Option<LeaderEpoch>,
        now: Millis,
    ) -> VerificationGuard {
        let verifications = &mut self.verifications;
        verifications.last_guard += 1;
        let new = Verification {
            guard: VerificationGuard(verifications.last_guard),
            epoch: batch.producer_epoch,
            lowest_sequence: batch.base_sequence,
            begins_at_zero,
            inherited_in,
            is_verified: false,
            asked_at: now,
        };
        let known = verifications.by_producer.entry(batch.producer_id).or_insert(new);
        if (known.epoch, known.inherited_in) < (new.epoch, new.inherited_in) {
            *known = new;
        } else if known.epoch > new.epoch {
            // A stale epoch gets a guard that matches nothing, so its response is ignored.
            return new.guard;
        }
        known.lowest_sequence = known.lowest_sequence.min(batch.base_sequence);
        known.guard
    }

    /// Records the coordinator's response. `is_known` means that the partition is part of the transaction.
    pub fn end_verification(&mut self, producer_id: ProducerId, guard: VerificationGuard, is_known: bool) {
        let verifications = &mut self.verifications.by_producer;
        let Some(pending) = verifications.get_mut(&producer_id).filter(|pending| pending.guard == guard)
        else {
            return;
        };
        if is_known {
            pending.is_verified = true;
        } else if !pending.is_verified {
            verifications.remove(&producer_id);
        }
    }

    /// Checks that a transactional batch has been verified with the coordinator.
    ///
    /// # Errors
    /// `NotVerified`, or `OutOfOrderSequence` if the batch is not the first of its transaction.
    pub fn check_verified(&self, batch: &BatchHeader) -> Result<(), ProducerError> {
        let producer_id = batch.producer_id;
        if self.has_open_transaction(producer_id, batch.producer_epoch) {
            return Ok(());
        }
        let verified = self.verifications.by_producer.get(&producer_id);
        let verified = verified.filter(|known| known.is_verified && known.epoch == batch.producer_epoch);
        let verified = verified.ok_or(ProducerError::NotVerified { producer_id })?;
        let first = if verified.begins_at_zero && !self.producers.contains_key(&producer_id) {
            verified.lowest_sequence.min(0)
        } else {
            verified.lowest_sequence
        };
        if batch.base_sequence > first {
            let (found, last) = (batch.base_sequence, first.saturating_sub(1).max(NO_SEQUENCE));
            return Err(ProducerError::OutOfOrderSequence { producer_id, found, last });
        }
        Ok(())
    }

    /// Drops the verification once the transaction's first batch is in the log.
    pub(super) fn forget_verification(&mut self, producer_id: ProducerId) {
        self.verifications.by_producer.remove(&producer_id);
    }

    /// Drops the verification once a marker is in the log. If each transaction has its own epoch, the marker
    /// carries the next transaction's epoch, so a verification already started for that one is kept.
    pub(super) fn forget_ended_verification(&mut self, producer_id: ProducerId, epoch: ProducerEpoch) {
        let verifications = &mut self.verifications.by_producer;
        let is_of_next = |known: &Verification| known.begins_at_zero && known.epoch >= epoch;
        if verifications.get(&producer_id).is_some_and(|known| !is_of_next(known)) {
            verifications.remove(&producer_id);
        }
    }

    pub(super) fn expire_verifications(&mut self, now: Millis, expiration_ms: i64) {
        let verifications = &mut self.verifications.by_producer;
        verifications.retain(|_, pending| now.0.saturating_sub(pending.asked_at.0) < expiration_ms);
        verifications.shrink_to(2 * verifications.len());
    }
}

#[cfg(test)]
mod tests {
    use model::{Attributes, LeaderEpoch, Offset};

    use super::*;
    use crate::producer_state::tests::commit;

    const NOW: Millis = Millis(1_000);

    fn batch(epoch: i16, base_sequence: i32) -> BatchHeader {
        BatchHeader {
            base_offset: Offset(0),
            batch_length: 49,
            partition_leader_epoch: LeaderEpoch(0),
            magic: 2,
            crc: 0,
            attributes: Attributes(0).with_transactional(true),
            last_offset_delta: 0,
            base_timestamp: 100,
            max_timestamp: 100,
            producer_id: ProducerId(7),
            producer_epoch: ProducerEpoch(epoch),
            base_sequence,
            records_count: 1,
        }
    }

    fn begin(state: &mut ProducerState, batch: &BatchHeader) -> VerificationGuard {
        state.begin_verification(batch, false, NOW).expect("no transaction is open")
    }

    #[test]
    fn only_the_first_batch_needs_verification() {
        let mut state = ProducerState::default();
        let first = batch(0, 0);
        assert!(matches!(state.check_verified(&first), Err(ProducerError::NotVerified { .. })));
        let guard = begin(&mut state, &first);
        assert!(matches!(state.check_verified(&first), Err(ProducerError::NotVerified { .. })));
        state.end_verification(ProducerId(7), guard, true);
        assert_eq!(state.check_verified(&first), Ok(()));
        state.update(&first, NOW);
        assert_eq!(state.begin_verification(&batch(0, 1), false, NOW), None);
        assert_eq!(state.check_verified(&batch(0, 1)), Ok(()));
    }

    #[test]
    fn marker_invalidates_a_pending_verification() {
        let mut state = ProducerState::default();
        let first = batch(0, 0);
        let guard = begin(&mut state, &first);
        state.end_transaction(&first, commit(1), NOW);
        state.end_verification(ProducerId(7), guard, true);
        assert!(matches!(state.check_verified(&first), Err(ProducerError::NotVerified { .. })));
        let guard = begin(&mut state, &first);
        state.end_verification(ProducerId(7), guard, true);
        state.end_transaction(&first, commit(1), NOW);
        assert!(matches!(state.check_verified(&first), Err(ProducerError::NotVerified { .. })));
    }

    #[test]
    fn previous_marker_keeps_the_verification_of_the_next_transaction() {
        let mut state = ProducerState::default();
        state.update(&batch(0, 0), NOW);
        let next = batch(1, 0);
        let guard = state.begin_verification(&next, true, NOW).unwrap();
        // The marker that ends the transaction of epoch 0 has epoch 1.
        state.end_transaction(&next, commit(1), NOW);
        state.end_verification(ProducerId(7), guard, true);
        assert_eq!(state.check_verified(&next), Ok(()));
        // A marker with a later epoch fences it.
        state.end_transaction(&batch(2, 0), commit(1), NOW);
        assert!(matches!(state.check_verified(&next), Err(ProducerError::NotVerified { .. })));
    }

    #[test]
    fn verification_of_an_older_epoch_is_ignored() {
        let mut state = ProducerState::default();
        let new = begin(&mut state, &batch(2, 0));
        let old = begin(&mut state, &batch(1, 0));
        state.end_verification(ProducerId(7), old, true);
        assert!(state.check_verified(&batch(1, 0)).is_err() && state.check_verified(&batch(2, 0)).is_err());
        state.end_verification(ProducerId(7), new, true);
        assert!(state.check_verified(&batch(1, 0)).is_err());
        assert_eq!(state.check_verified(&batch(2, 0)), Ok(()));
        let newer = begin(&mut state, &batch(3, 0));
        assert!(state.check_verified(&batch(2, 0)).is_err() && new != newer);
    }

    #[test]
    fn kafka_14920_the_second_batch_does_not_overtake_the_first() {
        let mut state = ProducerState::default();
        // The response to this verification is lost, so it never ends.
        begin(&mut state, &batch(0, 0));
        let guard = begin(&mut state, &batch(0, 5));
        state.end_verification(ProducerId(7), guard, true);
        let refused = state.check_verified(&batch(0, 5));
        assert!(matches!(refused, Err(ProducerError::OutOfOrderSequence { found: 5, .. })));
        assert_eq!(state.check_verified(&batch(0, 0)), Ok(()));
    }

    #[test]
    fn with_an_epoch_of_its_own_a_transaction_begins_at_zero() {
        let mut state = ProducerState::default();
        let late = batch(0, 5);
        let guard = state.begin_verification(&late, true, NOW).unwrap();
        state.end_verification(ProducerId(7), guard, true);
        assert!(matches!(state.check_verified(&late), Err(ProducerError::OutOfOrderSequence { .. })));
        // Batches written by a coordinator have no sequence number.
        let of_coordinator = batch(0, -1);
        let guard = state.begin_verification(&of_coordinator, true, NOW).unwrap();
        state.end_verification(ProducerId(7), guard, true);
        assert_eq!(state.check_verified(&of_coordinator), Ok(()));
    }

    #[test]
    fn failed_verification_is_dropped() {
        let mut state = ProducerState::default();
        let guard = begin(&mut state, &batch(0, 3));
        state.end_verification(ProducerId(7), guard, false);
        assert!(state.verifications.by_producer.is_empty());
        begin(&mut state, &batch(0, 3));
        state.remove_expired(Millis(NOW.0 + 10), 10);
        assert!(state.verifications.by_producer.is_empty());
    }
}
