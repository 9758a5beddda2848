//! The partitions, offsets and times outside of which a condition cannot be true.

use std::collections::BTreeSet;
use std::ops::Range;

/// Bounds are conservative: the condition must still be evaluated for each record within them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The partitions to read, or `None` for all.
    pub partitions: Option<BTreeSet<i32>>,
    pub offsets: Range<i64>,
    /// Milliseconds since the epoch. Timestamps can be out of order, so `times.end` does not end a partition.
    pub times: Range<i64>,
}

impl Default for Bounds {
    /// Includes every record.
    fn default() -> Self {
        Self { partitions: None, offsets: 0..i64::MAX, times: i64::MIN..i64::MAX }
    }
}

impl Bounds {
    pub fn has_partition(&self, partition: i32) -> bool {
        self.partitions.as_ref().is_none_or(|partitions| partitions.contains(&partition))
    }

    /// Returns the bounds of the records that are within both.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        let overlap = |a: Range<i64>, b: Range<i64>| a.start.max(b.start)..a.end.min(b.end);
        let partitions = match (self.partitions, other.partitions) {
            (Some(a), Some(b)) => Some(&a & &b),
            (a, b) => a.or(b),
        };
        Self {
            partitions,
            offsets: overlap(self.offsets, other.offsets),
            times: overlap(self.times, other.times),
        }
    }
}
