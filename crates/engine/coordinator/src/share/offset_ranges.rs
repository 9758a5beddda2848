//! A map from disjoint ranges of offsets to values.

use std::collections::BTreeMap;
use std::ops::Range;

pub const ALL_OFFSETS: Range<i64> = 0..i64::MAX;

/// The end and the value of each range, by its first offset. No range is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetRanges<T>(BTreeMap<i64, (i64, T)>);

impl<T> Default for OffsetRanges<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Copy> OffsetRanges<T> {
    /// Returns the number of ranges.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (Range<i64>, T)> {
        self.0.iter().map(|(first, (end, value))| (*first..*end, *value))
    }

    /// Returns the ranges that overlap `range`, clipped to it.
    pub fn within(&self, range: Range<i64>) -> impl Iterator<Item = (Range<i64>, T)> {
        let Range { start, end } = range;
        let begin = self.0.range(..=start).next_back().map_or(start, |(first, _)| *first);
        let overlapping = self.0.range(begin..end.max(begin));
        let clipped =
            overlapping.map(move |(first, (until, value))| (start.max(*first)..end.min(*until), *value));
        clipped.filter(|(range, _)| !range.is_empty())
    }

    /// Returns the number of offsets within `range`.
    #[must_use]
    pub fn count(&self, range: Range<i64>) -> u64 {
        self.within(range).map(|(range, _)| range.end.abs_diff(range.start)).sum()
    }

    pub(crate) fn remove(&mut self, range: Range<i64>) {
        if range.is_empty() {
            return;
        }
        while let Some((&first, &(end, value))) = self.0.range(..range.end).next_back()
            && end > range.start
        {
            if end > range.end {
                self.0.insert(range.end, (end, value));
            }
            if first < range.start {
                self.0.insert(first, (range.start, value));
            } else {
                self.0.remove(&first);
            }
        }
    }

    /// Sets the value of `range`, and joins it with each adjacent range for which `join` returns a common value.
    pub(crate) fn insert(&mut self, mut range: Range<i64>, mut value: T, join: impl Fn(T, T) -> Option<T>) {
        if range.is_empty() {
            return;
        }
        self.remove(range.clone());
        if let Some((&first, &(end, before))) = self.0.range(..range.start).next_back()
            && let Some(joined) = join(before, value).filter(|_| end == range.start)
        {
            range.start = first;
            value = joined;
        }
        if let Some(&(end, after)) = self.0.get(&range.end)
            && let Some(joined) = join(value, after)
        {
            self.0.remove(&range.end);
            range.end = end;
            value = joined;
        }
        self.0.insert(range.start, (range.end, value));
    }
}

/// The ranges must be disjoint and not empty.
impl<T> FromIterator<(Range<i64>, T)> for OffsetRanges<T> {
    fn from_iter<I: IntoIterator<Item = (Range<i64>, T)>>(ranges: I) -> Self {
        Self(ranges.into_iter().map(|(range, value)| (range.start, (range.end, value))).collect())
    }
}
