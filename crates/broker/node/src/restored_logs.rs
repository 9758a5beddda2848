//! The partitions of a restored broker that take no writes yet, because groups may have committed offsets beyond the ends of their logs.
//! New records would reuse those offsets, and the groups would skip them. The `admin` service lowers the offsets and opens the partitions.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use model::Uuid;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// A topic id and a partition index.
pub type PartitionKey = (Uuid, i32);

#[derive(Debug, Default)]
pub struct RestoredLogs {
    /// Spares every write the lock.
    has_closed: AtomicBool,
    /// Each with whether a write has waited for it.
    closed: Mutex<BTreeMap<PartitionKey, bool>>,
    opened: Notify,
}

impl RestoredLogs {
    pub fn close(&self, partitions: impl Iterator<Item = PartitionKey>) {
        let mut closed = self.closed.lock();
        closed.extend(partitions.map(|key| (key, false)));
        self.has_closed.store(!closed.is_empty(), Ordering::Release);
    }

    pub fn open(&self, partitions: impl Iterator<Item = PartitionKey>) {
        let mut closed = self.closed.lock();
        partitions.for_each(|key| _ = closed.remove(&key));
        self.has_closed.store(!closed.is_empty(), Ordering::Release);
        self.opened.notify_waiters();
    }

    #[inline]
    #[must_use]
    pub fn has_closed(&self) -> bool {
        self.has_closed.load(Ordering::Acquire)
    }

    /// Returns the closed partitions, first those for which a write has waited.
    #[must_use]
    pub fn closed(&self) -> Vec<PartitionKey> {
        let closed = self.closed.lock();
        let having = |wanted| closed.iter().filter(move |(_, is_awaited)| **is_awaited == wanted);
        having(true).chain(having(false)).map(|(key, _)| *key).collect()
    }

    /// Waits until the partition takes writes. Returns whether it does.
    pub async fn wait_until_open(&self, key: PartitionKey, timeout: Duration) -> bool {
        let wait = async {
            loop {
                let opened = self.opened.notified();
                match self.closed.lock().get_mut(&key) {
                    Some(is_awaited) => *is_awaited = true,
                    None => return,
                }
                opened.await;
            }
        };
        tokio::time::timeout(timeout, wait).await.is_ok()
    }
}
