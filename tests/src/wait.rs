//! Polling for asynchronous changes in a broker.

use std::time::Duration;

const BETWEEN_LOOKS: Duration = Duration::from_millis(20);

/// Polls until a condition holds. Allows at least a minute, far more than a slow machine needs.
///
/// # Panics
/// On timeout.
pub fn until(what: &str, is_so: impl FnMut() -> bool) {
    within(3_000, what, is_so);
}

/// Like [`until`], with at most `looks` polls 20 ms apart.
///
/// # Panics
/// On timeout.
pub fn within(looks: u32, what: &str, mut is_so: impl FnMut() -> bool) {
    for _ in 0..looks {
        if is_so() {
            return;
        }
        std::thread::sleep(BETWEEN_LOOKS);
    }
    panic!("not after {looks} looks: {what}");
}
