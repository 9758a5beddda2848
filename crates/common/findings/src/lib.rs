//! The catalog of health checks, their findings, and the alert rules.
//!
//! Brokers report findings about themselves with these types. The `health` crate has the checks that need a client.

mod alerts;
pub mod checks;
mod finding;
mod node_report;

pub use alerts::alert_rules;
pub use finding::{Area, Check, Finding, Severity};
pub use node_report::NodeReport;

/// A voter that the leader has not heard from for this long counts as down.
pub const VOTER_SILENCE_MAX_MS: i64 = 10_000;

/// Returns whether a certificate that is valid for these Unix seconds is about to expire. Short-lived ones are renewed automatically,
/// well before their last tenth.
#[must_use]
pub fn expires_soon(valid: &std::ops::Range<i64>, now_s: i64) -> bool {
    let notice_s = (valid.end.saturating_sub(valid.start) / 10).min(30 * 86_400);
    valid.end.saturating_sub(notice_s) < now_s
}
