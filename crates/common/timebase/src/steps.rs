//! Keeps a step of the wall clock from expiring stored data early.
//!
//! The age of stored data can only be measured against its wall-clock timestamp. The *offset* between the wall clock and the
//! monotonic clock is constant until the wall clock is stepped. [`ClockSteps::expiry_time`] uses the lowest offset of the last
//! retention period. Data stamped within that period then never looks older than it is, and data stamped before it is old enough to
//! expire anyway. After one retention period the step counts in full, so a legitimate correction only delays expiry.

use std::collections::VecDeque;

use model::Millis;
use parking_lot::Mutex;

use crate::{Monotonic, Now};

/// A smaller change of the offset is not a step: the two clocks are not read atomically.
const TOLERANCE_MS: i64 = 1_000;
/// Number of forward steps remembered individually. Older ones are merged, which can only delay expiry.
const PERIODS_MAX: usize = 64;

/// The steps of the wall clock that one process has observed.
#[derive(Debug, Default)]
pub struct ClockSteps {
    /// Oldest first, with increasing offsets. The last period is the current one.
    periods: Mutex<VecDeque<Period>>,
}

/// A period without a step.
#[derive(Clone, Copy, Debug)]
struct Period {
    /// Wall clock minus monotonic clock.
    offset_ms: i64,
    /// The latest time at which this offset may have applied.
    until: Monotonic,
}

impl ClockSteps {
    /// Records a reading. Returns the size of the step since the previous one in milliseconds, negative for a step back.
    /// Call it regularly: a step that is undone between two readings goes unnoticed.
    pub fn observe(&self, now: Now) -> Option<i64> {
        observe(&mut self.periods.lock(), now)
    }

    /// Returns the time against which to expire data that is retained for `retention_ms`: the wall clock without the forward steps
    /// of the last `retention_ms`. Also records the reading.
    pub fn expiry_time(&self, now: Now, retention_ms: i64) -> Millis {
        let mut periods = self.periods.lock();
        observe(&mut periods, now);
        let mut past = periods.iter().take(periods.len() - 1);
        let lowest = past.find(|period| now.monotonic.ms_since(period.until) < retention_ms);
        lowest.map_or(now.wall, |period| Millis(now.monotonic.0.saturating_add(period.offset_ms)))
    }
}

/// Leaves at least one period.
fn observe(periods: &mut VecDeque<Period>, now: Now) -> Option<i64> {
    let offset_ms = now.wall.0.saturating_sub(now.monotonic.0);
    let step_ms = periods.back_mut().map(|last| {
        last.until = last.until.max(now.monotonic);
        offset_ms.saturating_sub(last.offset_ms)
    });
    while periods.back().is_some_and(|last| last.offset_ms.saturating_sub(offset_ms) > TOLERANCE_MS) {
        periods.pop_back();
    }
    match periods.back_mut() {
        Some(last) if offset_ms.saturating_sub(last.offset_ms) <= TOLERANCE_MS => {
            last.until = last.until.max(now.monotonic);
        }
        _ => periods.push_back(Period { offset_ms, until: now.monotonic }),
    }
    if periods.len() > PERIODS_MAX
        && let Some(oldest) = periods.pop_front()
    {
        periods[0].offset_ms = oldest.offset_ms;
    }
    step_ms.filter(|step_ms| step_ms.saturating_abs() > TOLERANCE_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;
    const DAY: i64 = 24 * HOUR;
    const START: i64 = 20_000 * DAY;

    /// A reading after `elapsed` milliseconds, from a wall clock that is `error` milliseconds ahead.
    fn at(elapsed: i64, error: i64) -> Now {
        Now { wall: Millis(START + elapsed + error), monotonic: Monotonic(elapsed) }
    }

    #[test]
    fn a_step_is_reported_once_and_jitter_is_not() {
        let steps = ClockSteps::default();
        let errors = [0, 900, -900, HOUR, HOUR, -DAY, -DAY];
        let seen: Vec<_> = (0..).zip(errors).map(|(n, error)| steps.observe(at(n, error))).collect();
        assert_eq!(seen, [None, None, None, Some(HOUR), None, Some(-DAY - HOUR), None]);
    }

    #[test]
    fn a_forward_step_counts_after_one_retention_period() {
        let steps = ClockSteps::default();
        assert_eq!(steps.expiry_time(at(0, 0), DAY), Millis(START));
        assert_eq!(steps.expiry_time(at(HOUR, 30 * DAY), DAY), Millis(START + HOUR));
        let last = HOUR + DAY - 1;
        assert_eq!(steps.expiry_time(at(last, 30 * DAY), DAY), Millis(START + last));
        assert_eq!(steps.expiry_time(at(last, 30 * DAY), HOUR), at(last, 30 * DAY).wall);
        assert_eq!(steps.expiry_time(at(last + 1, 30 * DAY), DAY), at(last + 1, 30 * DAY).wall);
    }

    #[test]
    fn a_forward_step_that_is_undone_leaves_no_trace() {
        let steps = ClockSteps::default();
        steps.observe(at(0, 0));
        steps.observe(at(1, 30 * DAY));
        assert_eq!(steps.expiry_time(at(2, 0), DAY), Millis(START + 2));
        assert_eq!(steps.periods.lock().len(), 1);
    }

    #[test]
    fn data_never_looks_expired_before_its_retention_has_elapsed() {
        const RETENTION: i64 = 200 * HOUR;
        // Mostly forward steps, more of them than are remembered, and an occasional large step back.
        let error = |hour: i64| (hour * DAY) % (170 * DAY) - (hour % 7) * HOUR;
        let (steps, mut stamps) = (ClockSteps::default(), Vec::new());
        for hour in 0..1_000 {
            let now = at(hour * HOUR, error(hour));
            stamps.push(now);
            let expiry_time = steps.expiry_time(now, RETENTION);
            for stamp in stamps.iter().filter(|stamp| expiry_time.0 - stamp.wall.0 >= RETENTION) {
                assert!(now.monotonic.ms_since(stamp.monotonic) >= RETENTION, "{stamp:?} at {now:?}");
            }
            assert!(steps.periods.lock().len() <= PERIODS_MAX);
        }
    }
}
