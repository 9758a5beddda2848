//! The health checks that `ottla doctor`, `ottla cluster health`, the console and the alert rules share.
//!
//! ```text
//! checks: name, severity, remedy, PromQL ──▶ alert_rules
//!    │
//! Snapshot::collect (Kafka protocol) ──▶ rules (pure) ──▶ findings ◀── inspect (slow checks, doctor only)
//!    ▲                                                      └──▶ by_cause (pure) ──▶ problems
//! NodeReport: findings that only a broker itself can make
//!
//! evidence: clients, groups and resources ──▶ diagnose (pure rules) ──▶ findings that name a client
//! ```
//!
//! Everything is read through the Kafka protocol, so the checks also work on Apache Kafka, which sends no [`NodeReport`]
//! and no [`evidence`].

mod diagnose;
pub mod evidence;
mod inspect;
mod moves;
mod naming;
mod rules;
mod snapshot;

pub use diagnose::{Diagnosis, diagnose, diagnose_groups};
pub use findings::{Area, Check, Finding, NodeReport, Severity, VOTER_SILENCE_MAX_MS, alert_rules, checks};
pub use inspect::inspect;
pub use moves::AddedReplicas;
pub use rules::{
    Problem, blocked_groups, by_cause, by_client, evaluate, leaderless, offline_partitions,
    under_replicated_partitions,
};
pub use snapshot::{Snapshot, fenced_brokers};
