//! Limits the number and the lifetime of unauthenticated connections.
//!
//! At the limit, the oldest is closed. A client that authenticates promptly therefore gets in, however many
//! others connect and stay silent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// All unauthenticated connections of a node.
#[derive(Debug)]
pub struct UnauthenticatedConnections {
    max: usize,
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    /// Keyed by arrival order.
    leave: BTreeMap<u64, CancellationToken>,
    next: u64,
}

/// Held until the client authenticates or disconnects.
#[derive(Debug)]
pub struct UnauthenticatedGuard {
    all: Arc<UnauthenticatedConnections>,
    number: u64,
    settled: CancellationToken,
}

/// Bounds the lifetime of an unauthenticated connection.
#[derive(Debug)]
pub struct AuthenticationDeadline {
    leave: CancellationToken,
    settled: CancellationToken,
}

impl UnauthenticatedConnections {
    #[must_use]
    pub fn new(max: usize) -> Arc<Self> {
        Arc::new(Self { max, waiting: Mutex::default() })
    }

    pub fn admit(self: &Arc<Self>) -> (UnauthenticatedGuard, AuthenticationDeadline) {
        let (leave, settled) = (CancellationToken::new(), CancellationToken::new());
        let mut waiting = self.waiting.lock();
        if waiting.leave.len() >= self.max
            && let Some((_, oldest)) = waiting.leave.pop_first()
        {
            oldest.cancel();
        }
        let number = waiting.next;
        waiting.next += 1;
        waiting.leave.insert(number, leave.clone());
        let newcomer = UnauthenticatedGuard { all: Arc::clone(self), number, settled: settled.clone() };
        (newcomer, AuthenticationDeadline { leave, settled })
    }
}

impl AuthenticationDeadline {
    /// Resolves when the connection must close because it is still unauthenticated: after `max`, or to make
    /// room.
    pub async fn expired(self, max: Duration) {
        tokio::select! {
            () = self.settled.cancelled() => std::future::pending().await,
            () = self.leave.cancelled() => {}
            () = tokio::time::sleep(max) => {}
        }
    }
}

impl Drop for UnauthenticatedGuard {
    fn drop(&mut self) {
        self.settled.cancel();
        self.all.waiting.lock().leave.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    const MAX: Duration = Duration::from_secs(30);

    #[tokio::test(start_paused = true)]
    async fn oldest_connection_is_closed_at_the_limit() {
        let unauthenticated = UnauthenticatedConnections::new(2);
        let [(first, of_first), (_second, of_second), (_third, of_third)] =
            [(); 3].map(|()| unauthenticated.admit());
        assert!(of_first.expired(MAX).now_or_never().is_some());
        let mut of_second = Box::pin(of_second.expired(MAX));
        assert!(of_second.as_mut().now_or_never().is_none());
        drop(first);
        of_second.await;
        of_third.expired(MAX).await;
    }

    #[tokio::test(start_paused = true)]
    async fn authenticated_connection_does_not_expire() {
        let unauthenticated = UnauthenticatedConnections::new(1);
        let (newcomer, welcome) = unauthenticated.admit();
        drop(newcomer);
        let (_other, _) = unauthenticated.admit();
        assert!(tokio::time::timeout(2 * MAX, welcome.expired(MAX)).await.is_err());
    }
}
