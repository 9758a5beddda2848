//! Copies of each log's newest small batches, so that the journal, followers and consumers need not read them back.
//!
//! A copy holds the batches of the flush in progress, or else those of the last one. Larger batches are not kept: `sendfile` serves them
//! without a copy, and one read serves the journal.

use std::io::IoSlice;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Limit for the copies of all logs together, including those that readers still hold.
pub(crate) const BUDGET_BYTES: usize = 4 << 20;
/// Limit for one log.
const BYTES_MAX: usize = 8 << 10;

/// The number of bytes that the copies of one node occupy.
#[derive(Clone, Debug, Default)]
pub(crate) struct Budget(Arc<AtomicUsize>);

/// A copy of the end of a segment. It does not change while a reader holds it.
#[derive(Debug)]
pub(crate) struct NewestBatches {
    /// Position of the first byte in the segment.
    position: u64,
    /// Its capacity counts against `budget`.
    bytes: Vec<u8>,
    budget: Budget,
}

impl NewestBatches {
    /// Records in `newest` that `parts` were appended at `position`. Earlier batches stay if they `are_needed` and fit.
    pub(crate) fn append(
        newest: &mut Option<Arc<Self>>,
        parts: &[IoSlice<'_>],
        position: u64,
        are_needed: bool,
        budget: &Budget,
    ) {
        let len: usize = parts.iter().map(|part| part.len()).sum();
        let Some(mut copy) = newest.take().filter(|_| len <= BYTES_MAX).or_else(|| Self::new(len, budget))
        else {
            return;
        };
        let is_adjacent = copy.position + copy.bytes.len() as u64 == position;
        let kept = if are_needed && is_adjacent && copy.bytes.len() + len <= BYTES_MAX {
            copy.bytes.len()
        } else {
            0
        };
        if Arc::strong_count(&copy) > 1 || copy.bytes.capacity() < kept + len {
            let Some(mut larger) = Self::new(kept + len, budget) else { return };
            Arc::get_mut(&mut larger)
                .into_iter()
                .for_each(|it| it.bytes.extend_from_slice(&copy.bytes[..kept]));
            copy = larger;
        }
        let Some(own) = Arc::get_mut(&mut copy) else { return };
        own.bytes.truncate(kept);
        own.position = position - kept as u64;
        parts.iter().for_each(|part| own.bytes.extend_from_slice(part));
        *newest = Some(copy);
    }

    /// Returns an empty copy with room for `len` bytes, if the limits allow it.
    fn new(len: usize, budget: &Budget) -> Option<Arc<Self>> {
        let capacity = Some(len).filter(|len| *len <= BYTES_MAX)?.next_power_of_two();
        let reserve = |used| Some(used + capacity).filter(|used| *used <= BUDGET_BYTES);
        budget.0.try_update(Ordering::Relaxed, Ordering::Relaxed, reserve).ok()?;
        Some(Arc::new(Self { position: 0, bytes: Vec::with_capacity(capacity), budget: budget.clone() }))
    }

    /// Returns the `len` bytes at `position` of the segment, if this copy has all of them.
    pub(crate) fn get(&self, position: u64, len: usize) -> Option<&[u8]> {
        self.bytes.get(usize::try_from(position.checked_sub(self.position)?).ok()?..)?.get(..len)
    }
}

impl Drop for NewestBatches {
    fn drop(&mut self) {
        self.budget.0.fetch_sub(self.bytes.capacity(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append(
        newest: &mut Option<Arc<NewestBatches>>,
        bytes: &[u8],
        at: u64,
        are_needed: bool,
        budget: &Budget,
    ) {
        NewestBatches::append(newest, &[IoSlice::new(bytes)], at, are_needed, budget);
    }

    #[test]
    fn a_copy_follows_the_appends_and_does_not_change_under_a_reader() {
        let (mut newest, budget) = (None, Budget::default());
        append(&mut newest, b"abc", 10, true, &budget);
        let reader = newest.clone().unwrap();
        append(&mut newest, b"d", 13, true, &budget);
        assert_eq!(newest.as_ref().unwrap().get(11, 3), Some(&b"bcd"[..]));
        append(&mut newest, b"ef", 14, false, &budget);
        let copy = newest.clone().unwrap();
        assert_eq!([copy.get(13, 2), copy.get(14, 2), copy.get(14, 3)], [None, Some(&b"ef"[..]), None]);
        assert_eq!([reader.get(10, 3), reader.get(10, 4)], [Some(&b"abc"[..]), None]);
        append(&mut newest, &[0; BYTES_MAX + 1], 16, true, &budget);
        assert!(newest.is_none());
        drop((reader, copy));
        assert_eq!(budget.0.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn the_copies_of_many_logs_stay_within_the_budget() {
        let (mut logs, budget) = (vec![None; 1_000], Budget::default());
        logs.iter_mut().for_each(|newest| append(newest, &[1; BYTES_MAX], 0, true, &budget));
        assert_eq!(logs.iter().flatten().count(), BUDGET_BYTES / BYTES_MAX);
    }
}
