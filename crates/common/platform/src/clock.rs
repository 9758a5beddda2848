//! The clocks that never step. The wall clock is `std::time::SystemTime`.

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
