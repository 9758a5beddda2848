//! Divides a bounded table among the clients that fill it, so that one of them cannot crowd out the others.
//!
//! A source may add an entry while it has fewer entries than the table has free. So one source gets at most
//! half of the table, and the next at most half of the rest. Every source gets its first few entries from a
//! reserve.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, Hash};

/// Entries that a source gets even if the table is full, while the reserve lasts.
const GUARANTEED: usize = 4;

/// Counts the entries of each source in a table of `CAPACITY` entries, plus a reserve of a quarter of that.
#[derive(Debug, Default)]
pub(super) struct FairShare<const CAPACITY: usize> {
    /// Entries by the keyed hash of their source.
    used: HashMap<u64, usize>,
    total: usize,
}

impl<const CAPACITY: usize> FairShare<CAPACITY> {
    /// Counts a new entry, and returns how many the source had before. Returns `None` if it may not add one.
    pub(super) fn admit(&mut self, source: impl Hash) -> Option<usize> {
        let source = self.used.hasher().hash_one(source);
        let used = self.used.get(&source).copied().unwrap_or(0);
        let is_guaranteed = used < GUARANTEED && self.total < CAPACITY + CAPACITY / 4;
        if !is_guaranteed && used >= CAPACITY.saturating_sub(self.total) {
            return None;
        }
        self.used.insert(source, used + 1);
        self.total += 1;
        Some(used)
    }

    /// Releases an entry that [`Self::admit`] counted.
    pub(super) fn release(&mut self, source: impl Hash) {
        let source = self.used.hasher().hash_one(source);
        let Some(used) = self.used.remove(&source) else { return };
        self.total -= 1;
        if used > 1 {
            self.used.insert(source, used - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(share: &mut FairShare<64>, source: usize) -> usize {
        std::iter::from_fn(|| share.admit(source)).count()
    }

    #[test]
    fn each_source_leaves_room_for_the_next_and_the_total_is_bounded() {
        let mut share = FairShare::<64>::default();
        let admitted: Vec<usize> = (0..100).map(|source| fill(&mut share, source)).collect();
        assert_eq!(admitted[..6], [32, 16, 8, 4, 4, 4]);
        assert_eq!(admitted.iter().sum::<usize>(), 80);
    }

    #[test]
    fn released_entries_can_be_used_again() {
        let mut share = FairShare::<64>::default();
        (0..fill(&mut share, 1)).for_each(|_| share.release(1_usize));
        assert!(share.used.is_empty());
        assert_eq!(fill(&mut share, 2), 32);
    }
}
