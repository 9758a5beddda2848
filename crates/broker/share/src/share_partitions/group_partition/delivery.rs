//! Acquired records between their acquisition and the response that carries them.

use std::sync::{Arc, Weak};

use coordinator::share_partition::AcquiredRecords;
use storage::fs::serving;

use super::{GroupPartition, State};

/// Records that are locked for a member but not yet in a response.
///
/// A fetch may still wait for its acknowledgements to be written after it has acquired records. If the connection closes meanwhile,
/// dropping this value makes the records available again without counting a delivery or starting a retry delay.
#[derive(Debug)]
pub(crate) struct Delivery {
    partition: Weak<GroupPartition>,
    member_id: Arc<str>,
    acquired: Vec<AcquiredRecords>,
}

impl Delivery {
    pub(super) fn new(
        partition: Weak<GroupPartition>,
        member_id: Arc<str>,
        acquired: Vec<AcquiredRecords>,
    ) -> Self {
        Self { partition, member_id, acquired }
    }

    /// Counts the delivery and returns the records for the response.
    #[must_use]
    pub(crate) fn confirm(mut self) -> Vec<AcquiredRecords> {
        if let Some(partition) = self.partition.upgrade() {
            let counters = &partition.group.counters;
            for records in &self.acquired {
                let count = records.last_offset.0.abs_diff(records.first_offset.0) + 1;
                counters.acquired.add(count);
                if records.delivery_count > 1 {
                    counters.redelivered.add(count);
                    partition.account.entries.lock().retried += count;
                }
            }
        }
        std::mem::take(&mut self.acquired)
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        if self.acquired.is_empty() {
            return;
        }
        let Some(partition) = self.partition.upgrade() else { return };
        if let State::Open(open) = &mut *serving::lock(&partition.state) {
            let effects = open.core.cancel_acquisition(&self.member_id, &self.acquired);
            partition.apply_effects(open, effects, None);
        }
    }
}
