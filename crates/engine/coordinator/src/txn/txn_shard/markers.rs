//! The queue of decided transactions whose markers must be written.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use model::Millis;

use super::deferred::{deferral, parse_deferred_id};
use super::{TxnShard, TxnTag};
use crate::shard::{Effect, Ticket, Write};
use crate::txn::transaction::Transaction;
use crate::txn::{DeferredMarkers, Markers, MarkersId, TransactionState, TxnEffect, TxnResponse, records};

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
    /// The task that gets the markers. If another could replace it, the markers that it is writing would be abandoned.
    collector: Option<u64>,
    last_number: u64,
    /// The value of `last_number` when the latest `NextMarkers` request arrived. Its response has the higher numbers.
    number_before_request: u64,
}

impl TxnShard {
    pub(in crate::txn) fn next_markers(
        &mut self,
        ticket: Ticket,
        collector: u64,
        is_retry: bool,
        effects: &mut Vec<TxnEffect>,
    ) {
        let queue = &mut self.markers;
        if *queue.collector.get_or_insert(collector) != collector {
            effects.push(Effect::Reply(ticket, TxnResponse::NextMarkers(Vec::new())));
            return;
        }
        let received_up_to = std::mem::replace(&mut queue.number_before_request, queue.last_number);
        if is_retry {
            // The wait for a decision's commit can fail while this shard stays, for example on a hung disk.
            let lost = queue.sent.extract_if(|_, number| *number > received_up_to);
            queue.unsent.extend(lost.map(|(transactional_id, _)| transactional_id));
        }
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
        let deferred_for = parse_deferred_id(transactional_id).map(|(_, topic_id)| topic_id);
        let skipped_topics =
            self.deferred_topics(transaction.producer_id).filter(|_| deferred_for.is_none()).collect();
        Markers {
            id: MarkersId { transactional_id: Arc::clone(transactional_id), coordinator_epoch, number },
            producer: transaction.producer(),
            is_commit: transaction.state == TransactionState::PrepareCommit,
            coordinator_epoch,
            client_version: transaction.client_version,
            partitions: transaction.partitions.iter().cloned().collect(),
            deferred_for,
            skipped_topics,
        }
    }

    /// Takes back a transaction's markers after the record with its decision failed to be written.
    pub(in crate::txn) fn clear_dispatched(&mut self, transactional_id: &str) {
        let transaction = self.transactions.get(transactional_id);
        // The failed record may instead be the one that completes the transaction. That write is retried.
        if transaction.is_none_or(|of| !of.state.is_prepared()) {
            self.markers.sent.remove(transactional_id);
        }
        // Deferred transactions are written in one batch with a completion.
        self.markers
            .sent
            .retain(|id, _| parse_deferred_id(id).is_none() || self.transactions.contains_key(id));
    }

    pub(in crate::txn) fn markers_written(
        &mut self,
        now: Millis,
        ticket: Ticket,
        id: &MarkersId,
        deferred: &[DeferredMarkers],
    ) -> TxnEffect {
        let is_expected = id.coordinator_epoch == self.coordinator_epoch
            && self.markers.sent.get(&id.transactional_id) == Some(&id.number);
        let prepared = self.transactions.get(&id.transactional_id);
        let Some(prepared) = prepared.filter(|of| is_expected && of.state.is_prepared()) else {
            // The id is from another leader epoch. The current leader hands the markers out again.
            return Effect::Reply(ticket, TxnResponse::MarkersWritten);
        };
        let mut replies = vec![(ticket, TxnResponse::MarkersWritten)];
        if parse_deferred_id(&id.transactional_id).is_some() {
            let records = vec![records::tombstone(&id.transactional_id)];
            return Effect::Write(Write { records, producer: None, replies, tag: TxnTag::default() });
        }
        let deferrals: Vec<_> = deferred.iter().map(|markers| deferral(prepared, markers)).collect();
        let completed = prepared.completed(now);
        if deferrals.is_empty() {
            return self.put(&id.transactional_id, &completed, replies, TxnTag::default());
        }
        if let Some(waiting) = self.markers.waiting.take() {
            let batch = deferrals.iter().map(|(id, deferred)| self.dispatch_markers(id, deferred)).collect();
            replies.push((waiting, TxnResponse::NextMarkers(batch)));
        }
        let tag = TxnTag(Some(Arc::clone(&id.transactional_id)));
        let mut effect = self.put(&id.transactional_id, &completed, replies, tag);
        if let Effect::Write(write) = &mut effect {
            // The deferrals come first, so that the outcome is never forgotten without them.
            let version = self.host.transaction_version();
            let first = deferrals.iter().map(|(id, deferred)| records::record(id, deferred, version));
            write.records = first.chain(std::mem::take(&mut write.records)).collect();
        }
        effect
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
