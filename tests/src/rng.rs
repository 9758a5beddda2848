//! Seeded random numbers.

use std::thread;
use std::time::Duration;

use model::SeededRandom;

/// The seed of the next number.
#[derive(Clone, Debug)]
pub struct TestRng(pub u64);

impl TestRng {
    pub fn below(&mut self, bound: u64) -> u64 {
        self.0 = SeededRandom::new(self.0).next_u64();
        self.0 % bound
    }

    /// Like [`Self::below`], for an index.
    pub fn index(&mut self, bound: usize) -> usize {
        usize::try_from(self.below(bound as u64)).unwrap_or_default()
    }

    /// Returns true with a probability of `percent` %.
    pub fn is(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    pub fn pause(&mut self, from_ms: u64, to_ms: u64) {
        thread::sleep(Duration::from_millis(from_ms + self.below(to_ms - from_ms)));
    }
}
