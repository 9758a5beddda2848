//! Timers of share partitions. One task serves all of them.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

/// A queue of timer targets, ordered by deadline.
#[derive(Debug)]
pub(super) struct Alarm<T> {
    calls: Mutex<BinaryHeap<Call<T>>>,
    /// Notified when a new timer is the earliest.
    changed: Notify,
}

#[derive(Debug)]
struct Call<T> {
    at: Instant,
    whom: T,
}

impl<T> Default for Alarm<T> {
    fn default() -> Self {
        Self { calls: Mutex::new(BinaryHeap::new()), changed: Notify::new() }
    }
}

impl<T> Alarm<T> {
    pub(super) fn set(&self, at: Instant, whom: T) {
        let mut calls = self.calls.lock();
        let is_first = calls.peek().is_none_or(|first| at < first.at);
        calls.push(Call { at, whom });
        drop(calls);
        if is_first {
            self.changed.notify_one();
        }
    }

    /// Waits for the earliest call to be due, and returns its target.
    pub(super) async fn next(&self) -> T {
        loop {
            let earliest = match self.calls.lock().peek_mut() {
                Some(first) if first.at <= Instant::now() => return PeekMut::pop(first).whom,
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
impl<T> Ord for Call<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        other.at.cmp(&self.at)
    }
}

impl<T> PartialOrd for Call<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> PartialEq for Call<T> {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at
    }
}

impl<T> Eq for Call<T> {}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn calls_come_in_their_order_and_not_before_their_time() {
        let alarm = Alarm::default();
        let start = Instant::now();
        alarm.set(start + Duration::from_millis(50), "late");
        alarm.set(start + Duration::from_millis(20), "early");
        assert_eq!(alarm.next().await, "early");
        assert!((20..50).contains(&start.elapsed().as_millis()));
        assert_eq!(alarm.next().await, "late");
        assert!(start.elapsed().as_millis() >= 50);
    }
}
