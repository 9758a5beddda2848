//! The clock used for retention: wall-clock time, except that a forward jump is accepted only once it has
//! persisted.
//!
//! A clock that is set a year ahead by mistake would make the next pass delete everything. A forward jump is
//! therefore ignored for an hour, during which time advances as before. A backward jump deletes nothing early
//! and is accepted at once.
//!
//! A start more than a day after the last run counts as such a jump, because a node cannot tell downtime from a wrong clock. A restart during
//! a jump does not end the wait.
//!
//! Pure: both clocks are arguments.

use model::Millis;

/// A forward jump that lasts this long is accepted.
const ACCEPTED_AFTER_MS: i64 = 60 * 60 * 1000;
/// The most that a slewed clock may gain between two readings.
const TOLERANCE_MS: i64 = 60 * 1000;

/// A longer time between two runs counts as a jump.
const DOWNTIME_MS_MAX: i64 = 24 * 60 * 60 * 1000;

/// The state of a [`RetentionClock`] that outlasts its process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastRun {
    /// The time that the clock showed.
    pub time: Millis,
    /// How long a jump had lasted that was not accepted yet, or 0 if there was none. Without it, a node that only runs briefly would never accept one.
    pub held_back_ms: i64,
}

/// A wall clock that delays forward jumps.
#[derive(Debug, Default)]
pub struct RetentionClock {
    /// The accepted wall-clock time at the monotonic clock's zero.
    accepted: Option<i64>,
    /// During a forward jump, the unaccepted value of `accepted` and the monotonic time at which it was first
    /// seen.
    ahead: Option<(i64, Millis)>,
}

impl RetentionClock {
    /// Returns the clock of a process that starts at `wall`.
    #[must_use]
    pub fn resume(last: LastRun, wall: Millis, monotonic: Millis) -> Self {
        let trusted_ms = if last.held_back_ms > 0 { TOLERANCE_MS } else { DOWNTIME_MS_MAX };
        if wall.0.saturating_sub(last.time.0) <= trusted_ms {
            return Self::default();
        }
        let since = Millis(monotonic.0.saturating_sub(last.held_back_ms));
        Self {
            accepted: Some(last.time.0.saturating_sub(monotonic.0)),
            ahead: Some((wall.0.saturating_sub(monotonic.0), since)),
        }
    }

    /// Returns the state for [`Self::resume`].
    pub fn last_run(&mut self, wall: Millis, monotonic: Millis) -> LastRun {
        let time = self.now(wall, monotonic);
        let held_back_ms = self.ahead.map_or(0, |(_, since)| monotonic.0.saturating_sub(since.0).max(1));
        LastRun { time, held_back_ms }
    }

    /// Returns the time to use for retention. `wall` is the wall-clock time, and `monotonic` is read from a
    /// clock that is never set and keeps running during suspend.
    pub fn now(&mut self, wall: Millis, monotonic: Millis) -> Millis {
        let zero = wall.0.saturating_sub(monotonic.0);
        let accepted = *self.accepted.get_or_insert(zero);
        if zero <= accepted.saturating_add(TOLERANCE_MS) {
            (self.accepted, self.ahead) = (Some(zero), None);
            return wall;
        }
        let since = match self.ahead {
            Some((at, since)) if at.abs_diff(zero) <= TOLERANCE_MS.unsigned_abs() => since,
            _ => monotonic,
        };
        if monotonic.0.saturating_sub(since.0) >= ACCEPTED_AFTER_MS {
            (self.accepted, self.ahead) = (Some(zero), None);
            return wall;
        }
        self.ahead = Some((zero, since));
        Millis(accepted.saturating_add(monotonic.0))
    }

    /// Returns whether the wall clock has jumped ahead and the jump is not accepted yet.
    #[must_use]
    pub fn is_held_back(&self) -> bool {
        self.ahead.is_some()
    }
}

#[cfg(test)]
mod tests {
    use model::Millis;

    use super::{LastRun, RetentionClock};

    const HOUR: i64 = 60 * 60 * 1000;
    const YEAR: i64 = 365 * 24 * HOUR;

    fn now(clock: &mut RetentionClock, wall: i64, monotonic: i64) -> i64 {
        clock.now(Millis(wall), Millis(monotonic)).0
    }

    #[test]
    fn a_start_long_after_the_last_run_is_a_jump_that_restarts_do_not_prolong() {
        let last = LastRun { time: Millis(50 * YEAR), held_back_ms: 0 };
        let mut soon = RetentionClock::resume(last, Millis(50 * YEAR + 23 * HOUR), Millis(0));
        assert_eq!(now(&mut soon, 50 * YEAR + 23 * HOUR, 0), 50 * YEAR + 23 * HOUR);

        let mut late = RetentionClock::resume(last, Millis(51 * YEAR), Millis(7));
        assert_eq!(now(&mut late, 51 * YEAR, 7), 50 * YEAR);
        let last = late.last_run(Millis(51 * YEAR + HOUR / 2), Millis(7 + HOUR / 2));
        assert_eq!(last, LastRun { time: Millis(50 * YEAR + HOUR / 2), held_back_ms: HOUR / 2 });

        let mut again = RetentionClock::resume(last, Millis(51 * YEAR + HOUR), Millis(0));
        assert_eq!(now(&mut again, 51 * YEAR + HOUR, 0), 50 * YEAR + HOUR / 2);
        assert_eq!(now(&mut again, 51 * YEAR + 3 * HOUR / 2, HOUR / 2), 51 * YEAR + 3 * HOUR / 2);
    }

    #[test]
    fn a_restart_does_not_accept_a_small_step() {
        let mut clock = RetentionClock::default();
        now(&mut clock, 1000 * HOUR, 0);
        let last = clock.last_run(Millis(1009 * HOUR), Millis(0));

        let mut restarted = RetentionClock::resume(last, Millis(1009 * HOUR), Millis(0));
        assert_eq!(now(&mut restarted, 1009 * HOUR, 0), 1000 * HOUR);
        assert_eq!(now(&mut restarted, 1010 * HOUR, HOUR), 1010 * HOUR);
        assert!(!RetentionClock::resume(last, Millis(1000 * HOUR), Millis(0)).is_held_back());
    }

    #[test]
    fn a_step_forwards_counts_when_it_has_lasted_for_an_hour() {
        let mut clock = RetentionClock::default();
        assert_eq!(now(&mut clock, 1000 * HOUR, 0), 1000 * HOUR);
        assert_eq!(now(&mut clock, 1001 * HOUR, HOUR), 1001 * HOUR);
        assert_eq!(now(&mut clock, 1002 * HOUR + YEAR, 2 * HOUR), 1002 * HOUR);
        assert!(clock.is_held_back());
        assert_eq!(now(&mut clock, 1003 * HOUR + YEAR - 1, 3 * HOUR - 1), 1003 * HOUR - 1);
        assert_eq!(now(&mut clock, 1003 * HOUR + YEAR, 3 * HOUR), 1003 * HOUR + YEAR);
        assert!(!clock.is_held_back());
    }

    #[test]
    fn a_machine_that_was_suspended_has_not_stepped() {
        let mut clock = RetentionClock::default();
        now(&mut clock, 1000 * HOUR, 0);
        assert_eq!(now(&mut clock, 1010 * HOUR, 10 * HOUR), 1010 * HOUR);
        assert!(!clock.is_held_back());
    }

    #[test]
    fn reverted_clock_step_is_ignored() {
        let mut clock = RetentionClock::default();
        now(&mut clock, 1000 * HOUR, 0);
        assert_eq!(now(&mut clock, 1000 * HOUR + YEAR, 1), 1000 * HOUR + 1);
        assert_eq!(now(&mut clock, 1001 * HOUR, HOUR), 1001 * HOUR);
        assert!(!clock.is_held_back());
    }

    #[test]
    fn a_step_backwards_counts_at_once_and_its_correction_is_a_step_forwards() {
        let mut clock = RetentionClock::default();
        now(&mut clock, 1000 * HOUR, 0);
        assert_eq!(now(&mut clock, 900 * HOUR, HOUR), 900 * HOUR);
        assert_eq!(now(&mut clock, 1002 * HOUR, 2 * HOUR), 901 * HOUR);
        assert_eq!(now(&mut clock, 1003 * HOUR, 3 * HOUR), 1003 * HOUR);
    }

    #[test]
    fn steps_over_and_over_never_bring_time_forwards_by_more_than_passed() {
        let mut clock = RetentionClock::default();
        let mut largest = now(&mut clock, 1000 * HOUR, 0);
        for step in 1..200 {
            let wall = 1000 * HOUR + step * 1000 + if step % 2 == 0 { HOUR } else { -HOUR };
            largest = largest.max(now(&mut clock, wall, step * 1000));
            assert!(largest <= 1000 * HOUR + step * 1000, "{step}");
        }
    }
}
