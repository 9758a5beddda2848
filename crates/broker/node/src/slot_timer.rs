//! Paces a sampler by the node's tick, so that it needs no timer of its own.

use std::sync::atomic::{AtomicI64, Ordering};

use model::Millis;

/// Fires once in each time slot. Slots start at multiples of the step on the wall clock, so they line up across brokers.
#[derive(Debug)]
pub struct SlotTimer {
    step_ms: i64,
    slot: AtomicI64,
}

impl SlotTimer {
    #[must_use]
    pub fn new(step_ms: i64, now: Millis) -> Self {
        Self { step_ms, slot: AtomicI64::new(now.0 / step_ms) }
    }

    /// Returns whether `now` is in another slot than at the last call.
    #[must_use]
    pub fn is_due(&self, now: Millis) -> bool {
        let slot = now.0 / self.step_ms;
        self.slot.swap(slot, Ordering::Relaxed) != slot
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timer_fires_once_per_slot_even_if_the_clock_is_set_back() {
        let timer = SlotTimer::new(10, Millis(15));
        assert_eq!(
            [19, 20, 29, 3, 4].map(|now| timer.is_due(Millis(now))),
            [false, true, false, true, false]
        );
    }
}
