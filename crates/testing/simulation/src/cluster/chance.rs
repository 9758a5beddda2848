//! The simulation's clock and randomness, exposed as the argument-free functions that a node's components
//! expect.

use std::cell::Cell;

use model::Millis;
use storage::log_manager::Random;
use timebase::{Monotonic, Now};

thread_local! {
    static NOW: Cell<i64> = const { Cell::new(0) };
    static SKEW_MS: Cell<i64> = const { Cell::new(0) };
    static IDS: Cell<u64> = const { Cell::new(1) };
}

/// Sets the clocks of the node that acts next. Its wall clock is `skew_ms` ahead of the true time `now`.
pub(super) fn set_clock(now: i64, skew_ms: i64) {
    NOW.set(now);
    SKEW_MS.set(skew_ms);
}

pub(super) fn clock() -> Millis {
    Millis(NOW.get() + SKEW_MS.get())
}

pub(super) fn monotonic_clock() -> Monotonic {
    Monotonic(NOW.get())
}

pub(super) fn clocks() -> Now {
    Now { wall: clock(), monotonic: monotonic_clock() }
}

pub(super) fn seed_ids(seed: u64) {
    IDS.set(seed);
}

pub(super) fn random() -> u128 {
    let mut chance = Chance(IDS.get());
    let bits = u128::from(chance.next()) << 64 | u128::from(chance.next());
    IDS.set(chance.0);
    bits
}

#[derive(Debug)]
pub(super) struct RandomIds;

impl Random for RandomIds {
    fn next_u128(&mut self) -> u128 {
        random()
    }
}

/// A splitmix64 generator, which accepts any seed.
#[derive(Clone, Debug)]
pub(super) struct Chance(pub(super) u64);

impl Chance {
    pub(super) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number below `end`.
    pub(super) fn below(&mut self, end: usize) -> usize {
        usize::try_from(self.next() % end.max(1) as u64).unwrap()
    }

    /// Returns a number in `from..to`.
    pub(super) fn between(&mut self, from: i64, to: i64) -> i64 {
        from + self.below(usize::try_from(to - from).unwrap()) as i64
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Copy>(&mut self, of: &[T]) -> Option<T> {
        if of.is_empty() { None } else { Some(of[self.below(of.len())]) }
    }
}
