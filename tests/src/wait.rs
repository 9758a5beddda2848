//! Polling for asynchronous changes in a broker.

use std::time::Duration;

use testkit::wait::DEADLINE;
use testkit::wait::poll;

/// Polls until a condition holds. Allows two minutes, far more than a loaded machine needs.
///
/// # Panics
/// On timeout.
#[track_caller]
pub fn until(what: &str, condition: impl FnMut() -> bool) {
    within(DEADLINE, what, condition);
}

/// Like [`until`], with another timeout.
///
/// # Panics
/// On timeout.
#[track_caller]
pub fn within(timeout: Duration, what: &str, mut condition: impl FnMut() -> bool) {
    let outcome = poll(timeout, || condition().then_some(()).ok_or(()));
    assert!(outcome.is_ok(), "timed out after {timeout:?} waiting until: {what}");
}
