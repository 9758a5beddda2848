//! A set of offsets in bounded memory.

use std::ops::Range;

use model::Offset;

const RANGES_MAX: usize = 64;

/// Sorted ranges that neither overlap nor touch. With too many, the set becomes an approximation, in the direction that its owner chooses.
#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetRanges(Vec<Range<Offset>>);

impl OffsetRanges {
    /// Adds `new`. If the set is full, it also gains the offsets between its two closest ranges.
    pub(crate) fn insert_or_widen(&mut self, new: Range<Offset>) {
        self.insert(new);
        if self.0.len() > RANGES_MAX {
            let gaps = self.0.array_windows().map(|[before, after]| before.end..after.start);
            if let Some(gap) = gaps.min_by_key(length) {
                self.insert(gap);
            }
        }
    }

    /// Adds `new`. If the set is full, it loses the shortest of its other ranges.
    pub(crate) fn insert_or_evict(&mut self, new: Range<Offset>) {
        let inserted = self.insert(new);
        if self.0.len() > RANGES_MAX {
            let others = (0..self.0.len()).filter(|index| *index != inserted);
            if let Some(shortest) = others.min_by_key(|index| length(&self.0[*index])) {
                self.0.remove(shortest);
            }
        }
    }

    /// Returns the index of the range that includes `new`.
    fn insert(&mut self, new: Range<Offset>) -> usize {
        let first = self.0.partition_point(|range| range.end < new.start);
        let end = self.0.partition_point(|range| range.start <= new.end).max(first);
        let merged = self.0.drain(first..end).fold(new, |a, b| a.start.min(b.start)..a.end.max(b.end));
        self.0.insert(first, merged);
        first
    }

    /// Returns the first offset from `from` on that the set lacks.
    pub(crate) fn first_absent(&self, from: Offset) -> Offset {
        self.first_from(from).filter(|range| range.start <= from).map_or(from, |range| range.end)
    }

    pub(crate) fn overlaps(&self, offsets: &Range<Offset>) -> bool {
        self.first_from(offsets.start).is_some_and(|range| range.start < offsets.end)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Range<Offset>> {
        self.0.iter().cloned()
    }

    /// Returns the first range that includes or follows `offset`.
    fn first_from(&self, offset: Offset) -> Option<&Range<Offset>> {
        self.0.get(self.0.partition_point(|range| range.end <= offset))
    }
}

fn length(range: &Range<Offset>) -> u64 {
    range.end.0.abs_diff(range.start.0)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn adjacent_ranges_merge() {
        let mut set = OffsetRanges::default();
        for range in [8..9, 0..2, 4..6, 2..4] {
            set.insert_or_evict(Offset(range.start)..Offset(range.end));
        }
        assert_eq!(set.0, [Offset(0)..Offset(6), Offset(8)..Offset(9)]);
        assert_eq!([5, 7].map(|from| set.first_absent(Offset(from))), [Offset(6), Offset(7)]);
        assert!(!set.overlaps(&(Offset(6)..Offset(8))));
    }

    #[test]
    fn a_full_set_errs_only_in_the_chosen_direction() {
        let (mut wide, mut narrow) = (OffsetRanges::default(), OffsetRanges::default());
        let mut exact = BTreeSet::new();
        for step in 0..300 {
            let start = step * 7_919 % 3_001;
            let new = Offset(start)..Offset(start + 1 + step % 5);
            exact.extend(new.start.0..new.end.0);
            wide.insert_or_widen(new.clone());
            narrow.insert_or_evict(new.clone());
            assert!(
                narrow.first_absent(new.start) >= new.end && wide.0.len().max(narrow.0.len()) <= RANGES_MAX
            );
        }
        for offset in 0..3_010 {
            let one = Offset(offset)..Offset(offset + 1);
            assert!(if exact.contains(&offset) { wide.overlaps(&one) } else { !narrow.overlaps(&one) });
        }
    }
}
