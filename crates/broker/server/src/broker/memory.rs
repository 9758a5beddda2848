//! The broker's memory budget as configured, and the periodic return of unused memory to the system.

use std::sync::Arc;

use network::buffer::BufferPool;
use network::file_work;
use network::memory::{MemoryBudget, available_to_process, release_free_memory};

use super::Broker;
use crate::clock;
use crate::config::{Config, keys};

/// After requests or sessions have used this much, the allocator is asked to return what it kept.
const RELEASE_AFTER_BYTES: usize = 16 << 20;

pub(crate) fn memory_budget(config: &Config) -> Arc<MemoryBudget> {
    let positive = |key| usize::try_from(config.get_long(key)).ok().filter(|bytes| *bytes > 0);
    let default = || MemoryBudget::default_limit_bytes(available_to_process());
    let limit_bytes = positive(keys::OTTLA_MEMORY_BUDGET_BYTES).unwrap_or_else(default);
    MemoryBudget::new(limit_bytes, positive(keys::QUEUED_MAX_REQUEST_BYTES))
}

impl Broker {
    /// Frees idle buffers and abandoned fetch sessions. Called every few seconds.
    pub(super) fn release_unused_memory(self: &Arc<Self>) {
        BufferPool::shared().shrink();
        let broker = Arc::clone(self);
        let release = move || {
            let expired_bytes = broker.fetch_sessions.expire_large_sessions(clock::monotonic());
            if expired_bytes + broker.connections.budget().take_recent_peak_bytes() >= RELEASE_AFTER_BYTES {
                release_free_memory();
            }
        };
        file_work::begin(release);
    }
}
