//! Queues partitions with a proposed ISR change until it is sent to the controller.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Partition;

/// The queue. A partition has one proposal at a time and is queued at most once per proposal.
#[derive(Debug, Default)]
pub struct IsrChanges {
    waiting: Mutex<Vec<Weak<Partition>>>,
    signal: Notify,
}

impl IsrChanges {
    pub(crate) fn submit(&self, partition: &Weak<Partition>) {
        self.waiting.lock().push(Weak::clone(partition));
        self.signal.notify_one();
    }

    /// Requeues partitions whose proposals could not be sent.
    pub fn submit_again(&self, partitions: &[Arc<Partition>]) {
        self.waiting.lock().extend(partitions.iter().map(Arc::downgrade));
        self.signal.notify_one();
    }

    /// Returns the partitions queued since the last call, waiting until there is at least one.
    pub async fn next(&self) -> Vec<Arc<Partition>> {
        loop {
            let waiting = std::mem::take(&mut *self.waiting.lock());
            let partitions: Vec<_> = waiting.iter().filter_map(Weak::upgrade).collect();
            if !partitions.is_empty() {
                return partitions;
            }
            self.signal.notified().await;
        }
    }
}
