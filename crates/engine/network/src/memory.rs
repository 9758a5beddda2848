//! The broker's memory budget: one limit for everything that clients can make it allocate.
//!
//! The budget is divided into fixed shares, one per [`Kind`]. A request acquires them in this order, and never waits for a kind that it
//! has passed, so waiting cannot deadlock:
//!
//! ```text
//! Requests ──▶ Handlers ──▶ Decompression ──▶ Responses      The other kinds never make a request wait here
//! (frame)      (decoded)    (one batch)       (until sent)
//! ```
//!
//! Three rules keep one client from blocking the others:
//!
//! - A frame reserves memory as its bytes arrive, and only while the share could also hold the rest of it. Some unfinished frame can
//!   therefore always finish.
//! - No reservation counts for more than half of its share. Larger ones run one at a time, beside the share.
//! - While requests wait, connections that hold memory without making progress are closed (`limits/eviction.rs`).

mod account;
mod frames;
mod share;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

pub use account::{Account, Reservation};
use share::Share;

/// Bounds of the default budget, which is a quarter of the memory available to the process. The rest is left to the page cache.
const DEFAULT_BYTES_MIN: usize = 32 << 20;
/// A large machine gets a sixteenth of its memory instead, if that is more.
const DEFAULT_BYTES_MAX: usize = 4 << 30;

/// The purpose of a share of the budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Request frames, from their first byte until the handler no longer needs them.
    Requests,
    /// Decoded requests and responses under construction.
    Handlers,
    /// Batches that are decompressed for validation.
    Decompression,
    /// Encoded responses that the client has not read yet.
    Responses,
    /// Incremental fetch sessions.
    FetchSessions,
    /// Records from remote storage that the client has not read yet.
    RemoteReads,
    /// The histories and timelines of groups, and the fetch positions of clients.
    Diagnosis,
}

impl Kind {
    pub const ALL: [Self; 7] = [
        Self::Requests,
        Self::Handlers,
        Self::Decompression,
        Self::Responses,
        Self::FetchSessions,
        Self::RemoteReads,
        Self::Diagnosis,
    ];

    /// Returns the value of the `kind` label in metrics and logs.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Requests => "requests",
            Self::Handlers => "handlers",
            Self::Decompression => "decompression",
            Self::Responses => "responses",
            Self::FetchSessions => "fetch_sessions",
            Self::RemoteReads => "remote_reads",
            Self::Diagnosis => "diagnosis",
        }
    }

    fn sixteenths(self) -> usize {
        match self {
            Self::Requests | Self::Handlers => 4,
            Self::Decompression | Self::Responses | Self::RemoteReads => 2,
            Self::FetchSessions | Self::Diagnosis => 1,
        }
    }
}

/// The memory budget of one broker.
#[derive(Debug)]
pub struct MemoryBudget {
    limit_bytes: usize,
    shares: [Share; Kind::ALL.len()],
    peak_bytes: AtomicUsize,
    /// Highest use since the last call of [`Self::take_recent_peak_bytes`].
    recent_peak_bytes: AtomicUsize,
}

impl MemoryBudget {
    /// Creates a budget. `request_bytes_max` (`queued.max.request.bytes`) can lower the share of request frames.
    #[must_use]
    pub fn new(limit_bytes: usize, request_bytes_max: Option<usize>) -> Arc<Self> {
        let shares = Kind::ALL.map(|kind| {
            let bytes = limit_bytes / 16 * kind.sixteenths();
            Share::new(
                request_bytes_max.filter(|_| kind == Kind::Requests).map_or(bytes, |max| max.min(bytes)),
            )
        });
        let (peak_bytes, recent_peak_bytes) = (AtomicUsize::new(0), AtomicUsize::new(0));
        Arc::new(Self { limit_bytes, shares, peak_bytes, recent_peak_bytes })
    }

    /// Returns the default limit for a process that may use `available_bytes`.
    #[must_use]
    pub fn default_limit_bytes(available_bytes: usize) -> usize {
        (available_bytes / 4).clamp(DEFAULT_BYTES_MIN, DEFAULT_BYTES_MAX).max(available_bytes / 16)
    }

    #[must_use]
    pub fn limit_bytes(&self) -> usize {
        self.limit_bytes
    }

    #[must_use]
    pub fn share_bytes(&self, kind: Kind) -> usize {
        self.share(kind).limit
    }

    /// Returns the size of the largest reservation that counts against its share in full.
    #[must_use]
    pub fn reservation_bytes_max(&self, kind: Kind) -> usize {
        self.share(kind).limit / 2
    }

    #[must_use]
    pub fn used_bytes(&self, kind: Kind) -> usize {
        self.share(kind).used()
    }

    /// Returns the highest total use since the broker started.
    #[must_use]
    pub fn peak_bytes(&self) -> usize {
        self.peak_bytes.load(Ordering::Relaxed)
    }

    /// Returns the highest total use since the previous call.
    pub fn take_recent_peak_bytes(&self) -> usize {
        self.recent_peak_bytes.swap(0, Ordering::Relaxed)
    }

    /// Returns the number of reservations that are waiting now.
    #[must_use]
    pub fn waiting(&self, kind: Kind) -> usize {
        self.share(kind).waiting()
    }

    /// Returns whether the share has no room left.
    #[must_use]
    pub fn is_exhausted(&self, kind: Kind) -> bool {
        self.share(kind).counted() >= self.share(kind).limit
    }

    /// Returns how many bytes must be released for the waiting reservations to proceed, or `None` if there are none.
    pub(crate) fn shortfall_bytes(&self, kind: Kind) -> Option<usize> {
        self.share(kind).shortfall()
    }

    fn share(&self, kind: Kind) -> &Share {
        &self.shares[kind as usize]
    }

    fn update_peaks(&self) {
        let used = self.shares.iter().map(Share::used).sum();
        for peak in [&self.peak_bytes, &self.recent_peak_bytes] {
            // The load keeps the cache line shared in the common case.
            if used > peak.load(Ordering::Relaxed) {
                peak.fetch_max(used, Ordering::Relaxed);
            }
        }
    }
}

#[cfg(test)]
mod tests;
