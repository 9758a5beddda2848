//! Bounds the bytes that wait to become durable on one disk, to a second or two of its throughput.
//!
//! Without a bound, a burst fills the page cache, and every sync then waits behind it. The bound is what the disk has completed in about
//! the last second, and never an extrapolation: a volume with burst credits completes its first megabytes at once.
//!
//! For example, a disk of 1 GB/s starts with 8 MiB. It completes those in 8 ms, and each further round doubles the bound, so the disk is
//! never idle. A disk of 10 MB/s stays near 10 MB.
//!
//! Logs with Kafka's durability (`flush.messages` other than 1) neither count nor wait.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The bound of a disk whose throughput is lower or not yet known.
const BOUND_BYTES_MIN: u64 = 8 << 20;
/// Room for small writes beyond the bulk that can be appended at once, such as a response to a follower.
const OVERSHOOT_BYTES: u64 = 16 << 20;
/// Background work writes again after this many polls, so that it progresses during a long overload.
const BACKGROUND_POLLS_MAX: u32 = 400;

/// The kinds of writers. Each may fill the backlog further than those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Writer {
    /// A producer or a mirror with much to write, a move or the cleaner.
    Bulk,
    /// A follower with much to write. If producers could crowd it out, it would fall out of the ISR.
    Follower,
    /// A small write to a quiet log.
    Small,
}

/// The bytes that wait to become durable on one disk.
#[derive(Debug, Default)]
pub struct DiskBacklog {
    bytes: AtomicU64,
    /// The bytes that have become durable, as a decaying sum that covers about a second.
    recent: AtomicU64,
    /// The highest value of `recent`. It decays only while writers wait, because a lull says nothing about the disk.
    peak: AtomicU64,
    /// A writer has found no room since the last call of [`Self::age`].
    was_full: AtomicBool,
    /// Bytes that were appended without a flush request, since [`Self::is_flush_due`] last returned true.
    unrequested: AtomicU64,
}

impl DiskBacklog {
    /// The interval at which a waiting writer asks for room again.
    pub const POLL_INTERVAL: Duration = Duration::from_millis(5);

    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the backlog from which bulk writers wait.
    #[must_use]
    pub fn bound(&self) -> u64 {
        let measured = self.recent.load(Ordering::Relaxed).max(self.peak.load(Ordering::Relaxed));
        measured.max(BOUND_BYTES_MIN)
    }

    /// Returns how many bytes this kind of writer may still append.
    #[inline]
    #[must_use]
    pub fn room(&self, writer: Writer) -> u64 {
        let bound = self.bound();
        let limit = match writer {
            Writer::Bulk => bound,
            Writer::Follower => bound + bound / 2,
            Writer::Small => 2 * bound + OVERSHOOT_BYTES,
        };
        limit.saturating_sub(self.bytes())
    }

    /// Returns whether this kind of writer may append now.
    #[inline]
    #[must_use]
    pub fn has_room(&self, writer: Writer) -> bool {
        let has_room = self.room(writer) > 0;
        if !has_room {
            self.was_full.store(true, Ordering::Relaxed);
        }
        has_room
    }

    /// Counts appended bytes for which no client waits. Returns true once per half of the bound: flush them all then, so that the disk
    /// works while the other half is written.
    #[inline]
    pub fn is_flush_due(&self, bytes: u64) -> bool {
        let is_due = self.unrequested.fetch_add(bytes, Ordering::Relaxed) + bytes >= self.bound() / 2;
        if is_due {
            self.unrequested.store(0, Ordering::Relaxed);
        }
        is_due
    }

    pub(crate) fn add(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Removes bytes that have become durable.
    pub(crate) fn complete(&self, bytes: u64) {
        self.recent.fetch_add(bytes, Ordering::Relaxed);
        self.discard(bytes);
    }

    /// Removes bytes that will not be synced.
    pub(crate) fn discard(&self, bytes: u64) {
        self.bytes.fetch_sub(bytes, Ordering::Relaxed);
    }

    /// Lets half a second pass. At a steady rate, `recent` then moves between 0.75 and 1.25 seconds of it.
    pub(super) fn age(&self) {
        let decayed = |bytes: u64| bytes / 5 * 3;
        let recent = self.recent.load(Ordering::Relaxed);
        self.recent.fetch_sub(recent - decayed(recent), Ordering::Relaxed);
        let peak = self.peak.load(Ordering::Relaxed);
        let peak = if self.was_full.swap(false, Ordering::Relaxed) { decayed(peak) } else { peak };
        self.peak.store(peak.max(decayed(recent)), Ordering::Relaxed);
    }
}

/// The share of a backlog that belongs to work which syncs its own files, on a thread that may block.
#[derive(Debug)]
pub struct BackgroundWriter<'a> {
    backlog: &'a DiskBacklog,
    unsynced_bytes: u64,
}

impl<'a> BackgroundWriter<'a> {
    #[must_use]
    pub fn new(backlog: &'a DiskBacklog) -> Self {
        Self { backlog, unsynced_bytes: 0 }
    }

    /// Counts written bytes. Once they are half of the bound or `unsynced_bytes_max`, or the backlog is full, calls `sync` and waits for room.
    ///
    /// # Errors
    /// The error of `sync`.
    pub fn pace<E>(
        &mut self,
        bytes: u64,
        unsynced_bytes_max: u64,
        sync: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        self.backlog.add(bytes);
        self.unsynced_bytes += bytes;
        let is_large = self.unsynced_bytes >= unsynced_bytes_max.min(self.backlog.bound() / 2);
        if !is_large && self.backlog.has_room(Writer::Bulk) {
            return Ok(());
        }
        self.sync(sync)?;
        for _ in (0..BACKGROUND_POLLS_MAX).take_while(|_| !self.backlog.has_room(Writer::Bulk)) {
            std::thread::sleep(DiskBacklog::POLL_INTERVAL);
        }
        Ok(())
    }

    /// Calls `sync`, which makes all counted bytes durable.
    ///
    /// # Errors
    /// The error of `sync`.
    pub fn sync<E>(&mut self, sync: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
        sync()?;
        self.backlog.complete(std::mem::take(&mut self.unsynced_bytes));
        Ok(())
    }
}

impl Drop for BackgroundWriter<'_> {
    fn drop(&mut self) {
        self.backlog.discard(self.unsynced_bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: u64 = 1_000_000;

    /// Lets a bulk writer fill the backlog of a disk with this throughput. Returns the written bytes, and the final backlog.
    fn saturate(backlog: &DiskBacklog, bytes_per_second: u64, seconds: u64) -> (u64, u64) {
        let mut written = 0;
        for step in 1..=seconds * 100 {
            let done = backlog.bytes().min(bytes_per_second / 100);
            backlog.complete(done);
            written += done;
            if step.is_multiple_of(50) {
                backlog.age();
            }
            while backlog.has_room(Writer::Bulk) {
                backlog.add(MB / 10);
            }
        }
        (written, backlog.bytes())
    }

    #[test]
    fn the_backlog_is_about_a_second_of_work_and_keeps_the_disk_busy() {
        for rate in [10 * MB, 125 * MB, 2_000 * MB] {
            let (written, waiting) = saturate(&DiskBacklog::default(), rate, 10);
            assert!(written >= 10 * rate / 100 * 99, "{written} bytes at {rate} per second");
            assert!((rate / 2..rate * 3 / 2).contains(&waiting), "{waiting} bytes at {rate} per second");
        }
    }

    #[test]
    fn the_bound_outlasts_a_lull_and_follows_a_disk_that_slows_down() {
        let backlog = DiskBacklog::default();
        let (_, waiting) = saturate(&backlog, 200 * MB, 5);
        backlog.discard(waiting);
        (0..100).for_each(|_| backlog.age());
        assert!(backlog.bound() > 80 * MB, "{backlog:?}");
        let (_, waiting) = saturate(&backlog, 20 * MB, 20);
        assert!(waiting < 30 * MB, "{backlog:?}");
    }

    #[test]
    fn followers_and_small_writes_have_room_beyond_the_bulk_writers() {
        let backlog = DiskBacklog::default();
        let with_room_after = |bytes| {
            backlog.add(bytes);
            [Writer::Bulk, Writer::Follower, Writer::Small].map(|writer| backlog.has_room(writer))
        };
        assert_eq!(with_room_after(BOUND_BYTES_MIN), [false, true, true]);
        assert_eq!(with_room_after(BOUND_BYTES_MIN), [false, false, true]);
        assert_eq!(with_room_after(OVERSHOOT_BYTES), [false, false, false]);
    }

    #[test]
    fn background_work_syncs_at_half_of_the_bound_and_leaves_nothing_behind() {
        let backlog = DiskBacklog::default();
        let mut writer = BackgroundWriter::new(&backlog);
        let mut syncs = || writer.pace(BOUND_BYTES_MIN / 4, u64::MAX, || Err(())).is_err();
        assert_eq!([syncs(), syncs()], [false, true]);
        assert_eq!(backlog.bytes(), BOUND_BYTES_MIN / 2, "the sync has failed");
        drop(writer);
        assert_eq!(backlog.bytes(), 0);
    }
}
