//! Who waits for a partition's high watermark, for what is fsynced, for other replicas to delete records, or for something
//! to read.
//!
//! A waiter registers, looks once more, and then awaits its signal; it is removed when it was woken or when it leaves.

use std::sync::Arc;

use model::Offset;
use storage::wakeups;
use tokio::sync::Notify;

use super::FetchIsolation;
use super::watch::Watchers;

/// The waiters of one partition. Bounded by the requests in flight and the fetch sessions.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    /// For a record to be committed.
    committed: Vec<Waiter>,
    /// For what is fsynced.
    durable: Vec<Waiter>,
    /// For other replicas to delete records.
    deleted: Vec<Waiter>,
    /// Who reads.
    pub(crate) watchers: Watchers,
}

#[derive(Debug)]
struct Waiter {
    /// Woken when the offset that it waits for is at least this.
    offset: Offset,
    signal: Arc<Notify>,
}

impl Waiters {
    pub(crate) fn register_committed(&mut self, high_watermark: Offset, signal: &Arc<Notify>) {
        self.committed.push(Waiter { offset: high_watermark, signal: signal.clone() });
    }

    pub(crate) fn register_durable(&mut self, durable_end: Offset, signal: &Arc<Notify>) {
        self.durable.push(Waiter { offset: durable_end, signal: signal.clone() });
    }

    /// For the next fetch of another replica.
    pub(crate) fn register_deleted(&mut self, signal: &Arc<Notify>) {
        self.deleted.push(Waiter { offset: Offset(0), signal: signal.clone() });
    }

    pub(crate) fn unregister(&mut self, signal: &Arc<Notify>) {
        for list in [&mut self.committed, &mut self.durable, &mut self.deleted] {
            list.retain(|waiter| !Arc::ptr_eq(&waiter.signal, signal));
            give_back(list);
        }
    }

    /// Everything before `high_watermark` is committed.
    pub(crate) fn wake_committed(&mut self, high_watermark: Offset) {
        wake(&mut self.committed, high_watermark);
        self.watchers.moved(FetchIsolation::HighWatermark, high_watermark);
        self.watchers.note();
    }

    /// Everything before `durable_end` is fsynced.
    pub(crate) fn wake_durable(&mut self, durable_end: Offset) {
        wake(&mut self.durable, durable_end);
    }

    /// Another replica has said where its log begins: who waits for it looks again.
    #[inline]
    pub(crate) fn wake_deleted(&mut self) {
        wake(&mut self.deleted, Offset(i64::MAX));
    }

    /// Wakes everybody: the partition is gone, failed or led by another.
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
        wakeups::wake(move || waiter.signal.notify_one());
    }
    give_back(list);
}

/// An idle partition keeps no memory for waiters.
fn give_back(list: &mut Vec<Waiter>) {
    if list.is_empty() && list.capacity() > 64 {
        *list = Vec::new();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::Offset;
    use tokio::sync::Notify;

    use super::Waiters;

    #[tokio::test]
    async fn only_who_waits_for_that_offset_is_woken() {
        let mut waiters = Waiters::default();
        let (early, late) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        waiters.register_committed(Offset(5), &early);
        waiters.register_committed(Offset(6), &late);
        waiters.wake_committed(Offset(5));
        early.notified().await;
        assert_eq!(waiters.committed.len(), 1);
        waiters.unregister(&late);
        assert!(waiters.committed.is_empty());
    }
}
