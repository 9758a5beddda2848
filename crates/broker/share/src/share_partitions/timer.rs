//! Timers of share partitions. One task serves all of them.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

/// A queue of timer targets, ordered by deadline.
#[derive(Debug)]
pub(super) struct TimerQueue<T> {
    entries: Mutex<BinaryHeap<TimerEntry<T>>>,
    /// Notified when a new timer is the earliest.
    changed: Notify,
}

#[derive(Debug)]
struct TimerEntry<T> {
    at: Instant,
    target: T,
}

impl<T> Default for TimerQueue<T> {
    fn default() -> Self {
        Self { entries: Mutex::new(BinaryHeap::new()), changed: Notify::new() }
    }
}

impl<T> TimerQueue<T> {
    pub(super) fn set(&self, at: Instant, target: T) {
        let mut entries = self.entries.lock();
        let is_first = entries.peek().is_none_or(|first| at < first.at);
        entries.push(TimerEntry { at, target });
        drop(entries);
        if is_first {
            self.changed.notify_one();
        }
    }

    /// Waits for the earliest call to be due, and returns its target.
    pub(super) async fn next(&self) -> T {
        loop {
            let earliest = match self.entries.lock().peek_mut() {
                Some(first) if first.at <= Instant::now() => return PeekMut::pop(first).target,
                first => first.map(|first| first.at),
            };
            match earliest {
                Some(at) => tokio::select! {
                    () = sleep_until(at) => {}
                    () = self.changed.notified() => {}
                },
                None => self.changed.notified().await,
            }
        }
    }
}

/// Reverses the order, so that the max-heap yields the earliest deadline first.
impl<T> Ord for TimerEntry<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        other.at.cmp(&self.at)
    }
}

impl<T> PartialOrd for TimerEntry<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> PartialEq for TimerEntry<T> {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at
    }
}

impl<T> Eq for TimerEntry<T> {}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timers_fire_in_order_and_never_early() {
        let timer = TimerQueue::default();
        let start = Instant::now();
        timer.set(start + Duration::from_millis(50), "late");
        timer.set(start + Duration::from_millis(20), "early");
        assert_eq!(timer.next().await, "early");
        assert!((20..50).contains(&start.elapsed().as_millis()));
        assert_eq!(timer.next().await, "late");
        assert!(start.elapsed().as_millis() >= 50);
    }
}
