//! The state of one transactional id and its transitions. Nothing is written here: each function returns the
//! next value, which takes effect once its record is in the log.

use std::collections::BTreeSet;

use model::{Millis, ProducerEpoch, ProducerId, TopicPartition};

use super::{Producer, TransactionState, TransactionVersion};

/// The highest epoch that a client may have. The next one is reserved for fencing.
const CLIENT_EPOCH_MAX: ProducerEpoch = ProducerEpoch(i16::MAX - 1);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Transaction {
    pub(super) producer_id: ProducerId,
    /// The `producer_id` before the last change.
    pub(super) previous_producer_id: ProducerId,
    /// The id that the producer switches to when the transaction completes, because its epochs are exhausted.
    pub(super) next_producer_id: ProducerId,
    pub(super) producer_epoch: ProducerEpoch,
    /// The epoch in the request that led to `producer_epoch`, used to recognise a retry. Not persisted.
    pub(super) last_producer_epoch: ProducerEpoch,
    pub(super) timeout_ms: i32,
    pub(super) state: TransactionState,
    pub(super) partitions: BTreeSet<TopicPartition>,
    pub(super) started_at: Option<Millis>,
    pub(super) updated_at: Millis,
    /// The transaction version of the client that made the last change.
    pub(super) client_version: TransactionVersion,
}

pub(super) fn is_exhausted(epoch: ProducerEpoch) -> bool {
    epoch >= CLIENT_EPOCH_MAX
}

/// Returns the next epoch, saturating at the maximum.
fn bumped(epoch: ProducerEpoch) -> ProducerEpoch {
    ProducerEpoch(epoch.0.saturating_add(1))
}

impl Transaction {
    /// Creates the state of a transactional id that is used for the first time.
    pub(super) fn new(producer_id: ProducerId, timeout_ms: i32, now: Millis) -> Self {
        Self {
            producer_id,
            previous_producer_id: ProducerId::NONE,
            next_producer_id: ProducerId::NONE,
            producer_epoch: ProducerEpoch::NONE,
            last_producer_epoch: ProducerEpoch::NONE,
            timeout_ms,
            state: TransactionState::Empty,
            partitions: BTreeSet::new(),
            started_at: None,
            updated_at: now,
            client_version: TransactionVersion::V0,
        }
    }

    pub(super) fn producer(&self) -> Producer {
        (self.producer_id, self.producer_epoch)
    }

    pub(super) fn is_exhausted(&self) -> bool {
        is_exhausted(self.producer_epoch)
    }

    /// Returns when the ongoing transaction times out, if there is one.
    pub(super) fn times_out_at(&self) -> Option<Millis> {
        let started_at = self.started_at.filter(|_| self.state == TransactionState::Ongoing)?;
        Some(Millis(started_at.0.saturating_add(self.timeout_ms.into()).saturating_add(1)))
    }

    /// Returns the state after a producer initialises with `epoch`. `last` is the epoch that it claimed to
    /// have.
    pub(super) fn with_epoch(
        &self,
        (epoch, last): (ProducerEpoch, ProducerEpoch),
        timeout_ms: i32,
        now: Millis,
    ) -> Self {
        Self {
            previous_producer_id: self.producer_id,
            producer_epoch: epoch,
            last_producer_epoch: last,
            timeout_ms,
            state: TransactionState::Empty,
            partitions: BTreeSet::new(),
            started_at: None,
            updated_at: now,
            ..self.clone()
        }
    }

    pub(super) fn with_next_epoch(&self, last: ProducerEpoch, timeout_ms: i32, now: Millis) -> Self {
        self.with_epoch((bumped(self.producer_epoch), last), timeout_ms, now)
    }

    /// Like [`Self::with_epoch`], but with a fresh producer id.
    pub(super) fn with_producer_id(
        &self,
        producer_id: ProducerId,
        last: ProducerEpoch,
        timeout_ms: i32,
        now: Millis,
    ) -> Self {
        Self { producer_id, ..self.with_epoch((ProducerEpoch(0), last), timeout_ms, now) }
    }

    pub(super) fn with_partitions(
        &self,
        partitions: impl IntoIterator<Item = TopicPartition>,
        client_version: TransactionVersion,
        now: Millis,
    ) -> Self {
        let mut next = Self {
            previous_producer_id: self.producer_id,
            state: TransactionState::Ongoing,
            started_at: if self.state == TransactionState::Ongoing { self.started_at } else { Some(now) },
            updated_at: now,
            client_version,
            ..self.clone()
        };
        next.partitions.extend(partitions);
        next
    }

    /// Returns the state once the outcome is decided. With KIP-890 the client continues with the next epoch,
    /// or with `next_producer_id`.
    pub(super) fn prepared(
        &self,
        is_commit: bool,
        client_version: TransactionVersion,
        next_producer_id: ProducerId,
        now: Millis,
    ) -> Self {
        let (producer_epoch, last_producer_epoch) = if client_version.bumps_epoch() {
            (bumped(self.producer_epoch), self.producer_epoch)
        } else {
            (self.producer_epoch, self.last_producer_epoch)
        };
        Self {
            previous_producer_id: self.producer_id,
            next_producer_id,
            producer_epoch,
            last_producer_epoch,
            state: if is_commit { TransactionState::PrepareCommit } else { TransactionState::PrepareAbort },
            // A transaction without partitions has no start time yet.
            started_at: if self.state == TransactionState::Ongoing { self.started_at } else { Some(now) },
            updated_at: now,
            client_version,
            ..self.clone()
        }
    }

    /// Returns the state after the coordinator aborts the transaction and fences its producer.
    pub(super) fn fenced(
        &self,
        version: TransactionVersion,
        next_producer_id: ProducerId,
        now: Millis,
    ) -> Self {
        if version.bumps_epoch() {
            return self.prepared(false, version, next_producer_id, now);
        }
        let prepared = self.prepared(false, TransactionVersion::V0, ProducerId::NONE, now);
        Self {
            producer_epoch: bumped(self.producer_epoch),
            last_producer_epoch: ProducerEpoch::NONE,
            ..prepared
        }
    }

    /// Returns the state once all markers are written.
    pub(super) fn completed(&self, now: Millis) -> Self {
        let rotates = self.client_version.bumps_epoch() && self.next_producer_id != ProducerId::NONE;
        let (producer_id, producer_epoch) =
            if rotates { (self.next_producer_id, ProducerEpoch(0)) } else { self.producer() };
        Self {
            producer_id,
            previous_producer_id: self.producer_id,
            next_producer_id: ProducerId::NONE,
            producer_epoch,
            state: if self.state == TransactionState::PrepareCommit {
                TransactionState::CompleteCommit
            } else {
                TransactionState::CompleteAbort
            },
            partitions: BTreeSet::new(),
            updated_at: now,
            ..self.clone()
        }
    }
}
