//! The disk of one log directory: whether it still completes operations, and which of its files a failed sync has spoiled.
//!
//! A system call on a hung disk cannot be cancelled, so its deadline is enforced from outside. Operations are counted, and a
//! periodic check notices those that stay:
//!
//! ```text
//! healthy ── operations keep taking seconds ─▶ stalled: other brokers take over
//!         ── one has run for 10 s ───────────▶ stalled and hung: nothing waits for this disk any more
//!         ◀─ 30 s without a slow operation ──┘
//! ```

use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// The interval at which a [`Device`] must be checked. Ages count checks, so a pause of the whole process is no hang.
pub const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const SLOW_AGE: u32 = 2;
const HUNG_AGE: u32 = 19;
/// A disk is stalled once this many more checks have found a slow operation than not.
const SLOW_CHECKS_MAX: u32 = 18;
const RECOVERY_CHECKS: u32 = 60;

/// The state of a log directory's disk.
#[derive(Debug, Default)]
pub struct Device {
    /// Operations in progress. New ones count in `running[current]`, so the other counter holds the old ones.
    running: [AtomicU32; 2],
    current: AtomicUsize,
    /// Operations in progress that have no deadline.
    lengthy: AtomicU32,
    detector: Mutex<StallDetector>,
    is_hung: AtomicBool,
    is_stalled: AtomicBool,
    syncs: Mutex<Syncs>,
    sync_ended: Condvar,
}

/// An operation that runs in the background. It counts as running until this is dropped.
#[derive(Debug)]
pub(super) struct Operation(Arc<Device>, usize);

impl Drop for Operation {
    fn drop(&mut self) {
        self.0.running[self.1].fetch_sub(1, Ordering::Relaxed);
    }
}

/// Files by the hash of their path.
#[derive(Debug, Default)]
struct Syncs {
    in_progress: HashSet<u64>,
    failed: HashSet<u64>,
}

/// Judges a disk by its checks. Pure.
#[derive(Debug, Default)]
struct StallDetector {
    /// Number of checks that the oldest operation has outlasted.
    age: u32,
    slow_checks: u32,
    /// Number of good checks that a stalled disk still needs.
    probation: u32,
}

impl StallDetector {
    fn observe(&mut self, has_old_operation: bool) {
        self.age = if has_old_operation { self.age.saturating_add(1) } else { 0 };
        if self.age < SLOW_AGE {
            self.slow_checks = self.slow_checks.saturating_sub(1);
            self.probation = self.probation.saturating_sub(1);
            return;
        }
        self.slow_checks = SLOW_CHECKS_MAX.min(self.slow_checks + 1);
        if self.slow_checks == SLOW_CHECKS_MAX || self.is_stalled() {
            self.probation = RECOVERY_CHECKS;
        }
    }

    fn is_hung(&self) -> bool {
        self.age >= HUNG_AGE
    }

    fn is_stalled(&self) -> bool {
        self.probation > 0
    }
}

impl Device {
    /// Returns whether an operation has passed its deadline and is still running.
    #[must_use]
    pub fn is_hung(&self) -> bool {
        self.is_hung.load(Ordering::Relaxed)
    }

    /// Returns whether the disk is hung or very slow, or recently was.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }

    /// Returns whether an operation has been running for a second or more.
    #[must_use]
    pub fn is_slow(&self) -> bool {
        self.detector.lock().age >= SLOW_AGE
    }

    /// Returns whether an operation without a deadline is running. If that hangs, all others may wait for it instead of the disk.
    #[must_use]
    pub fn has_lengthy_operation(&self) -> bool {
        self.lengthy.load(Ordering::Relaxed) > 0
    }

    /// Updates the state. Never blocks.
    pub(crate) fn check(&self) {
        let mut detector = self.detector.lock();
        let previous = 1 - self.current.load(Ordering::Relaxed);
        let has_old_operation = self.running[previous].load(Ordering::Relaxed) > 0;
        if !has_old_operation {
            self.current.store(previous, Ordering::Relaxed);
        }
        detector.observe(has_old_operation);
        self.is_hung.store(detector.is_hung(), Ordering::Relaxed);
        self.is_stalled.store(detector.is_stalled(), Ordering::Relaxed);
    }

    /// Runs an operation that a healthy disk completes quickly.
    pub(super) fn watch<T>(&self, operation: impl FnOnce() -> T) -> T {
        counted(&self.running[self.current.load(Ordering::Relaxed)], operation)
    }

    /// Like [`Self::watch`], for an operation that no thread waits for.
    pub(super) fn begin(self: &Arc<Self>) -> Operation {
        let current = self.current.load(Ordering::Relaxed);
        self.running[current].fetch_add(1, Ordering::Relaxed);
        Operation(Arc::clone(self), current)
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

    /// Returns the seconds after which operations that each last `checks` stall the disk, within five minutes.
    fn stalled_after(checks: u32) -> Option<u32> {
        let mut detector = StallDetector::default();
        let stalls = |check: &u32| {
            detector.observe(!check.is_multiple_of(checks));
            detector.is_stalled()
        };
        (0..600).find(stalls).map(|check| check / 2)
    }

    #[test]
    fn only_operations_that_keep_taking_seconds_stall_a_disk() {
        assert_eq!(
            [1, 2, 4, 6, 12, 1000].map(stalled_after),
            [None, None, None, Some(23), Some(11), Some(9)]
        );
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
        let operation = device.begin();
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
            assert_eq!(after(2), (true, true), "although other operations complete");
        });
        assert_eq!(after(1), (false, true));
        assert_eq!(after(RECOVERY_CHECKS), (false, false));
    }
}
