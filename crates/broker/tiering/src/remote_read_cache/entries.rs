//! The cache of records read from remote storage, and its eviction policy. Pure.
//!
//! ```text
//!          expect            arrived         taken, or protection expired
//! nothing ───────▶ Awaited ──────────▶ Here ─────────────────────────────▶ evicted when space is needed
//!                     ▲                                                           │
//!                     └──── requested again: protected twice as long ◀── Missed ──┘
//! ```
//!
//! Records are not evicted before their reader has had time to take them; the next read waits for space
//! instead. A reader that has gone away therefore delays others by at most a second. A reader that is slow to
//! return, while many others read, has its records kept longer each time, until it finds them.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use replication::RemoteBatches;
use storage::log::LogSlice;
use tokio::time::Instant;

use crate::Key;

/// Limit on the cached records of all readers, including reads in progress.
pub(super) const BYTES_MAX: usize = 64 << 20;
/// Limit on entries that are cached, awaited or remembered. Further readers must retry.
const ENTRIES_MAX: usize = 4_000;
/// Time for which records are protected from eviction, so that their reader can take them.
const PROTECTED_FOR: Duration = Duration::from_secs(1);
/// Time for which records stay cached if their space is not needed.
const RETAINED_FOR: Duration = Duration::from_secs(10);
/// Time for which a miss is remembered. Consumers may take five minutes between polls.
const MISS_REMEMBERED_FOR: Duration = Duration::from_secs(300);
/// Most doublings of `PROTECTED_FOR` and `RETAINED_FOR`, which gives about half a minute and five minutes.
const MISSED_MAX: u32 = 5;

/// Cache key: a partition, an offset, and whether aborted transactions are needed.
///
/// The partition comes with its leader epoch, because a later leader may have other records at the same offset: after a mirror's
/// truncation, or an unclean election.
pub(super) type CacheKey = ((Key, LeaderEpoch), Offset, bool);

#[derive(Debug, Default)]
pub(super) struct CacheEntries {
    entries: HashMap<CacheKey, CacheEntry>,
    /// Bytes of cached records, plus the space reserved by reads in progress.
    bytes: usize,
    /// Set while all entries are in use: none can be evicted before this time, unless one is released.
    full_until: Option<Instant>,
}

#[derive(Debug)]
struct CacheEntry {
    state: State,
    /// Time from which the entry may be evicted.
    protected_until: Instant,
    /// Time at which the entry expires.
    until: Instant,
    is_taken: bool,
    /// Number of times that the entry was evicted before its reader returned.
    missed: u32,
}

#[derive(Debug)]
enum State {
    Awaited,
    Cached { batches: RemoteBatches, next_offset: Offset },
    Failed(Failed),
    Missed,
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
    },
    Failed(Failed),
}

/// The result of a cache lookup.
#[derive(Debug)]
pub(super) enum Found {
    Nothing,
    InFlight,
    Cached {
        batches: RemoteBatches,
        next_offset: Offset,
    },
    /// Never `Transient`.
    Failed(Failed),
}

impl ReadResult {
    pub(super) fn nothing(next_offset: Offset) -> Self {
        let slice = LogSlice::of_bytes(Bytes::new());
        Self::Cached { batches: RemoteBatches { slice, aborted_transactions: Vec::new() }, next_offset }
    }
}

impl CacheEntry {
    fn new(state: State, missed: u32, now: Instant) -> Self {
        let times = 1 << missed.min(MISSED_MAX);
        Self {
            state,
            protected_until: now + PROTECTED_FOR * times,
            until: now + RETAINED_FOR * times,
            is_taken: false,
            missed,
        }
    }

    fn len(&self) -> usize {
        match &self.state {
            State::Cached { batches, .. } => batches.slice.len(),
            _ => 0,
        }
    }

    fn is_old(&self, now: Instant) -> bool {
        matches!(self.state, State::Cached { .. } | State::Missed) && self.until <= now
    }
}

impl CacheEntries {
    pub(super) fn lookup_entry(&mut self, cache_key: &CacheKey, now: Instant) -> Found {
        let Some(cached) = self.entries.get_mut(cache_key) else { return Found::Nothing };
        match &cached.state {
            State::Missed => Found::Nothing,
            State::Awaited | State::Failed(Failed::Transient) => Found::InFlight,
            State::Failed(failed) => Found::Failed(*failed),
            State::Cached { batches, next_offset } => {
                // An entry that was missed before stays protected: other readers use it too, or the same
                // lookup is repeated.
                if cached.missed == 0 && !cached.is_taken {
                    cached.protected_until = now;
                    self.full_until = None;
                }
                cached.is_taken = true;
                Found::Cached { batches: batches.clone(), next_offset: *next_offset }
            }
        }
    }

    /// Marks an entry as awaited and returns whether the caller should read it. Returns false if the entry
    /// exists or the cache is full.
    pub(super) fn expect(&mut self, cache_key: CacheKey, now: Instant) -> bool {
        let missed = match self.entries.get(&cache_key) {
            Some(CacheEntry { state: State::Missed, missed, .. }) => *missed,
            Some(_) => return false,
            None => 0,
        };
        if self.entries.len() >= ENTRIES_MAX && !self.free_entry(now) {
            return false;
        }
        self.entries.insert(cache_key, CacheEntry::new(State::Awaited, missed, now));
        true
    }

    /// Tries to free an entry and returns whether there is space for another. This takes several full scans,
    /// so after a failure it is skipped until something may have changed.
    fn free_entry(&mut self, now: Instant) -> bool {
        if self.full_until.is_some_and(|until| now < until) {
            return false;
        }
        self.evict_expired(now);
        for missed_max in 1..=MISSED_MAX {
            if self.entries.len() >= ENTRIES_MAX {
                let is_of_use = |cached: &CacheEntry| {
                    !matches!(cached.state, State::Missed) || cached.missed > missed_max
                };
                self.entries.retain(|_, cached| is_of_use(cached));
            }
        }
        if self.entries.len() < ENTRIES_MAX {
            return true;
        }
        match self.oldest() {
            Some((oldest, protected_until)) if protected_until <= now => {
                self.remove(&oldest);
                true
            }
            oldest => {
                let later = now + PROTECTED_FOR;
                self.full_until =
                    Some(oldest.map_or(later, |(_, protected_until)| protected_until.min(later)));
                false
            }
        }
    }

    /// Like [`CacheEntries::expect`], for prefetching. Succeeds only while the cache is less than half full.
    pub(super) fn begin_prefetch(&mut self, cache_key: CacheKey, now: Instant) -> bool {
        self.bytes < BYTES_MAX / 2 && self.entries.len() < ENTRIES_MAX / 2 && self.expect(cache_key, now)
    }

    /// Reserves space for a read of `bytes`. [`CacheEntries::complete_read`] releases it.
    ///
    /// # Errors
    /// There is no space. The value is the time to retry, unless a reader takes its records earlier.
    pub(super) fn reserve(&mut self, bytes: usize, now: Instant) -> Result<(), Instant> {
        while self.bytes > 0 && self.bytes + bytes > BYTES_MAX {
            match self.oldest() {
                Some((oldest, protected_until)) if protected_until <= now => self.evict(oldest, now),
                Some((_, protected_until)) => return Err(protected_until),
                None => return Err(now + PROTECTED_FOR),
            }
        }
        self.bytes += bytes;
        Ok(())
    }

    /// Stores the result of a read. `reserved_bytes` is the space that the read had reserved.
    pub(super) fn complete_read(
        &mut self,
        cache_key: CacheKey,
        reserved_bytes: usize,
        read_result: ReadResult,
        now: Instant,
    ) {
        let missed = self.remove(&cache_key).map_or(0, |cached| cached.missed);
        let state = match read_result {
            ReadResult::Cached { batches, next_offset } => State::Cached { batches, next_offset },
            ReadResult::Failed(failed) => State::Failed(failed),
        };
        let cached = CacheEntry::new(state, missed, now);
        self.bytes = self.bytes.saturating_sub(reserved_bytes) + cached.len();
        self.entries.insert(cache_key, cached);
    }

    /// Removes a failed entry once its retry delay has passed.
    pub(super) fn forget(&mut self, cache_key: &CacheKey) {
        self.remove(cache_key);
    }

    pub(super) fn evict_expired(&mut self, now: Instant) {
        let old =
            self.entries.iter().filter(|(_, cached)| cached.is_old(now)).map(|(cache_key, _)| *cache_key);
        for cache_key in old.collect::<Vec<_>>() {
            self.evict(cache_key, now);
        }
    }

    /// Returns the cached entry that can be evicted first.
    fn oldest(&self) -> Option<(CacheKey, Instant)> {
        let here = self.entries.iter().filter(|(_, cached)| matches!(cached.state, State::Cached { .. }));
        here.map(|(cache_key, cached)| (*cache_key, cached.protected_until))
            .min_by_key(|(_, protected_until)| *protected_until)
    }

    /// Evicts an entry's records, but remembers if their reader missed them.
    fn evict(&mut self, cache_key: CacheKey, now: Instant) {
        let Some(cached) = self.remove(&cache_key) else { return };
        if cached.len() > 0 && (!cached.is_taken || cached.missed > 0) {
            let missed = CacheEntry::new(State::Missed, cached.missed + 1, now);
            self.entries.insert(cache_key, CacheEntry { until: now + MISS_REMEMBERED_FOR, ..missed });
        }
    }

    fn remove(&mut self, cache_key: &CacheKey) -> Option<CacheEntry> {
        let cached = self.entries.remove(cache_key)?;
        self.full_until = None;
        self.bytes = self.bytes.saturating_sub(cached.len());
        Some(cached)
    }
}

#[cfg(test)]
mod tests {
    use model::Uuid;

    use super::*;

    const MIB: usize = 1 << 20;

    fn cache_key(reader: i64) -> CacheKey {
        (((Uuid([1; 16]), 0), LeaderEpoch(0)), Offset(reader), false)
    }

    fn records(len: usize) -> ReadResult {
        let slice = LogSlice::of_bytes(Bytes::from(vec![0; len]));
        ReadResult::Cached {
            batches: RemoteBatches { slice, aborted_transactions: Vec::new() },
            next_offset: Offset(0),
        }
    }

    fn is_cached(entries: &mut CacheEntries, reader: i64, now: Instant) -> bool {
        matches!(entries.lookup_entry(&cache_key(reader), now), Found::Cached { .. })
    }

    /// Caches 1 MiB for a reader, if there is space.
    fn start_read(entries: &mut CacheEntries, reader: i64, now: Instant) -> bool {
        if entries.reserve(MIB, now).is_err() {
            return false;
        }
        entries.complete_read(cache_key(reader), MIB, records(MIB), now);
        assert!(entries.bytes <= BYTES_MAX);
        true
    }

    #[test]
    fn many_readers_get_their_records_although_half_disconnect() {
        let (mut entries, mut now) = (CacheEntries::default(), Instant::now());
        let begun = now;
        (0..2_000).for_each(|reader| assert!(entries.expect(cache_key(reader), now)));
        for reader in 0..2_000 {
            while !start_read(&mut entries, reader, now) {
                now += Duration::from_millis(100);
            }
            if reader % 2 == 0 {
                assert!(is_cached(&mut entries, reader, now), "reader {reader}");
            }
        }
        assert!(now - begun < Duration::from_secs(20), "{:?}", now - begun);
        now += RETAINED_FOR;
        entries.evict_expired(now);
        assert_eq!(entries.bytes, 0);
        assert!(entries.expect(cache_key(9_999), now));
    }

    #[test]
    fn slow_reader_eventually_gets_its_records_under_cache_pressure() {
        let (mut entries, mut now) = (CacheEntries::default(), Instant::now());
        let mut others = 1..;
        let mut reads = 0;
        loop {
            if is_cached(&mut entries, 0, now) {
                break;
            }
            if entries.expect(cache_key(0), now) {
                reads += 1;
                while !start_read(&mut entries, 0, now) {
                    now += Duration::from_millis(100);
                }
            }
            // The slow reader spends five seconds on other records, while the other readers fill the cache.
            for _ in 0..50 {
                now += Duration::from_millis(100);
                for other in others.by_ref().take(100) {
                    if !entries.expect(cache_key(other), now) || !start_read(&mut entries, other, now) {
                        entries.forget(&cache_key(other));
                        break;
                    }
                    assert!(is_cached(&mut entries, other, now));
                }
            }
        }
        assert!((2..=4).contains(&reads), "{reads}");
    }

    #[test]
    fn abandoned_entries_are_reused() {
        let (mut entries, now) = (CacheEntries::default(), Instant::now());
        for reader in 0..ENTRIES_MAX as i64 {
            assert!(entries.expect(cache_key(reader), now));
            assert_eq!(entries.reserve(100, now), Ok(()));
            entries.complete_read(cache_key(reader), 100, records(100), now);
        }
        assert!(!entries.expect(cache_key(-1), now), "they have just come");
        assert!(entries.expect(cache_key(-1), now + PROTECTED_FOR));
        assert!(!entries.begin_prefetch(cache_key(-2), now + PROTECTED_FOR), "nobody has asked for it");
    }

    #[test]
    fn readers_are_rejected_while_all_entries_are_in_flight() {
        let (mut entries, now) = (CacheEntries::default(), Instant::now());
        (0..ENTRIES_MAX as i64).for_each(|reader| assert!(entries.expect(cache_key(reader), now)));
        assert!(!entries.expect(cache_key(-1), now));
        assert!(entries.full_until.is_some_and(|until| until > now), "the cache stays marked as full");
        entries.forget(&cache_key(0));
        assert!(entries.expect(cache_key(-1), now));
        assert!(!entries.expect(cache_key(-2), now));
        entries.complete_read(cache_key(1), 0, records(1), now);
        assert!(!entries.expect(cache_key(-2), now), "its reader has not seen it");
        assert!(is_cached(&mut entries, 1, now));
        assert!(entries.expect(cache_key(-2), now));
    }

    #[test]
    fn read_larger_than_the_cache_runs_alone() {
        let (mut entries, now) = (CacheEntries::default(), Instant::now());
        assert!(entries.expect(cache_key(1), now));
        assert_eq!(entries.reserve(2 * BYTES_MAX, now), Ok(()));
        assert!(entries.reserve(1, now).is_err());
        entries.complete_read(cache_key(1), 2 * BYTES_MAX, records(3), now);
        assert_eq!(entries.bytes, 3);
        assert!(is_cached(&mut entries, 1, now));
    }
}
