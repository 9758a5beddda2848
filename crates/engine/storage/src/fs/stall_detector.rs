//! Judges a disk by periodic checks. Pure.
//!
//! ```text
//! healthy ── operations keep taking seconds, and little is written ─▶ stalled: other brokers take over
//!         ── an operation waits, and nothing completes for 10 s ────▶ stalled and hung: nothing waits for this disk any more
//!         ◀─ 30 s without a slow operation ─────────────────────────┘
//! ```
//!
//! A disk that works off a backlog is *busy*. That is healthy, however long its operations take.

const SLOW_AGE: u32 = 2;
pub(super) const HUNG_AGE: u32 = 19;
/// An operation that is slow for a minute is stuck, even if the disk completes small ones beside it. Its locks must not block the node forever.
const STUCK_AGE: u32 = 120;
/// A disk is stalled once this many more checks have found a slow operation than not.
const SLOW_CHECKS_MAX: u32 = 18;
pub(super) const RECOVERY_CHECKS: u32 = 60;
/// A disk is busy if it writes this much between two checks.
const BUSY_BYTES_MIN: u64 = 128 << 10;

/// The findings of one check.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Check {
    /// An operation has been running since before the previous check.
    pub(super) has_old_operation: bool,
    /// Bytes of this process's syncs and durable writes that have completed since the previous check.
    pub(super) completed_bytes: u64,
    /// The value of the disk's [`WriteCounter`](super::WriteCounter), if it was read.
    pub(super) written_bytes: Option<u64>,
    /// Bytes that this process has written to the disk's files, and not synced.
    pub(super) unsynced_bytes: u64,
}

#[derive(Debug, Default)]
pub(super) struct StallDetector {
    /// Number of checks in a row that found an old operation on a disk that was not busy.
    slow_age: u32,
    /// Number of the latest of those for which nothing at all had completed.
    silent_age: u32,
    slow_checks: u32,
    /// Number of good checks that a stalled disk still needs.
    probation: u32,
    last_written_bytes: Option<u64>,
    /// Bytes that the disk has written since an operation of this process last completed.
    unclaimed_bytes: u64,
}

impl StallDetector {
    pub(super) fn observe(&mut self, check: Check) {
        let is_busy = self.own_written_bytes(check).max(check.completed_bytes) >= BUSY_BYTES_MIN;
        let is_slow = check.has_old_operation && !is_busy;
        let is_silent = is_slow && check.completed_bytes == 0;
        self.slow_age = if is_slow { self.slow_age.saturating_add(1) } else { 0 };
        self.silent_age = if is_silent { self.silent_age.saturating_add(1) } else { 0 };
        if !self.is_slow() {
            self.slow_checks = self.slow_checks.saturating_sub(1);
            self.probation = self.probation.saturating_sub(1);
            return;
        }
        self.slow_checks = SLOW_CHECKS_MAX.min(self.slow_checks + 1);
        if self.slow_checks == SLOW_CHECKS_MAX || self.is_stalled() {
            self.probation = RECOVERY_CHECKS;
        }
    }

    /// Returns the bytes that the disk has written since the previous check, unless they must be another process's. A shared disk can
    /// serve others while this directory's file system hangs.
    fn own_written_bytes(&mut self, check: Check) -> u64 {
        let before = std::mem::replace(&mut self.last_written_bytes, check.written_bytes);
        let bytes = check.written_bytes.zip(before).map_or(0, |(now, before)| now.saturating_sub(before));
        let is_waiting = check.has_old_operation && check.completed_bytes == 0;
        self.unclaimed_bytes = if is_waiting { self.unclaimed_bytes.saturating_add(bytes) } else { 0 };
        // The flush journal can write each byte a second time.
        if self.unclaimed_bytes / 2 <= check.unsynced_bytes { bytes } else { 0 }
    }

    pub(super) fn is_slow(&self) -> bool {
        self.slow_age >= SLOW_AGE
    }

    pub(super) fn is_hung(&self) -> bool {
        self.silent_age >= HUNG_AGE || self.slow_age >= STUCK_AGE
    }

    pub(super) fn is_stalled(&self) -> bool {
        self.probation > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAITING: Check =
        Check { has_old_operation: true, completed_bytes: 0, written_bytes: None, unsynced_bytes: 0 };

    /// Returns the seconds after which the disk is stalled, and after which it is hung, within five minutes.
    fn verdicts(check: impl Fn(u64) -> Check) -> [Option<u64>; 2] {
        [StallDetector::is_stalled, StallDetector::is_hung].map(|has_verdict| {
            let mut detector = StallDetector::default();
            let is_reached = |number: &u64| {
                detector.observe(check(*number));
                has_verdict(&detector)
            };
            (0..600).find(is_reached).map(|number| number / 2)
        })
    }

    #[test]
    fn only_operations_that_keep_taking_seconds_stall_a_disk() {
        let stalled_after = |checks: u64| {
            verdicts(|number| Check { has_old_operation: !number.is_multiple_of(checks), ..WAITING })[0]
        };
        assert_eq!(
            [1, 2, 4, 6, 12, 1000].map(stalled_after),
            [None, None, None, Some(23), Some(11), Some(9)]
        );
    }

    #[test]
    fn a_disk_that_works_off_a_backlog_is_healthy() {
        let long_sync =
            |number| Check { written_bytes: Some(number * (5 << 20)), unsynced_bytes: 3 << 30, ..WAITING };
        assert_eq!(verdicts(long_sync), [None, None]);
        assert_eq!(
            verdicts(|_| Check { completed_bytes: 5 << 20, ..WAITING }),
            [None, None],
            "without a counter"
        );
    }

    #[test]
    fn a_disk_that_completes_nothing_hangs_after_ten_seconds_whatever_its_backlog() {
        let frozen = |_| Check { written_bytes: Some(7), unsynced_bytes: 3 << 30, ..WAITING };
        assert_eq!(verdicts(frozen), [Some(9), Some(9)]);
    }

    #[test]
    fn the_writes_of_another_process_hide_no_hang() {
        let shared =
            |number| Check { written_bytes: Some(number * (5 << 20)), unsynced_bytes: 1 << 20, ..WAITING };
        assert_eq!(verdicts(shared), [Some(9), Some(9)]);
    }

    #[test]
    fn an_operation_that_small_ones_overtake_is_given_a_minute() {
        assert_eq!(verdicts(|_| Check { completed_bytes: 100, ..WAITING }), [Some(9), Some(59)]);
    }
}
