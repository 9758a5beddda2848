//! DescribeTransactions, ListTransactions and the data for metrics.

use std::sync::Arc;

use model::{ErrorCode, Millis};

use super::transaction::Transaction;
use super::txn_shard::{TxnShard, parse_deferred_id};
use super::{DescribedTransaction, ListFilter, ListedTransaction, TransactionState, TxnResponse, TxnSummary};

impl TxnShard {
    pub(super) fn describe(&self, transactional_id: &str) -> TxnResponse {
        if transactional_id.is_empty() {
            return TxnResponse::Describe(Err(ErrorCode::InvalidRequest));
        }
        let found = self.transactions.get(transactional_id);
        TxnResponse::Describe(found.map(described).ok_or(ErrorCode::TransactionalIdNotFound))
    }

    pub(super) fn list(&self, now: Millis, filter: &ListFilter) -> TxnResponse {
        let fits = |of: &Transaction| {
            let runs_ms = now.0.saturating_sub(of.started_at.map_or(-1, |at| at.0));
            (filter.producer_ids.is_empty() || filter.producer_ids.contains(&of.producer_id))
                && filter.states.as_ref().is_none_or(|states| states.contains(&of.state))
                && filter.longer_than_ms.is_none_or(|limit_ms| runs_ms > limit_ms)
        };
        let fitting = self
            .transactions
            .iter()
            .filter(|(id, transaction)| fits(transaction) && parse_deferred_id(id).is_none());
        let mut listed: Vec<_> = fitting
            .map(|(transactional_id, transaction)| ListedTransaction {
                transactional_id: Arc::clone(transactional_id),
                producer_id: transaction.producer_id,
                state: transaction.state,
            })
            .collect();
        listed.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
        TxnResponse::List(listed)
    }

    pub(super) fn summary(&self) -> TxnResponse {
        let open = self.transactions.values().filter(|of| of.state == TransactionState::Ongoing);
        TxnResponse::Summary(TxnSummary {
            transactional_ids: self.transactions.len(),
            oldest: open.filter_map(|of| of.started_at).min(),
            timeouts: self.expiry.timed_out,
        })
    }
}

fn described(transaction: &Transaction) -> DescribedTransaction {
    DescribedTransaction {
        state: transaction.state,
        producer: transaction.producer(),
        timeout_ms: transaction.timeout_ms,
        started_at: transaction.started_at,
        partitions: transaction.partitions.iter().cloned().collect(),
    }
}
