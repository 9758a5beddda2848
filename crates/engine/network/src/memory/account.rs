//! Accounts, one per connection, and their reservations.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize};

use tokio::sync::oneshot;

use super::share::{Claim, Grant, Share, Waiter};
use super::{Kind, MemoryBudget};

/// The memory that one connection, or one cache, holds.
#[derive(Debug)]
pub struct Account {
    budget: Arc<MemoryBudget>,
    holdings: [Holding; Kind::ALL.len()],
    /// Number of live [`Delay`]s.
    delays: AtomicUsize,
    is_exempt: AtomicBool,
}

#[derive(Debug, Default)]
struct Holding {
    bytes: AtomicUsize,
    /// Calls of [`Account::age`] since memory was last released.
    age: AtomicU32,
}

/// Marks a time during which the broker keeps the connection waiting, so that its client is not blamed for being slow.
#[derive(Debug)]
pub(crate) struct Delay(Arc<Account>);

impl Drop for Delay {
    fn drop(&mut self) {
        self.0.delays.fetch_sub(1, Relaxed);
    }
}

impl Account {
    #[must_use]
    pub fn new(budget: &Arc<MemoryBudget>) -> Arc<Self> {
        Arc::new(Self {
            budget: Arc::clone(budget),
            holdings: Default::default(),
            delays: AtomicUsize::new(0),
            is_exempt: AtomicBool::new(false),
        })
    }

    #[must_use]
    pub fn budget(&self) -> &MemoryBudget {
        &self.budget
    }

    /// Returns an empty reservation.
    #[must_use]
    pub fn reservation(self: &Arc<Self>, kind: Kind) -> Reservation {
        Reservation { account: Arc::clone(self), kind, grant: Grant::default(), pending: None }
    }

    /// Exempts the account from waiting and from eviction. Its memory is still reported. For connections between controllers.
    pub fn exempt(&self) {
        self.is_exempt.store(true, Relaxed);
    }

    /// Waits until the share is not exhausted.
    pub(crate) async fn wait_for_room(self: &Arc<Self>, kind: Kind) {
        self.reservation(kind).grow(0, 1).await;
    }

    pub(crate) fn delay(self: &Arc<Self>) -> Delay {
        self.delays.fetch_add(1, Relaxed);
        Delay(Arc::clone(self))
    }

    pub(crate) fn is_delayed(&self) -> bool {
        self.delays.load(Relaxed) > 0
    }

    /// Counts one more interval without a release, unless it `is_excused`. Returns the bytes held and the number of such intervals.
    pub(crate) fn age(&self, kind: Kind, is_excused: bool) -> (usize, u32) {
        let holding = &self.holdings[kind as usize];
        match holding.bytes.load(Relaxed) {
            0 => (0, 0),
            bytes if is_excused || self.is_exempt.load(Relaxed) => (bytes, 0),
            bytes => (bytes, holding.age.fetch_add(1, Relaxed) + 1),
        }
    }
}

/// Memory that is taken from the budget until this is dropped.
#[derive(Debug)]
pub struct Reservation {
    account: Arc<Account>,
    kind: Kind,
    grant: Grant,
    /// The position in the share's queue. It is kept here so that [`Self::grow`] can be cancelled and called again.
    pending: Option<oneshot::Receiver<Reservation>>,
}

impl Reservation {
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.grant.bytes()
    }

    /// Grows the reservation to `bytes`, waiting until the share has room for `final_bytes`, the most that it will ever hold.
    /// `final_bytes` must be the same in every call.
    ///
    /// Cancel-safe: a later call with the same arguments keeps the position in the queue.
    pub async fn grow(&mut self, bytes: usize, final_bytes: usize) {
        if self.pending.is_none() {
            if self.try_grow(bytes, final_bytes) {
                return;
            }
            let (sender, receiver) = oneshot::channel();
            let waiter = Queued { sender, kind: self.kind, delay: self.account.delay() };
            self.share().enqueue(self.claim(bytes, final_bytes), Box::new(waiter));
            self.pending = Some(receiver);
        }
        // The sender is dropped unused only after the receiver.
        if let Some(receiver) = &mut self.pending
            && let Ok(mut granted) = receiver.await
        {
            self.merge(std::mem::take(&mut granted.grant));
        }
        self.pending = None;
    }

    /// Like [`Self::grow`], but returns `false` instead of waiting.
    pub fn try_grow(&mut self, bytes: usize, final_bytes: usize) -> bool {
        if self.pending.is_some() {
            return false;
        }
        let claim = self.claim(bytes, final_bytes);
        let grant = if self.grant.is_oversized || self.account.is_exempt.load(Relaxed) {
            Some(self.share().force(Grant { uncounted: claim.bytes, ..Grant::default() }))
        } else {
            self.share().try_take(claim)
        };
        grant.map(|grant| self.add(grant)).is_some()
    }

    /// Adds `bytes` if they fit into the share now.
    pub fn try_add(&mut self, bytes: usize) -> bool {
        let claim = Claim { bytes, free_bytes_min: bytes, is_oversized: false };
        self.share().try_take(claim).map(|grant| self.add(grant)).is_some()
    }

    /// Records memory that is already allocated. This may exhaust the share.
    #[must_use]
    pub fn with_allocated(mut self, bytes: usize) -> Self {
        let counted = bytes.min(self.account.budget.reservation_bytes_max(self.kind));
        self.add(self.share().force(Grant { counted, uncounted: bytes - counted, is_oversized: false }));
        self
    }

    /// Releases what counts against the share beyond `bytes`.
    pub fn shrink(&mut self, bytes: usize) {
        let excess = self.grant.counted.saturating_sub(bytes);
        if excess > 0 {
            self.grant.counted -= excess;
            self.release(Grant { counted: excess, ..Grant::default() });
        }
    }

    fn claim(&self, bytes: usize, final_bytes: usize) -> Claim {
        Claim {
            bytes: bytes.saturating_sub(self.bytes()),
            free_bytes_min: final_bytes.max(bytes).saturating_sub(self.bytes()),
            is_oversized: final_bytes > self.account.budget.reservation_bytes_max(self.kind),
        }
    }

    fn share(&self) -> &Share {
        self.account.budget.share(self.kind)
    }

    fn holding(&self) -> &Holding {
        &self.account.holdings[self.kind as usize]
    }

    fn add(&mut self, grant: Grant) {
        self.holding().bytes.fetch_add(grant.bytes(), Relaxed);
        self.account.budget.update_peaks();
        self.merge(grant);
    }

    fn merge(&mut self, grant: Grant) {
        self.grant.counted += grant.counted;
        self.grant.uncounted += grant.uncounted;
        self.grant.is_oversized |= grant.is_oversized;
    }

    fn release(&self, grant: Grant) {
        if grant.bytes() > 0 {
            self.holding().bytes.fetch_sub(grant.bytes(), Relaxed);
            self.holding().age.store(0, Relaxed);
        }
        self.share().release(grant);
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        // Releasing also removes a cancelled claim from the queue.
        let was_waiting = self.pending.take().is_some();
        if was_waiting || self.grant.bytes() > 0 || self.grant.is_oversized {
            self.release(self.grant);
        }
    }
}

/// A reservation's entry in the queue of its share.
struct Queued {
    sender: oneshot::Sender<Reservation>,
    kind: Kind,
    delay: Delay,
}

impl Waiter for Queued {
    fn is_cancelled(&self) -> bool {
        self.sender.is_closed()
    }

    fn grant(self: Box<Self>, grant: Grant) {
        let mut granted = self.delay.0.reservation(self.kind);
        granted.add(grant);
        drop(self.sender.send(granted));
    }
}
