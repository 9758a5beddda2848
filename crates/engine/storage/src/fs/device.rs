//! The disk of one log directory: whether it still completes operations, and which of its files a failed sync has spoiled.
//!
//! A system call on a hung disk cannot be cancelled, so its deadline is enforced from outside. Operations and their bytes are counted, and a
//! periodic check passes the counts to `stall_detector.rs`.

use std::collections::HashSet;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use super::pacer::Pacer;
use super::stall_detector::{Check, StallDetector};
use super::{DiskBacklog, WriteCounter};

/// The interval at which a [`Device`] must be checked. Ages count checks, so a pause of the whole process is no hang.
pub const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Without a [`WriteCounter`], nothing shows the progress of a long sync. So one of `BULK_SYNC_BYTES_MIN` or more has no deadline while
/// the disk has this many unsynced bytes.
const WATCHED_UNSYNCED_BYTES_MAX: u64 = 64 << 20;
const BULK_SYNC_BYTES_MIN: u64 = 1 << 20;

/// The state of a log directory's disk.
#[derive(Debug, Default)]
pub struct Device {
    /// Operations in progress. New ones count in `running[current]`, so the other counter holds the old ones.
    running: [AtomicU32; 2],
    current: AtomicUsize,
    /// Operations in progress that have no deadline.
    lengthy: AtomicU32,
    /// Bytes that were written to open files, and whose sync has not ended.
    unsynced_bytes: AtomicU64,
    /// Bytes whose sync or durable write has ended since the last check.
    completed_bytes: AtomicU64,
    /// Looked up when the first file is opened.
    pub(super) write_counter: OnceLock<Option<Arc<dyn WriteCounter>>>,
    /// The disk of a flush journal outside the log directory. Its progress says nothing about this one's, but either can hang the directory.
    journal: OnceLock<Arc<Self>>,
    backlog: DiskBacklog,
    pub(super) pacer: Pacer,
    detector: Mutex<StallDetector>,
    is_hung: AtomicBool,
    is_stalled: AtomicBool,
    syncs: Mutex<Syncs>,
    sync_ended: Condvar,
}

/// A durable write that runs in the background. It counts as running until this is dropped.
#[derive(Debug)]
pub(super) struct Operation {
    device: Arc<Device>,
    /// The index in `Device::running`.
    counter: usize,
    /// Counted as completed at the end.
    pub(super) bytes: u64,
}

impl Drop for Operation {
    fn drop(&mut self) {
        self.device.note_completed(self.bytes);
        self.device.running[self.counter].fetch_sub(1, Ordering::Relaxed);
    }
}

/// Files by the hash of their path.
#[derive(Debug, Default)]
struct Syncs {
    in_progress: HashSet<u64>,
    failed: HashSet<u64>,
}

impl Device {
    /// Returns whether an operation is running, and the disk has completed nothing for ten seconds.
    #[must_use]
    pub fn is_hung(&self) -> bool {
        self.is_hung.load(Ordering::Relaxed)
    }

    /// Returns whether the disk is hung or very slow, or recently was.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }

    /// Returns whether an operation has been running for a second or more, on a disk that is not busy.
    #[must_use]
    pub fn is_slow(&self) -> bool {
        self.detector.lock().is_slow() || self.journal.get().is_some_and(|journal| journal.is_slow())
    }

    /// Returns whether an operation without a deadline is running. If that hangs, all others may wait for it instead of the disk.
    #[must_use]
    pub fn has_lengthy_operation(&self) -> bool {
        self.lengthy.load(Ordering::Relaxed) > 0
            || self.journal.get().is_some_and(|journal| journal.has_lengthy_operation())
    }

    #[inline]
    #[must_use]
    pub fn backlog(&self) -> &DiskBacklog {
        &self.backlog
    }

    /// Returns the device for the operations on a flush journal outside the log directory.
    pub(super) fn journal(&self) -> Arc<Self> {
        Arc::clone(self.journal.get_or_init(Arc::default))
    }

    /// Updates the state. Never blocks.
    pub(crate) fn check(&self) {
        self.backlog.age();
        self.pacer.age();
        self.check_with(self.unsynced_bytes.load(Ordering::Relaxed));
    }

    /// The journal is judged with the logs' `unsynced_bytes`, because it may share their disk.
    fn check_with(&self, unsynced_bytes: u64) {
        let mut detector = self.detector.lock();
        let previous = 1 - self.current.load(Ordering::Relaxed);
        let has_old_operation = self.running[previous].load(Ordering::Relaxed) > 0;
        if !has_old_operation {
            self.current.store(previous, Ordering::Relaxed);
        }
        let counter = self.write_counter().filter(|_| has_old_operation);
        detector.observe(Check {
            has_old_operation,
            completed_bytes: self.completed_bytes.swap(0, Ordering::Relaxed),
            written_bytes: counter.and_then(WriteCounter::written_bytes),
            unsynced_bytes,
        });
        let journal = self.journal.get().inspect(|journal| journal.check_with(unsynced_bytes));
        let is_hung = detector.is_hung() || journal.is_some_and(|journal| journal.is_hung());
        let is_stalled = detector.is_stalled() || journal.is_some_and(|journal| journal.is_stalled());
        self.is_hung.store(is_hung, Ordering::Relaxed);
        self.is_stalled.store(is_stalled, Ordering::Relaxed);
    }

    fn write_counter(&self) -> Option<&dyn WriteCounter> {
        self.write_counter.get()?.as_deref()
    }

    pub(super) fn add_unsynced(&self, bytes: u64) {
        self.unsynced_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn remove_unsynced(&self, bytes: u64) {
        self.unsynced_bytes.fetch_sub(bytes, Ordering::Relaxed);
    }

    /// Records that bytes have reached the disk. Other operations prove nothing, because they can complete in the page cache.
    pub(super) fn note_completed(&self, bytes: u64) {
        self.completed_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Returns the size of the steps in which files are written back, unless the disk keeps up.
    pub(crate) fn step_bytes(&self) -> Option<u64> {
        let bound = self.backlog.bound();
        let step_bytes = self.pacer.step_bytes(bound)?;
        // The backlog leaves out journaled bytes, and topics with Kafka's durability.
        let is_behind =
            self.backlog.bytes() > step_bytes || self.unsynced_bytes.load(Ordering::Relaxed) > bound;
        is_behind.then_some(step_bytes)
    }

    /// Returns whether small records compete with a backlog of half the bound or more.
    pub(crate) fn is_congested(&self) -> bool {
        self.step_bytes().is_some() && self.backlog.bytes() >= self.backlog.bound() / 2
    }

    /// Runs an operation that can wait until `bytes` are written.
    pub(super) fn write_out<T>(&self, bytes: u64, operation: impl FnOnce() -> T) -> T {
        let is_bulk = bytes >= BULK_SYNC_BYTES_MIN
            && self.unsynced_bytes.load(Ordering::Relaxed) > WATCHED_UNSYNCED_BYTES_MAX;
        if is_bulk && self.write_counter().is_none() {
            self.run_lengthy(operation)
        } else {
            self.watch(operation)
        }
    }

    /// Runs an operation that a healthy disk completes quickly.
    pub(super) fn watch<T>(&self, operation: impl FnOnce() -> T) -> T {
        counted(&self.running[self.current.load(Ordering::Relaxed)], operation)
    }

    /// Like [`Self::watch`], for a durable write that no thread waits for.
    pub(super) fn begin(self: &Arc<Self>, bytes: u64) -> Operation {
        let current = self.current.load(Ordering::Relaxed);
        self.running[current].fetch_add(1, Ordering::Relaxed);
        Operation { device: Arc::clone(self), counter: current, bytes }
    }

    /// Runs an operation that may take long on a healthy disk.
    pub(super) fn run_lengthy<T>(&self, operation: impl FnOnce() -> T) -> T {
        counted(&self.lengthy, operation)
    }

    /// Syncs a file, unless a sync of it has ever failed. The kernel reports a failure once and drops the data, so a concurrent or
    /// later sync would succeed, and its caller would take the lost data for durable.
    pub(super) fn sync(&self, file: u64, sync: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        struct Turn<'a>(&'a Device, u64);
        impl Drop for Turn<'_> {
            fn drop(&mut self) {
                self.0.syncs.lock().in_progress.remove(&self.1);
                self.0.sync_ended.notify_all();
            }
        }
        let mut syncs = self.syncs.lock();
        self.sync_ended.wait_while(&mut syncs, |syncs| syncs.in_progress.contains(&file));
        if syncs.failed.contains(&file) {
            // Whatever the first error was, this one must not pass for transient.
            return Err(platform::Errno::IO.into());
        }
        syncs.in_progress.insert(file);
        drop(syncs);
        let _turn = Turn(self, file);
        sync().inspect_err(|_| {
            self.syncs.lock().failed.insert(file);
        })
    }

    /// Makes the disk count as hung until the next check.
    #[cfg(test)]
    pub(crate) fn hang(&self) {
        self.is_hung.store(true, Ordering::Relaxed);
    }

    /// Records that a new file has taken the path.
    pub(super) fn created(&self, file: u64) {
        self.syncs.lock().failed.remove(&file);
    }
}

fn counted<T>(counter: &AtomicU32, operation: impl FnOnce() -> T) -> T {
    struct Running<'a>(&'a AtomicU32);
    impl Drop for Running<'_> {
        fn drop(&mut self) {
            self.0.fetch_sub(1, Ordering::Relaxed);
        }
    }
    counter.fetch_add(1, Ordering::Relaxed);
    let _running = Running(counter);
    operation()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::stall_detector::{HUNG_AGE, RECOVERY_CHECKS};

    #[test]
    fn writes_to_a_journal_on_another_disk_hide_no_hang_and_either_disk_can_hang() {
        let device = Arc::new(Device::default());
        let journal = device.journal();
        for (hanging, working) in [(&device, &journal), (&journal, &device)] {
            let operation = hanging.begin(4096);
            for _ in 0..=HUNG_AGE {
                drop(working.begin(1 << 20));
                device.check();
            }
            assert!(device.is_hung());
            drop(operation);
            device.check();
            assert!(!device.is_hung());
        }
    }

    #[test]
    fn a_long_sync_has_no_deadline_where_nothing_shows_its_progress() {
        let device = Device::default();
        device.add_unsynced(1 << 30);
        assert!(device.write_out(20 << 20, || device.has_lengthy_operation()));
        assert!(!device.write_out(100, || device.has_lengthy_operation()));
    }

    #[test]
    fn a_lengthy_operation_is_reported_but_stalls_no_disk() {
        let device = Device::default();
        device.run_lengthy(|| {
            (0..2 * HUNG_AGE).for_each(|_| device.check());
            assert!(device.has_lengthy_operation() && !device.is_stalled());
        });
        assert!(!device.has_lengthy_operation());
    }

    #[test]
    fn a_background_operation_that_does_not_end_is_a_hang() {
        let device = Arc::new(Device::default());
        let operation = device.begin(4096);
        (0..=HUNG_AGE).for_each(|_| device.check());
        assert!(device.is_hung());
        drop(operation);
        device.check();
        assert!(!device.is_hung());
    }

    #[test]
    fn a_hung_disk_serves_as_soon_as_it_responds_and_is_trusted_later() {
        let device = Device::default();
        let after = |checks| {
            (0..checks).for_each(|_| device.check());
            (device.is_hung(), device.is_stalled())
        };
        device.watch(|| {
            assert_eq!(after(HUNG_AGE - 1), (false, false));
            device.watch(|| ());
            assert_eq!(after(2), (true, true), "although operations complete in the page cache");
        });
        assert_eq!(after(1), (false, true));
        assert_eq!(after(RECOVERY_CHECKS), (false, false));
    }
}
