//! Keeps a fetcher within the bounds of its disks' backlogs.
//!
//! Partitions with much to copy leave the fetch session while their disk lacks room, so that the others keep their latency.

use std::sync::Arc;
use std::time::Duration;

use model::Millis;
use storage::fs::Writer;
use tokio::time::timeout;

use super::{Fetched, Fetcher, Followed, LeaderEndpoint};
use crate::partition::admission::lacks_room;

/// The interval at which a partition that waits for its disk is checked again.
const PAUSE: Duration = Duration::from_millis(20);
/// The whole fetcher waits at most this long for a disk, because it has commands to apply.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// The size of a response while the disks have less room than that.
const RESPONSE_BYTES_MIN: u64 = 1 << 20;

impl Followed {
    /// Returns how long the partition must wait for its disk before it is fetched.
    pub(super) fn disk_pause(&self, clock: fn() -> Millis) -> Option<Duration> {
        if !self.is_bulk || self.partition.host().has_room(Writer::Follower) {
            return None;
        }
        lacks_room(self.partition.bounded_log(clock())?.dir(), Writer::Follower).then_some(PAUSE)
    }
}

impl<E: LeaderEndpoint> Fetcher<E> {
    /// Asks for no more than the disks have room for. A larger response would stop the whole fetcher, and with it the small records.
    pub(super) fn fit_response_to_disks(&mut self) {
        let room = self.partitions.values().next().and_then(|it| it.partition.host().room_for_followers());
        self.endpoint.limit_bytes(room.unwrap_or(u64::MAX).max(RESPONSE_BYTES_MIN));
    }

    /// Slows down if the records in `fetched` have filled a disk's backlog.
    pub(super) async fn yield_to_disks(&mut self, fetched: &[Fetched]) {
        let mut appended = fetched.iter().filter_map(|it| self.partitions.get(&it.key));
        let Some(host) =
            appended.next().map(|it| it.partition.host()).filter(|it| !it.has_room(Writer::Follower))
        else {
            return;
        };
        let host = Arc::clone(host);
        // The leader would serve those that this response has left out next.
        self.dirty.extend(self.partitions.iter().filter(|(_, it)| it.is_bulk).map(|(key, _)| *key));
        if host.has_room(Writer::Small) {
            return;
        }
        let appended = fetched.iter().filter_map(|it| self.partitions.get(&it.key));
        let logs: Vec<_> = appended.filter_map(|it| it.partition.bounded_log((self.clock)())).collect();
        let wait_for_all = async {
            for log in &logs {
                host.wait_for_disk(log.dir(), Writer::Small).await;
            }
        };
        timeout(WAIT_MAX, wait_for_all).await.unwrap_or_default();
    }
}
