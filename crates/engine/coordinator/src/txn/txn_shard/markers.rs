//! The queue of decided transactions whose markers must be written.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use model::Millis;

use super::{TxnShard, TxnTag};
use crate::shard::{Effect, Ticket};
use crate::txn::transaction::Transaction;
use crate::txn::{Markers, MarkersId, TransactionState, TxnEffect, TxnResponse};

/// Maximum number of transactions handed out at a time.
const BATCH_MAX: usize = 1_000;

/// Soft state: after a restart, all decided transactions are handed out again.
#[derive(Debug, Default)]
pub(in crate::txn) struct MarkerQueue {
    /// Decided but not yet handed out.
    pub(in crate::txn) unsent: BTreeSet<Arc<str>>,
    /// Handed out but not yet acknowledged.
    pub(in crate::txn) sent: HashMap<Arc<str>, u64>,
    /// The waiting `NextMarkers` request. Always `None` while `unsent` is not empty.
    waiting: Option<Ticket>,
    last_number: u64,
}

impl TxnShard {
    pub(in crate::txn) fn next_markers(&mut self, ticket: Ticket, effects: &mut Vec<TxnEffect>) {
        if let Some(other) = self.markers.waiting.take() {
            effects.push(Effect::Reply(other, TxnResponse::NextMarkers(Vec::new())));
        }
        if self.markers.unsent.is_empty() {
            self.markers.waiting = Some(ticket);
            return;
        }
        let mut batch = Vec::new();
        while batch.len() < BATCH_MAX
            && let Some(transactional_id) = self.markers.unsent.pop_first()
        {
            if let Some(transaction) = self.transactions.get(&transactional_id).cloned() {
                batch.push(self.dispatch_markers(&transactional_id, &transaction));
            }
        }
        effects.push(Effect::ReplyWhenCommitted(ticket, TxnResponse::NextMarkers(batch)));
    }

    /// If a `NextMarkers` request is waiting, returns its response with the markers of `transaction`, to be
    /// sent once the record is committed.
    pub(in crate::txn) fn markers_for_waiting(
        &mut self,
        transactional_id: &Arc<str>,
        transaction: &Transaction,
    ) -> Option<(Ticket, TxnResponse)> {
        let ticket = self.markers.waiting.take()?;
        let markers = self.dispatch_markers(transactional_id, transaction);
        Some((ticket, TxnResponse::NextMarkers(vec![markers])))
    }

    fn dispatch_markers(&mut self, transactional_id: &Arc<str>, transaction: &Transaction) -> Markers {
        self.markers.last_number += 1;
        let number = self.markers.last_number;
        self.markers.sent.insert(Arc::clone(transactional_id), number);
        let coordinator_epoch = self.coordinator_epoch;
        Markers {
            id: MarkersId { transactional_id: Arc::clone(transactional_id), coordinator_epoch, number },
            producer: transaction.producer(),
            is_commit: transaction.state == TransactionState::PrepareCommit,
            coordinator_epoch,
            client_version: transaction.client_version,
            partitions: transaction.partitions.iter().cloned().collect(),
        }
    }

    /// Takes back a transaction's markers after the record with its decision failed to be written.
    pub(in crate::txn) fn clear_dispatched(&mut self, transactional_id: &str) {
        let transaction = self.transactions.get(transactional_id);
        // The failed record may instead be the one that completes the transaction. That write is retried.
        if transaction.is_none_or(|of| !of.state.is_prepared()) {
            self.markers.sent.remove(transactional_id);
        }
    }

    pub(in crate::txn) fn markers_written(
        &mut self,
        now: Millis,
        ticket: Ticket,
        id: &MarkersId,
    ) -> TxnEffect {
        let is_expected = id.coordinator_epoch == self.coordinator_epoch
            && self.markers.sent.get(&id.transactional_id) == Some(&id.number);
        let prepared = self.transactions.get(&id.transactional_id);
        let Some(prepared) = prepared.filter(|of| is_expected && of.state.is_prepared()) else {
            // The id is from another leader epoch. The current leader hands the markers out again.
            return Effect::Reply(ticket, TxnResponse::MarkersWritten);
        };
        let completed = prepared.completed(now);
        let replies = vec![(ticket, TxnResponse::MarkersWritten)];
        self.put(&id.transactional_id, &completed, replies, TxnTag::default())
    }

    /// Updates the queue after a transaction's record was replayed.
    pub(in crate::txn) fn follow_markers(&mut self, transactional_id: &Arc<str>, state: TransactionState) {
        if !state.is_prepared() {
            self.markers.sent.remove(transactional_id);
            self.markers.unsent.remove(transactional_id);
        } else if !self.markers.sent.contains_key(transactional_id) {
            self.markers.unsent.insert(Arc::clone(transactional_id));
        }
    }
}
