//! Transactional appends on the leader: producers' records and coordinators' markers.
//!
//! ```text
//! data, data, data ───▶ open ── marker: COMMIT ───▶ decided
//!                            └─ marker: ABORT ────▶ decided, and an entry in the transaction index
//! ```
//! A marker is written even for a producer without an open transaction: it carries the producer's epoch into
//! the log, which fences older epochs.

use model::{BatchHeader, EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId};

use super::{AppendError, AppendInfo, Log, StorageError};
use crate::producer_replay::first_undecided_at;
use crate::producer_state::VerificationGuard;
use crate::validate::ValidBatch;

impl Log {
    /// Returns the first offset of the oldest transaction that would be open if the log ended at `end`. Slow.
    ///
    /// # Errors
    /// The batches before `end` could not be read.
    pub fn first_open_before(&self, end: Offset, now: Millis) -> Result<Option<Offset>, StorageError> {
        match self.stored.as_ref().filter(|_| end < self.log_end_offset) {
            Some(stored) => Ok(Some(first_undecided_at(&stored.segments, self.log_start_offset, end, now)?)
                .filter(|it| *it < end)),
            None => Ok(self.producers.first_undecided_offset()),
        }
    }

    /// Appends the marker that ends a producer's transaction. From `transaction_version` 2 on, the marker has
    /// a higher epoch than the transaction's records. The marker is visible on return and durable after the
    /// next flush.
    ///
    /// # Errors
    /// The producer epoch or the coordinator epoch is stale. Nothing was appended.
    pub fn append_marker(
        &mut self,
        (producer_id, producer_epoch): (ProducerId, ProducerEpoch),
        marker: EndTxnMarker,
        transaction_version: i16,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, AppendError> {
        let batch = marker.batch(now.0, producer_id, producer_epoch);
        let batch = ValidBatch::built_here(batch).map_err(|error| StorageError::Corrupt {
            path: self.location.dir.join("(a marker)"),
            position: 0,
            reason: error.to_string(),
        })?;
        self.check_size(&batch)?;
        self.producers.check_marker(&batch.header, marker.coordinator_epoch, transaction_version)?;
        self.append_checked(&batch, leader_epoch, now)
    }

    /// See [`crate::producer_state::ProducerState::begin_verification`]. An open transaction is verified again in each leader epoch.
    pub fn begin_verification(
        &mut self,
        batch: &BatchHeader,
        begins_at_zero: bool,
        now: Millis,
    ) -> Option<VerificationGuard> {
        let begun = self.producers.begin_verification(batch, begins_at_zero, now);
        begun.or_else(|| self.producers.begin_reverification(batch, *self.epochs.entries().last()?, now))
    }

    /// See [`crate::producer_state::ProducerState::end_verification`].
    pub fn end_verification(&mut self, producer_id: ProducerId, guard: VerificationGuard, is_known: bool) {
        self.producers.end_verification(producer_id, guard, is_known);
    }
}
