//! The clocks that never step. The wall clock is `std::time::SystemTime`.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

use crate::system::{Selected, System as _};

/// Returns the milliseconds since boot, including time in suspend on Linux and macOS.
#[inline]
#[must_use]
pub fn since_boot_ms() -> i64 {
    Selected::since_boot_ms()
}

/// Returns the milliseconds since an arbitrary point, excluding time in suspend.
#[inline]
#[must_use]
pub fn monotonic_ms() -> i64 {
    Selected::monotonic_ms()
}

/// Returns the time since an arbitrary point, for timing operations that take less than a millisecond.
#[inline]
#[must_use]
pub fn precise() -> Duration {
    Duration::try_from(clock_gettime(ClockId::Monotonic)).unwrap_or_default()
}
