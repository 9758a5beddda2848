//! Reads the system's clocks. Timeouts use [`monotonic`]; only timestamps use [`now`]. See `docs/clocks.md`.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{SystemTime, UNIX_EPOCH};

use model::{Millis, clamp};
use timebase::{ClockSteps, Monotonic, Now};

static STEPS: LazyLock<Arc<ClockSteps>> = LazyLock::new(Arc::default);
static STEP_COUNT: AtomicU64 = AtomicU64::new(0);

/// Returns the wall-clock time in milliseconds since the Unix epoch. A clock set before 1970 reads as 0.
#[must_use]
#[allow(clippy::disallowed_methods)]
pub fn now() -> Millis {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(clamp::millis_i64(since_epoch))
}

/// Milliseconds since boot, including time in suspend. The wall clock advances by the same amount unless it
/// is set.
#[must_use]
pub fn since_boot() -> Millis {
    Millis(platform::clock::since_boot_ms())
}

/// Returns the monotonic time. Like Tokio's timers it pauses while the machine is suspended, when no client can reach the broker.
#[must_use]
pub fn monotonic() -> Monotonic {
    Monotonic(platform::clock::monotonic_ms())
}

/// Reads both clocks.
#[must_use]
pub fn read() -> Now {
    // In this order, a preemption between the two reads looks like a brief forward step, which `ClockSteps` disregards.
    let monotonic = monotonic();
    Now { wall: now(), monotonic }
}

/// Returns the steps of the wall clock that this process has observed.
pub fn steps() -> Arc<ClockSteps> {
    Arc::clone(&STEPS)
}

/// Returns the time against which to expire stored data, see [`ClockSteps::expiry_time`].
pub fn expiry_time(retention_ms: i64) -> Millis {
    STEPS.expiry_time(read(), retention_ms)
}

/// Returns the number of steps that have been logged.
pub fn step_count() -> u64 {
    STEP_COUNT.load(Ordering::Relaxed)
}

/// Keeps [`steps`] current, and logs and counts each step. It has a history of its own because any user of [`steps`] may be the
/// first to observe a step there.
#[derive(Debug)]
pub struct StepMonitor(ClockSteps);

impl StepMonitor {
    pub fn start() -> Self {
        let monitor = Self(ClockSteps::default());
        monitor.check();
        monitor
    }

    /// Call about once a second.
    pub fn check(&self) {
        /// A slower reading was preempted, and its two clocks may disagree.
        const READ_MS_MAX: i64 = 100;
        let now = read();
        if monotonic().ms_since(now.monotonic) > READ_MS_MAX {
            return;
        }
        STEPS.observe(now);
        if let Some(step_ms) = self.0.observe(now) {
            STEP_COUNT.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(
                step_ms,
                "system clock stepped; timeouts are unaffected. Check time synchronization unless the machine was suspended"
            );
        }
    }
}
