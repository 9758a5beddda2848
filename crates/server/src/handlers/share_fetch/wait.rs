//! How a share fetch waits: in the queues of all its partitions, until one of them has something.

use std::sync::Arc;

use network::file_work;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use super::look::Looking;
use crate::broker::share_partitions::{GroupPartition, Seen};

impl Looking {
    /// Looks again whenever a partition has news, until there is enough or the deadline has come.
    pub(super) async fn wait(mut self, deadline: Instant) -> Self {
        self = self.finish_look().await;
        while !self.is_done() {
            self.has_waited = true;
            let seen: Vec<Seen> = self.partitions.iter().map(|(_, partition)| partition.seen()).collect();
            // What came since the first look would wake nobody.
            self.is_last = Instant::now() >= deadline;
            self.look();
            self = self.finish_look().await;
            if self.is_done() {
                break;
            }
            if let Some(waiting) = Waiting::begin(&self, &seen) {
                // Woken or not: what there is now is looked at.
                drop(timeout_at(deadline, waiting.signal.notified()).await);
                waiting.end();
            }
        }
        self
    }

    /// Looks on, where it may wait for a disk, if the last look came to where it would have waited.
    async fn finish_look(mut self) -> Self {
        if !self.is_cold {
            return self;
        }
        let look = move || {
            self.look();
            self
        };
        file_work::run(look).await
    }
}

/// A place in the queue of each partition. One that is dropped, as the client is gone, wakes who comes next if it was woken itself.
struct Waiting {
    signal: Arc<Notify>,
    partitions: Vec<Arc<GroupPartition>>,
    has_looked: bool,
}

impl Waiting {
    /// None: there are news since `seen`.
    fn begin(looking: &Looking, seen: &[Seen]) -> Option<Self> {
        let places = looking.partitions.len();
        let mut waiting = Self {
            signal: Arc::new(Notify::new()),
            partitions: Vec::with_capacity(places),
            has_looked: false,
        };
        let now = Instant::now();
        for ((_, partition), seen) in looking.partitions.iter().zip(seen) {
            if !partition.wait(seen, &waiting.signal, now) {
                return None;
            }
            waiting.partitions.push(Arc::clone(partition));
        }
        Some(waiting)
    }

    /// A look follows.
    fn end(mut self) {
        self.has_looked = true;
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        for partition in &self.partitions {
            partition.leave(&self.signal, self.has_looked);
        }
    }
}
