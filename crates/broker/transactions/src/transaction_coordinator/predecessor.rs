//! Lets a transaction's first request wait until the producer's previous transaction is complete.
//!
//! EndTxn is answered before the markers are written, so a busy producer's next request usually gets CONCURRENT_TRANSACTIONS. It is
//! retried as soon as the coordinator reports the completion. That report is only a hint: the shard decides each attempt, and
//! without a report the request is retried after the backoff.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use config::{Config, keys};
use coordinator::txn::{TxnRequest, TxnResponse};
use model::ErrorCode;
use node::Node;
use protocol::Str;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::TransactionCoordinator;

/// Transactional ids share this many signals, so waiting needs no state per id.
const SIGNALS: u64 = 256;

#[derive(Debug)]
pub(super) struct Predecessors {
    completed: Vec<Notify>,
    /// The longest pause between two attempts.
    backoff: Duration,
    /// The time after which a request is not retried.
    wait_max: Duration,
}

impl Predecessors {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            completed: (0..SIGNALS).map(|_| Notify::new()).collect(),
            backoff: config.get_duration(keys::ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS),
            wait_max: config.get_duration(keys::ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS),
        }
    }

    /// Returns the signal for the completion of this id's transactions.
    pub(super) fn completed(&self, transactional_id: &str) -> &Notify {
        let mut hasher = DefaultHasher::new();
        transactional_id.hash(&mut hasher);
        &self.completed[(hasher.finish() % SIGNALS) as usize]
    }

    async fn retry<A, C>(&self, attempt: impl Fn() -> A, completion: impl Fn(Instant) -> C) -> Vec<ErrorCode>
    where
        A: Future<Output = Vec<ErrorCode>>,
        C: Future<Output = bool>,
    {
        let (deadline, mut is_complete) = (Instant::now() + self.wait_max, false);
        loop {
            let codes = attempt().await;
            if !codes.contains(&ErrorCode::ConcurrentTransactions) || Instant::now() >= deadline {
                return codes;
            }
            let retry_at = deadline.min(Instant::now() + self.backoff);
            // After the completion, the error has another cause, such as outdated metadata.
            if !is_complete && timeout_at(retry_at, completion(retry_at)).await == Ok(true) {
                is_complete = true;
            } else {
                sleep_until(retry_at).await;
            }
        }
    }
}

impl TransactionCoordinator {
    /// Repeats `attempt` while it returns CONCURRENT_TRANSACTIONS, for at most `add.partitions.to.txn.retry.backoff.max.ms`.
    pub(crate) async fn retry_after_predecessor<A: Future<Output = Vec<ErrorCode>>>(
        &self,
        node: &Node,
        transactional_id: &Str,
        attempt: impl Fn() -> A,
    ) -> Vec<ErrorCode> {
        let completion = |deadline| async move {
            let image = node.image();
            match self.broker_for(&image, transactional_id) {
                Some(broker) if broker != node.node_id => {
                    self.remote.await_completion(&image, broker, transactional_id, deadline).await
                }
                _ => self.await_completion(transactional_id, Duration::MAX).await,
            }
        };
        self.predecessors.retry(attempt, completion).await
    }

    /// Waits until the id has no decided transaction that is incomplete. Returns false after `wait` or this broker's own limit, or
    /// if it is not the coordinator.
    pub(crate) async fn await_completion(&self, transactional_id: &Str, wait: Duration) -> bool {
        let completion = async {
            loop {
                // Created first, so that it sees a completion right after the check.
                let completed = self.predecessors.completed(transactional_id).notified();
                let request = TxnRequest::IsCompleting { transactional_id: transactional_id.clone() };
                match self.submit(transactional_id, request).outcome(self.commit_timeout_ms).await {
                    Ok(TxnResponse::IsCompleting(true)) => completed.await,
                    outcome => return outcome.is_ok(),
                }
            }
        };
        timeout(wait.min(self.predecessors.wait_max), completion).await == Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::future::ready;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn retries_follow_the_completion_once_and_otherwise_the_backoff() {
        let ms = Duration::from_millis;
        let predecessors = Predecessors { completed: Vec::new(), backoff: ms(20), wait_max: ms(50) };
        // The coordinator reports the completion, reports none, or hangs.
        for (delay_ms, is_complete, expected) in [
            (3, true, vec![0, 3, 23, 43, 50]),
            (1, false, vec![0, 20, 40, 50]),
            (999, true, vec![0, 20, 40, 50]),
        ] {
            let (start, attempts) = (Instant::now(), RefCell::new(Vec::new()));
            let attempt = || {
                attempts.borrow_mut().push(start.elapsed().as_millis());
                ready(vec![ErrorCode::ConcurrentTransactions])
            };
            let completion = |_| async move {
                tokio::time::sleep(ms(delay_ms)).await;
                is_complete
            };
            assert_eq!(predecessors.retry(attempt, completion).await, [ErrorCode::ConcurrentTransactions]);
            assert_eq!(attempts.into_inner(), expected);
        }
    }
}
