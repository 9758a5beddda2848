//! Limits the number and the lifetime of unauthenticated connections.
//!
//! Each listener has its own [`EvictionQueue`] of them. A client that authenticates promptly therefore gets
//! in, however many others connect and stay silent.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::{CancellationToken, DropGuard};

use crate::eviction_queue::{EvictionQueue, QueueEntry};

/// Held until the client authenticates or disconnects.
#[derive(Debug)]
pub struct UnauthenticatedGuard {
    _settled: DropGuard,
    _entry: QueueEntry,
}

/// Bounds the lifetime of an unauthenticated connection.
#[derive(Debug)]
pub struct AuthenticationDeadline {
    evicted: CancellationToken,
    settled: CancellationToken,
}

pub(crate) fn admit(
    queue: &Arc<EvictionQueue>,
    peer: IpAddr,
) -> (UnauthenticatedGuard, AuthenticationDeadline) {
    let (evicted, settled) = (CancellationToken::new(), CancellationToken::new());
    let guard = UnauthenticatedGuard {
        _settled: settled.clone().drop_guard(),
        _entry: queue.admit(peer, evicted.clone()),
    };
    (guard, AuthenticationDeadline { evicted, settled })
}

impl AuthenticationDeadline {
    /// Resolves when the connection must close because it is still unauthenticated: after `max`, or to make
    /// room.
    pub async fn expired(self, max: Duration) {
        tokio::select! {
            biased;
            () = self.settled.cancelled() => std::future::pending().await,
            () = self.evicted.cancelled() => {}
            () = tokio::time::sleep(max) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use futures_util::FutureExt as _;

    use super::*;

    const MAX: Duration = Duration::from_secs(30);
    const PEER: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

    #[tokio::test(start_paused = true)]
    async fn oldest_connection_is_closed_at_the_limit() {
        let queue = EvictionQueue::new(2);
        let [(first, of_first), (_second, of_second), (_third, of_third)] =
            [(); 3].map(|()| admit(&queue, PEER));
        assert!(of_first.expired(MAX).now_or_never().is_some());
        let mut of_second = Box::pin(of_second.expired(MAX));
        assert!(of_second.as_mut().now_or_never().is_none());
        drop(first);
        of_second.await;
        of_third.expired(MAX).await;
    }

    #[tokio::test(start_paused = true)]
    async fn authenticated_connection_does_not_expire() {
        let queue = EvictionQueue::new(1);
        let (guard, deadline) = admit(&queue, PEER);
        drop(guard);
        let (_other, _) = admit(&queue, PEER);
        assert!(tokio::time::timeout(2 * MAX, deadline.expired(MAX)).await.is_err());
    }
}
