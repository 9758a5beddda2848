//! The simulation's clock and randomness, exposed as the argument-free functions that a node's components
//! expect.

use std::cell::Cell;

use model::{Millis, SeededRandom};
use storage::log_manager::Random;
use timebase::{Monotonic, Now};

thread_local! {
    static NOW: Cell<i64> = const { Cell::new(0) };
    static SKEW_MS: Cell<i64> = const { Cell::new(0) };
    static IDS: Cell<SeededRandom> = const { Cell::new(SeededRandom::new(1)) };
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
    IDS.set(SeededRandom::new(seed));
}

pub(super) fn random() -> u128 {
    let mut ids = IDS.get();
    let bits = u128::from(ids.next_u64()) << 64 | u128::from(ids.next_u64());
    IDS.set(ids);
    bits
}

#[derive(Debug)]
pub(super) struct RandomIds;

impl Random for RandomIds {
    fn next_u128(&mut self) -> u128 {
        random()
    }
}
