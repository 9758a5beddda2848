//! Transactions in one partition: verification of their first batches, and their markers.

use model::{BatchHeader, EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId};
use storage::log::Writers;
use storage::producer_state::VerificationGuard;

use super::{Partition, PartitionError};

impl Partition {
    /// Appends the marker that ends a producer's transaction, with that transaction's `transaction_version`.
    /// It is written even if the producer has no records here, to fence its epoch. Returns the leader epoch
    /// and the offset after the marker, for [`Self::wait_while_leading`].
    ///
    /// # Errors
    /// This broker is not the leader, the producer epoch or coordinator epoch is stale, or the disk fails.
    pub fn append_marker(
        &self,
        producer: (ProducerId, ProducerEpoch),
        marker: EndTxnMarker,
        transaction_version: i16,
        now: Millis,
    ) -> Result<(LeaderEpoch, Offset), PartitionError> {
        let batch = marker.batch(now.0, producer.0, producer.1);
        let appended = self.append_with(Writers::Coordinators, &batch, true, now, |log, leader_epoch| {
            let info = log.append_marker(producer, marker, transaction_version, leader_epoch, now)?;
            Ok((info, batch.len() as u64))
        });
        let (info, _) = appended?;
        self.counters.count_own_batch(1, batch.len());
        Ok((info.leader_epoch, Offset(info.last_offset.0 + 1)))
    }

    /// Starts verifying a transactional batch before it is appended. If the coordinator must be asked,
    /// returns the guard to pass back with its response. `begins_at_zero` means that the producer's epoch is
    /// specific to this transaction.
    ///
    /// # Errors
    /// This broker is not the leader.
    pub fn begin_verification(
        &self,
        batch: &BatchHeader,
        begins_at_zero: bool,
        now: Millis,
    ) -> Result<Option<VerificationGuard>, PartitionError> {
        self.with_log(LeaderEpoch::NONE, now, |log, _| Ok(log.begin_verification(batch, begins_at_zero, now)))
    }

    /// Records the coordinator's response to a verification.
    pub fn end_verification(
        &self,
        producer_id: ProducerId,
        guard: VerificationGuard,
        is_known: bool,
        now: Millis,
    ) {
        let end = self.with_log(LeaderEpoch::NONE, now, |log, _| {
            log.end_verification(producer_id, guard, is_known);
            Ok(())
        });
        // If this broker is no longer the leader, the append is rejected for that reason.
        drop(end);
    }
}
