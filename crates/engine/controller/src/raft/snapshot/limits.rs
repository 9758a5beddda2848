//! Pure rules for when a snapshot is due and which snapshots are kept.

use model::Millis;
use storage::LogConfig;

use super::SnapshotId;

/// Snapshot triggers and retention limits of the metadata log.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotOptions {
    /// `metadata.log.max.record.bytes.between.snapshots`
    pub bytes_between_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`; 0 for no limit.
    pub interval_ms_max: i64,
    /// `metadata.max.retention.bytes`, of log and snapshots together; −1 for no limit.
    pub retention_bytes: i64,
    /// `metadata.max.retention.ms`; −1 for no limit.
    pub retention_ms: i64,
    /// `metadata.log.segment.bytes`
    pub segment_bytes: i32,
    /// `metadata.log.segment.ms`
    pub segment_ms: i64,
}

/// A snapshot on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StoredSnapshot {
    pub(in crate::raft) id: SnapshotId,
    pub(in crate::raft) bytes: u64,
    /// When it was written.
    pub(in crate::raft) time: Millis,
}

/// Lower bound on the segment size. The log is removed in whole segments, so a segment should not hold much
/// more than the bytes between two snapshots.
const SEGMENT_BYTES_MIN: u64 = 64 << 10;

impl SnapshotOptions {
    /// Returns whether a snapshot is due, given the `bytes` of entries after the last snapshot and the age
    /// `ms` of the first of them.
    pub(in crate::raft) fn is_due(&self, bytes: u64, ms: i64) -> bool {
        bytes >= self.bytes_between_max && bytes > 0
            || bytes > 0 && self.interval_ms_max > 0 && ms >= self.interval_ms_max
    }

    /// If the oldest snapshot should be removed, returns the next one, at which the log should then start.
    /// The latest is always kept.
    pub(in crate::raft) fn next_start(
        &self,
        snapshots: &[StoredSnapshot],
        log_bytes: u64,
        now: Millis,
    ) -> Option<SnapshotId> {
        let [oldest, next, ..] = snapshots else { return None };
        let bytes = log_bytes + snapshots.iter().map(|snapshot| snapshot.bytes).sum::<u64>();
        let is_too_much = u64::try_from(self.retention_bytes).is_ok_and(|limit| bytes > limit);
        let is_too_old = self.retention_ms >= 0 && now.0.saturating_sub(oldest.time.0) > self.retention_ms;
        (is_too_much || is_too_old).then_some(next.id)
    }

    /// Returns the storage configuration of the metadata log.
    pub(in crate::raft) fn log_config(&self) -> LogConfig {
        let between = i32::try_from(self.bytes_between_max.max(SEGMENT_BYTES_MIN)).unwrap_or(i32::MAX);
        LogConfig {
            segment_bytes: self.segment_bytes.min(between),
            segment_ms: self.segment_ms,
            ..LogConfig::default()
        }
    }
}

impl SnapshotOptions {
    /// A broker's default values.
    pub const DEFAULT: Self = Self {
        bytes_between_max: 20 << 20,
        interval_ms_max: 3_600_000,
        retention_bytes: 100 << 20,
        retention_ms: 604_800_000,
        segment_bytes: 1 << 30,
        segment_ms: 604_800_000,
    };
}

#[cfg(test)]
mod tests {
    use model::{LeaderEpoch, Offset};

    use super::*;

    const OPTIONS: SnapshotOptions = SnapshotOptions {
        bytes_between_max: 100,
        interval_ms_max: 1000,
        retention_bytes: 500,
        retention_ms: 10_000,
        segment_bytes: 1 << 30,
        segment_ms: 1 << 30,
    };

    fn snapshots(times: &[i64]) -> Vec<StoredSnapshot> {
        let of = |(number, time): (i64, &i64)| StoredSnapshot {
            id: SnapshotId { end_offset: Offset(number), epoch: LeaderEpoch(1) },
            bytes: 100,
            time: Millis(*time),
        };
        (1..).zip(times).map(of).collect()
    }

    #[test]
    fn a_snapshot_is_due_by_bytes_or_by_time_but_never_without_an_entry() {
        assert!(OPTIONS.is_due(100, 0));
        assert!(!OPTIONS.is_due(99, 999));
        assert!(OPTIONS.is_due(1, 1000));
        assert!(!OPTIONS.is_due(0, i64::MAX));
        assert!(!SnapshotOptions { interval_ms_max: 0, ..OPTIONS }.is_due(1, i64::MAX));
        assert!(!SnapshotOptions { bytes_between_max: 0, ..OPTIONS }.is_due(0, 0));
    }

    #[test]
    fn oldest_snapshot_is_removed_by_size_or_age() {
        let start = |times: &[i64], log_bytes, now| {
            OPTIONS.next_start(&snapshots(times), log_bytes, Millis(now)).map(|id| id.end_offset.0)
        };
        assert_eq!(start(&[0, 0, 0], 200, 10_000), None);
        assert_eq!(start(&[0, 0, 0], 201, 10_000), Some(2));
        assert_eq!(start(&[0, 5, 5], 0, 10_001), Some(2));
        assert_eq!(start(&[0], 1 << 40, i64::MAX), None, "the newest stays");
        assert_eq!(start(&[], 1 << 40, i64::MAX), None);
        let unlimited = SnapshotOptions { retention_bytes: -1, retention_ms: -1, ..OPTIONS };
        assert_eq!(unlimited.next_start(&snapshots(&[0, 0]), u64::MAX >> 1, Millis(i64::MAX)), None);
    }
}
