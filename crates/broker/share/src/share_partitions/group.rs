//! State shared by the share partitions of one group.

use std::collections::HashMap;
use std::sync::Arc;

use arc_swap::ArcSwap;
use coordinator::share_partition::{AcknowledgeBatch, AcknowledgeType};
use parking_lot::Mutex;
use replication::counters::Counter;

use super::settings::ShareSettings;

#[derive(Debug)]
pub(crate) struct ShareGroup {
    pub id: Arc<str>,
    settings: ArcSwap<ShareSettings>,
    pub counters: ShareCounters,
    /// The client id and address of each member that has a session. No other lock is taken under this one.
    pub(super) workers: Mutex<HashMap<Arc<str>, Arc<str>>>,
}

/// Record counts since this broker began to serve the group.
#[derive(Debug, Default)]
pub(crate) struct ShareCounters {
    /// Deliveries, including redeliveries.
    pub acquired: Counter,
    /// Deliveries of records that had been delivered before.
    pub redelivered: Counter,
    pub acknowledged: Counter,
    /// Records that were rejected or reached the delivery limit, and gaps.
    pub archived: Counter,
    /// Records whose acquisition lock expired.
    pub timed_out: Counter,
}

/// Acknowledged records of all groups, by acknowledgement type.
#[derive(Debug, Default)]
pub(crate) struct AcknowledgementCounters([Counter; 5]);

impl AcknowledgementCounters {
    const NAMES: [&str; 5] = ["Gap", "Accept", "Release", "Reject", "Renew"];

    pub(crate) fn add(&self, batches: &[AcknowledgeBatch]) {
        for batch in batches {
            let records = batch.last_offset.0.abs_diff(batch.first_offset.0) + 1;
            let each = if batch.types.len() == 1 { records } else { 1 };
            batch.types.iter().for_each(|kind| self.count(*kind, each));
        }
    }

    pub(crate) fn count(&self, kind: AcknowledgeType, records: u64) {
        self.0.get(kind as usize).into_iter().for_each(|counter| counter.add(records));
    }

    /// Returns the counts with Kafka's names for the types.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        Self::NAMES.into_iter().zip(self.0.iter().map(Counter::get))
    }
}

impl ShareGroup {
    /// Returns whether more than one member has a session on this broker.
    pub(crate) fn has_several_members(&self) -> bool {
        self.workers.lock().len() > 1
    }

    pub(super) fn new(id: Arc<str>, settings: ShareSettings) -> Self {
        Self {
            id,
            settings: ArcSwap::from_pointee(settings),
            counters: ShareCounters::default(),
            workers: Mutex::default(),
        }
    }

    #[must_use]
    pub(crate) fn settings(&self) -> Arc<ShareSettings> {
        self.settings.load_full()
    }

    pub(super) fn set(&self, settings: ShareSettings) {
        self.settings.store(Arc::new(settings));
    }
}
