//! Metrics of the transactions that this broker coordinates.

use std::sync::Arc;

use metric_catalog::families::Families;
use metric_catalog::rates::Meter;
use metric_catalog::{Collector, catalog};
use timebase::Now;

use crate::transaction_coordinator::TransactionCoordinator;

#[derive(Debug)]
pub(crate) struct TransactionCollector {
    coordinator: Arc<TransactionCoordinator>,
    timeout_rate: Meter,
}

impl TransactionCollector {
    pub(crate) fn new(coordinator: Arc<TransactionCoordinator>) -> Self {
        Self { coordinator, timeout_rate: Meter::default() }
    }
}

impl Collector for TransactionCollector {
    fn collect(&mut self, now: Now, families: &mut Families) {
        if !families.has_details() {
            return;
        }
        let summary = self.coordinator.summary();
        families.set(catalog::TRANSACTIONAL_IDS, &[], summary.transactional_ids);
        let oldest = summary.oldest.map_or(0, |started| now.wall.0.saturating_sub(started.0).max(0));
        families.set(catalog::OLDEST_TRANSACTION_MS, &[], oldest);
        families.set(catalog::TRANSACTION_TIMEOUTS, &[], summary.timeouts);
        let rate = self.timeout_rate.observe(now.monotonic, summary.timeouts).minute;
        families.set(catalog::TRANSACTION_TIMEOUT_RATE, &[], rate);
        let loads = self.coordinator.load_times();
        families.set(catalog::TRANSACTION_LOAD_AVG, &[], loads.average());
        families.set(catalog::TRANSACTION_LOAD_MAX, &[], loads.longest());
    }
}
