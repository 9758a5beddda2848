//! Polling with a deadline.

use std::time::{Duration, Instant};

/// Time after which an operation stops retrying. Far more than a loaded machine needs.
pub const DEADLINE: Duration = Duration::from_secs(120);
const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(25);

/// Repeats `attempt`, with exponential backoff, until it succeeds.
///
/// # Errors
/// Returns the error of an attempt that started after `timeout`, so that one slow attempt cannot use up the time.
#[expect(clippy::disallowed_methods, reason = "tests wait in real time")]
pub fn poll<T, E>(timeout: Duration, mut attempt: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let (started, mut pause) = (Instant::now(), PAUSE_MIN);
    loop {
        let is_last = started.elapsed() >= timeout;
        let outcome = attempt();
        if outcome.is_ok() || is_last {
            return outcome;
        }
        std::thread::sleep(pause);
        pause = PAUSE_MAX.min(2 * pause);
    }
}
