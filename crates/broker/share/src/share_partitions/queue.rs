//! The queue of fetches that wait for records of one share partition.
//!
//! Only the longest-waiting fetch is woken. It takes the available records and wakes the next fetch if any
//! are left. A notification therefore costs the same however many members wait.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use replication::WatchCallback;
use tokio::sync::Notify;

/// Its lock is the innermost one: no other lock is taken while it is held.
#[derive(Debug, Default)]
pub(super) struct Queue(Mutex<Waiting>);

#[derive(Debug, Default)]
struct Waiting {
    /// Number of notifications so far.
    notifications: u64,
    /// In arrival order, so `seen` never decreases from front to back.
    fetches: VecDeque<Fetch>,
}

#[derive(Debug)]
struct Fetch {
    seen: u64,
    signal: Arc<Notify>,
}

impl Queue {
    /// Returns the notification count. Read it before checking for records and pass it to
    /// [`join`](Self::join), which detects later notifications.
    pub(super) fn notifications(&self) -> u64 {
        self.0.lock().notifications
    }

    /// Queues a fetch. Returns false if there has been a notification since `seen`; the fetch must then check
    /// again.
    pub(super) fn join(&self, seen: u64, signal: &Arc<Notify>) -> bool {
        let mut waiting = self.0.lock();
        if waiting.notifications != seen {
            return false;
        }
        waiting.fetches.push_back(Fetch { seen, signal: Arc::clone(signal) });
        true
    }

    /// Removes a fetch. Returns false if it has already been woken.
    pub(super) fn leave(&self, signal: &Arc<Notify>) -> bool {
        let mut waiting = self.0.lock();
        let index = waiting.fetches.iter().position(|fetch| Arc::ptr_eq(&fetch.signal, signal));
        index.and_then(|index| waiting.fetches.remove(index)).is_some()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().fetches.is_empty()
    }

    /// Wakes the next fetch. Called by a fetch that left records behind, or was woken and did not check for
    /// any.
    pub(super) fn wake_next(&self) {
        self.0.lock().wake_next();
    }

    pub(super) fn wake_all(&self) {
        let mut waiting = self.0.lock();
        waiting.notifications += 1;
        waiting.fetches.drain(..).for_each(|fetch| fetch.signal.notify_one());
    }
}

impl Waiting {
    fn wake_next(&mut self) {
        let notifications = self.notifications;
        if let Some(fetch) = self.fetches.pop_front_if(|fetch| fetch.seen != notifications) {
            fetch.signal.notify_one();
        }
    }
}

impl WatchCallback for Queue {
    fn on_change(&self) {
        let mut waiting = self.0.lock();
        waiting.notifications += 1;
        waiting.wake_next();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn fetches_are_woken_one_at_a_time_and_once_per_notification() {
        let queue = Queue::default();
        let (a, b) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        let is_woken = |signal: &Notify| signal.notified().now_or_never().is_some();
        let seen = queue.notifications();
        assert!(queue.join(seen, &a) && queue.join(seen, &b));
        queue.on_change();
        assert!(is_woken(&a) && !is_woken(&b));
        assert!(!queue.join(seen, &a), "records arrived meanwhile");

        // Fetch `a` acquired nothing and waits again.
        assert!(queue.join(queue.notifications(), &a));
        queue.wake_next();
        assert!(is_woken(&b) && !is_woken(&a));
        queue.wake_next();
        assert!(!is_woken(&a));
        assert!(queue.leave(&a) && !queue.leave(&b));
    }
}
