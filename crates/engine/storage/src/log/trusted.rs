//! The offsets whose batches are served without verification, because this process has just written or verified them.
//!
//! Older bytes may have left the page cache and come back from the disk changed, so trust expires. It is kept in two overlapping
//! periods. A read consults the older one that has not expired, so each batch is trusted for one to two minutes.
//!
//! ```text
//! minute    0        1        2        3
//! older     ├─────────────────┤
//! newer              ├─────────────────┤      a write or verification counts in both
//! ```
//!
//! Periods are measured by the wall clock, which every append and read has at hand. A step of that clock can end one early, or
//! repeat part of it.

use std::ops::Range;
use std::sync::Arc;

use model::{Millis, Offset};

use super::{Log, LogSlice};
use crate::extent::Extent;
use crate::offset_ranges::OffsetRanges;

/// The longest time for which a batch is trusted after it was written or verified.
pub const TRUST_MS: u64 = 120_000;

/// The two periods, the older one first.
#[derive(Debug, Default)]
pub(super) struct TrustedOffsets([Option<Period>; 2]);

/// The batches that were written or verified since `began`.
#[derive(Debug)]
struct Period {
    began: Millis,
    /// The first written offset. All later ones were written too.
    written_from: Offset,
    verified: OffsetRanges,
}

impl Period {
    fn age_ms(&self, now: Millis) -> u64 {
        now.0.abs_diff(self.began.0)
    }
}

impl TrustedOffsets {
    /// Records an append to a log that ended at `from`.
    #[inline]
    pub(super) fn note_written(&mut self, from: Offset, now: Millis) {
        self.current(now).for_each(|period| period.written_from = period.written_from.min(from));
    }

    fn note_verified(&mut self, offsets: &Range<Offset>, now: Millis) {
        self.current(now).for_each(|period| period.verified.insert_or_evict(offsets.clone()));
    }

    /// Returns the first offset from `from` on that is not trusted.
    #[inline]
    fn end(&self, from: Offset, now: Millis) -> Offset {
        let Some(period) = self.0.iter().flatten().find(|it| it.age_ms(now) < TRUST_MS) else { return from };
        let end = period.verified.first_absent(from);
        if end < period.written_from { end } else { Offset(i64::MAX) }
    }

    /// Returns both periods, after beginning a new one if that is due.
    #[inline]
    fn current(&mut self, now: Millis) -> impl Iterator<Item = &mut Period> {
        let [older, newer] = &mut self.0;
        if newer.as_ref().is_none_or(|it| it.age_ms(now) >= TRUST_MS / 2) {
            let verified = OffsetRanges::default();
            *older = newer.replace(Period { began: now, written_from: Offset(i64::MAX), verified });
        }
        self.0.iter_mut().flatten()
    }
}

impl Log {
    /// Returns whether a read may be served without `scrub::check_untrusted`.
    #[inline]
    #[must_use]
    pub fn is_trusted(&self, extent: &Extent, now: Millis) -> bool {
        extent.offsets.end <= self.trusted.end(extent.offsets.start, now)
    }

    /// Returns the end of the trusted batches with which an earlier read begins. It has none if its file has changed since.
    pub(crate) fn trusted_end(&self, slice: &LogSlice, extent: &Extent, now: Millis) -> Offset {
        let segment = self.stored.as_ref().and_then(|it| it.segments.get(it.segment_of(extent.segment)));
        let file = segment.and_then(|segment| segment.file().ok());
        let is_same_file = file.is_some_and(|file| std::ptr::addr_eq(Arc::as_ptr(&file), slice.source()));
        if is_same_file && !self.is_outdated(extent) {
            self.trusted.end(extent.offsets.start, now)
        } else {
            extent.offsets.start
        }
    }

    /// Records that the batches of a read were verified at `now`.
    pub(crate) fn trust(&mut self, extent: &Extent, now: Millis) {
        // Including a compaction gap before the batches joins them to the previous read.
        let start = extent.offsets.start.min(extent.readable.start);
        self.trusted.note_verified(&(start..extent.offsets.end), now);
    }

    /// Ends all trust, after a sign of damage.
    pub(crate) fn distrust(&mut self) {
        self.trusted = TrustedOffsets::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: Offset = Offset(i64::MAX);

    fn second(second: i64) -> Millis {
        Millis(second * 1_000)
    }

    #[test]
    fn a_batch_is_trusted_for_one_to_two_minutes_after_its_write() {
        for interval_s in [1, 7, 59, 61, 119, 500] {
            let mut trusted = TrustedOffsets::default();
            for newest in 0..300 {
                let now = second(newest * interval_s);
                trusted.note_written(Offset(newest), now);
                for offset in 0..=newest {
                    let age_s = (newest - offset) * interval_s;
                    let is_trusted = trusted.end(Offset(offset), now) == ALL;
                    assert!(if is_trusted { age_s < 120 } else { age_s > 60 }, "{age_s} s of {interval_s}");
                }
            }
        }
    }

    #[test]
    fn a_verification_expires_however_often_the_log_is_used() {
        let mut trusted = TrustedOffsets::default();
        trusted.note_verified(&(Offset(0)..Offset(10)), second(0));
        trusted.note_written(Offset(20), second(30));
        assert_eq!(trusted.end(Offset(5), second(30)), Offset(10));
        trusted.note_verified(&(Offset(10)..Offset(20)), second(70));
        assert_eq!(trusted.end(Offset(5), second(119)), ALL);
        let ends = [5, 10, 20].map(|from| trusted.end(Offset(from), second(120)));
        assert_eq!(ends, [5, 20, 20].map(Offset));
        assert_eq!(trusted.end(Offset(10), second(-3_600)), Offset(10), "the clock was set back");
    }
}
