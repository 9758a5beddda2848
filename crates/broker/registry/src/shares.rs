//! Divides memory and threads among users, so that one of them cannot keep the others out.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use security::Principal;
use tokio::sync::Semaphore;

/// The bytes that users hold of one resource.
#[derive(Debug)]
pub(crate) struct Shares {
    user_bytes_max: usize,
    total_bytes_max: usize,
    turns_per_user: usize,
    ledger: Mutex<Ledger>,
}

#[derive(Debug, Default)]
struct Ledger {
    /// The users that have a [`Lease`].
    users: HashMap<Arc<Principal>, Holding>,
    total_bytes: usize,
}

#[derive(Debug)]
struct Holding {
    bytes: usize,
    leases: usize,
    turns: Arc<Semaphore>,
}

/// A call's part of its user's share, until it is dropped.
#[derive(Debug)]
pub(crate) struct Lease {
    shares: Arc<Shares>,
    user: Arc<Principal>,
    bytes: usize,
    /// Shared by the user's leases.
    pub(crate) turns: Arc<Semaphore>,
}

impl Shares {
    pub(crate) fn new(user_bytes_max: usize, total_bytes_max: usize, turns_per_user: usize) -> Arc<Self> {
        Arc::new(Self { user_bytes_max, total_bytes_max, turns_per_user, ledger: Mutex::default() })
    }

    pub(crate) fn user_bytes_max(&self) -> usize {
        self.user_bytes_max
    }

    /// Returns an empty lease.
    pub(crate) fn lease(self: &Arc<Self>, user: &Arc<Principal>) -> Lease {
        let mut ledger = self.ledger.lock();
        let new = || Holding { bytes: 0, leases: 0, turns: Arc::new(Semaphore::new(self.turns_per_user)) };
        let holding = ledger.users.entry(Arc::clone(user)).or_insert_with(new);
        holding.leases += 1;
        let turns = Arc::clone(&holding.turns);
        Lease { shares: Arc::clone(self), user: Arc::clone(user), bytes: 0, turns }
    }
}

impl Lease {
    /// Grows the lease to `bytes`, or returns `false`. A lease may exceed a limit if nothing else counts against that limit.
    pub(crate) fn try_grow(&mut self, bytes: usize) -> bool {
        let more = bytes.saturating_sub(self.bytes);
        let Ledger { users, total_bytes } = &mut *self.shares.ledger.lock();
        let fits = |used: usize, limit: usize| more == 0 || used == self.bytes || used + more <= limit;
        let Some(holding) = users.get_mut(&self.user).filter(|holding| {
            fits(holding.bytes, self.shares.user_bytes_max) && fits(*total_bytes, self.shares.total_bytes_max)
        }) else {
            return false;
        };
        holding.bytes += more;
        *total_bytes += more;
        self.bytes += more;
        true
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut ledger = self.shares.ledger.lock();
        ledger.total_bytes -= self.bytes;
        let Some(holding) = ledger.users.get_mut(&self.user) else { return };
        holding.bytes -= self.bytes;
        holding.leases -= 1;
        if holding.leases == 0 {
            ledger.users.remove(&self.user);
        }
    }
}

#[test]
fn a_user_gets_a_share_or_one_large_lease() {
    let shares = Shares::new(10, 25, 1);
    let take = |name: &str, bytes| {
        let mut lease = shares.lease(&Arc::new(Principal::new("User", name)));
        lease.try_grow(bytes).then_some(lease)
    };
    let held = [take("alice", 6), take("alice", 4), take("bob", 12)];
    assert!(held.iter().all(Option::is_some));
    assert!(take("alice", 1).is_none() && take("bob", 1).is_none());
    assert!(take("carol", 4).is_none() && take("carol", 3).is_some());
    drop(held);
    assert!(take("carol", 100).is_some());
    let ledger = shares.ledger.lock();
    assert_eq!((ledger.users.len(), ledger.total_bytes), (0, 0));
}
