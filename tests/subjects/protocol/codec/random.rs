//! Random numbers that are the same in every run.

use model::SeededRandom;

#[derive(Clone, Debug)]
pub(crate) struct Random(SeededRandom);

impl Random {
    /// Returns an independent stream for each `seed` and `name`.
    pub(crate) fn new(seed: u64, name: &str) -> Self {
        // FNV-1a, so that adding a message does not change the cases of the others.
        let hash = name.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        });
        Self(SeededRandom::new(hash ^ seed.wrapping_mul(0x9e37_79b9_7f4a_7c15)))
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number below `bound`, which must not be 0.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0.below(bound)
    }

    pub(crate) fn one_in(&mut self, n: usize) -> bool {
        self.0.one_in(n)
    }

    pub(crate) fn bytes(&mut self, length: usize) -> Vec<u8> {
        (0..length).map(|_| self.next() as u8).collect()
    }
}
