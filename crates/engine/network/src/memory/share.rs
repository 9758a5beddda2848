//! One share of the budget: its counters, and the queue of reservations that wait for it.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use parking_lot::Mutex;

/// Bytes taken from a share.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Grant {
    /// Bytes that count against the limit.
    pub(super) counted: usize,
    /// Bytes that are only reported.
    pub(super) uncounted: usize,
    /// Whether the grant holds the share's single slot for an oversized reservation.
    pub(super) is_oversized: bool,
}

impl Grant {
    pub(super) fn bytes(self) -> usize {
        self.counted + self.uncounted
    }
}

/// A request for memory.
#[derive(Clone, Copy, Debug)]
pub(super) struct Claim {
    /// Bytes to take now.
    pub(super) bytes: usize,
    /// Bytes that must be free: those taken now, and those that the holder will need to finish.
    pub(super) free_bytes_min: usize,
    pub(super) is_oversized: bool,
}

/// Receives the grant of a claim that had to wait.
pub(super) trait Waiter: Send {
    fn is_cancelled(&self) -> bool;
    fn grant(self: Box<Self>, grant: Grant);
}

pub(super) struct Share {
    pub(super) limit: usize,
    counted: AtomicUsize,
    uncounted: AtomicUsize,
    has_oversized: AtomicBool,
    queue: Mutex<VecDeque<(Claim, Box<dyn Waiter>)>>,
    /// Length of `queue`. A waiter sets it before it checks the counters, and a release reads it after it has changed them, so one of the two
    /// sees the other.
    waiting: AtomicUsize,
}

impl std::fmt::Debug for Share {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Share")
            .field("limit", &self.limit)
            .field("used", &self.used())
            .finish_non_exhaustive()
    }
}

impl Share {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            limit,
            counted: AtomicUsize::new(0),
            uncounted: AtomicUsize::new(0),
            has_oversized: AtomicBool::new(false),
            queue: Mutex::default(),
            waiting: AtomicUsize::new(0),
        }
    }

    pub(super) fn counted(&self) -> usize {
        self.counted.load(SeqCst)
    }

    pub(super) fn used(&self) -> usize {
        self.counted() + self.uncounted.load(SeqCst)
    }

    pub(super) fn waiting(&self) -> usize {
        self.waiting.load(SeqCst)
    }

    pub(super) fn try_take(&self, claim: Claim) -> Option<Grant> {
        if claim.is_oversized {
            let grant = Grant { counted: 0, uncounted: claim.bytes, is_oversized: true };
            return (!self.has_oversized.swap(true, SeqCst)).then(|| self.force(grant));
        }
        let fits = |counted: usize| counted.saturating_add(claim.free_bytes_min) <= self.limit;
        self.counted
            .try_update(SeqCst, SeqCst, |counted| fits(counted).then(|| counted + claim.bytes))
            .ok()?;
        Some(Grant { counted: claim.bytes, ..Grant::default() })
    }

    /// Takes the bytes of `grant` whatever the limit.
    pub(super) fn force(&self, grant: Grant) -> Grant {
        self.counted.fetch_add(grant.counted, SeqCst);
        self.uncounted.fetch_add(grant.uncounted, SeqCst);
        grant
    }

    pub(super) fn enqueue(&self, claim: Claim, waiter: Box<dyn Waiter>) {
        let mut queue = self.queue.lock();
        queue.push_back((claim, waiter));
        self.waiting.store(queue.len(), SeqCst);
        drop(queue);
        self.serve_queue();
    }

    pub(super) fn release(&self, grant: Grant) {
        self.counted.fetch_sub(grant.counted, SeqCst);
        if grant.uncounted > 0 {
            self.uncounted.fetch_sub(grant.uncounted, SeqCst);
        }
        if grant.is_oversized {
            self.has_oversized.store(false, SeqCst);
        }
        if self.waiting() > 0 {
            self.serve_queue();
        }
    }

    /// Grants every claim that fits, oldest first. A claim that does not fit is skipped: otherwise announcing a large frame would be enough to
    /// block everyone behind it.
    fn serve_queue(&self) {
        let mut granted = Vec::new();
        let mut queue = self.queue.lock();
        for _ in 0..queue.len() {
            let Some((claim, waiter)) = queue.pop_front() else { break };
            if waiter.is_cancelled() {
                continue;
            }
            match self.try_take(claim) {
                Some(grant) => granted.push((waiter, grant)),
                None => queue.push_back((claim, waiter)),
            }
        }
        self.waiting.store(queue.len(), SeqCst);
        // A waiter that is cancelled at the last moment releases its grant, which takes this lock.
        drop(queue);
        granted.into_iter().for_each(|(waiter, grant)| waiter.grant(grant));
    }

    pub(super) fn shortfall(&self) -> Option<usize> {
        let queue = self.queue.lock();
        let needed = queue.iter().map(|(claim, _)| claim.free_bytes_min).reduce(usize::saturating_add)?;
        Some(needed.saturating_add(self.counted()).saturating_sub(self.limit).max(1))
    }
}
