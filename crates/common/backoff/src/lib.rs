//! The one policy for pauses between retries and polls: exponential, bounded, and with jitter.
//!
//! It reads no clock and does not sleep, so callers wait in their own way, and the simulation controls both time and jitter.

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};

/// More than it takes to get from a millisecond to a day.
const DOUBLINGS_MAX: u32 = 32;

/// A series of pauses whose bound doubles from `first` to `max`. Each is drawn from the upper half of its bound, so that callers that
/// failed together do not retry together. With 10 ms and 40 ms, they are 5 to 10 ms, 10 to 20 ms, and from then on 20 to 40 ms.
///
/// Declare a policy as a constant, and copy it to start a series.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    pauses: u32,
}

impl Backoff {
    #[must_use]
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, pauses: 0 }
    }

    pub fn next_pause(&mut self) -> Duration {
        let pause = self.pause_after(self.pauses);
        self.pauses = self.pauses.saturating_add(1);
        pause
    }

    /// Returns the pause that follows `earlier` others, for a caller that counts its failures itself.
    #[must_use]
    pub fn pause_after(self, earlier: u32) -> Duration {
        // The library's jitter adds up to the whole delay.
        let halves = ExponentialBuilder::new().with_min_delay(self.first / 2).with_max_delay(self.max / 2);
        // Its own seed would depend on the thread's id, which differs between replays of a simulation.
        let mut pauses = halves.without_max_times().with_jitter().with_jitter_seed(rand::random()).build();
        pauses.nth(earlier.min(DOUBLINGS_MAX) as usize).map_or(self.max, |pause| pause.min(self.max))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn pauses_lie_in_the_upper_half_of_a_bound_that_doubles() {
        // The library computes with floats.
        let rounding = Duration::from_micros(1);
        for _ in 0..100 {
            let mut backoff = Backoff::new(ms(10), ms(50));
            for bound in [10, 20, 40, 50, 50, 50].map(ms) {
                let pause = backoff.next_pause();
                assert!((bound / 2 - rounding..=bound + rounding).contains(&pause), "{pause:?} of {bound:?}");
            }
            assert!((ms(25)..=ms(50)).contains(&backoff.pause_after(u32::MAX)));
        }
    }

    #[test]
    fn callers_that_fail_together_get_different_pauses() {
        let pauses: BTreeSet<_> = (0..100).map(|_| Backoff::new(ms(100), ms(100)).next_pause()).collect();
        assert!(pauses.len() > 50, "{pauses:?}");
    }

    #[test]
    fn the_maximum_also_bounds_the_first_pause() {
        for max in [Duration::ZERO, ms(1)] {
            assert!((0..100).all(|_| Backoff::new(ms(10), max).next_pause() <= max));
        }
    }
}
