//! The health checks that `ottla doctor`, `ottla cluster health`, the console and the alert rules share.
//!
//! ```text
//! checks: name, severity, remedy, PromQL ──▶ alert_rules
//!    │
//! Snapshot::collect (Kafka protocol) ──▶ rules (pure) ──▶ findings ◀── inspect (slow checks, doctor only)
//!    ▲                                                      └──▶ by_cause (pure) ──▶ problems
//! NodeReport: findings that only a broker itself can make
//! ```
//!
//! Everything is read through the Kafka protocol, so the checks also work on Apache Kafka, which sends no [`NodeReport`].

mod alerts;
pub mod checks;
mod finding;
mod inspect;
mod node_report;
mod rules;
mod snapshot;

pub use alerts::alert_rules;
pub use finding::{Area, Check, Finding, Severity};
pub use inspect::inspect;
pub use node_report::{NODE_REPORT_TAG, NodeReport};
pub use rules::{
    Problem, VOTER_SILENCE_MAX_MS, blocked_groups, by_cause, evaluate, offline_partitions,
    under_replicated_partitions,
};
pub use snapshot::{Snapshot, fenced_brokers};
