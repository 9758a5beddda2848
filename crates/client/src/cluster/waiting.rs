//! Waiting for a broker that is not reachable yet.

use std::time::Duration;

use backoff::Backoff;
use tokio::time::Instant;

use super::{BACKOFF, Cluster};
use crate::ClientError;

#[derive(Clone, Copy, Debug)]
pub(super) struct WaitOptions {
    limit: Duration,
    on_retry: fn(&ClientError),
}

/// The waiting that is left for one request.
pub(super) struct Wait {
    deadline: Instant,
    backoff: Backoff,
    on_retry: fn(&ClientError),
}

impl Cluster {
    /// Makes each request wait up to `limit` for an [absent](ClientError::is_broker_absent) broker, as Java's admin client
    /// does. A request that may have reached a broker is not repeated. `on_retry` receives the cause of each retry.
    #[must_use]
    pub fn waiting_for_brokers(self, limit: Duration, on_retry: fn(&ClientError)) -> Self {
        Self { wait: Some(WaitOptions { limit, on_retry }), ..self }
    }

    pub(super) fn begin_wait(&self) -> Wait {
        let WaitOptions { limit, on_retry } =
            self.wait.unwrap_or(WaitOptions { limit: Duration::ZERO, on_retry: |_| {} });
        // The bound keeps the sum from overflowing.
        let deadline = Instant::now() + limit.min(Duration::from_secs(u32::MAX.into()));
        Wait { deadline, backoff: BACKOFF, on_retry }
    }
}

impl Wait {
    /// Pauses and returns `true` if a request that was not sent because of `error` should be tried again.
    pub(super) async fn retries(&mut self, error: &ClientError) -> bool {
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() || !error.is_broker_absent() {
            return false;
        }
        (self.on_retry)(error);
        tokio::time::sleep(self.backoff.next_pause().min(left)).await;
        true
    }
}
