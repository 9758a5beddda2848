//! Decides whether large tails go through the journal, from the duration of flush rounds. Pure.
//!
//! The journal writes each byte twice, in few requests. A direct sync writes it once, in more. Which is faster depends on the disk's
//! limits, which no system reports, so the policy tries the other way now and then and keeps the better one:
//!
//! ```text
//! steady, for 2 to 32 s ─▶ the other way: one window to pay off earlier writes, one to measure ─▶ steady, in the cheaper way
//! ```

use std::time::Duration;

/// Time spent in rounds per measurement. It spans several periods of a volume's rate limiter.
const WINDOW: Duration = Duration::from_millis(500);
const STEADY_WINDOWS_MIN: u32 = 4;
/// The steady phase grows up to this with every trial.
const STEADY_WINDOWS_MAX: u32 = 64;
/// The other way must take at most this share of the time per byte.
const SWITCH_BELOW: f64 = 0.9;
/// A direct round costs a commit of the file system's journal and two requests per log, however few bytes it has. So it first waits
/// for the rest of a producer's requests.
const DIRECT_ROUND_DELAY: Duration = Duration::from_millis(4);

/// One flush round, or the sum of several.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Round {
    pub(crate) duration: Duration,
    /// Size of all tails.
    pub(crate) bytes: usize,
    /// Size of the tails that the policy decides about.
    pub(crate) large_bytes: usize,
}

#[derive(Debug)]
pub(crate) struct Policy {
    journals_large: bool,
    was_last_round_large: bool,
    window: Round,
    phase: Phase,
    steady_windows: u32,
}

/// A cost is seconds per byte.
#[derive(Clone, Copy, Debug)]
enum Phase {
    Steady { windows: u32, cost: f64 },
    Switching { steady_cost: f64 },
    Trial { steady_cost: f64 },
}

const NEW_PHASE: Phase = Phase::Steady { windows: 0, cost: 0.0 };

impl Default for Policy {
    fn default() -> Self {
        Self {
            journals_large: true,
            was_last_round_large: false,
            window: Round::default(),
            phase: NEW_PHASE,
            steady_windows: STEADY_WINDOWS_MIN,
        }
    }
}

impl Policy {
    pub(crate) fn journals_large(&self) -> bool {
        self.journals_large
    }

    /// Returns how long the next round waits for more appends. That time counts as part of the round.
    pub(crate) fn round_delay(&self) -> Option<Duration> {
        (!self.journals_large && self.was_last_round_large).then_some(DIRECT_ROUND_DELAY)
    }

    pub(crate) fn observe(&mut self, round: Round) {
        if round.bytes > 0 {
            self.was_last_round_large = round.large_bytes > round.bytes / 2;
        }
        self.window.duration += round.duration;
        self.window.bytes += round.bytes;
        self.window.large_bytes += round.large_bytes;
        if self.window.duration < WINDOW {
            return;
        }
        let Round { duration, bytes, large_bytes } = std::mem::take(&mut self.window);
        if large_bytes > bytes / 2 {
            self.phase = self.next_phase(duration.as_secs_f64() / bytes as f64);
        } else if bytes > 0 {
            // Small tails share the journal's sync anyway.
            *self = Self::default();
        }
    }

    fn next_phase(&mut self, measured: f64) -> Phase {
        match self.phase {
            Phase::Steady { windows, cost } => {
                let cost = if windows == 0 { measured } else { cost.midpoint(measured) };
                if windows + 1 < self.steady_windows {
                    return Phase::Steady { windows: windows + 1, cost };
                }
                self.journals_large ^= true;
                Phase::Switching { steady_cost: cost }
            }
            Phase::Switching { steady_cost } => Phase::Trial { steady_cost },
            Phase::Trial { steady_cost } => {
                if measured >= steady_cost * SWITCH_BELOW {
                    self.journals_large ^= true;
                }
                // A narrow result may be noise, so only a clear one postpones the next trial much.
                let ratio = (measured / steady_cost).max(steady_cost / measured);
                let factor = if ratio > 1.3 { 8 } else { 2 };
                self.steady_windows = STEADY_WINDOWS_MAX.min(self.steady_windows * factor);
                NEW_PHASE
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs rounds for a minute, and returns the percentage of the time in which they used the journal.
    fn journaled_percent(
        policy: &mut Policy,
        (journal_ms, direct_ms): (u64, u64),
        large_bytes: usize,
    ) -> u64 {
        let (mut elapsed, mut journaled) = (0, 0);
        while elapsed < 60_000 {
            let ms = if policy.journals_large() { journal_ms } else { direct_ms };
            journaled += if policy.journals_large() { ms } else { 0 };
            elapsed += ms;
            policy.observe(Round { duration: Duration::from_millis(ms), bytes: 100, large_bytes });
        }
        journaled * 100 / elapsed
    }

    #[test]
    fn the_faster_way_is_used_and_a_change_of_the_disk_is_noticed() {
        let policy = &mut Policy::default();
        assert!(journaled_percent(policy, (8, 4), 100) < 10, "bandwidth is the limit");
        journaled_percent(policy, (2, 6), 100);
        assert!(journaled_percent(policy, (2, 6), 100) > 90, "requests are the limit");
        assert!(journaled_percent(policy, (2, 2), 100) > 90, "a tie changes nothing");
    }

    #[test]
    fn only_direct_rounds_of_large_tails_are_delayed() {
        let policy = &mut Policy::default();
        let round = |large_bytes| Round { duration: Duration::from_millis(8), bytes: 100, large_bytes };
        while policy.journals_large() {
            assert_eq!(policy.round_delay(), None);
            policy.observe(round(100));
        }
        assert_eq!(policy.round_delay(), Some(DIRECT_ROUND_DELAY));
        policy.observe(round(0));
        assert_eq!((policy.journals_large(), policy.round_delay()), (false, None));
    }

    #[test]
    fn a_load_of_small_tails_is_never_tried_without_the_journal() {
        assert_eq!(journaled_percent(&mut Policy::default(), (8, 4), 40), 100);
    }
}
