//! Keeps unauthenticated connections from using up the slots that all listeners share.

use std::sync::Arc;

use super::{ConnectionRegistry, ConnectionSlot, Gate, Share};
use crate::eviction_queue::EvictionQueue;
use crate::unauthenticated::{self, AuthenticationDeadline, UnauthenticatedGuard};

/// Limit on a listener's connections that have not authenticated yet.
const UNAUTHENTICATED_MAX: usize = 1024;
/// A listener with more unauthenticated connections than this counts as flooded when slots run out.
const FLOOD_MIN: usize = 32;

impl ConnectionRegistry {
    /// Returns the unauthenticated connections of `listener`.
    fn unauthenticated(&self, listener: &Arc<str>, share: Share) -> Arc<EvictionQueue> {
        let mut queues = self.unauthenticated.lock();
        let new = || (share, EvictionQueue::new(UNAUTHENTICATED_MAX));
        Arc::clone(&queues.entry(Arc::clone(listener)).or_insert_with(new).1)
    }
}

impl ConnectionSlot {
    /// Counts the connection as unauthenticated until the guard is dropped.
    pub fn begin_authentication(&self) -> (UnauthenticatedGuard, AuthenticationDeadline) {
        let queue = self.registry.unauthenticated(&self.entry.listener, self.entry.share);
        unauthenticated::admit(&queue, self.entry.ip)
    }
}

impl Gate {
    /// Closes one unauthenticated connection of this listener if it is flooded, and returns whether it did.
    pub(super) fn evict_own_flood(&self) -> bool {
        self.registry.unauthenticated(&self.listener, self.share).evict_above(FLOOD_MIN)
    }

    /// Frees a shared slot, if another listener has more unauthenticated connections than this one would have,
    /// or this one is flooded. Nodes connect in bursts, so their listeners lose connections only when flooded.
    pub(super) fn evict_unauthenticated(&self) {
        let own = self.registry.unauthenticated(&self.listener, self.share).count();
        let is_out_of_sockets = self.registry.len() >= self.registry.limits.load().sockets_max;
        let queues = self.registry.unauthenticated.lock();
        let competing = queues.values().filter(|(share, queue)| match share {
            Share::Common => true,
            Share::Protected => queue.count() > FLOOD_MIN,
            Share::Uncounted => queue.count() > FLOOD_MIN && is_out_of_sockets,
        });
        let longest = competing.map(|(_, queue)| queue).max_by_key(|queue| queue.count()).cloned();
        drop(queues);
        if !longest.is_some_and(|longest| longest.evict_above(own + 1)) {
            self.evict_own_flood();
        }
    }

    /// Returns whether a new connection of a listener that never waits would close one of another listener.
    pub(super) fn would_displace(&self) -> bool {
        let (limits, inner) = (self.registry.limits.load(), self.registry.inner.lock());
        match self.share {
            Share::Common => false,
            Share::Protected if inner.counted >= limits.connections_max => true,
            Share::Protected | Share::Uncounted => inner.entries.len() >= limits.sockets_max,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use tokio::time::timeout;

    use super::super::ConnectionLimits;
    use super::super::tests::{LOCAL, limits};
    use super::*;
    use crate::memory::MemoryBudget;

    const DEADLINE: Duration = Duration::from_secs(30);
    const PROMPTLY: Duration = Duration::from_secs(1);

    fn gates(connections_max: usize, share: Share) -> (Gate, Gate) {
        let limits = ConnectionLimits { sockets_max: usize::MAX, ..limits(connections_max, usize::MAX) };
        let registry = ConnectionRegistry::new(limits, MemoryBudget::new(1600, None));
        (registry.gate(&"A".into(), share), registry.gate(&"B".into(), Share::Common))
    }

    /// Opens `count` connections that never authenticate. Returns a counter of those that were closed.
    async fn silent(gate: &Gate, count: usize) -> Arc<AtomicUsize> {
        let closed = Arc::new(AtomicUsize::new(0));
        for _ in 0..count {
            let slot = timeout(PROMPTLY, gate.admit(LOCAL)).await.unwrap().unwrap();
            let ((guard, deadline), closed) = (slot.begin_authentication(), Arc::clone(&closed));
            tokio::spawn(async move {
                deadline.expired(DEADLINE).await;
                closed.fetch_add(1, Ordering::Relaxed);
                drop((guard, slot));
            });
        }
        tokio::time::sleep(PROMPTLY).await;
        closed
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_does_not_close_handshakes_on_another_listener() {
        for connections_max in [usize::MAX, 2 * FLOOD_MIN] {
            let (flooded, other) = gates(connections_max, Share::Common);
            let handshake = silent(&other, 1).await;
            let flood = silent(&flooded, UNAUTHENTICATED_MAX + 1).await;
            assert!(flood.load(Ordering::Relaxed) > 0);
            assert_eq!(handshake.load(Ordering::Relaxed), 0);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn silent_connections_yield_their_slots_to_another_listener() {
        let (flooded, other) = gates(4, Share::Common);
        let flood = silent(&flooded, 4).await;
        silent(&other, 2).await;
        assert_eq!(flood.load(Ordering::Relaxed), 2);
        assert!(timeout(PROMPTLY, other.admit(LOCAL)).await.is_err(), "equal shares are kept");
    }

    #[tokio::test(start_paused = true)]
    async fn a_waiting_client_does_not_close_the_handshakes_of_nodes() {
        let (nodes, clients) = gates(4, Share::Protected);
        let handshakes = silent(&nodes, 4).await;
        assert!(timeout(PROMPTLY, clients.admit(LOCAL)).await.is_err());
        assert_eq!(handshakes.load(Ordering::Relaxed), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_on_the_inter_broker_listener_does_not_displace_clients() {
        let (flooded, other) = gates(2 * FLOOD_MIN, Share::Protected);
        let client = other.admit(LOCAL).await.unwrap();
        silent(&flooded, 4 * FLOOD_MIN).await;
        assert!(!client.entry().is_closing());
    }
}
