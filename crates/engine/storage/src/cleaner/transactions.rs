//! Tracks which transactional batches are aborted and which markers are no longer needed. Pure.
//!
//! Batches must be passed in log order. A marker may be removed once no batch of its transaction precedes it.
//! While one remains, even an empty one, the marker is retained, and so is an ABORT marker's entry in the
//! transaction index.

use std::collections::{HashMap, HashSet};

use model::{BatchHeader, Offset, ProducerId, TransactionMarker};

use crate::txn_index::AbortedTxn;

/// Transaction state during one pass over a log.
#[derive(Debug, Default)]
pub(crate) struct Transactions {
    /// Aborted transactions, sorted by first offset. Those before `next` have begun.
    aborted: Vec<AbortedTxn>,
    next: usize,
    /// Aborted transactions whose marker has not been seen yet, and whether any of their batches has.
    ongoing_aborted: HashMap<ProducerId, (AbortedTxn, bool)>,
    /// Producers with a batch in a non-aborted transaction whose marker has not been seen yet.
    ongoing_committed: HashSet<ProducerId>,
    /// Transaction index entries that are still needed.
    kept: Vec<AbortedTxn>,
}

impl Transactions {
    /// `aborted` lists the aborted transactions with a batch or a marker in the scanned part of the log.
    pub(crate) fn new(mut aborted: Vec<AbortedTxn>) -> Self {
        aborted.sort_by_key(|aborted| aborted.first_offset);
        Self { aborted, ..Self::default() }
    }

    /// Records a data batch and returns whether its transaction was aborted.
    pub(crate) fn on_data(&mut self, batch: &BatchHeader) -> bool {
        self.begin_up_to(batch.last_offset());
        if !batch.attributes.is_transactional() {
            return false;
        }
        match self.ongoing_aborted.get_mut(&batch.producer_id) {
            Some((_, has_batches)) => {
                *has_batches = true;
                true
            }
            None => {
                self.ongoing_committed.insert(batch.producer_id);
                false
            }
        }
    }

    /// Records a control batch and returns whether it may be removed, because no batch of its transaction was
    /// seen. `marker` is `None` if the batch is empty or holds another kind of control record.
    pub(crate) fn on_control(&mut self, batch: &BatchHeader, marker: Option<TransactionMarker>) -> bool {
        self.begin_up_to(batch.last_offset());
        match marker {
            Some(TransactionMarker::Abort) => match self.ongoing_aborted.remove(&batch.producer_id) {
                Some((aborted, true)) => {
                    self.kept.push(aborted);
                    false
                }
                _ => true,
            },
            Some(TransactionMarker::Commit) => !self.ongoing_committed.remove(&batch.producer_id),
            None => batch.records_count == 0,
        }
    }

    fn begin_up_to(&mut self, offset: Offset) {
        while let Some(aborted) = self.aborted.get(self.next).filter(|next| next.first_offset <= offset) {
            self.ongoing_aborted.entry(aborted.producer_id).or_insert((*aborted, false));
            self.next += 1;
        }
    }

    /// Returns the transaction index entries for the markers retained since the last call.
    pub(crate) fn take_kept(&mut self) -> Vec<AbortedTxn> {
        std::mem::take(&mut self.kept)
    }
}
