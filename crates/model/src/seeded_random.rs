//! Reproducible random numbers for tests, simulations and fault injection.

/// A SplitMix64 generator. Any seed is valid. Not suitable for secrets.
///
/// The sequence for a seed must never change, because recorded test data and reported failures refer to it.
/// The generators in `rand` make no such promise for their ranges.
#[derive(Clone, Copy, Debug)]
pub struct SeededRandom(u64);

impl SeededRandom {
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let bits = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    }

    /// Returns an integer in `0..end`, or 0 if that range is empty.
    pub fn below<N: TryFrom<u64> + TryInto<u64> + Default>(&mut self, end: N) -> N {
        let end: u64 = end.try_into().unwrap_or(0);
        N::try_from(self.next_u64() % end.max(1)).unwrap_or_default()
    }

    /// Returns an integer in `start..end`, or `start` if that range is empty.
    pub fn between(&mut self, start: i64, end: i64) -> i64 {
        start + self.below(end - start)
    }

    /// Returns true with a probability of `1 / count`.
    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    /// Returns one of `items`. If there are none, the sequence does not advance.
    pub fn pick<T: Copy>(&mut self, items: &[T]) -> Option<T> {
        if items.is_empty() { None } else { Some(items[self.below(items.len())]) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sequence_matches_the_reference_implementation() {
        let mut random = SeededRandom::new(0);
        let expected = [0xe220_a839_7b1d_cdaf, 0x6e78_9e6a_a1b9_65f4, 0x06c4_5d18_8009_454f];
        assert_eq!(expected.map(|_| random.next_u64()), expected);
        assert_eq!(SeededRandom::new(0).below(1000_u64), expected[0] % 1000);
    }

    #[test]
    fn empty_ranges_do_not_panic() {
        let mut random = SeededRandom::new(1);
        assert_eq!((random.below(0), random.below(-5), random.between(7, 7)), (0, 0, 7));
        assert_eq!(random.pick::<u8>(&[]), None);
    }
}
