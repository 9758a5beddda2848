//! Remembers the brokers that handed over leadership because their followers could not reach them, so that leadership
//! does not return to them while the fault lasts.
//!
//! Only leading again shows whether the fault is over, and a failed attempt interrupts writes. So the pause before leader
//! rebalancing tries again doubles with each failure.
//!
//! Pure: time is an argument. The state is not replicated, so a new active controller may try once more.

use std::collections::{BTreeMap, BTreeSet};

use model::BrokerId;
use timebase::Monotonic;

/// Number of session timeouts for which a broker is no successor. Each handover takes about one, so this outlasts a round
/// through all replicas.
const BARRED_SESSIONS: i64 = 10;
/// Lower bound on that time, because leaders wait several seconds for their followers even if sessions are shorter.
const BARRED_MS_MIN: i64 = 40_000;
/// Limit on how often the pause doubles.
const DOUBLINGS_MAX: u32 = 5;

/// The controller's knowledge of which brokers may take over a partition.
#[derive(Clone, Debug, Default)]
pub(crate) struct Candidates {
    /// Brokers with a recent heartbeat.
    pub(crate) alive: BTreeSet<BrokerId>,
    /// Brokers that have just handed over a partition themselves.
    pub(crate) barred: BTreeSet<BrokerId>,
}

/// The last handover of each broker.
#[derive(Debug)]
pub(crate) struct Handovers {
    barred_ms: i64,
    brokers: BTreeMap<BrokerId, LastHandover>,
}

#[derive(Clone, Copy, Debug)]
struct LastHandover {
    at: Monotonic,
    /// Time for which leader rebalancing skips the broker.
    pause_ms: i64,
}

impl LastHandover {
    fn age_ms(self, now: Monotonic) -> i64 {
        now.0.saturating_sub(self.at.0)
    }
}

impl Handovers {
    pub(crate) fn new(session_timeout_ms: i64) -> Self {
        Self {
            barred_ms: session_timeout_ms.saturating_mul(BARRED_SESSIONS).max(BARRED_MS_MIN),
            brokers: BTreeMap::new(),
        }
    }

    /// Records that broker `id` has handed over a partition. `rebalance_ms` is the interval of leader rebalancing.
    pub(crate) fn record(&mut self, id: BrokerId, rebalance_ms: i64, now: Monotonic) {
        self.brokers.retain(|_, last| last.age_ms(now) < last.pause_ms.saturating_mul(2));
        let first_ms = rebalance_ms.saturating_mul(2).max(self.barred_ms);
        let pause_ms = match self.brokers.get(&id) {
            None => first_ms,
            // Another partition, during the same fault.
            Some(last) if last.age_ms(now) < last.pause_ms => last.pause_ms,
            Some(last) => last.pause_ms.saturating_mul(2).min(first_ms.saturating_mul(1 << DOUBLINGS_MAX)),
        };
        self.brokers.insert(id, LastHandover { at: now, pause_ms });
    }

    /// Returns the brokers that must not succeed another leader.
    pub(crate) fn barred(&self, now: Monotonic) -> BTreeSet<BrokerId> {
        self.select(|last| last.age_ms(now) < self.barred_ms)
    }

    /// Returns the brokers that leader rebalancing must skip.
    pub(crate) fn paused(&self, now: Monotonic) -> BTreeSet<BrokerId> {
        self.select(|last| last.age_ms(now) < last.pause_ms)
    }

    fn select(&self, is_selected: impl Fn(LastHandover) -> bool) -> BTreeSet<BrokerId> {
        self.brokers.iter().filter(|(_, last)| is_selected(**last)).map(|(id, _)| *id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_doubles_while_the_fault_lasts_and_resets_afterwards() {
        let (mut handovers, id) = (Handovers::new(9_000), BrokerId(1));
        let mut pause_after = |at: i64| {
            handovers.record(id, 300_000, Monotonic(at * 1_000));
            let later = |seconds: i64| Monotonic((at + seconds) * 1_000);
            let barred = |seconds| handovers.barred(later(seconds)).contains(&id);
            assert!(barred(89) && !barred(90));
            (0..).find(|seconds| handovers.paused(later(*seconds)).is_empty()).unwrap()
        };
        let pauses = [0, 1, 910, 2_400, 100_000].map(&mut pause_after);
        assert_eq!(pauses, [600, 600, 1_200, 2_400, 600]);
    }
}
