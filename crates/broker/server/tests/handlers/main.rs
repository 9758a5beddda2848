//! Handler tests. Each starts a node in this process and talks to it over the Kafka protocol.
//!
//! They cover what takes several requests or particular settings. The responses to single valid and invalid
//! requests, in every version, are compared with Apache Kafka's in the repository's `tests/comparison/compare`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]
#![allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor")]

mod admin;
mod authorization;
mod client;
mod cluster;
mod compacted;
mod fetch_order;
mod follower_fetch;
mod groups;
mod node;
mod records;
mod schema_registry;
mod schema_validation;
mod share;
mod transactions;
