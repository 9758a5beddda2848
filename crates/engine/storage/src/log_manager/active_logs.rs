//! The logs that have changed recently. Periodic work visits only these, so idle logs cost nothing.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// A set of logs, in the order in which they were opened.
#[derive(Debug)]
pub(super) struct ActiveLogs<L> {
    logs: Mutex<BTreeMap<u64, Weak<L>>>,
    next_key: AtomicU64,
}

impl<L> Default for ActiveLogs<L> {
    fn default() -> Self {
        Self { logs: Mutex::default(), next_key: AtomicU64::new(0) }
    }
}

impl<L> ActiveLogs<L> {
    /// Returns a key that no other log has.
    pub(super) fn new_key(&self) -> u64 {
        self.next_key.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) fn insert(&self, key: u64, log: Weak<L>) {
        self.logs.lock().insert(key, log);
    }

    pub(super) fn remove(&self, key: u64) {
        self.logs.lock().remove(&key);
    }

    pub(super) fn all(&self) -> Vec<Arc<L>> {
        self.logs.lock().values().filter_map(Weak::upgrade).collect()
    }
}
