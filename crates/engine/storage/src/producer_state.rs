//! A partition's state for each producer that wrote to it: enough to detect a batch that is a duplicate, out
//! of order, or from an older producer epoch. Pure.
//!
//! ```text
//! no entry ──batch──▶ (epoch, last five batches) ──higher epoch, sequence 0──▶ (new epoch, one batch)
//!                        │ nothing written for producer.id.expiration.ms ──▶ no entry
//!
//! transactional batch ──▶ open ──marker──▶ decided ──high watermark passes the marker──▶ forgotten
//! ```
//!
//! `testdata/producers.txt` records producers' exchanges with Apache Kafka, and `tests.rs` replays them
//! against this module.

mod error;
pub(crate) mod expiry;
mod snapshot;
mod verification;

use std::collections::{BTreeMap, HashMap, VecDeque};

use model::{BatchHeader, EndTxnMarker, Millis, Offset, ProducerEpoch, ProducerId, TransactionMarker};

pub use error::ProducerError;
use expiry::History;
pub use snapshot::SnapshotError;
pub use verification::VerificationGuard;
use verification::Verifications;

/// Number of batches kept per producer to detect duplicates. Equals a producer's maximum number of requests
/// in flight.
pub const BATCHES_MAX: usize = 5;
const NO_SEQUENCE: i32 = -1;

/// A batch that a producer wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchMetadata {
    pub last_sequence: i32,
    pub last_offset: Offset,
    /// Last offset minus first offset.
    pub offset_delta: i32,
    pub timestamp: i64,
    /// Whether the batch's transaction is known to have committed. Snapshots omit this.
    pub is_committed: bool,
}

impl BatchMetadata {
    fn of(batch: &BatchHeader) -> Self {
        Self {
            last_sequence: batch.last_sequence(),
            last_offset: batch.last_offset(),
            offset_delta: batch.last_offset_delta,
            timestamp: batch.max_timestamp,
            is_committed: false,
        }
    }

    #[must_use]
    pub fn first_offset(&self) -> Offset {
        Offset(self.last_offset.0.saturating_sub(i64::from(self.offset_delta)))
    }

    #[must_use]
    pub fn first_sequence(&self) -> i32 {
        let first = i64::from(self.last_sequence) - i64::from(self.offset_delta);
        i32::try_from(first.rem_euclid(1 << 31)).unwrap_or(0)
    }
}

/// The state of one producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerEntry {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    /// The latest batches of the current epoch, oldest first, at most [`BATCHES_MAX`].
    pub batches: VecDeque<BatchMetadata>,
    /// Largest record timestamp of the last batch or marker. A snapshot has one timestamp per producer, so this
    /// equals `last_written` after one is loaded.
    pub last_timestamp: i64,
    /// This broker's time when it appended the last batch or marker, or an estimate if that was replayed or copied later.
    /// Expiry counts from here; see `expiry.rs`.
    pub last_written: Millis,
    pub coordinator_epoch: i32,
    pub current_txn_first_offset: Option<Offset>,
}

impl ProducerEntry {
    fn new(producer_id: ProducerId) -> Self {
        Self {
            producer_id,
            producer_epoch: ProducerEpoch::NONE,
            batches: VecDeque::new(),
            last_timestamp: -1,
            last_written: Millis(-1),
            coordinator_epoch: -1,
            current_txn_first_offset: None,
        }
    }

    /// Returns the last sequence number, or −1 if no batch of the current epoch is known.
    #[must_use]
    pub fn last_sequence(&self) -> i32 {
        self.batches.back().map_or(NO_SEQUENCE, |batch| batch.last_sequence)
    }

    fn find_duplicate(&self, batch: &BatchHeader) -> Option<&BatchMetadata> {
        let range = (batch.base_sequence, batch.last_sequence());
        let is_same = |known: &&BatchMetadata| (known.first_sequence(), known.last_sequence) == range;
        let may_be = batch.producer_epoch == self.producer_epoch && batch.base_sequence != NO_SEQUENCE;
        self.batches.iter().filter(|_| may_be).find(is_same)
    }

    /// Checks that a batch with the sequence numbers of `earlier` may be acknowledged as its duplicate.
    ///
    /// Before transaction version 2, an abort keeps the epoch. librdkafka then reuses the sequence numbers of a batch
    /// that was waiting for a retry, although it may have been stored. The new records would be dropped from a
    /// transaction that commits. They cannot be appended either, because they may be a late retry of the aborted ones.
    fn check_duplicate(&self, batch: &BatchHeader, earlier: &BatchMetadata) -> Result<(), ProducerError> {
        let is_open = self.current_txn_first_offset.is_some_and(|first| first <= earlier.last_offset);
        if !batch.attributes.is_transactional() || is_open || earlier.is_committed {
            return Ok(());
        }
        Err(ProducerError::ReusedSequence { producer_id: self.producer_id, found: batch.base_sequence })
    }

    /// Checks the batch's sequence number. A new epoch must start at 0, unless no epoch was known before.
    fn check_sequence(&self, batch: &BatchHeader) -> Result<(), ProducerError> {
        let is_same_epoch = batch.producer_epoch == self.producer_epoch;
        let last = if is_same_epoch { self.last_sequence() } else { NO_SEQUENCE };
        if follows(last, batch.base_sequence) || self.producer_epoch == ProducerEpoch::NONE {
            return Ok(());
        }
        Err(ProducerError::OutOfOrderSequence {
            producer_id: self.producer_id,
            found: batch.base_sequence,
            last: self.last_sequence(),
        })
    }

    fn set_epoch(&mut self, epoch: ProducerEpoch) {
        if epoch != self.producer_epoch {
            self.producer_epoch = epoch;
            self.batches.clear();
        }
    }
}

/// Whether a batch is new to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    New,
    /// The batch duplicates this earlier one.
    Duplicate(BatchMetadata),
}

/// The producers of one partition. Bounded by `producer.id.expiration.ms`.
#[derive(Clone, Debug, Default)]
pub struct ProducerState {
    producers: HashMap<ProducerId, ProducerEntry>,
    /// First offset of each open transaction.
    open_transactions: BTreeMap<Offset, ProducerId>,
    /// First offset and marker offset of each ended transaction whose marker could still be lost with this
    /// leader. Read-committed consumers must not see a transaction that another leader may end differently.
    decided_transactions: BTreeMap<Offset, Offset>,
    verifications: Verifications,
    /// Allocated on first use, since most logs never need it.
    history: Option<Box<History>>,
}

impl ProducerState {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.producers.is_empty()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.producers.len()
    }

    /// # Panics
    /// If the producer entries and the open transactions are inconsistent.
    pub fn check_invariants(&self) {
        let mut open = 0;
        for (id, entry) in &self.producers {
            assert!(*id == entry.producer_id && entry.batches.len() <= BATCHES_MAX, "{entry:?}");
            if let Some(first) = entry.current_txn_first_offset {
                assert_eq!(self.open_transactions.get(&first), Some(id), "{entry:?}");
                open += 1;
            }
        }
        assert_eq!(self.open_transactions.len(), open, "{:?}", self.open_transactions);
    }

    #[must_use]
    pub fn contains(&self, producer_id: ProducerId) -> bool {
        self.producers.contains_key(&producer_id)
    }

    /// Returns the entries in arbitrary order.
    pub fn entries(&self) -> impl Iterator<Item = &ProducerEntry> {
        self.producers.values()
    }

    /// Checks whether a leader may append a data batch. A batch without a producer ID is always accepted. A
    /// batch without a sequence number, which only a coordinator writes, is accepted unless its epoch is
    /// stale.
    ///
    /// # Errors
    /// A stale epoch, an out-of-order or reused sequence number, or a non-transactional batch during an open
    /// transaction.
    pub fn check(&self, batch: &BatchHeader) -> Result<Verdict, ProducerError> {
        if !batch.has_producer_id() {
            return Ok(Verdict::New);
        }
        let producer_id = batch.producer_id;
        let Some(entry) = self.producers.get(&producer_id) else {
            // The producer is unknown: it expired, or its records were deleted. Any sequence number is
            // accepted.
            check_epoch(batch, ProducerEpoch::NONE)?;
            return Ok(Verdict::New);
        };
        if let Some(duplicate) = entry.find_duplicate(batch) {
            entry.check_duplicate(batch, duplicate)?;
            return Ok(Verdict::Duplicate(*duplicate));
        }
        check_epoch(batch, entry.producer_epoch)?;
        if batch.base_sequence != NO_SEQUENCE {
            entry.check_sequence(batch)?;
        }
        if entry.current_txn_first_offset.is_some() && !batch.attributes.is_transactional() {
            return Err(ProducerError::NotTransactional { producer_id });
        }
        Ok(Verdict::New)
    }

    /// Returns the error for a retry whose first copy is lost.
    pub(crate) fn out_of_order(&self, retry: &BatchHeader) -> ProducerError {
        let (producer_id, found) = (retry.producer_id, retry.base_sequence);
        let last = self.producers.get(&producer_id).map_or(NO_SEQUENCE, ProducerEntry::last_sequence);
        ProducerError::OutOfOrderSequence { producer_id, found, last }
    }

    /// Checks whether a leader may append a coordinator's marker. Before transaction version 2, a marker has
    /// the epoch of the transaction's batches. From version 2 on it has a higher one, so that a late marker
    /// cannot end the next transaction.
    ///
    /// # Errors
    /// The producer epoch or the coordinator epoch is stale.
    pub fn check_marker(
        &self,
        marker: &BatchHeader,
        coordinator_epoch: i32,
        transaction_version: i16,
    ) -> Result<(), ProducerError> {
        let Some(entry) = self.producers.get(&marker.producer_id) else {
            return check_epoch(marker, ProducerEpoch::NONE);
        };
        let (producer_id, current) = (marker.producer_id, entry.producer_epoch);
        check_epoch(marker, current)?;
        // With no transaction open, this is a harmless duplicate of the previous marker.
        let is_late = marker.producer_epoch == current && entry.current_txn_first_offset.is_some();
        if transaction_version >= 2 && is_late {
            return Err(ProducerError::InvalidProducerEpoch { producer_id, found: current, current });
        }
        if coordinator_epoch < entry.coordinator_epoch {
            let (found, current) = (coordinator_epoch, entry.coordinator_epoch);
            return Err(ProducerError::CoordinatorFenced { producer_id, found, current });
        }
        Ok(())
    }

    /// Records a data batch that is in the log at `batch.base_offset`, whether it came from a client, the
    /// leader or recovery.
    pub fn update(&mut self, batch: &BatchHeader, now: Millis) {
        if !batch.has_producer_id() {
            return;
        }
        let entry =
            self.producers.entry(batch.producer_id).or_insert_with(|| ProducerEntry::new(batch.producer_id));
        entry.set_epoch(batch.producer_epoch);
        if entry.batches.len() == BATCHES_MAX {
            entry.batches.pop_front();
        }
        entry.batches.push_back(BatchMetadata::of(batch));
        (entry.last_timestamp, entry.last_written) = (batch.max_timestamp, now);
        if batch.attributes.is_transactional() && entry.current_txn_first_offset.is_none() {
            entry.current_txn_first_offset = Some(batch.base_offset);
            self.open_transactions.insert(batch.base_offset, batch.producer_id);
            self.forget_verification(batch.producer_id);
        }
    }

    /// Returns whether the batch has no producer, or is the next one in its producer's epoch and transaction.
    pub(crate) fn is_continued_by(&self, batch: &BatchHeader) -> bool {
        let Some(entry) = self.producers.get(&batch.producer_id) else {
            return batch.producer_id == ProducerId::NONE && !batch.attributes.is_transactional();
        };
        entry.producer_epoch == batch.producer_epoch
            && follows(entry.last_sequence(), batch.base_sequence)
            && entry.current_txn_first_offset.is_some() == batch.attributes.is_transactional()
            && !batch.attributes.is_control()
    }

    /// Returns whether a producer that wrote after `since` may have earlier batches that are unknown because
    /// snapshots omit them.
    pub(crate) fn forgot_batches(&self, since: Millis) -> bool {
        self.producers.values().any(|entry| {
            let first = entry.batches.front().filter(|_| entry.batches.len() < BATCHES_MAX);
            entry.last_written >= since && first.is_some_and(|first| first.first_sequence() > 0)
        })
    }

    /// Records a batch that precedes its producer's last batch. Call this in log order.
    pub(crate) fn remember(&mut self, batch: &BatchHeader) {
        let Some(entry) = self.producers.get_mut(&batch.producer_id) else { return };
        let is_data = !batch.attributes.is_control() && batch.base_sequence != NO_SEQUENCE;
        if !is_data || batch.producer_epoch != entry.producer_epoch {
            return;
        }
        let known = entry.batches.partition_point(|known| known.last_offset < batch.last_offset());
        // Skip a batch that comes after the last one or is already known. Its header is not verified, and damaged sequence numbers
        // must not match a future batch.
        let is_earlier = |next: &BatchMetadata| {
            let distance = next.first_sequence().wrapping_sub(batch.last_sequence()) & i32::MAX;
            next.last_offset > batch.last_offset() && (1..1 << 30).contains(&distance)
        };
        if !entry.batches.get(known).is_some_and(is_earlier) {
            return;
        }
        entry.batches.insert(known, BatchMetadata::of(batch));
        if entry.batches.len() > BATCHES_MAX {
            entry.batches.pop_front();
        }
    }

    /// Records a transaction marker that is in the log. Returns the first offset of the transaction that it
    /// ends.
    pub fn end_transaction(
        &mut self,
        marker: &BatchHeader,
        end: EndTxnMarker,
        now: Millis,
    ) -> Option<Offset> {
        let entry = self
            .producers
            .entry(marker.producer_id)
            .or_insert_with(|| ProducerEntry::new(marker.producer_id));
        entry.set_epoch(marker.producer_epoch);
        entry.coordinator_epoch = end.coordinator_epoch;
        (entry.last_timestamp, entry.last_written) = (marker.max_timestamp, now);
        let first_offset = entry.current_txn_first_offset.take();
        for batch in &mut entry.batches {
            if first_offset.is_some_and(|first| first <= batch.last_offset) {
                batch.is_committed = end.marker == TransactionMarker::Commit;
            }
        }
        self.forget_ended_verification(marker.producer_id, marker.producer_epoch);
        let first_offset = first_offset?;
        self.open_transactions.remove(&first_offset);
        self.decided_transactions.insert(first_offset, marker.last_offset());
        Some(first_offset)
    }

    /// Ends the producer's transaction without an outcome. Only for one that has no record in the log.
    pub(crate) fn forget_open_transaction(&mut self, producer_id: ProducerId) {
        let entry = self.producers.get_mut(&producer_id);
        if let Some(first_offset) = entry.and_then(|it| it.current_txn_first_offset.take()) {
            self.open_transactions.remove(&first_offset);
        }
    }

    /// Returns whether the producer has an open transaction in this epoch.
    #[must_use]
    pub fn has_open_transaction(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        let entry = self.producers.get(&producer_id);
        entry.is_some_and(|entry| entry.producer_epoch == epoch && entry.current_txn_first_offset.is_some())
    }

    /// Returns the first offset of the oldest open transaction.
    #[must_use]
    pub fn first_undecided_offset(&self) -> Option<Offset> {
        self.open_transactions.first_key_value().map(|(offset, _)| *offset)
    }

    /// Returns the first offset of the oldest transaction that is open or whose marker is not below the high
    /// watermark. Transactions with a marker below it are forgotten, since the high watermark never decreases
    /// on one leader.
    pub fn first_unstable_offset(&mut self, high_watermark: Offset) -> Option<Offset> {
        self.forget_stable_transactions(high_watermark);
        let decided = self.decided_transactions.first_key_value().map(|(offset, _)| *offset);
        self.first_undecided_offset().into_iter().chain(decided).min()
    }

    pub(crate) fn forget_stable_transactions(&mut self, high_watermark: Offset) {
        self.decided_transactions.retain(|_, marker| *marker >= high_watermark);
    }

    /// Copies the decided but still unstable transactions, which snapshots omit, from an earlier state of the
    /// same log. The log now ends at `end`.
    pub(crate) fn inherit_decided_transactions(&mut self, earlier: &Self, end: Offset) {
        let kept = earlier.decided_transactions.iter().filter(|(_, marker)| **marker < end);
        self.decided_transactions.extend(kept);
    }

    /// Returns the time of the latest write by any known producer.
    pub(crate) fn last_written(&self) -> Millis {
        self.producers.values().map(|entry| entry.last_written).max().unwrap_or(Millis(-1))
    }
}

fn check_epoch(batch: &BatchHeader, current: ProducerEpoch) -> Result<(), ProducerError> {
    let (producer_id, found) = (batch.producer_id, batch.producer_epoch);
    if found >= current {
        return Ok(());
    }
    Err(ProducerError::InvalidProducerEpoch { producer_id, found, current })
}

fn follows(last: i32, next: i32) -> bool {
    last.checked_add(1).unwrap_or(0) == next
}

#[cfg(test)]
mod tests;
