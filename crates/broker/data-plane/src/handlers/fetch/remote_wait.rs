//! Keeps consumers from taking a pending download for a gap in the log.
//!
//! **A fetch below the end of a log returns records, an error, a redirect or a throttle time.** brod skips an offset if its partition
//! comes back empty. So a fetch that has nothing else to send waits for remote storage, whatever its own wait and minimum size are. If
//! the store is too slow or unavailable, the fetch gets a throttle time.
//!
//! An error would do harm whenever the store is slow: kafka-python 2.0 raises all but those about leadership, and those make KafkaJS
//! rebalance its group.

use std::time::Duration;

use config::keys;
use model::clamp;

use super::Fetch;
use super::respond::QuotaCharge;

/// The shortest throttle time, because the request has already waited.
const THROTTLE_TIME: Duration = Duration::from_millis(1);

impl Fetch {
    /// Returns the wait time for records that are being fetched from remote storage, or `None` if there are
    /// none.
    pub(super) fn remote_wait(&self) -> Option<Duration> {
        let service = (self.round.remote_reads_awaited > 0).then_some(&self.context.service)?;
        let wait_ms = service.node.live.broker_number(keys::REMOTE_FETCH_MAX_WAIT_MS);
        Some(clamp::timeout(wait_ms))
    }

    /// Returns whether remote records are awaited, and there is nothing else to send.
    pub(super) fn has_only_pending_records(&self) -> bool {
        self.round.remote_reads_awaited > 0 && self.round.bytes == 0 && !self.round.is_urgent
    }

    /// Returns the quota's charge, with a throttle time if the remote records have not arrived.
    pub(super) fn final_charge(&self) -> QuotaCharge {
        let mut charge = self.quota_charge.unwrap_or_default();
        if self.has_only_pending_records() {
            charge.throttle_time = charge.throttle_time.max(THROTTLE_TIME);
            // brod ignores the throttle time, so the partition is left out. It fetches one partition at a time, by name. Other clients
            // keep their entries, which they need for the offsets and errors, and their sessions.
            charge.withholds_records |= !self.uses_topic_ids() && self.round.results().count() == 1;
        }
        charge
    }
}
