//! Random choices. `virtual-os` seeds the generator.

use std::ops::RangeInclusive;
use std::time::Duration;

use rand::seq::{IndexedRandom as _, SliceRandom as _};

pub(crate) fn one_in(count: u32) -> bool {
    rand::random_ratio(1, count)
}

pub(crate) fn pick<T: Clone>(items: &[T]) -> T {
    items.choose(&mut rand::rng()).expect("an item").clone()
}

pub(crate) fn shuffled<T>(mut items: Vec<T>) -> Vec<T> {
    items.shuffle(&mut rand::rng());
    items
}

pub(crate) fn millis(range: RangeInclusive<u64>) -> Duration {
    Duration::from_millis(rand::random_range(range))
}

pub(crate) async fn pause(range_ms: RangeInclusive<u64>) {
    tokio::time::sleep(millis(range_ms)).await;
}
