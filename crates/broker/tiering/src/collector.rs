//! Metrics of tiered storage.

use std::sync::Arc;

use metric_catalog::Collector;
use metric_catalog::catalog;
use metric_catalog::families::Families;
use timebase::Now;

use crate::Tiering;

#[derive(Debug)]
pub(crate) struct TieringCollector(pub(crate) Arc<Tiering>);

impl Collector for TieringCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        let tiering = &self.0;
        let counters = &tiering.counters;
        for (metric, counter) in [
            (catalog::REMOTE_COPY_BYTES, &counters.copy_bytes),
            (catalog::REMOTE_COPY_REQUESTS, &counters.copy_requests),
            (catalog::REMOTE_COPY_ERRORS, &counters.copy_errors),
            (catalog::REMOTE_FETCH_BYTES, &counters.fetch_bytes),
            (catalog::REMOTE_FETCH_REQUESTS, &counters.fetch_requests),
            (catalog::REMOTE_FETCH_ERRORS, &counters.fetch_errors),
            (catalog::REMOTE_DELETE_REQUESTS, &counters.delete_requests),
            (catalog::REMOTE_DELETE_ERRORS, &counters.delete_errors),
        ] {
            families.set(metric, &[], counter.get());
        }
        families.set(catalog::REMOTE_UNKNOWN_OBJECTS, &[], tiering.unknown_objects());
        let failing = tiering.lag_warning.lock().failing_partitions();
        families.set(catalog::REMOTE_FAILING_PARTITIONS, &[], failing);
        let sizes = tiering.remote_sizes.lock().clone();
        if let Some(total) = sizes.values().copied().sum::<Option<u64>>() {
            families.set(catalog::REMOTE_LOG_SIZE, &[], total);
        }
        for (topic, size) in sizes.iter().filter_map(|(topic, size)| Some((topic, (*size)?))) {
            families.set(catalog::REMOTE_LOG_SIZE, &[topic], size);
        }
        let (bytes, segments) = tiering.copy_lag();
        families.set(catalog::REMOTE_COPY_LAG_BYTES, &[], bytes);
        families.set(catalog::REMOTE_COPY_LAG_SEGMENTS, &[], segments);
    }
}
