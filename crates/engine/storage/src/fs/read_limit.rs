//! Limits the file reads during one hold of a partition's or a log's lock, in debug builds.
//!
//! Appends, fetches and flushes wait for these locks, and the requests of other partitions wait for those. A scan of a segment is quick
//! in a test, so only a count of its reads shows that it would stall a broker.

use std::cell::Cell;
use std::ops::{Deref, DerefMut};

/// Enough for several searches of indexes, and a few reads in each of some dozen segments.
const READS_MAX: u64 = 1_000;

thread_local! {
    static READS: Cell<u64> = const { Cell::new(0) };
}

/// The work that may read without a limit. It is rare, and needs a log that does not change meanwhile.
#[derive(Clone, Copy, Debug)]
pub enum Exemption {
    /// Includes the recovery.
    Opening,
    /// Rebuilds the producers' state from the batches.
    Truncating,
    /// Copies the last records to another log directory, and opens the copy.
    Moving,
    /// Derives a lost producer snapshot or transaction index from the batches.
    Rebuilding,
}

impl Exemption {
    /// Runs `work` without counting its reads. A lock that it takes itself still has the limit.
    pub fn run<T>(self, work: impl FnOnce() -> T) -> T {
        let (before, done) = (READS.get(), work());
        READS.set(before);
        done
    }
}

#[inline]
pub(super) fn count_read() {
    if cfg!(debug_assertions) {
        READS.set(READS.get() + 1);
    }
}

/// A lock's guard that panics when it is dropped after too many reads.
#[derive(Debug)]
pub struct ReadLimited<G> {
    guard: G,
    reads_before: u64,
}

impl<G> ReadLimited<G> {
    #[inline]
    pub fn new(guard: G) -> Self {
        Self { guard, reads_before: if cfg!(debug_assertions) { READS.get() } else { 0 } }
    }
}

impl<G> Drop for ReadLimited<G> {
    #[inline]
    fn drop(&mut self) {
        if cfg!(debug_assertions) && !std::thread::panicking() {
            let reads = READS.get().saturating_sub(self.reads_before);
            assert!(reads <= READS_MAX, "{reads} file reads under one lock: see storage::fs::read_limit");
        }
    }
}

impl<G: Deref> Deref for ReadLimited<G> {
    type Target = G::Target;

    #[inline]
    fn deref(&self) -> &G::Target {
        &self.guard
    }
}

impl<G: DerefMut> DerefMut for ReadLimited<G> {
    #[inline]
    fn deref_mut(&mut self) -> &mut G::Target {
        &mut self.guard
    }
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "1001 file reads under one lock")]
    fn reads_count_unless_they_are_exempt() {
        let (_guard, scan) = (ReadLimited::new(()), || (0..=READS_MAX).for_each(|_| count_read()));
        Exemption::Opening.run(scan);
        scan();
    }
}
