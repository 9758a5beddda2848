//! InitProducerId: a producer takes over a transactional id. The previous producer is fenced and its
//! transaction aborted.

use std::sync::Arc;

use model::{ErrorCode, Millis, ProducerEpoch, ProducerId};

use super::transaction::{Transaction, is_exhausted};
use super::txn_shard::{TxnShard, TxnTag, parse_deferred_id};
use super::{InitProducerId, Producer, TransactionState, TxnEffect, TxnResponse};
use crate::shard::{Effect, Ticket};

impl TxnShard {
    pub(super) fn init_producer_id(
        &mut self,
        now: Millis,
        ticket: Ticket,
        request: &InitProducerId,
    ) -> TxnEffect {
        let refused = |error| Effect::Reply(ticket, TxnResponse::InitProducerId(Err(error)));
        if let Err(error) = self.check_init(request) {
            return refused(error);
        }
        let timeout_ms = request.timeout_ms;
        let transactional_id = self.id(&request.transactional_id);
        if let Some(started_at) = request.only_abort {
            let is_meant = |it: &Transaction| {
                it.state == TransactionState::Ongoing
                    && it.started_at == Some(started_at)
                    && Some(it.producer()) == request.expected
            };
            if !self.transactions.get(&transactional_id).is_some_and(is_meant) {
                return refused(ErrorCode::InvalidTxnState);
            }
        }
        let Some(current) = self.transactions.get(&transactional_id) else {
            return self.init_new(now, ticket, &transactional_id, timeout_ms);
        };
        if current.state.is_prepared() {
            return refused(ErrorCode::ConcurrentTransactions);
        }
        if request.expected.is_some_and(|expected| !may_own_id(current, expected)) {
            return refused(ErrorCode::ProducerFenced);
        }
        if current.state == TransactionState::Ongoing {
            // The fencing epoch is never returned: the producer retries and gets the next one.
            let answer = TxnResponse::InitProducerId(Err(ErrorCode::ConcurrentTransactions));
            return match self.fence(now, &transactional_id, vec![(ticket, answer)]) {
                Ok(effect) => effect,
                Err(OutOfProducerIds) => Effect::Reply(ticket, TxnResponse::OutOfProducerIds),
            };
        }
        let expected = request.expected.map(|(_, epoch)| epoch);
        let next = if current.is_exhausted() && expected.is_none_or(|epoch| epoch == current.producer_epoch) {
            let last = expected.map_or(ProducerEpoch::NONE, |_| current.producer_epoch);
            let Some(producer_id) = self.host.next_producer_id() else {
                return Effect::Reply(ticket, TxnResponse::OutOfProducerIds);
            };
            current.with_producer_id(producer_id, last, timeout_ms, now)
        } else {
            match next_epoch(current, expected, timeout_ms, now) {
                Some(next) => next,
                None => return refused(ErrorCode::ProducerFenced),
            }
        };
        self.put_initialised(ticket, &transactional_id, &next)
    }

    fn check_init(&self, request: &InitProducerId) -> Result<(), ErrorCode> {
        if request.transactional_id.is_empty() || parse_deferred_id(&request.transactional_id).is_some() {
            return Err(ErrorCode::InvalidRequest);
        }
        if !(1..=self.config.timeout_max_ms).contains(&request.timeout_ms) {
            return Err(ErrorCode::InvalidTransactionTimeout);
        }
        Ok(())
    }

    fn init_new(
        &mut self,
        now: Millis,
        ticket: Ticket,
        transactional_id: &Arc<str>,
        timeout_ms: i32,
    ) -> TxnEffect {
        let Some(producer_id) = self.host.next_producer_id() else {
            return Effect::Reply(ticket, TxnResponse::OutOfProducerIds);
        };
        let new = Transaction::new(producer_id, timeout_ms, now);
        let next = new.with_next_epoch(ProducerEpoch::NONE, timeout_ms, now);
        self.put_initialised(ticket, transactional_id, &next)
    }

    fn put_initialised(
        &mut self,
        ticket: Ticket,
        transactional_id: &Arc<str>,
        next: &Transaction,
    ) -> TxnEffect {
        let replies = vec![(ticket, TxnResponse::InitProducerId(Ok(next.producer())))];
        self.put(transactional_id, next, replies, TxnTag::default())
    }

    /// Aborts an ongoing transaction on the coordinator's initiative and fences its producer.
    pub(super) fn fence(
        &mut self,
        now: Millis,
        transactional_id: &Arc<str>,
        replies: Vec<(Ticket, TxnResponse)>,
    ) -> Result<TxnEffect, OutOfProducerIds> {
        let version = self.host.transaction_version();
        let Some(current) = self.transactions.get(transactional_id) else { unreachable!("it was looked up") };
        let next_producer_id = if version.bumps_epoch() && current.is_exhausted() {
            self.host.next_producer_id().ok_or(OutOfProducerIds)?
        } else {
            ProducerId::NONE
        };
        let fenced = current.fenced(version, next_producer_id, now);
        Ok(self.put_prepared(transactional_id, &fenced, replies))
    }
}

/// No producer id is available.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OutOfProducerIds;

/// Returns whether the claimed producer may own the transactional id: it has the current producer id, or it
/// has the previous one with an exhausted epoch and has not received its new id.
fn may_own_id(current: &Transaction, (producer_id, epoch): Producer) -> bool {
    producer_id == current.producer_id || (producer_id == current.previous_producer_id && is_exhausted(epoch))
}

/// Returns the state with the producer's next epoch, or `None` if the producer was fenced.
fn next_epoch(
    current: &Transaction,
    expected: Option<ProducerEpoch>,
    timeout_ms: i32,
    now: Millis,
) -> Option<Transaction> {
    match expected {
        None => Some(current.with_next_epoch(ProducerEpoch::NONE, timeout_ms, now)),
        Some(expected) if expected == current.producer_epoch => {
            Some(current.with_next_epoch(expected, timeout_ms, now))
        }
        // A retry after a lost response. A new producer would have reset the last epoch to none.
        Some(expected) if expected == current.last_producer_epoch => {
            Some(current.with_epoch((current.producer_epoch, expected), timeout_ms, now))
        }
        Some(_) => None,
    }
}
