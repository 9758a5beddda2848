//! A seeded random number generator (xorshift64*) for random histories.

/// The seed must not be 0.
#[derive(Debug)]
pub(crate) struct TestRng(pub(crate) u64);

impl TestRng {
    /// Returns a number in `0..limit`.
    pub(crate) fn below<N: TryFrom<u64> + TryInto<u64>>(&mut self, limit: N) -> N {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        let (Ok(limit), number) = (limit.try_into(), self.0.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 33) else {
            panic!("a negative limit")
        };
        N::try_from(number % limit).ok().unwrap()
    }
}
