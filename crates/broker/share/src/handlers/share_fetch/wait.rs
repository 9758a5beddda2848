//! A share fetch waits in the queues of all its partitions until one of them has records.

use std::sync::Arc;

use network::file_work;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use super::scan::PendingFetch;
use crate::share_partitions::{GroupPartition, ObservedState};

impl PendingFetch {
    /// Rechecks the partitions whenever one changes, until there is enough data or the deadline passes.
    pub(super) async fn wait(mut self, deadline: Instant) -> Self {
        self = self.finish_scan().await;
        while !self.is_done() {
            self.has_waited = true;
            let seen: Vec<ObservedState> =
                self.partitions.iter().map(|(_, partition)| partition.seen()).collect();
            // Check again before waiting: records that arrived since the first check triggered no
            // notification.
            self.is_last = Instant::now() >= deadline;
            self.scan();
            self = self.finish_scan().await;
            if self.is_done() {
                break;
            }
            if let Some(waiting) = Waiting::begin(&self, &seen) {
                // Whether woken or timed out, the next iteration checks for records.
                drop(timeout_at(deadline, waiting.signal.notified()).await);
                waiting.end();
            }
        }
        self
    }

    /// Finishes the last check on a blocking thread, if it stopped to avoid waiting for the disk.
    async fn finish_scan(mut self) -> Self {
        if !self.is_cold {
            return self;
        }
        let scan = move || {
            self.scan();
            self
        };
        file_work::run(scan).await
    }
}

/// A fetch's entry in each partition's queue. If it is dropped because the client has gone, it passes any
/// wake-up on to the next fetch.
struct Waiting {
    signal: Arc<Notify>,
    partitions: Vec<Arc<GroupPartition>>,
    has_scanned: bool,
}

impl Waiting {
    /// Joins the queues. Returns `None` if a partition has changed since `seen`.
    fn begin(pending_fetch: &PendingFetch, seen: &[ObservedState]) -> Option<Self> {
        let capacity = pending_fetch.partitions.len();
        let mut waiting = Self {
            signal: Arc::new(Notify::new()),
            partitions: Vec::with_capacity(capacity),
            has_scanned: false,
        };
        let now = Instant::now();
        for ((_, partition), seen) in pending_fetch.partitions.iter().zip(seen) {
            if !partition.wait(seen, &waiting.signal, now) {
                return None;
            }
            waiting.partitions.push(Arc::clone(partition));
        }
        Some(waiting)
    }

    /// Leaves the queues. The caller checks for records next.
    fn end(mut self) {
        self.has_scanned = true;
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        for partition in &self.partitions {
            partition.leave(&self.signal, self.has_scanned);
        }
    }
}
