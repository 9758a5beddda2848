//! A bounded set of connections that always has room for a new one.
//!
//! At the limit, the address with the most connections loses its oldest. An address that floods a listener
//! therefore closes only its own connections.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// Mask for the /64 network of an IPv6 address. One machine can usually use all addresses in it.
const IPV6_NETWORK: u128 = u128::MAX << 64;

#[derive(Debug)]
pub struct EvictionQueue {
    max: usize,
    members: Mutex<Members>,
}

#[derive(Debug, Default)]
struct Members {
    /// The connections of each address, keyed by arrival order.
    by_address: HashMap<IpAddr, BTreeMap<u64, CancellationToken>>,
    /// One entry per address. The last one names the next connection to evict.
    ranks: BTreeSet<Rank>,
    len: usize,
    next: u64,
}

/// The number of connections of an address, its oldest connection, and the address.
type Rank = (usize, Reverse<u64>, IpAddr);

/// A connection's entry in the queue, removed on drop.
#[derive(Debug)]
pub struct QueueEntry {
    queue: Arc<EvictionQueue>,
    address: IpAddr,
    number: u64,
}

impl EvictionQueue {
    #[must_use]
    pub fn new(max: usize) -> Arc<Self> {
        Arc::new(Self { max, members: Mutex::default() })
    }

    /// Adds a connection from `peer`. `evicted` is cancelled when it must close to make room.
    pub fn admit(self: &Arc<Self>, peer: IpAddr, evicted: CancellationToken) -> QueueEntry {
        let address = match peer.to_canonical() {
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & IPV6_NETWORK).into(),
            address @ IpAddr::V4(_) => address,
        };
        let mut members = self.members.lock();
        let number = members.next;
        members.next += 1;
        members.change(address, |connections| connections.insert(number, evicted));
        members.evict_above(self.max);
        QueueEntry { queue: Arc::clone(self), address, number }
    }

    /// Returns the number of connections, without the evicted ones.
    pub(crate) fn count(&self) -> usize {
        self.members.lock().len
    }

    /// Evicts one connection if there are more than `kept`, and returns whether it did.
    pub(crate) fn evict_above(&self, kept: usize) -> bool {
        self.members.lock().evict_above(kept)
    }
}

impl Members {
    fn evict_above(&mut self, kept: usize) -> bool {
        let Some(&(_, Reverse(oldest), address)) = self.ranks.last().filter(|_| self.len > kept) else {
            return false;
        };
        if let Some(evicted) = self.change(address, |connections| connections.remove(&oldest)) {
            evicted.cancel();
        }
        true
    }

    /// Changes the connections of `address`, and updates its rank and the total.
    fn change<T>(
        &mut self,
        address: IpAddr,
        change: impl FnOnce(&mut BTreeMap<u64, CancellationToken>) -> T,
    ) -> T {
        let rank = |connections: &BTreeMap<u64, CancellationToken>| {
            connections.first_key_value().map(|(oldest, _)| (connections.len(), Reverse(*oldest), address))
        };
        let mut connections = self.by_address.remove(&address).unwrap_or_default();
        if let Some(before) = rank(&connections) {
            self.ranks.remove(&before);
            self.len -= connections.len();
        }
        let changed = change(&mut connections);
        if let Some(after) = rank(&connections) {
            self.ranks.insert(after);
            self.len += connections.len();
            self.by_address.insert(address, connections);
        }
        changed
    }
}

impl Drop for QueueEntry {
    fn drop(&mut self) {
        self.queue.members.lock().change(self.address, |connections| connections.remove(&self.number));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Admits one connection from each of `peers`, and returns the positions of the evicted ones.
    fn evicted(max: usize, peers: &[&str]) -> Vec<usize> {
        let queue = EvictionQueue::new(max);
        let tokens: Vec<_> = peers.iter().map(|_| CancellationToken::new()).collect();
        let admit =
            |(peer, token): (&&str, &CancellationToken)| queue.admit(peer.parse().unwrap(), token.clone());
        let entries: Vec<_> = peers.iter().zip(&tokens).map(admit).collect();
        assert_eq!(queue.count(), max);
        drop(entries);
        let members = queue.members.lock();
        assert!(members.len == 0 && members.ranks.is_empty() && members.by_address.is_empty());
        (0..peers.len()).filter(|index| tokens[*index].is_cancelled()).collect()
    }

    #[test]
    fn the_address_with_the_most_connections_loses_its_oldest() {
        let (client, flood) = ("192.0.2.1", "192.0.2.2");
        assert_eq!(evicted(3, &[client, flood, flood, flood, flood, "::ffff:192.0.2.2"]), [1, 2, 3]);
        assert_eq!(evicted(2, &[flood, flood, client]), [0]);
    }

    #[test]
    fn the_oldest_connection_loses_among_equals() {
        assert_eq!(evicted(2, &["192.0.2.2", "192.0.2.3", "192.0.2.1"]), [0]);
    }

    #[test]
    fn an_ipv6_network_counts_as_one_address() {
        assert_eq!(evicted(2, &["2001:db8:0:1::1", "2001:db8::1", "2001:db8::2", "2001:db8::3"]), [1, 2]);
    }
}
