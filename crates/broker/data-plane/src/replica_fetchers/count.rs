//! Derives the number of fetchers for each leader from the load, while `num.replica.fetchers` is unset. Pure.
//!
//! A fetcher receives, checks and writes in turn, so it uses at most one core. Further fetchers cost further requests, so a light load keeps one.

/// A fifth or less of what one fetcher can carry, so that a response seldom waits for the previous one.
const BYTES_PER_FETCHER_SECOND: u64 = 128 << 20;
/// The number is halved after it has been too high for this long. Each change opens new fetch sessions.
const SURPLUS_SECONDS_MAX: u32 = 600;

#[derive(Debug, Default)]
pub(super) struct FetcherCount {
    doublings: u32,
    surplus_seconds: u32,
}

impl FetcherCount {
    pub(super) fn get(&self) -> usize {
        1 << self.doublings
    }

    /// Records the bytes that the busiest leader has sent in one second. The number stays at or below `count_max`.
    pub(super) fn observe(&mut self, bytes: u64, count_max: usize) {
        let needed = bytes.div_ceil(BYTES_PER_FETCHER_SECOND).next_power_of_two();
        let doublings = needed.ilog2().min(count_max.max(1).ilog2());
        self.surplus_seconds += 1;
        if doublings >= self.doublings {
            *self = Self { doublings, surplus_seconds: 0 };
        } else if self.surplus_seconds == SURPLUS_SECONDS_MAX {
            *self = Self { doublings: self.doublings - 1, surplus_seconds: 0 };
        }
    }
}

#[test]
fn the_number_rises_at_once_within_its_limit_and_falls_slowly() {
    let mut count = FetcherCount::default();
    let mut after = |seconds, mb_per_s: u64, count_max| {
        (0..seconds).for_each(|_| count.observe(mb_per_s * 1_000_000, count_max));
        count.get()
    };
    assert_eq!([after(1, 100, 32), after(1, 900, 0), after(1, 900, 3), after(1, 900, 32)], [1, 1, 2, 8]);
    assert_eq!([after(599, 0, 32), after(1, 900, 32), after(599, 0, 32), after(1, 0, 32)], [8, 8, 8, 4]);
    assert_eq!([after(6_000, 200, 32), after(6_000, 0, 32)], [2, 1]);
}
