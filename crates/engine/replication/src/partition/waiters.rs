//! Tasks that wait on a partition: for the high watermark, an fsync, record deletion on followers, or new
//! records.
//!
//! A waiter registers, checks its condition once more, and then awaits its signal. It is removed when it is
//! woken or gives up.

use std::sync::Arc;

use model::Offset;
use storage::wakeups;

use super::watch::Watchers;
use super::{FetchIsolation, Signal};

/// The waiters of one partition. Bounded by the requests in flight and the fetch sessions.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    /// Waiting for the high watermark.
    committed: Vec<Waiter>,
    /// Waiting for an fsync.
    durable: Vec<Waiter>,
    /// Waiting for followers to delete records.
    deleted: Vec<Waiter>,
    /// Readers waiting for new records.
    pub(crate) watchers: Watchers,
}

#[derive(Debug)]
struct Waiter {
    /// The waiter is woken when the awaited offset reaches this value.
    offset: Offset,
    signal: Arc<Signal>,
}

impl Waiters {
    pub(crate) fn register_committed(&mut self, high_watermark: Offset, signal: &Arc<Signal>) {
        self.committed.push(Waiter { offset: high_watermark, signal: signal.clone() });
    }

    /// Replaces an earlier registration of `signal`.
    pub(crate) fn register_durable(&mut self, durable_end: Offset, signal: &Arc<Signal>) {
        self.durable.retain(|waiter| !Arc::ptr_eq(&waiter.signal, signal));
        self.durable.push(Waiter { offset: durable_end, signal: signal.clone() });
    }

    /// Registers a waiter for the next follower fetch.
    pub(crate) fn register_deleted(&mut self, signal: &Arc<Signal>) {
        self.deleted.push(Waiter { offset: Offset(0), signal: signal.clone() });
    }

    pub(crate) fn unregister(&mut self, signal: &Arc<Signal>) {
        for list in [&mut self.committed, &mut self.durable, &mut self.deleted] {
            list.retain(|waiter| !Arc::ptr_eq(&waiter.signal, signal));
            shrink_if_empty(list);
        }
    }

    /// Wakes the waiters for records below `high_watermark`.
    pub(crate) fn wake_committed(&mut self, high_watermark: Offset) {
        wake(&mut self.committed, high_watermark);
        self.watchers.moved(FetchIsolation::HighWatermark, high_watermark);
        self.watchers.note();
    }

    /// Wakes the waiters for an fsync of records below `durable_end`.
    pub(crate) fn wake_durable(&mut self, durable_end: Offset) {
        wake(&mut self.durable, durable_end);
    }

    /// Wakes the deletion waiters after a follower has reported its log start offset.
    #[inline]
    pub(crate) fn wake_deleted(&mut self) {
        wake(&mut self.deleted, Offset(i64::MAX));
    }

    /// Wakes all waiters, because the partition was deleted, went offline or changed leader.
    pub(crate) fn wake_all(&mut self) {
        wake(&mut self.committed, Offset(i64::MAX));
        wake(&mut self.durable, Offset(i64::MAX));
        wake(&mut self.deleted, Offset(i64::MAX));
        self.watchers.wake_all();
    }
}

fn wake(list: &mut Vec<Waiter>, offset: Offset) {
    if list.is_empty() {
        return;
    }
    for waiter in list.extract_if(.., |waiter| waiter.offset <= offset) {
        wakeups::wake(waiter.signal.into());
    }
    shrink_if_empty(list);
}

/// Frees a large, empty list, so that an idle partition does not hold its memory.
fn shrink_if_empty(list: &mut Vec<Waiter>) {
    if list.is_empty() && list.capacity() > 64 {
        *list = Vec::new();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::Offset;

    use super::{Signal, Waiters};

    #[tokio::test]
    async fn only_waiters_for_that_offset_are_woken() {
        let mut waiters = Waiters::default();
        let (early, late) = (Arc::new(Signal::default()), Arc::new(Signal::default()));
        waiters.register_committed(Offset(5), &early);
        waiters.register_committed(Offset(6), &late);
        waiters.wake_committed(Offset(5));
        early.notified().await;
        assert_eq!(waiters.committed.len(), 1);
        waiters.unregister(&late);
        assert!(waiters.committed.is_empty());
    }
}
