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
use model::Offset;
use replication::RemoteBatches;
use storage::log::LogSlice;
use tokio::time::Instant;

use crate::Key;

/// Limit on the cached records of all readers, including reads in progress.
pub(super) const BYTES_MAX: usize = 64 << 20;
/// Limit on entries that are cached, awaited or remembered. Further readers must retry.
const PLACES_MAX: usize = 4_000;
/// Time for which records are protected from eviction, so that their reader can take them.
const OWN: Duration = Duration::from_secs(1);
/// Time for which records stay cached if their space is not needed.
const KEPT: Duration = Duration::from_secs(10);
/// Time for which a miss is remembered. Consumers may take five minutes between polls.
const REMEMBERED: Duration = Duration::from_secs(300);
/// Most doublings of `OWN` and `KEPT`, which gives about half a minute and five minutes.
const MISSED_MAX: u32 = 5;

/// Cache key: a partition, an offset, and whether aborted transactions are needed.
pub(super) type Place = (Key, Offset, bool);

#[derive(Debug, Default)]
pub(super) struct Places {
    places: HashMap<Place, Kept>,
    /// Bytes of cached records, plus the space reserved by reads in progress.
    bytes: usize,
    /// Set while all entries are in use: none can be evicted before this time, unless one is released.
    full_until: Option<Instant>,
}

#[derive(Debug)]
struct Kept {
    state: State,
    /// Time from which the entry may be evicted.
    own_until: Instant,
    /// Time at which the entry expires.
    until: Instant,
    is_taken: bool,
    /// Number of times that the entry was evicted before its reader returned.
    missed: u32,
}

#[derive(Debug)]
enum State {
    Awaited,
    Here { batches: RemoteBatches, next_offset: Offset },
    Failed(Failed),
    Missed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failed {
    /// A transient failure.
    ForNow,
    /// The configured location is not the cluster's store, or is unusable.
    NoStore,
    Damaged,
    /// The object is gone, or the store denies access to it.
    Missing,
}

/// The result of a remote read.
#[derive(Debug)]
pub(super) enum Arrival {
    /// If there are no batches, the log continues on disk at `next_offset`.
    Here {
        batches: RemoteBatches,
        next_offset: Offset,
    },
    Failed(Failed),
}

/// The result of a cache lookup.
#[derive(Debug)]
pub(super) enum Found {
    Nothing,
    OnTheWay,
    Here {
        batches: RemoteBatches,
        next_offset: Offset,
    },
    /// Never `ForNow`.
    Failed(Failed),
}

impl Arrival {
    pub(super) fn nothing(next_offset: Offset) -> Self {
        let slice = LogSlice::of_bytes(Bytes::new());
        Self::Here { batches: RemoteBatches { slice, aborted_transactions: Vec::new() }, next_offset }
    }
}

impl Kept {
    fn new(state: State, missed: u32, now: Instant) -> Self {
        let times = 1 << missed.min(MISSED_MAX);
        Self { state, own_until: now + OWN * times, until: now + KEPT * times, is_taken: false, missed }
    }

    fn len(&self) -> usize {
        match &self.state {
            State::Here { batches, .. } => batches.slice.len(),
            _ => 0,
        }
    }

    fn is_old(&self, now: Instant) -> bool {
        matches!(self.state, State::Here { .. } | State::Missed) && self.until <= now
    }
}

impl Places {
    pub(super) fn look(&mut self, place: &Place, now: Instant) -> Found {
        let Some(kept) = self.places.get_mut(place) else { return Found::Nothing };
        match &kept.state {
            State::Missed => Found::Nothing,
            State::Awaited | State::Failed(Failed::ForNow) => Found::OnTheWay,
            State::Failed(failed) => Found::Failed(*failed),
            State::Here { batches, next_offset } => {
                // An entry that was missed before stays protected: other readers use it too, or the same
                // lookup is repeated.
                if kept.missed == 0 && !kept.is_taken {
                    kept.own_until = now;
                    self.full_until = None;
                }
                kept.is_taken = true;
                Found::Here { batches: batches.clone(), next_offset: *next_offset }
            }
        }
    }

    /// Marks an entry as awaited and returns whether the caller should read it. Returns false if the entry
    /// exists or the cache is full.
    pub(super) fn expect(&mut self, place: Place, now: Instant) -> bool {
        let missed = match self.places.get(&place) {
            Some(Kept { state: State::Missed, missed, .. }) => *missed,
            Some(_) => return false,
            None => 0,
        };
        if self.places.len() >= PLACES_MAX && !self.make_place(now) {
            return false;
        }
        self.places.insert(place, Kept::new(State::Awaited, missed, now));
        true
    }

    /// Tries to free an entry and returns whether there is space for another. This takes several full scans,
    /// so after a failure it is skipped until something may have changed.
    fn make_place(&mut self, now: Instant) -> bool {
        if self.full_until.is_some_and(|until| now < until) {
            return false;
        }
        self.forget_old(now);
        for missed_max in 1..=MISSED_MAX {
            if self.places.len() >= PLACES_MAX {
                let is_of_use =
                    |kept: &Kept| !matches!(kept.state, State::Missed) || kept.missed > missed_max;
                self.places.retain(|_, kept| is_of_use(kept));
            }
        }
        if self.places.len() < PLACES_MAX {
            return true;
        }
        match self.oldest() {
            Some((oldest, own_until)) if own_until <= now => {
                self.remove(&oldest);
                true
            }
            oldest => {
                let later = now + OWN;
                self.full_until = Some(oldest.map_or(later, |(_, own_until)| own_until.min(later)));
                false
            }
        }
    }

    /// Like [`Places::expect`], for prefetching. Succeeds only while the cache is less than half full.
    pub(super) fn expect_ahead(&mut self, place: Place, now: Instant) -> bool {
        self.bytes < BYTES_MAX / 2 && self.places.len() < PLACES_MAX / 2 && self.expect(place, now)
    }

    /// Reserves space for a read of `bytes`. [`Places::arrived`] releases it.
    ///
    /// # Errors
    /// There is no space. The value is the time to retry, unless a reader takes its records earlier.
    pub(super) fn take_room(&mut self, bytes: usize, now: Instant) -> Result<(), Instant> {
        while self.bytes > 0 && self.bytes + bytes > BYTES_MAX {
            match self.oldest() {
                Some((oldest, own_until)) if own_until <= now => self.give_up(oldest, now),
                Some((_, own_until)) => return Err(own_until),
                None => return Err(now + OWN),
            }
        }
        self.bytes += bytes;
        Ok(())
    }

    /// Stores the result of a read. `room` is the space that the read had reserved.
    pub(super) fn arrived(&mut self, place: Place, room: usize, arrival: Arrival, now: Instant) {
        let missed = self.remove(&place).map_or(0, |kept| kept.missed);
        let state = match arrival {
            Arrival::Here { batches, next_offset } => State::Here { batches, next_offset },
            Arrival::Failed(failed) => State::Failed(failed),
        };
        let kept = Kept::new(state, missed, now);
        self.bytes = self.bytes.saturating_sub(room) + kept.len();
        self.places.insert(place, kept);
    }

    /// Removes a failed entry once its retry delay has passed.
    pub(super) fn forget(&mut self, place: &Place) {
        self.remove(place);
    }

    pub(super) fn forget_old(&mut self, now: Instant) {
        let old = self.places.iter().filter(|(_, kept)| kept.is_old(now)).map(|(place, _)| *place);
        for place in old.collect::<Vec<_>>() {
            self.give_up(place, now);
        }
    }

    /// Returns the cached entry that can be evicted first.
    fn oldest(&self) -> Option<(Place, Instant)> {
        let here = self.places.iter().filter(|(_, kept)| matches!(kept.state, State::Here { .. }));
        here.map(|(place, kept)| (*place, kept.own_until)).min_by_key(|(_, own_until)| *own_until)
    }

    /// Evicts an entry's records, but remembers if their reader missed them.
    fn give_up(&mut self, place: Place, now: Instant) {
        let Some(kept) = self.remove(&place) else { return };
        if kept.len() > 0 && (!kept.is_taken || kept.missed > 0) {
            let missed = Kept::new(State::Missed, kept.missed + 1, now);
            self.places.insert(place, Kept { until: now + REMEMBERED, ..missed });
        }
    }

    fn remove(&mut self, place: &Place) -> Option<Kept> {
        let kept = self.places.remove(place)?;
        self.full_until = None;
        self.bytes = self.bytes.saturating_sub(kept.len());
        Some(kept)
    }
}

#[cfg(test)]
mod tests {
    use model::Uuid;

    use super::*;

    const MIB: usize = 1 << 20;

    fn place(reader: i64) -> Place {
        ((Uuid([1; 16]), 0), Offset(reader), false)
    }

    fn records(len: usize) -> Arrival {
        let slice = LogSlice::of_bytes(Bytes::from(vec![0; len]));
        Arrival::Here {
            batches: RemoteBatches { slice, aborted_transactions: Vec::new() },
            next_offset: Offset(0),
        }
    }

    fn is_here(places: &mut Places, reader: i64, now: Instant) -> bool {
        matches!(places.look(&place(reader), now), Found::Here { .. })
    }

    /// Caches 1 MiB for a reader, if there is space.
    fn bring(places: &mut Places, reader: i64, now: Instant) -> bool {
        if places.take_room(MIB, now).is_err() {
            return false;
        }
        places.arrived(place(reader), MIB, records(MIB), now);
        assert!(places.bytes <= BYTES_MAX);
        true
    }

    #[test]
    fn two_thousand_readers_get_their_records_though_every_other_one_went_away() {
        let (mut places, mut now) = (Places::default(), Instant::now());
        let begun = now;
        (0..2_000).for_each(|reader| assert!(places.expect(place(reader), now)));
        for reader in 0..2_000 {
            while !bring(&mut places, reader, now) {
                now += Duration::from_millis(100);
            }
            if reader % 2 == 0 {
                assert!(is_here(&mut places, reader, now), "reader {reader}");
            }
        }
        assert!(now - begun < Duration::from_secs(20), "{:?}", now - begun);
        now += KEPT;
        places.forget_old(now);
        assert_eq!(places.bytes, 0);
        assert!(places.expect(place(9_999), now));
    }

    #[test]
    fn who_comes_back_late_finds_its_records_in_the_end_whatever_others_read() {
        let (mut places, mut now) = (Places::default(), Instant::now());
        let mut others = 1..;
        let mut reads = 0;
        loop {
            if is_here(&mut places, 0, now) {
                break;
            }
            if places.expect(place(0), now) {
                reads += 1;
                while !bring(&mut places, 0, now) {
                    now += Duration::from_millis(100);
                }
            }
            // The slow reader spends five seconds on other records, while the other readers fill the cache.
            for _ in 0..50 {
                now += Duration::from_millis(100);
                for other in others.by_ref().take(100) {
                    if !places.expect(place(other), now) || !bring(&mut places, other, now) {
                        places.forget(&place(other));
                        break;
                    }
                    assert!(is_here(&mut places, other, now));
                }
            }
        }
        assert!((2..=4).contains(&reads), "{reads}");
    }

    #[test]
    fn places_that_nobody_came_back_to_are_given_to_others() {
        let (mut places, now) = (Places::default(), Instant::now());
        for reader in 0..PLACES_MAX as i64 {
            assert!(places.expect(place(reader), now));
            assert_eq!(places.take_room(100, now), Ok(()));
            places.arrived(place(reader), 100, records(100), now);
        }
        assert!(!places.expect(place(-1), now), "they have just come");
        assert!(places.expect(place(-1), now + OWN));
        assert!(!places.expect_ahead(place(-2), now + OWN), "nobody has asked for it");
    }

    #[test]
    fn where_all_places_are_awaited_the_next_reader_is_turned_away_until_one_is_given_back() {
        let (mut places, now) = (Places::default(), Instant::now());
        (0..PLACES_MAX as i64).for_each(|reader| assert!(places.expect(place(reader), now)));
        assert!(!places.expect(place(-1), now));
        assert!(places.full_until.is_some_and(|until| until > now), "nobody looks for a place again");
        places.forget(&place(0));
        assert!(places.expect(place(-1), now));
        assert!(!places.expect(place(-2), now));
        places.arrived(place(1), 0, records(1), now);
        assert!(!places.expect(place(-2), now), "its reader has not seen it");
        assert!(is_here(&mut places, 1, now));
        assert!(places.expect(place(-2), now));
    }

    #[test]
    fn records_that_are_larger_than_all_room_are_read_alone() {
        let (mut places, now) = (Places::default(), Instant::now());
        assert!(places.expect(place(1), now));
        assert_eq!(places.take_room(2 * BYTES_MAX, now), Ok(()));
        assert!(places.take_room(1, now).is_err());
        places.arrived(place(1), 2 * BYTES_MAX, records(3), now);
        assert_eq!(places.bytes, 3);
        assert!(is_here(&mut places, 1, now));
    }
}
