//! The memory budget and the compute pool.

use super::{Kind, Metric, metrics};

metrics! {
    RESOURCES from super::tiered::TIERED.len() + super::tiered::FIRST;

    /// The memory budget: `ottla.memory.budget.bytes`, or its default for this machine.
    MEMORY_BUDGET = Gauge "ottla_memory_budget_bytes" [];
    /// Each share of the memory budget.
    MEMORY_SHARE = Gauge "ottla_memory_share_bytes" ["kind"];
    /// Memory reserved from each share of the budget.
    MEMORY_USED = Gauge "ottla_memory_used_bytes" ["kind"];
    /// Highest total of reserved memory since the broker started.
    MEMORY_USED_PEAK = Gauge "ottla_memory_used_peak_bytes" [];
    /// Requests that are waiting for memory.
    MEMORY_WAITING = Gauge "ottla_memory_waiting_requests" ["kind"];
    /// Connections closed because they held memory without making progress while other requests waited for it.
    MEMORY_EVICTIONS = Counter "ottla_memory_evicted_connections_total" [];
    /// Requests that are waiting for a slot in the compute pool.
    COMPUTE_WAITING = Gauge "ottla_compute_waiting_requests" ["lane"];
    /// Seconds for which slots of the compute pool were in use.
    COMPUTE_BUSY = Counter "ottla_compute_busy_seconds_total" ["lane"];
}
