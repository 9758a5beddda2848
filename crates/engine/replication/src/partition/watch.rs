//! Notifies a reader of many partitions which of them have changed, so that it need not poll them all.
//!
//! ```text
//!             arm: the reader has read everything available
//!   ┌──────────────▶ quiet ── non-urgent change ───▶ noted
//!   │                  │ awaited records               │ awaited records
//!   │                  ▼                               ▼
//!   └─────────────── notify ◀───────────────────────────┘
//! ```
//!
//! A change is reported once until the reader rearms, so the pending notifications are bounded by the number of watched
//! partitions. A partition forgets a watcher that it has woken, so a session that its client has abandoned costs an append nothing.

use std::fmt;
use std::sync::Arc;

use model::Offset;
use parking_lot::Mutex;
use storage::wakeups;

use super::{FetchIsolation, Partition, Signal};

/// Collects the change notifications for one reader.
#[derive(Debug, Default)]
pub struct Watch {
    changed_tokens: Mutex<Vec<u32>>,
    signal: Arc<Signal>,
    callback: Option<Arc<dyn WatchCallback>>,
}

/// A callback that runs as soon as a partition has the awaited records.
pub trait WatchCallback: fmt::Debug + Send + Sync {
    /// Called under the partition's lock, so it must not take any lock that is held while calling into a
    /// partition.
    fn on_change(&self);
}

impl Watch {
    /// Creates a watch for a single partition that calls `callback` instead of waking a waiter.
    #[must_use]
    pub fn with_callback(callback: Arc<dyn WatchCallback>) -> Self {
        Self { callback: Some(callback), ..Self::default() }
    }

    /// Calls `take` with the token of each changed partition. A token may appear twice, or belong to a
    /// partition that is no longer watched.
    pub fn take_changed(&self, take: impl FnMut(u32)) {
        self.changed_tokens.lock().drain(..).for_each(take);
    }

    /// Waits until a partition has the awaited records, which may already be the case.
    pub async fn notified(&self) {
        self.signal.notified().await;
    }

    fn notify(&self, token: u32) {
        if self.callback.is_none() {
            self.changed_tokens.lock().push(token);
        }
    }

    /// Wakes the reader.
    pub fn wake(&self) {
        match &self.callback {
            Some(callback) => callback.on_change(),
            None => wakeups::wake(Arc::clone(&self.signal).into()),
        }
    }
}

/// A guard that watches one partition until it is dropped.
#[derive(Debug)]
pub struct Watching {
    partition: Arc<Partition>,
    watch: Arc<Watch>,
    token: u32,
}

impl Watching {
    /// Creates the guard. Once it is armed, changes are reported to `watch` with `token`.
    #[must_use]
    pub fn new(partition: &Arc<Partition>, watch: &Arc<Watch>, token: u32) -> Self {
        Self { partition: Arc::clone(partition), watch: Arc::clone(watch), token }
    }

    #[must_use]
    pub fn is_of(&self, partition: &Arc<Partition>) -> bool {
        Arc::ptr_eq(&self.partition, partition)
    }

    /// Returns the partition, which may have been deleted.
    #[must_use]
    pub fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    /// Enables notifications from now on; call this before reading the partition. The reader waits for
    /// records at `offset` that are visible at `isolation`.
    pub fn arm(&self, offset: Offset, isolation: FetchIsolation) {
        self.partition.with_watchers(|watchers| watchers.arm(&self.watch, self.token, offset, isolation));
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        self.partition.with_watchers(|watchers| watchers.remove(&self.watch, self.token));
    }
}

/// The armed watchers of one partition.
#[derive(Debug, Default)]
pub(crate) struct Watchers(Vec<Watcher>);

#[derive(Debug)]
struct Watcher {
    watch: Arc<Watch>,
    token: u32,
    isolation: FetchIsolation,
    offset: Offset,
    /// A change was reported, but the reader was not woken.
    is_noted: bool,
}

impl Watchers {
    fn arm(&mut self, watch: &Arc<Watch>, token: u32, offset: Offset, isolation: FetchIsolation) {
        match self.find(watch, token) {
            Some(known) => (known.offset, known.isolation, known.is_noted) = (offset, isolation, false),
            None => {
                self.0.push(Watcher { watch: Arc::clone(watch), token, isolation, offset, is_noted: false });
            }
        }
    }

    fn find(&mut self, watch: &Arc<Watch>, token: u32) -> Option<&mut Watcher> {
        self.0.iter_mut().find(|watcher| watcher.token == token && Arc::ptr_eq(&watcher.watch, watch))
    }

    fn remove(&mut self, watch: &Arc<Watch>, token: u32) {
        let found = self.0.iter().position(|it| it.token == token && Arc::ptr_eq(&it.watch, watch));
        if let Some(index) = found {
            self.0.swap_remove(index);
        }
        if self.0.is_empty() {
            // An idle partition keeps no memory for watchers.
            self.0 = Vec::new();
        }
    }

    /// Returns whether a consumer has read everything below `high_watermark` and is waiting for more, or will
    /// be.
    pub(crate) fn await_commit(&self, high_watermark: Offset) -> bool {
        self.0.iter().any(|it| it.isolation != FetchIsolation::LogEnd && it.offset >= high_watermark)
    }

    /// Returns whether a watcher waits for the last stable offset.
    pub(crate) fn await_stable(&self) -> bool {
        self.0.iter().any(|it| it.isolation == FetchIsolation::TxnCommitted)
    }

    /// Wakes the watchers at `isolation`, whose visible end has advanced to `end`. Readers at stricter levels
    /// see the change on their next read.
    #[inline]
    pub(crate) fn moved(&mut self, isolation: FetchIsolation, end: Offset) {
        self.wake_if(|watcher| watcher.isolation == isolation && end > watcher.offset);
    }

    /// Marks the partition as changed without waking readers, so that their next response carries the new
    /// high watermark.
    pub(crate) fn note(&mut self) {
        self.0.iter_mut().for_each(Watcher::note);
    }

    /// Wakes the followers, because one that is elected without the new log start offset serves the deleted records again.
    pub(crate) fn log_start_moved(&mut self) {
        self.moved(FetchIsolation::LogEnd, Offset(i64::MAX));
        self.note();
    }

    /// Wakes the watchers that may wait for `offset`, which includes consumers that skip empty batches to get there. Callback
    /// watchers are always notified, since they may read at any offset.
    pub(crate) fn wake_at(&mut self, offset: Offset) {
        self.wake_if(|watcher| watcher.offset <= offset || watcher.watch.callback.is_some());
    }

    /// Wakes all watchers, because the partition was deleted, went offline or changed leader.
    pub(crate) fn wake_all(&mut self) {
        self.wake_if(|_| true);
    }

    #[inline]
    fn wake_if(&mut self, is_due: impl Fn(&Watcher) -> bool) {
        for mut watcher in self.0.extract_if(.., |watcher| is_due(watcher)) {
            watcher.note();
            watcher.watch.wake();
        }
    }
}

impl Watcher {
    #[inline]
    fn note(&mut self) {
        if !std::mem::replace(&mut self.is_noted, true) {
            self.watch.notify(self.token);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed_tokens(watch: &Watch) -> Vec<u32> {
        let mut tokens = Vec::new();
        watch.take_changed(|token| tokens.push(token));
        tokens
    }

    #[tokio::test]
    async fn watcher_is_notified_once_when_its_records_arrive() {
        let watch = Arc::new(Watch::default());
        let mut watchers = Watchers::default();
        watchers.arm(&watch, 3, Offset(5), FetchIsolation::HighWatermark);
        watchers.arm(&watch, 4, Offset(7), FetchIsolation::LogEnd);
        watchers.moved(FetchIsolation::LogEnd, Offset(7));
        watchers.moved(FetchIsolation::HighWatermark, Offset(5));
        assert!(changed_tokens(&watch).is_empty(), "nothing that they have not read");

        watchers.note();
        watchers.note();
        assert_eq!(changed_tokens(&watch), [3, 4]);
        watchers.moved(FetchIsolation::HighWatermark, Offset(6));
        watch.notified().await;
        assert!(changed_tokens(&watch).is_empty(), "already reported");

        assert_eq!(watchers.0.len(), 1, "a reader that never returns is not visited again");
        watchers.arm(&watch, 3, Offset(5), FetchIsolation::HighWatermark);
        watchers.moved(FetchIsolation::HighWatermark, Offset(6));
        watchers.moved(FetchIsolation::HighWatermark, Offset(7));
        assert_eq!(changed_tokens(&watch), [3]);
    }

    #[test]
    fn removed_watcher_is_not_notified() {
        let watch = Arc::new(Watch::default());
        let mut watchers = Watchers::default();
        watchers.arm(&watch, 0, Offset(0), FetchIsolation::LogEnd);
        watchers.arm(&watch, 1, Offset(0), FetchIsolation::TxnCommitted);
        assert!(watchers.await_stable() && watchers.await_commit(Offset(0)));
        watchers.remove(&watch, 1);
        assert!(!watchers.await_stable() && !watchers.await_commit(Offset(0)));
        watchers.wake_all();
        assert_eq!(changed_tokens(&watch), [0]);
    }
}
