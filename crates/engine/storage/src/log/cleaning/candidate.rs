//! Computes how much of a log can be compacted and how dirty it is. Pure.
//!
//! ```text
//! log start          first dirty offset        first uncleanable offset
//! │ compacted before │ dirty                   │ not yet             │ active segment │
//! ```

use model::{Millis, Offset};

use crate::log::LogConfig;
use crate::tombstones::Retained;

/// The properties of an inactive segment that candidate selection needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentFacts {
    pub(crate) base_offset: Offset,
    pub(crate) bytes: u64,
    /// Looked up only if `min.compaction.lag.ms` is set.
    pub(crate) max_timestamp: i64,
    /// Timestamp of the first batch, or the time of its append if that is earlier. Looked up only if `max.compaction.lag.ms` is set.
    pub(crate) first_timestamp: i64,
}

/// The offsets that limit compaction, in addition to the configuration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(crate) log_start_offset: Offset,
    pub(crate) log_end_offset: Offset,
    /// Records from this offset on are uncommitted, or follow the start of an open transaction.
    pub(crate) last_stable_offset: Offset,
    /// Records from this offset on are not durable. A power loss could drop them, and with them the newest
    /// value of a key.
    pub(crate) recovery_point: Offset,
    pub(crate) active_base_offset: Offset,
    /// The offset in the cleaner checkpoint.
    pub(crate) cleaned_up_to: Option<Offset>,
    pub(crate) retained_tombstones: Retained,
}

/// The range and size of a possible compaction run on a log.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    pub first_dirty_offset: Offset,
    /// Base offset of the first segment that is left alone.
    pub first_uncleanable_offset: Offset,
    /// Offset of the last record that every consumer can read, if it must be kept.
    pub last_record: Option<Offset>,
    pub clean_bytes: u64,
    pub cleanable_bytes: u64,
    /// Size of the dirty segments, including those that cannot be cleaned yet.
    pub dirty_bytes: u64,
    /// The amount by which the age of the oldest dirty record exceeds `max.compaction.lag.ms`.
    pub overdue_ms: i64,
    /// A tombstone can be removed, and one is older than `max.compaction.lag.ms` and `delete.retention.ms` together.
    pub has_expired_tombstones: bool,
    /// The checkpointed offset lies outside the log.
    pub is_checkpoint_invalid: bool,
}

impl Candidate {
    /// Returns the cleanable bytes as a fraction of the clean and cleanable bytes.
    #[must_use]
    pub fn dirty_ratio(&self) -> f64 {
        let all = self.clean_bytes + self.cleanable_bytes;
        if all == 0 { 0.0 } else { self.cleanable_bytes as f64 / all as f64 }
    }

    /// Returns whether the log should be compacted now.
    #[must_use]
    pub fn is_due(&self, min_cleanable_dirty_ratio: f64) -> bool {
        let is_dirty = self.overdue_ms > 0 || self.dirty_ratio() > min_cleanable_dirty_ratio;
        self.cleanable_bytes > 0 && is_dirty || self.clean_bytes > 0 && self.has_expired_tombstones
    }

    /// Computes the candidate. `segments` excludes the active segment.
    pub(crate) fn of(segments: &[SegmentFacts], bounds: &Bounds, config: &LogConfig, now: Millis) -> Self {
        let (start, end) = (bounds.log_start_offset, bounds.log_end_offset);
        let checkpoint = bounds.cleaned_up_to.unwrap_or(start);
        let is_checkpoint_invalid = checkpoint < start || checkpoint > end;
        let first_dirty_offset = if is_checkpoint_invalid { start } else { checkpoint };
        let before = segments.partition_point(|segment| segment.base_offset < first_dirty_offset);
        // A segment that contains the first dirty offset in its middle counts as both clean and dirty.
        let begins_there = segments.get(before).is_some_and(|next| next.base_offset == first_dirty_offset);
        let is_within = first_dirty_offset < bounds.active_base_offset && !begins_there;
        let holding = if is_within { before.saturating_sub(1) } else { before };
        let min_lag_ms = config.min_compaction_lag_ms;
        let is_too_young = |segment: &&SegmentFacts| {
            min_lag_ms > 0 && segment.max_timestamp > now.0.saturating_sub(min_lag_ms)
        };
        let too_young = segments.iter().skip(holding).find(is_too_young);
        let limit = bounds
            .last_stable_offset
            .min(bounds.recovery_point)
            .min(bounds.active_base_offset)
            .min(too_young.map_or(Offset(i64::MAX), |segment| segment.base_offset))
            .max(first_dirty_offset);
        // Segments that end at or before the limit.
        let ends = segments.iter().skip(1).map(|next| next.base_offset).chain([bounds.active_base_offset]);
        let whole = ends.take_while(|end| *end <= limit).count();
        let first_uncleanable_offset =
            segments.get(whole).map_or(bounds.active_base_offset, |segment| segment.base_offset);
        let bytes = |segments: &[SegmentFacts]| segments.iter().map(|segment| segment.bytes).sum::<u64>();
        let holding = holding.min(whole);
        let overdue =
            segments.get(holding..).unwrap_or_default().iter().map(|segment| segment.first_timestamp);
        let oldest = overdue.filter(|timestamp| *timestamp > 0).min();
        let clean_until = now.0.saturating_sub(config.max_compaction_lag_ms.max(0));
        let last_record = (!config.erases_last_tombstone).then(|| Offset(bounds.last_stable_offset.0 - 1));
        Self {
            first_dirty_offset,
            first_uncleanable_offset,
            last_record,
            clean_bytes: bytes(segments.get(..before.min(whole)).unwrap_or_default()),
            cleanable_bytes: bytes(segments.get(holding..whole).unwrap_or_default()),
            dirty_bytes: bytes(segments.get(holding..).unwrap_or_default()),
            overdue_ms: oldest.map_or(0, |oldest| clean_until.saturating_sub(oldest).max(0)),
            has_expired_tombstones: config.max_compaction_lag_ms < i64::MAX
                && bounds.retained_tombstones.next_removal(last_record) <= now
&& bounds.retained_tombstones.oldest.0 <= clean_until.saturating_sub(config.delete_retention_ms).max(0)
                // The lag may have been raised since the last run.
                && !segments.iter().take(before).any(|segment| is_too_young(&segment)),
            is_checkpoint_invalid,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(base_offset: i64, bytes: u64, timestamp: i64) -> SegmentFacts {
        SegmentFacts {
            base_offset: Offset(base_offset),
            bytes,
            max_timestamp: timestamp,
            first_timestamp: timestamp,
        }
    }

    /// Segments at 0, 10, 20 and 30; the active one at 40.
    fn segments() -> Vec<SegmentFacts> {
        (0..4).map(|index| segment(index * 10, 100, 1_000 + index * 100)).collect()
    }

    const BOUNDS: Bounds = Bounds {
        log_start_offset: Offset(0),
        log_end_offset: Offset(50),
        last_stable_offset: Offset(50),
        recovery_point: Offset(50),
        active_base_offset: Offset(40),
        cleaned_up_to: None,
        retained_tombstones: Retained::NONE,
    };

    fn of(bounds: Bounds, config: &LogConfig) -> Candidate {
        Candidate::of(&segments(), &bounds, config, Millis(2_000))
    }

    #[test]
    fn everything_before_the_active_segment_is_cleanable_at_first() {
        let candidate = of(BOUNDS, &LogConfig::default());
        assert_eq!((candidate.clean_bytes, candidate.cleanable_bytes), (0, 400));
        assert_eq!(candidate.first_uncleanable_offset, Offset(40));
        assert!(candidate.is_due(0.99) && !candidate.is_due(1.0));
    }

    #[test]
    fn unstable_unflushed_and_recent_segments_are_uncleanable() {
        for (bounds, config) in [
            (Bounds { last_stable_offset: Offset(25), ..BOUNDS }, LogConfig::default()),
            (Bounds { recovery_point: Offset(29), ..BOUNDS }, LogConfig::default()),
            (BOUNDS, LogConfig { min_compaction_lag_ms: 900, ..LogConfig::default() }),
        ] {
            let candidate = of(bounds, &config);
            assert_eq!(candidate.first_uncleanable_offset, Offset(20), "{bounds:?}");
            assert_eq!((candidate.cleanable_bytes, candidate.dirty_bytes), (200, 400));
        }
    }

    #[test]
    fn a_raised_min_compaction_lag_protects_the_compacted_part() {
        let bounds =
            Bounds { cleaned_up_to: Some(Offset(30)), retained_tombstones: Retained::UNKNOWN, ..BOUNDS };
        let with = |min_compaction_lag_ms| LogConfig {
            min_compaction_lag_ms,
            max_compaction_lag_ms: 5_000,
            ..LogConfig::default()
        };
        assert!(of(bounds, &with(750)).is_due(1.0), "only the dirty segment is too young");
        assert!(!of(bounds, &with(850)).is_due(1.0));
    }

    #[test]
    fn the_ratio_counts_from_the_checkpoint() {
        let bounds = Bounds { cleaned_up_to: Some(Offset(30)), ..BOUNDS };
        let candidate = of(bounds, &LogConfig::default());
        assert_eq!((candidate.clean_bytes, candidate.cleanable_bytes), (300, 100));
        assert!(candidate.is_due(0.2) && !candidate.is_due(0.25));
        let bounds = Bounds { cleaned_up_to: Some(Offset(40)), ..BOUNDS };
        assert_eq!(of(bounds, &LogConfig::default()).cleanable_bytes, 0);
    }

    #[test]
    fn out_of_range_checkpoint_resets_to_the_log_start() {
        for (start, checkpoint) in [(15, 10), (15, 51)] {
            let (log_start_offset, cleaned_up_to) = (Offset(start), Some(Offset(checkpoint)));
            let candidate = of(Bounds { log_start_offset, cleaned_up_to, ..BOUNDS }, &LogConfig::default());
            assert!(candidate.is_checkpoint_invalid);
            assert_eq!(candidate.first_dirty_offset, Offset(15));
            assert_eq!((candidate.clean_bytes, candidate.cleanable_bytes), (200, 300));
        }
    }

    #[test]
    fn max_compaction_lag_overrides_the_dirty_ratio() {
        let config = LogConfig { max_compaction_lag_ms: 750, ..LogConfig::default() };
        let bounds = Bounds { cleaned_up_to: Some(Offset(20)), ..BOUNDS };
        let candidate = of(bounds, &config);
        assert_eq!(candidate.overdue_ms, 50, "the segment at 20 begins at 1,200");
        assert!(candidate.is_due(1.0));
        let bounds = Bounds { cleaned_up_to: Some(Offset(30)), ..BOUNDS };
        assert!(!of(bounds, &config).is_due(1.0));
    }
}
