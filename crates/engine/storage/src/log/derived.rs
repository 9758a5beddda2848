//! Tracks how up to date a log's producer snapshots and transaction indexes are.

use std::ops::Range;

use model::Offset;
use parking_lot::Mutex;

use crate::error::StorageError;
use crate::txn_index::AbortedTxn;

/// Bytes appended between producer snapshots.
const SNAPSHOT_BYTES: u64 = 64 << 20;

#[derive(Debug)]
pub(super) struct Derived {
    /// Offset of the last producer snapshot.
    snapshot_offset: Offset,
    bytes_since_snapshot: u64,
    /// Transactions aborted by markers in the active segment that could not be written to its transaction index yet, in marker order.
    unindexed: Vec<AbortedTxn>,
    /// Some segment has had unknown outcomes. Other logs are spared the search for them.
    had_unknown_outcomes: bool,
    /// The last result of [`Self::hash_aborts`].
    hashed_aborts: Mutex<Option<(Range<Offset>, u64)>>,
}

impl Derived {
    pub(super) fn new(had_unknown_outcomes: bool) -> Self {
        Self {
            snapshot_offset: Offset::NONE,
            bytes_since_snapshot: 0,
            unindexed: Vec::new(),
            had_unknown_outcomes,
            hashed_aborts: Mutex::new(None),
        }
    }

    pub(super) fn snapshot_offset(&self) -> Offset {
        self.snapshot_offset
    }

    /// `Offset::NONE` means that no snapshot has the producer state in memory.
    pub(super) fn set_snapshot_offset(&mut self, offset: Offset) {
        self.snapshot_offset = offset;
    }

    pub(super) fn add(&mut self, bytes: u64) {
        self.bytes_since_snapshot += bytes;
    }

    pub(super) fn is_snapshot_due(&self) -> bool {
        self.bytes_since_snapshot > SNAPSHOT_BYTES
    }

    /// Makes the next snapshot wait a full interval.
    pub(super) fn postpone_snapshot(&mut self) {
        self.bytes_since_snapshot = 0;
    }

    pub(super) fn unindexed(&self) -> &[AbortedTxn] {
        &self.unindexed
    }

    pub(super) fn add_unindexed(&mut self, aborted: AbortedTxn) {
        self.unindexed.push(aborted);
    }

    /// Records that the first of [`Self::unindexed`] is in its index.
    pub(super) fn mark_indexed(&mut self) {
        self.unindexed.remove(0);
    }

    pub(super) fn had_unknown_outcomes(&self) -> bool {
        self.had_unknown_outcomes
    }

    pub(super) fn note_unknown_outcomes(&mut self) {
        self.had_unknown_outcomes = true;
    }

    /// Returns the sum of `hash` over `offsets`. Calls it only for the offsets that were added since the last call, unless others have changed.
    pub(super) fn hash_aborts(
        &self,
        offsets: Range<Offset>,
        hash: impl FnOnce(Range<Offset>) -> Result<u64, StorageError>,
    ) -> Result<u64, StorageError> {
        let mut cached = self.hashed_aborts.lock();
        let known =
            cached.as_ref().filter(|(known, _)| known.start == offsets.start && known.end <= offsets.end);
        let (known_end, mut sum) = known.map_or((offsets.start, 0), |(known, sum)| (known.end, *sum));
        if known_end < offsets.end {
            sum = sum.wrapping_add(hash(known_end..offsets.end)?);
        }
        *cached = Some((offsets.start..known_end.max(offsets.end), sum));
        Ok(sum)
    }

    /// Records that existing entries of the transaction indexes have changed.
    pub(super) fn forget_hash(&mut self) {
        *self.hashed_aborts.get_mut() = None;
    }

    pub(super) fn truncate_to(&mut self, end: Offset) {
        self.unindexed.retain(|aborted| aborted.last_offset < end);
        self.forget_hash();
    }

    pub(super) fn check(&self, log_end_offset: Offset) {
        let markers = || self.unindexed.iter().map(|aborted| aborted.last_offset);
        let are_in_log = markers().is_sorted() && markers().all(|offset| offset < log_end_offset);
        assert!(are_in_log, "{:?}, end {log_end_offset}", self.unindexed);
    }
}
