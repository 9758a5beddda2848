//! Keeps the signing keys up to date, and lets an authentication wait for newer ones.
//!
//! One task loads the keys: on a schedule, and early if a token needs it. A token that the keys cannot verify
//! is only invalid once a load that began after its arrival has succeeded.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use config::JwksSchedule;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::keys::{KeySet, NO_KEYS};

/// Minimum interval between loads that tokens cause, so that clients cannot flood the provider.
const ON_DEMAND_INTERVAL: Duration = Duration::from_secs(3);
/// Longest wait for keys. It is below the ten seconds that clients commonly allow for setting up a connection.
const WAIT_MAX: Duration = Duration::from_secs(8);
/// Limit on the total size of waiting messages. They count against the memory budget for requests, which
/// unauthenticated clients must not exhaust.
const WAITING_BYTES_MAX: u32 = 2 << 20;
/// Lower bound on the configured delays.
const DELAY_MIN: Duration = Duration::from_millis(100);
/// Minimum interval between log lines about failed loads.
const LOG_INTERVAL: Duration = Duration::from_mins(1);

#[derive(Debug)]
pub(super) struct KeyCache {
    state: watch::Sender<State>,
    /// The number of the latest load that an authentication has requested.
    requested: watch::Sender<u64>,
    waiting_bytes: Semaphore,
}

#[derive(Clone, Debug, Default)]
struct State {
    keys: Arc<KeySet>,
    /// The numbers of the latest loads that began, ended and succeeded. The first load is 1.
    begun: u64,
    ended: u64,
    succeeded: u64,
}

impl KeyCache {
    pub(super) fn new(keys: KeySet) -> Self {
        Self {
            state: watch::Sender::new(State { keys: Arc::new(keys), ..State::default() }),
            requested: watch::Sender::new(0),
            waiting_bytes: Semaphore::new(WAITING_BYTES_MAX as usize),
        }
    }

    pub(super) fn keys(&self) -> Arc<KeySet> {
        Arc::clone(&self.state.borrow().keys)
    }

    /// Waits until the keys `suffice` or are newer than this call. Returns `false` if loading fails or takes
    /// too long, or if too many messages are waiting.
    pub(super) async fn await_keys(&self, message_len: usize, suffice: impl Fn(&KeySet) -> bool) -> bool {
        let mut changes = self.state.subscribe();
        let mut state = changes.borrow_and_update().clone();
        if suffice(&state.keys) {
            return true;
        }
        let len = u32::try_from(message_len).unwrap_or(u32::MAX).min(WAITING_BYTES_MAX);
        let Ok(_permit) = self.waiting_bytes.try_acquire_many(len) else { return false };
        let needed = state.begun + 1;
        let wait = async {
            while state.ended < needed {
                // A load in progress may bring the key, which saves a request.
                if state.ended == state.begun {
                    self.requested.send_modify(|requested| *requested = needed.max(*requested));
                }
                if changes.changed().await.is_err() {
                    return false;
                }
                let before = std::mem::replace(&mut state, changes.borrow_and_update().clone());
                if !Arc::ptr_eq(&before.keys, &state.keys) && suffice(&state.keys) {
                    return true;
                }
            }
            state.succeeded >= needed
        };
        timeout(WAIT_MAX, wait).await.unwrap_or(false)
    }

    /// Loads the keys for as long as it is polled. `jwks` names their source in the log.
    pub(super) async fn refresh<F>(
        self: Arc<Self>,
        jwks: String,
        schedule: JwksSchedule,
        load: impl Fn() -> F,
    ) where
        F: Future<Output = Result<KeySet, String>>,
    {
        let mut requests = self.requested.subscribe();
        let mut next_on_demand = Instant::now();
        let mut backoff = schedule.backoff;
        let mut last_error: Option<Instant> = None;
        for number in 1..=u64::MAX {
            self.state.send_modify(|state| state.begun = number);
            let loaded = load().await;
            let delay = match self.end_load(number, loaded, &jwks) {
                Ok(()) => {
                    if last_error.take().is_some() {
                        tracing::info!(jwks, "the OAuth signing keys are available again");
                    }
                    backoff = schedule.backoff;
                    schedule.refresh
                }
                Err(error) => {
                    if last_error.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
                        last_error = Some(Instant::now());
                        tracing::error!(
                            jwks,
                            error,
                            "failed to fetch the OAuth signing keys; check sasl.oauthbearer.jwks.endpoint.url"
                        );
                    }
                    let delay = backoff.min(schedule.backoff_max);
                    backoff = delay.max(DELAY_MIN).saturating_mul(2);
                    delay
                }
            };
            let on_demand = async {
                drop(requests.wait_for(|requested| *requested > number).await);
                sleep_until(next_on_demand).await;
            };
            if timeout(delay.max(DELAY_MIN), on_demand).await.is_ok() {
                next_on_demand = Instant::now() + ON_DEMAND_INTERVAL;
            }
        }
    }

    /// Publishes the result of a load. After a failure the previous keys stay in use. An empty set withdraws
    /// them, but also counts as a failure, because a provider that is starting may have no keys yet.
    fn end_load(&self, number: u64, loaded: Result<KeySet, String>, jwks: &str) -> Result<(), String> {
        let result = match &loaded {
            Ok(keys) if keys.is_empty() => Err(NO_KEYS.to_owned()),
            Ok(_) => Ok(()),
            Err(error) => Err(error.clone()),
        };
        let changed = loaded.ok().filter(|keys| *keys != *self.keys());
        if let Some(keys) = &changed {
            tracing::info!(jwks, key_ids = ?keys, "loaded the OAuth signing keys");
        }
        // The initial keys of a file are not a change.
        let initial = (number == 1).then(|| self.keys());
        for reason in changed.as_ref().or(initial.as_deref()).into_iter().flat_map(KeySet::skipped) {
            tracing::warn!(jwks, reason, "skipped an unusable OAuth signing key");
        }
        self.state.send_modify(|state| {
            if let Some(keys) = changed {
                state.keys = Arc::new(keys);
            }
            state.ended = number;
            if result.is_ok() {
                state.succeeded = number;
            }
        });
        result
    }
}
