//! The only module of this crate that reads the wall clock.

use std::time::{SystemTime, UNIX_EPOCH};

use model::clamp;

/// Milliseconds since the Unix epoch.
#[must_use]
#[allow(clippy::disallowed_methods)]
pub fn now_ms() -> i64 {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    clamp::millis_i64(since_epoch)
}
