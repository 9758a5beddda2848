//! Explains why a follower does not replicate from a leader, in the log and for the doctor.

use std::time::Duration;

use model::BrokerId;
use network::peer::PeerError;
use parking_lot::Mutex;

/// A problem is reported after this many consecutive failures.
const FAILURES_MAX: usize = 2;

/// The recent failures of one fetcher's fetches and pings.
#[derive(Debug)]
pub(super) struct LinkHealth {
    leader: BrokerId,
    state: Mutex<State>,
    /// Time since the fetcher's last response, counted only while it has partitions.
    silence: Mutex<Duration>,
}

#[derive(Debug, Default)]
struct State {
    failed_pings: usize,
    /// Consecutive fetches that have timed out, while every ping has succeeded.
    timed_out_fetches: usize,
    last_error: String,
}

impl LinkHealth {
    pub(super) fn new(leader: BrokerId) -> Self {
        Self { leader, state: Mutex::default(), silence: Mutex::default() }
    }

    /// Adds an interval without a response. `None` ends the silence.
    pub(super) fn note_silence(&self, interval: Option<Duration>) {
        let mut silence = self.silence.lock();
        *silence = interval.map_or(Duration::ZERO, |interval| *silence + interval);
    }

    pub(super) fn silence(&self) -> Duration {
        *self.silence.lock()
    }

    pub(super) fn note_ping(&self, error: Option<String>) {
        let mut state = self.state.lock();
        let Some(error) = error else {
            state.failed_pings = 0;
            return;
        };
        *state = State { failed_pings: state.failed_pings + 1, timed_out_fetches: 0, last_error: error };
        if state.failed_pings == FAILURES_MAX {
            tracing::warn!(leader = %self.leader, error = state.last_error, "failed to reach a leader; its partitions are not replicated");
        }
    }

    pub(super) fn note_fetch(&self, error: Option<&PeerError>) {
        let mut state = self.state.lock();
        let is_timeout = |error: &&PeerError| match error {
            PeerError::Disconnected { reason, .. } => reason.contains("timed out"),
            _ => matches!(error, PeerError::TimedOut { .. }),
        };
        let Some(error) = error.filter(is_timeout).filter(|_| state.failed_pings == 0) else {
            state.timed_out_fetches = 0;
            return;
        };
        state.timed_out_fetches += 1;
        state.last_error = error.to_string();
        if state.timed_out_fetches == FAILURES_MAX {
            tracing::warn!(leader = %self.leader, "{}", state.describe_timeouts());
        }
    }

    /// Returns the cause, if the leader cannot be reached or its responses do not arrive.
    pub(super) fn problem(&self) -> Option<String> {
        let state = self.state.lock();
        if state.failed_pings >= FAILURES_MAX {
            return Some(state.last_error.clone());
        }
        (state.timed_out_fetches >= FAILURES_MAX).then(|| state.describe_timeouts())
    }
}

impl State {
    fn describe_timeouts(&self) -> String {
        format!(
            "fetches keep timing out although small requests get responses ({}); unless the leader is overloaded, the network drops \
             large packets, so check its MTU",
            self.last_error
        )
    }
}

#[test]
fn timeouts_point_at_the_mtu_only_while_pings_succeed() {
    let timeout = PeerError::TimedOut { address: "a:1".to_owned(), timeout: Duration::ZERO };
    let health = LinkHealth::new(BrokerId(1));
    for _ in 0..FAILURES_MAX {
        assert_eq!(health.problem(), None);
        health.note_ping(Some("refused".to_owned()));
        health.note_fetch(Some(&timeout));
    }
    assert_eq!(health.problem().as_deref(), Some("refused"));
    health.note_ping(None);
    (0..FAILURES_MAX).for_each(|_| health.note_fetch(Some(&timeout)));
    assert!(health.problem().unwrap().contains("MTU"));
    health.note_fetch(None);
    assert_eq!(health.problem(), None);
}
