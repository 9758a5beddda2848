//! The broker's memory budget as configured.

use std::sync::Arc;

use config::{Config, keys};
use network::memory::MemoryBudget;
use platform::memory::available_to_process;

#[must_use]
pub fn memory_budget(config: &Config) -> Arc<MemoryBudget> {
    let positive = |key| usize::try_from(config.get_long(key)).ok().filter(|bytes| *bytes > 0);
    let default = || MemoryBudget::default_limit_bytes(available_to_process());
    let limit_bytes = positive(keys::OTTLA_MEMORY_BUDGET_BYTES).unwrap_or_else(default);
    MemoryBudget::new(limit_bytes, positive(keys::QUEUED_MAX_REQUEST_BYTES))
}
