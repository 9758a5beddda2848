//! EndTxn: a producer commits or aborts its transaction.
//!
//! Without KIP-890, only the state distinguishes a retry from an invalid request. With KIP-890 the epoch
//! does: the response to the first request carried the producer's next epoch, so a request with the last
//! (previous) epoch is a retry after a lost response.
//!
//! | with KIP-890     | abort, last epoch | abort, current | commit, last epoch | commit, current |
//! |------------------|-------------------|----------------|--------------------|-----------------|
//! | `Empty`          | fenced            | aborted        | fenced             | committed       |
//! | `CompleteAbort`  | repeated          | aborted        | fenced             | committed       |
//! | `CompleteCommit` | invalid           | aborted        | repeated           | committed       |
//!
//! With the current epoch, these states end an empty transaction. A coordinator that has not yet learned of its
//! successor sees every new transaction as empty. Its write then fails with a retriable error, whereas
//! INVALID_TXN_STATE would be fatal to the client (KAFKA-21181).
//!
//! If a commit finds its transaction aborted, the coordinator has aborted it in the meantime because it timed
//! out. INVALID_TXN_STATE would be fatal to the client, whereas fencing makes it start again (KAFKA-20785).
//!
//! Kafka fences a producer that ends its next transaction while the previous one's markers are being written.
//! Here the producer is asked to retry, as it is when it adds a partition.

use model::{ErrorCode, Millis, ProducerEpoch, ProducerId};
use protocol::Str;

use super::transaction::Transaction;
use super::txn_shard::TxnShard;
use super::{Producer, TransactionState, TransactionVersion, TxnEffect, TxnResponse};
use crate::shard::{Effect, Ticket};

/// The outcome of a request to end a transaction.
#[derive(Debug, PartialEq, Eq)]
enum Decision {
    End,
    /// The request is a retry of one that already succeeded.
    Repeated,
    Refused(ErrorCode),
}

impl TxnShard {
    pub(super) fn end_transaction(
        &mut self,
        now: Millis,
        ticket: Ticket,
        transactional_id: &Str,
        producer: Producer,
        is_commit: bool,
        client_version: TransactionVersion,
    ) -> TxnEffect {
        let refused = |error| Effect::Reply(ticket, TxnResponse::EndTransaction(Err(error)));
        if transactional_id.is_empty() {
            return refused(ErrorCode::InvalidRequest);
        }
        let Some(current) = self.transactions.get(&**transactional_id) else {
            return refused(ErrorCode::InvalidProducerIdMapping);
        };
        let decision = if client_version.bumps_epoch() {
            decide_with_epochs(current, producer, is_commit)
        } else {
            decide_by_state(current, producer, is_commit)
        };
        match decision {
            Decision::Refused(error) => return refused(error),
            Decision::Repeated => {
                let producer = current.producer();
                return Effect::ReplyWhenCommitted(ticket, TxnResponse::EndTransaction(Ok(producer)));
            }
            Decision::End => {}
        }
        let next_producer_id = if client_version.bumps_epoch() && current.is_exhausted() {
            let Some(next) = self.host.next_producer_id() else {
                return Effect::Reply(ticket, TxnResponse::OutOfProducerIds);
            };
            next
        } else {
            ProducerId::NONE
        };
        let prepared = current.prepared(is_commit, client_version, next_producer_id, now);
        let answer = TxnResponse::EndTransaction(Ok(prepared.completed(now).producer()));
        let transactional_id = self.id(transactional_id);
        self.put_prepared(&transactional_id, &prepared, vec![(ticket, answer)])
    }
}

fn decide_by_state(current: &Transaction, (id, epoch): Producer, is_commit: bool) -> Decision {
    if current.producer_id != id {
        return Decision::Refused(ErrorCode::InvalidProducerIdMapping);
    }
    if current.producer_epoch != epoch {
        return Decision::Refused(ErrorCode::ProducerFenced);
    }
    match current.state {
        TransactionState::Ongoing => Decision::End,
        TransactionState::CompleteCommit if is_commit => Decision::Repeated,
        TransactionState::CompleteAbort if !is_commit => Decision::Repeated,
        // A retry of the same decision. The producer keeps retrying until the markers are written.
        TransactionState::PrepareCommit if is_commit => Decision::Refused(ErrorCode::ConcurrentTransactions),
        TransactionState::PrepareAbort if !is_commit => Decision::Refused(ErrorCode::ConcurrentTransactions),
        _ => Decision::Refused(ErrorCode::InvalidTxnState),
    }
}

fn decide_with_epochs(current: &Transaction, (id, epoch): Producer, is_commit: bool) -> Decision {
    let has_rotated = current.previous_producer_id == id
        && epoch == ProducerEpoch(i16::MAX - 1)
        && current.producer_epoch == ProducerEpoch(0);
    let has_last_epoch = epoch.0.checked_add(1) == Some(current.producer_epoch.0);
    let has_current_epoch = epoch == current.producer_epoch;
    if current.state.is_prepared() && current.next_producer_id == id && epoch == ProducerEpoch(0) {
        // The producer already uses its new id and is ending its next transaction.
        return Decision::Refused(ErrorCode::ConcurrentTransactions);
    }
    if current.producer_id != id && !has_rotated {
        return Decision::Refused(ErrorCode::InvalidProducerIdMapping);
    }
    let is_valid = match current.state {
        // With the current epoch, the request ends the next transaction, which has to wait for this one.
        TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
            has_last_epoch || has_current_epoch
        }
        TransactionState::CompleteCommit | TransactionState::CompleteAbort => {
            has_last_epoch || has_rotated || has_current_epoch
        }
        _ => has_current_epoch,
    };
    if !is_valid {
        return Decision::Refused(ErrorCode::ProducerFenced);
    }
    let is_repeated = has_last_epoch || has_rotated;
    match (current.state, is_commit) {
        (TransactionState::Ongoing | TransactionState::Empty, _) => Decision::End,
        (TransactionState::PrepareCommit | TransactionState::PrepareAbort, _) => {
            Decision::Refused(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::CompleteCommit, true) | (TransactionState::CompleteAbort, false)
            if is_repeated =>
        {
            Decision::Repeated
        }
        (TransactionState::CompleteCommit | TransactionState::CompleteAbort, _) if !is_repeated => {
            Decision::End
        }
        (TransactionState::CompleteAbort, true) if is_repeated => {
            Decision::Refused(ErrorCode::ProducerFenced)
        }
        _ => Decision::Refused(ErrorCode::InvalidTxnState),
    }
}
