//! A single task that calls the shards when their deadlines expire.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use timebase::{Monotonic, Now};
use tokio::sync::Notify;

use super::Runtime;
use crate::Shard;

/// The wake-up time of the timer task.
#[derive(Debug)]
pub(super) struct Alarm {
    /// The task knows of every shard deadline that is earlier than this.
    earliest: AtomicI64,
    changed: Notify,
}

impl Default for Alarm {
    fn default() -> Self {
        Self { earliest: AtomicI64::new(i64::MAX), changed: Notify::new() }
    }
}

impl Alarm {
    /// Makes the timer task wake up no later than `deadline`.
    pub(super) fn set(&self, deadline: Option<Monotonic>) {
        let Some(Monotonic(deadline)) = deadline else { return };
        // The task almost always wakes earlier anyway. Loading first avoids taking the cache line
        // exclusively.
        if deadline < self.earliest.load(Ordering::Acquire)
            && deadline < self.earliest.fetch_min(deadline, Ordering::AcqRel)
        {
            self.changed.notify_one();
        }
    }
}

impl<S: Shard> Runtime<S> {
    /// Fires the timers that are due by `now`, and returns the next deadline.
    pub fn expire(&self, now: Now) -> Option<Monotonic> {
        // After this reset, any new deadline is earlier and wakes the task, so none is lost while the slots
        // are scanned.
        self.alarm.earliest.store(i64::MAX, Ordering::Release);
        let effect_context = self.effect_context(now);
        let earliest = self.slots().into_iter().filter_map(|slot| slot.expire(effect_context)).min();
        if let Some(Monotonic(deadline)) = earliest {
            self.alarm.earliest.fetch_min(deadline, Ordering::AcqRel);
        }
        earliest
    }

    /// Fires the shards' timers as they become due. Never returns.
    pub async fn run_timers(&self, clock: impl Fn() -> Now) {
        loop {
            let changed = self.alarm.changed.notified();
            let now = clock();
            match self.expire(now) {
                Some(deadline) => {
                    // A shard whose deadline does not move must not make this spin.
                    let wait_ms = deadline.0.saturating_sub(now.monotonic.0).max(1).unsigned_abs();
                    tokio::select! {
                        () = tokio::time::sleep(Duration::from_millis(wait_ms)) => {}
                        () = changed => {}
                    }
                }
                None => changed.await,
            }
        }
    }
}
