//! The time against which retention measures the age of records, locally and in remote storage.
//!
//! It is the wall clock, with two exceptions in which that would delete records unexpectedly:
//!
//! - A jump forward, also since the last run, counts only after an hour ([`RetentionClock`]).
//! - On a restored broker nothing expires by age until its cluster is confirmed, for up to a week. An old backup would otherwise be empty
//!   before its operator has looked at it.

use std::sync::atomic::{AtomicUsize, Ordering};

use model::Millis;
use parking_lot::Mutex;
use storage::log_manager::LogManager;
use storage::retention_clock::{LastRun, RetentionClock};
use timebase::Now;

use crate::clock;

/// A directory that was only moved counts as restored too, so a pause without an end could fill a disk.
const RESTORE_PAUSE_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// The interval at which the time is recorded, while no jump is pending.
const STORE_INTERVAL_MS: u64 = 60 * 60 * 1000;

#[derive(Debug)]
pub struct RetentionTime {
    clock: Mutex<RetentionClock>,
    stored: Mutex<Option<LastRun>>,
    restored_at: Option<Millis>,
    /// The number of logs that had expired records at the last audit, and kept them because of the restore.
    spared_logs: AtomicUsize,
}

impl RetentionTime {
    /// Continues from the last run, and records this one. Blocks on the disks, and must run while they are still marked as restored.
    #[must_use]
    pub fn resume(log_manager: &LogManager) -> Self {
        let last = log_manager.load_last_run();
        let wall = clock::now();
        let resumed = last.map_or_default(|(run, _)| RetentionClock::resume(run, wall, clock::since_boot()));
        if let Some((run, _)) = last.filter(|_| resumed.is_held_back()) {
            // Offsets, transactional ids and deleted topics treat it as a step of the clock too.
            clock::steps().observe(Now { wall: run.time, monotonic: clock::monotonic() });
            tracing::warn!(
                hours = wall.0.saturating_sub(run.time.0) / 3_600_000,
                "the system clock is far beyond this node's last run; retention waits for an hour. If the time is wrong, correct it now"
            );
        }
        let time = Self {
            clock: Mutex::new(resumed),
            stored: Mutex::default(),
            restored_at: if log_manager.is_restored() { Some(wall) } else { last.and_then(|(_, at)| at) },
            spared_logs: AtomicUsize::new(0),
        };
        if let Some(run) = time.unrecorded_run() {
            time.record(run, log_manager);
        }
        time
    }

    /// Returns the wall-clock time without recent jumps. Call it regularly, or a jump goes unnoticed.
    pub fn steady(&self) -> Millis {
        self.clock.lock().now(clock::now(), clock::since_boot())
    }

    /// Returns whether [`Self::steady`] is disregarding a jump.
    pub fn is_held_back(&self) -> bool {
        self.clock.lock().is_held_back()
    }

    /// Returns the time to record for the next run, if it has moved on enough, or a jump has begun or ended.
    pub fn unrecorded_run(&self) -> Option<LastRun> {
        let run = self.clock.lock().last_run(clock::now(), clock::since_boot());
        let minutes_held = |run: LastRun| run.held_back_ms.unsigned_abs().div_ceil(60_000);
        let is_current = |stored: LastRun| {
            stored.time.0.abs_diff(run.time.0) < STORE_INTERVAL_MS
                && minutes_held(stored) == minutes_held(run)
        };
        (!self.stored.lock().is_some_and(is_current)).then_some(run)
    }

    /// Blocks on the disks.
    pub fn record(&self, run: LastRun, log_manager: &LogManager) {
        log_manager.store_last_run(run, self.restored_at);
        *self.stored.lock() = Some(run);
    }

    /// Returns the time that is left of the week after a restore.
    pub(crate) fn pause_ms(&self) -> Option<i64> {
        let elapsed_ms = self.restored_at.map(|at| self.steady().0.saturating_sub(at.0).max(0))?;
        (elapsed_ms < RESTORE_PAUSE_MS).then(|| RESTORE_PAUSE_MS - elapsed_ms)
    }

    pub fn spared_logs(&self) -> usize {
        self.spared_logs.load(Ordering::Relaxed)
    }

    pub fn set_spared_logs(&self, count: usize) {
        self.spared_logs.store(count, Ordering::Relaxed);
    }
}
