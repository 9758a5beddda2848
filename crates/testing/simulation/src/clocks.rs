//! The wall clocks, which step together and differ between nodes. The clients' clock has no skew.

use std::sync::atomic::{AtomicI64, Ordering};

use tracing::info;

use crate::nodes::Node;
use crate::random::pick;

/// How far the clocks are behind the latest time that they have shown.
static LAG_MS: AtomicI64 = AtomicI64::new(0);
/// The furthest that any node's clock has been ahead.
static SKEW_MS_MAX: AtomicI64 = AtomicI64::new(0);

/// Steps all clocks.
pub(crate) fn step(step_ms: i64) {
    info!(step_ms, "the clock steps");
    LAG_MS.store((LAG_MS.load(Ordering::Relaxed) - step_ms).max(0), Ordering::Relaxed);
    virtual_os::step_wall_clock(step_ms);
}

/// Undoes the steps back. Whatever has a timestamp from before them would otherwise stay young for minutes.
pub(crate) fn catch_up() {
    virtual_os::step_wall_clock(LAG_MS.swap(0, Ordering::Relaxed));
}

/// Sets the clock of a node that is not running. It is wrong by less than the time that the final checks wait.
pub(crate) fn skew(node: &Node) {
    let limit_ms = pick(&[100, 3_000, 40_000]);
    let skew_ms = rand::random_range(-limit_ms..=limit_ms);
    info!(skew_ms, "the clock of node {} is set", node.id);
    SKEW_MS_MAX.fetch_max(skew_ms, Ordering::Relaxed);
    node.machine.set_clock_skew(skew_ms);
}

/// Returns the latest time that any clock may have shown. Only clients may call it.
pub(crate) fn latest_ms() -> i64 {
    client::now_ms() + LAG_MS.load(Ordering::Relaxed) + SKEW_MS_MAX.load(Ordering::Relaxed)
}
