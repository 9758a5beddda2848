//! Producer ids: a block from the controller, handed out one by one.

use std::sync::atomic::{AtomicBool, Ordering};

use metadata::PRODUCER_ID_BLOCK_SIZE;
use parking_lot::Mutex;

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
