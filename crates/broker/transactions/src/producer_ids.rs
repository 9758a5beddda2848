//! Producer ids: a block from the controller, handed out one by one.

use std::sync::atomic::{AtomicBool, Ordering};

use metadata::PRODUCER_ID_BLOCK_SIZE;
use model::{ApiError, ErrorCode};
use node::controller_channel::REQUEST_TIMEOUT;
use parking_lot::Mutex;
use protocol::messages::allocate_producer_ids::AllocateProducerIdsRequest;

use crate::Transactions;

/// The unused part of the current block.
#[derive(Debug, Default)]
pub struct ProducerIds {
    /// Next id and the exclusive end of the block.
    block: Mutex<(i64, i64)>,
    /// Set when a caller that could not wait found the block empty.
    is_wanted: AtomicBool,
}

impl ProducerIds {
    /// Returns the next id, or `None` if a new block is needed.
    pub fn next_of_block(&self) -> Option<i64> {
        let mut block = self.block.lock();
        let (next, end) = *block;
        (next < end).then(|| {
            block.0 += 1;
            next
        })
    }

    /// Like [`Self::next_of_block`], for callers that cannot wait. If the block is empty, the broker refills
    /// it soon.
    pub fn next_or_wanted(&self) -> Option<i64> {
        let next = self.next_of_block();
        if next.is_none() {
            self.is_wanted.store(true, Ordering::Relaxed);
        }
        next
    }

    /// Returns whether a caller has found the block empty since the last call.
    pub fn take_wanted(&self) -> bool {
        self.is_wanted.swap(false, Ordering::Relaxed)
    }

    pub fn is_empty(&self) -> bool {
        let (next, end) = *self.block.lock();
        next >= end
    }

    /// Switches to a new block. The rest of the old one is never used.
    pub fn refill(&self, first: i64) {
        *self.block.lock() = (first, first.saturating_add(PRODUCER_ID_BLOCK_SIZE));
    }
}

impl Transactions {
    /// Returns a unique producer id.
    ///
    /// # Errors
    /// The controller did not allocate a new block.
    pub(crate) async fn next_producer_id(&self) -> Result<i64, ApiError> {
        loop {
            if let Some(id) = self.producer_ids.next_of_block() {
                return Ok(id);
            }
            self.refill_producer_ids().await?;
        }
    }

    /// Requests a new block of producer ids if the current one is exhausted.
    ///
    /// # Errors
    /// The controller did not allocate a new block.
    pub(crate) async fn refill_producer_ids(&self) -> Result<(), ApiError> {
        let _one_at_a_time = self.refilling.acquire().await;
        if self.producer_ids.is_empty() {
            self.producer_ids.refill(self.allocate_producer_ids().await?);
        }
        Ok(())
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
