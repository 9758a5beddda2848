//! Producer ids: a block from the controller, handed out one by one.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use metadata::PRODUCER_ID_BLOCK_SIZE;
use model::{ApiError, ErrorCode};
use node::controller_channel::REQUEST_TIMEOUT;
use parking_lot::Mutex;
use protocol::messages::allocate_producer_ids::AllocateProducerIdsRequest;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

use crate::Transactions;

/// Time in which a working controller allocates a block. Until then, requests wait instead of making their clients back off.
const WAIT_MAX: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The unused part of the current block.
#[derive(Debug, Default)]
pub struct ProducerIds {
    block: Mutex<Range<i64>>,
    /// Since when a new block has been needed.
    wanted_since: watch::Sender<Option<Instant>>,
}

impl ProducerIds {
    /// Returns the next id. If there is none, a new block is requested in the background.
    pub fn next_or_wanted(&self) -> Option<i64> {
        let mut block = self.block.lock();
        let next = block.next();
        if next.is_none() && self.wanted_since.borrow().is_none() {
            self.wanted_since.send_replace(Some(Instant::now()));
        }
        next
    }

    /// Waits for the block that [`Self::next_or_wanted`] has requested.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS, as in Kafka, once that request is overdue. Clients retry it.
    pub(crate) async fn refilled(&self) -> Result<(), ErrorCode> {
        let mut wanted_since = self.wanted_since.subscribe();
        let Some(since) = *wanted_since.borrow_and_update() else { return Ok(()) };
        let changed = timeout_at(since + WAIT_MAX, wanted_since.changed()).await;
        changed.map(drop).map_err(|_| ErrorCode::CoordinatorLoadInProgress)
    }

    /// Returns the next id, from a new block if necessary.
    ///
    /// # Errors
    /// Same as [`Self::refilled`].
    pub(crate) async fn next(&self) -> Result<i64, ErrorCode> {
        loop {
            if let Some(id) = self.next_or_wanted() {
                return Ok(id);
            }
            self.refilled().await?;
        }
    }

    fn refill(&self, first: i64) {
        let mut block = self.block.lock();
        *block = first..first.saturating_add(PRODUCER_ID_BLOCK_SIZE);
        self.wanted_since.send_replace(None);
    }
}

impl Transactions {
    /// Gets a new block whenever one is needed. Never returns.
    pub(crate) async fn refill_producer_ids(self: Arc<Self>) {
        let mut wanted_since = self.producer_ids.wanted_since.subscribe();
        while wanted_since.wait_for(Option::is_some).await.is_ok() {
            match self.allocate_producer_ids().await {
                Ok(first) => self.producer_ids.refill(first),
                Err(error) => {
                    tracing::warn!(%error, "failed to allocate producer ids; will retry");
                    sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    /// Requests a block of producer ids from the controller and returns its first id.
    async fn allocate_producer_ids(&self) -> Result<i64, ApiError> {
        if self.node.controller.is_active() {
            return self
                .node
                .controller
                .allocate_producer_ids(self.node.node_id, self.node.broker_epoch())
                .await;
        }
        let request = AllocateProducerIdsRequest {
            broker_id: self.node.node_id.0,
            broker_epoch: self.node.broker_epoch().0,
            ..AllocateProducerIdsRequest::default()
        };
        let response = self.node.controller_channel.send(REQUEST_TIMEOUT, 0, &request).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => Ok(response.producer_id_start),
            code => Err(code.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn requests_do_not_queue_for_a_controller_that_is_away() {
        let (ids, began) = (ProducerIds::default(), Instant::now());
        for _ in 0..3 {
            assert_eq!(ids.next().await, Err(ErrorCode::CoordinatorLoadInProgress));
        }
        assert!(began.elapsed() < 2 * WAIT_MAX);
        ids.refill(7_000);
        assert_eq!(ids.next().await, Ok(7_000));
    }
}
