//! Closes connections that hold memory without making progress while other requests wait for it.
//!
//! A connection holds memory while it sends a large frame, waits in a long poll, or leaves a large response unread. Time that it spends waiting
//! for the broker's memory or compute pool does not count against it.

use std::cmp::Reverse;
use std::sync::atomic::Ordering;

use super::{ACTIVITY, Activity, ConnectionEntry, ConnectionRegistry};
use crate::memory::Kind;

/// Seconds for which a connection may hold memory that others wait for, plus one per [`BYTES_PER_SECOND_MIN`] that it holds.
const GRACE_SECONDS: usize = 5;
const BYTES_PER_SECOND_MIN: usize = 10 << 20;

impl ConnectionRegistry {
    /// Closes overdue holders, largest first, until the waiting requests fit. Must be called once a second.
    pub(super) fn evict_slow_holders(&self) {
        for kind in [Kind::Requests, Kind::Handlers, Kind::Responses] {
            if self.budget.used_bytes(kind) == 0 {
                continue;
            }
            let inner = self.inner.lock();
            let entries = inner.entries.iter().map(|(_, entry)| entry);
            let mut overdue: Vec<_> =
                entries.filter_map(|entry| Some((entry.overdue_bytes(kind)?, entry))).collect();
            let Some(shortfall) = self.budget.shortfall_bytes(kind) else { continue };
            overdue.sort_by_key(|(bytes, _)| Reverse(*bytes));
            let (mut connections, mut freed_bytes) = (0, 0);
            for (bytes, entry) in &overdue {
                if freed_bytes >= shortfall {
                    break;
                }
                entry.is_evicted.store(true, Ordering::Relaxed);
                entry.closing.notify_one();
                (connections, freed_bytes) = (connections + 1, freed_bytes + bytes);
            }
            let Some(largest_client) = overdue.first().map(|(_, entry)| entry.ip) else { continue };
            drop(inner);
            self.evictions.fetch_add(connections, Ordering::Relaxed);
            tracing::warn!(
                kind = kind.name(),
                connections,
                freed_bytes,
                %largest_client,
                "closed slow connections that held memory needed by other requests; if they are legitimate, raise ottla.memory.budget.bytes"
            );
        }
    }

    /// Returns the number of connections closed for holding memory since the broker started.
    pub fn evictions(&self) -> u64 {
        self.evictions.load(Ordering::Relaxed)
    }
}

impl ConnectionEntry {
    /// Counts one more second, and returns the bytes held if the connection has held them for too long.
    fn overdue_bytes(&self, kind: Kind) -> Option<usize> {
        // A client that does not read its response is slow even if its next request is queued.
        let is_sending = self.last.load(Ordering::Relaxed) & ACTIVITY == Activity::Sending as u64;
        let (bytes, seconds) = self.account.age(kind, self.account.is_delayed() && !is_sending);
        (seconds as usize > GRACE_SECONDS + bytes / BYTES_PER_SECOND_MIN).then_some(bytes)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::super::tests::{LOCAL, limits};
    use super::super::{ConnectionSlot, Share};
    use super::*;
    use crate::memory::{MemoryBudget, Reservation};

    #[tokio::test]
    async fn the_largest_slow_holder_is_closed_only_when_a_request_waits() {
        let registry = ConnectionRegistry::new(limits(9, 9), MemoryBudget::new(1600, Some(100)));
        let gate = registry.gate(&"A".into(), Share::Common);
        let holder = async |bytes| -> (ConnectionSlot, Reservation) {
            let slot = gate.admit(LOCAL).await.unwrap();
            let mut reservation = slot.entry().account().reservation(Kind::Requests);
            assert!(reservation.try_add(bytes));
            (slot, reservation)
        };
        let is_closed = |slot: &ConnectionSlot| slot.entry().closed(|| 1).now_or_never().is_some();
        let (queued, slow, small, mut waiter) =
            (holder(50).await, holder(30).await, holder(20).await, holder(0).await);
        let _delay = queued.0.entry().account().delay();
        (0..=GRACE_SECONDS).for_each(|_| registry.evict_slow_holders());
        assert_eq!(registry.evictions(), 0);

        assert!(waiter.1.grow(25, 25).now_or_never().is_none());
        registry.evict_slow_holders();
        assert_eq!(
            [&queued, &slow, &small, &waiter].map(|(slot, _)| is_closed(slot)),
            [false, true, false, false]
        );
        drop(slow);
        assert!(waiter.1.grow(25, 25).now_or_never().is_some());
    }
}
