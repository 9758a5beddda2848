//! Counts invalid records per topic, and logs samples of them.

use std::collections::HashMap;

use metric_catalog::catalog;
use metric_catalog::families::Families;
use model::Uuid;
use node::clock;
use parking_lot::Mutex;
use replication::Topic;
use timebase::Monotonic;

use super::fault::REASONS;
use super::inspection::{Findings, SuspectBatch};

/// Minimum time between two log lines about one topic.
const LOG_INTERVAL_MS: i64 = 60_000;
/// The values of the `mode` label, indexed by whether the topic is audited.
const MODES: [&str; 2] = ["enforce", "audit"];

/// The counters of the topics that have had an invalid or unchecked record. Valid batches never take the lock.
#[derive(Debug, Default)]
pub(super) struct Statistics(Mutex<HashMap<Uuid, [Counters; MODES.len()]>>);

#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    invalid: [u64; REASONS.len()],
    unchecked: u64,
    logged_at: Option<Monotonic>,
}

impl Statistics {
    /// Counts an inspected batch. `findings` is `None` if the registry was unavailable.
    pub(super) fn record(&self, batch: &SuspectBatch, findings: Option<&Findings>) {
        if findings.is_some_and(|findings| findings.errors.is_empty()) {
            return;
        }
        let (now, mode) = (clock::monotonic(), usize::from(batch.settings.is_audit));
        let mut topics = self.0.lock();
        let counters = &mut topics.entry(batch.topic_id).or_default()[mode];
        let Some(findings) = findings else {
            counters.unchecked += u64::from(batch.records_count().unsigned_abs());
            drop(topics);
            // The log's own filter limits this line, because it repeats exactly.
            let (topic, mode) = (&*batch.topic, MODES[mode]);
            return tracing::warn!(
                topic,
                mode,
                "failed to validate records: the schema registry is unavailable; check that _schemas has a leader"
            );
        };
        counters.invalid.iter_mut().zip(findings.counts).for_each(|(total, count)| *total += count);
        if counters.logged_at.is_some_and(|at| now.ms_since(at) < LOG_INTERVAL_MS) {
            return;
        }
        counters.logged_at = Some(now);
        let total: u64 = counters.invalid.iter().sum();
        drop(topics);
        let (topic, mode) = (&*batch.topic, MODES[mode]);
        let reason = findings.errors.first().map_or("", |(_, message)| message.as_str());
        tracing::warn!(topic, mode, total, reason, "records failed schema validation");
    }

    pub(super) fn retain(&self, exists: impl Fn(Uuid) -> bool) {
        self.0.lock().retain(|id, _| exists(*id));
    }

    /// Sets a topic's metrics. Those of its current mode start at zero, so that alerts see the first increase.
    pub(super) fn collect(&self, topic: &Topic, families: &mut Families) {
        let current = topic.config().schema_validation.map(|settings| usize::from(settings.is_audit));
        let modes = self.0.lock().get(&topic.id).copied().unwrap_or_default();
        for (index, (mode, counters)) in MODES.into_iter().zip(modes).enumerate() {
            if current != Some(index) && counters.unchecked == 0 && counters.invalid == [0; REASONS.len()] {
                continue;
            }
            for (reason, count) in REASONS.into_iter().zip(counters.invalid) {
                families.set(catalog::SCHEMA_INVALID_RECORDS, &[&topic.name, mode, reason], count);
            }
            families.set(catalog::SCHEMA_UNCHECKED_RECORDS, &[&topic.name, mode], counters.unchecked);
        }
    }
}
