//! The schema registry service. It drives the pure state machine of `schema-store` with the topic `_schemas`.
//!
//! ```text
//! HTTP, private API ─▶ Registry ─ read ───▶ this broker's view ◀── follower ◀── _schemas-0
//!                              └─ change ─▶ forwarder ─▶ the leader's writer ──▶ _schemas-0
//! ```
//!
//! The topic is created by the first change. Until it exists, the service has no task.

mod access;
mod call;
mod catch_up;
mod follower;
mod forwarder;
mod http;
mod leadership;
mod other_writer;
mod service;
mod shares;
mod topic;
mod validation;
mod workers;
mod writer;

pub use call::Caller;
pub use schema_store::Response;
pub use service::{Registry, Unavailable};
pub use validation::Validator;
