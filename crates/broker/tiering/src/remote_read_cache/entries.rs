//! The cache of records read from remote storage, and its eviction policy. Pure.
//!
//! ```text
//!          lookup          reserve, complete_read          lookup at its end
//! nothing ───────▶ Awaited ──────────────────────▶ Cached ───────────────────▶ passed: evicted when space is needed
//!                     ▲                              │ unprotected, and space is needed
//!                     └────── lookup ──── Evicted ◀──┘
//! ```
//!
//! A lookup does not mean that the records were sent: the response may be full or throttled, and a share group takes a few at
//! a time. So an entry serves every offset that it holds, and is needed until a reader asks for the offset after it.
//!
//! Needed records are protected from eviction, and further reads wait for space. Three quarters of the cache are *leased* for
//! as long as their readers usually take. The rest is protected only briefly, so that readers that are slow or have gone away
//! cannot block a fast one. A slow reader waits for a lease, because it would lose its records without one.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use replication::RemoteBatches;
use storage::log::LogSlice;
use tokio::time::Instant;

use crate::Key;

/// Bounds on the size of one remote read, whatever the reader requested.
const READ_BYTES_MIN: usize = 64 << 10;
const READ_BYTES_MAX: usize = 8 << 20;
/// Limit on entries that are cached, awaited or remembered. Further readers must retry.
const ENTRIES_MAX: usize = 4_000;
/// Number of a partition's entries that a lookup examines. Those of different readers can overlap.
const NEIGHBOURS_MAX: usize = 8;
/// Time for which records without a lease are protected. librdkafka pauses for a second whenever its queue is full.
const PROTECTED_FOR: Duration = Duration::from_secs(3);
/// A reader that takes this long for an entry is slow. The margin to `PROTECTED_FOR` allows for an uneven pace.
const SLOW_PACE: Duration = Duration::from_secs(1);
/// Longest lease, so that a reader that repeats one fetch cannot hold the space.
const LEASED_FOR_MAX: Duration = Duration::from_secs(60);
/// Bounds on the time for which unused records stay cached. Consumers may take five minutes between polls.
const RETAINED_FOR_MIN: Duration = Duration::from_secs(10);
const RETAINED_FOR_MAX: Duration = Duration::from_secs(300);

/// Cache key: a partition, whether aborted transactions are needed, and the first offset.
///
/// The partition comes with its leader epoch, because a later leader may have other records at the same offset: after a mirror's
/// truncation, or an unclean election.
pub(super) type CacheKey = ((Key, LeaderEpoch, bool), Offset);

#[derive(Debug)]
pub(super) struct CacheEntries {
    /// Limit on the cached records of all readers, including reads in progress.
    bytes_max: usize,
    entries: BTreeMap<CacheKey, CacheEntry>,
    /// Set while all entries are in use: none can be evicted before this time, unless one is released.
    full_until: Option<Instant>,
}

#[derive(Debug)]
struct CacheEntry {
    state: State,
    /// Size of the records, or of the space reserved for them.
    bytes: usize,
    /// From the highest offset that was looked up to the end of the records. Empty until they arrive.
    unread: Range<Offset>,
    /// Whether a reader has asked for the offset after the records.
    is_passed: bool,
    /// Whether the local log follows, in which case no lookup will pass the entry.
    is_last: bool,
    is_leased: bool,
    /// Time that the reader has recently taken for an entry.
    pace: Duration,
    arrived_at: Instant,
    /// Time of the arrival, or of the last lookup at a higher offset.
    advanced_at: Instant,
    /// Time of the arrival, or of the last lookup.
    used_at: Instant,
}

#[derive(Debug)]
enum State {
    Awaited,
    Cached(RemoteBatches),
    Failed(Failed),
    /// Remains so that a reader that returns is known to be slow.
    Evicted,
}

/// The limits of a read that may start.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reservation {
    pub(super) max_bytes: usize,
    /// See [`remote_store::ReadRequest`].
    pub(super) read_ahead_among: Option<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failed {
    /// A transient failure.
    Transient,
    /// The configured location is not the cluster's store, or is unusable.
    NoStore,
    Damaged,
    /// The object is gone, or the store denies access to it.
    Missing,
}

/// The result of a remote read.
#[derive(Debug)]
pub(super) enum ReadResult {
    /// If there are no batches, the log continues on disk at `next_offset`.
    Cached {
        batches: RemoteBatches,
        next_offset: Offset,
        /// Whether `next_offset` is in the local log.
        is_last: bool,
    },
    Failed(Failed),
}

/// The result of a cache lookup.
#[derive(Debug)]
pub(super) enum Found {
    /// The entry is now awaited, and the caller must read it.
    Nothing,
    /// The read is in progress, or cannot start yet.
    Pending,
    /// The batches may begin before the offset.
    Cached { batches: RemoteBatches, next_offset: Offset },
    /// Never `Transient`.
    Failed(Failed),
}

impl ReadResult {
    pub(super) fn nothing(next_offset: Offset) -> Self {
        let slice = LogSlice::of_bytes(Bytes::new());
        Self::Cached {
            batches: RemoteBatches { slice, aborted_transactions: Vec::new() },
            next_offset,
            is_last: true,
        }
    }
}

impl CacheEntry {
    fn awaited(offset: Offset, pace: Duration, now: Instant) -> Self {
        Self {
            state: State::Awaited,
            bytes: 0,
            unread: offset..offset,
            is_passed: false,
            is_last: false,
            is_leased: false,
            pace,
            arrived_at: now,
            advanced_at: now,
            used_at: now,
        }
    }

    fn retained_for(&self) -> Duration {
        (self.pace * 4).clamp(RETAINED_FOR_MIN, RETAINED_FOR_MAX)
    }

    /// Returns the time from which the records may be evicted, or `None` if there are none.
    fn protected_until(&self) -> Option<Instant> {
        let lease = if self.is_last { self.pace + PROTECTED_FOR } else { self.retained_for() };
        matches!(self.state, State::Cached(_)).then(|| match (self.is_passed, self.is_leased) {
            (true, _) => self.arrived_at,
            (false, true) => (self.used_at + lease).min(self.arrived_at + LEASED_FOR_MAX),
            (false, false) => self.arrived_at + PROTECTED_FOR,
        })
    }

    fn is_protected(&self, now: Instant) -> bool {
        matches!(self.state, State::Awaited) || self.protected_until().is_some_and(|until| now < until)
    }

    fn is_expired(&self, now: Instant) -> bool {
        match self.state {
            State::Cached(_) => !self.is_protected(now) && self.advanced_at + self.retained_for() <= now,
            State::Evicted => self.is_passed || self.used_at + RETAINED_FOR_MAX <= now,
            State::Awaited | State::Failed(_) => false,
        }
    }
}

impl CacheEntries {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { bytes_max, entries: BTreeMap::new(), full_until: None }
    }

    fn leased_bytes_max(&self) -> usize {
        self.bytes_max / 4 * 3
    }

    /// Returns the records at the key's offset, and whether the lookup has released the entry before them.
    pub(super) fn lookup(&mut self, cache_key: CacheKey, now: Instant) -> (Found, bool) {
        let (log, offset) = cache_key;
        let (mut found, mut has_released, mut pace) = (None, false, Duration::ZERO);
        let neighbours =
            self.entries.range_mut((log, Offset(i64::MIN))..=cache_key).rev().take(NEIGHBOURS_MAX);
        for ((_, start), entry) in neighbours.filter(|(_, entry)| offset <= entry.unread.end) {
            let holds_offset = offset < entry.unread.end || offset == *start;
            match &entry.state {
                State::Awaited | State::Failed(Failed::Transient) => found = Some(Found::Pending),
                State::Failed(failed) => found = Some(Found::Failed(*failed)),
                State::Cached(_) if holds_offset && found.is_some() => {}
                State::Cached(batches) if holds_offset => {
                    found = Some(Found::Cached { batches: batches.clone(), next_offset: entry.unread.end });
                    entry.used_at = now;
                    if offset > entry.unread.start {
                        (entry.unread.start, entry.advanced_at) = (offset, now);
                    }
                }
                State::Cached(_) | State::Evicted if entry.is_passed => {}
                State::Cached(_) | State::Evicted => {
                    (entry.is_passed, has_released, self.full_until) = (true, true, None);
                    pace = pace.max(entry.pace * 7 / 8).max(now - entry.arrived_at);
                }
            }
        }
        let found = found.unwrap_or_else(|| {
            if self.entries.len() >= ENTRIES_MAX && !self.free_entries(now) {
                return Found::Pending;
            }
            self.entries.insert(cache_key, CacheEntry::awaited(offset, pace, now));
            Found::Nothing
        });
        (found, has_released)
    }

    /// Removes entries and returns whether there is space for another. This takes full scans, so after a failure it is
    /// skipped until something may have changed.
    fn free_entries(&mut self, now: Instant) -> bool {
        if self.full_until.is_some_and(|until| now < until) {
            return false;
        }
        self.entries.retain(|_, entry| !entry.is_passed && !entry.is_expired(now));
        if self.entries.len() >= ENTRIES_MAX {
            self.entries
                .retain(|_, entry| entry.is_protected(now) || matches!(entry.state, State::Failed(_)));
        }
        self.full_until = (self.entries.len() >= ENTRIES_MAX).then(|| self.next_change(now));
        self.full_until.is_none()
    }

    /// Returns whether the reader of an awaited entry must pass [`Self::check_lease`] before it reserves space.
    pub(super) fn is_slow(&self, cache_key: CacheKey) -> bool {
        self.entries.get(&cache_key).is_some_and(|entry| entry.pace >= SLOW_PACE)
    }

    /// Checks that another lease is available.
    ///
    /// # Errors
    /// The time to retry, unless an entry is released earlier.
    pub(super) fn check_lease(&self, now: Instant) -> Result<(), Instant> {
        let leased = self.entries.values().filter(|entry| entry.is_leased && entry.is_protected(now));
        // The minimum keeps small leases from using up the entries.
        let bytes: usize = leased.map(|entry| entry.bytes.max(READ_BYTES_MIN)).sum();
        if bytes < self.leased_bytes_max() { Ok(()) } else { Err(self.next_change(now)) }
    }

    /// Reserves space for an awaited entry: `max_bytes`, or less if there are many readers. `is_lease_awaited` leaves the next
    /// lease to a slow reader.
    ///
    /// # Errors
    /// There is no space. The value is the time to retry, unless an entry is released earlier.
    pub(super) fn reserve(
        &mut self,
        cache_key: CacheKey,
        max_bytes: usize,
        is_lease_awaited: bool,
        now: Instant,
    ) -> Result<Reservation, Instant> {
        let readers = self.entries.values().filter(|entry| entry.is_protected(now)).count().max(1);
        // One read must fit beside the leases.
        let share = (self.leased_bytes_max() / readers).min(self.bytes_max / 8);
        let max_bytes = max_bytes.min(share).clamp(READ_BYTES_MIN, READ_BYTES_MAX);
        let mut bytes = self.bytes();
        if bytes + max_bytes > self.bytes_max {
            let is_evictable = |entry: &&mut CacheEntry| entry.bytes > 0 && !entry.is_protected(now);
            let mut evictable: Vec<_> = self.entries.values_mut().filter(is_evictable).collect();
            evictable.sort_by_key(|entry| Reverse((!entry.is_passed, entry.used_at)));
            while bytes + max_bytes > self.bytes_max {
                let Some(entry) = evictable.pop() else { return Err(self.next_change(now)) };
                bytes -= entry.bytes;
                (entry.state, entry.bytes) = (State::Evicted, 0);
            }
            self.evict_expired(now);
        }
        let is_slow = self.is_slow(cache_key);
        let is_leased = is_slow || !is_lease_awaited && self.check_lease(now).is_ok();
        if let Some(entry) = self.entries.get_mut(&cache_key) {
            (entry.bytes, entry.is_leased) = (max_bytes, is_leased);
        }
        // Chunks that were read ahead could expire before a slow reader reaches them.
        Ok(Reservation { max_bytes, read_ahead_among: (!is_slow).then_some(readers) })
    }

    /// Stores the result of a read in place of its reservation.
    pub(super) fn complete_read(&mut self, cache_key: CacheKey, read_result: ReadResult, now: Instant) {
        let Some(entry) = self.entries.get_mut(&cache_key) else { return };
        (entry.arrived_at, entry.advanced_at, entry.used_at) = (now, now, now);
        (entry.bytes, entry.state) = match read_result {
            ReadResult::Cached { batches, next_offset, is_last } => {
                (entry.unread.end, entry.is_last) = (next_offset.max(entry.unread.start), is_last);
                (batches.slice.len(), State::Cached(batches))
            }
            ReadResult::Failed(failed) => (0, State::Failed(failed)),
        };
    }

    /// Removes a failed entry once its retry delay has passed.
    pub(super) fn forget(&mut self, cache_key: CacheKey) {
        self.entries.remove(&cache_key);
        self.full_until = None;
    }

    pub(super) fn evict_expired(&mut self, now: Instant) {
        self.entries.retain(|_, entry| {
            if entry.is_expired(now) {
                (entry.state, entry.bytes) = (State::Evicted, 0);
            }
            !entry.is_expired(now)
        });
    }

    fn bytes(&self) -> usize {
        self.entries.values().map(|entry| entry.bytes).sum()
    }

    /// Returns the earliest time at which a protection can end, including that of records yet to arrive.
    fn next_change(&self, now: Instant) -> Instant {
        let ends = self.entries.values().filter_map(CacheEntry::protected_until).filter(|until| now < *until);
        ends.fold(now + PROTECTED_FOR, Instant::min)
    }
}
