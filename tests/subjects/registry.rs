//! The schema registry, through its HTTP listener and its clients.

mod clients;
mod commands;
mod failover;
mod forwarding;
pub(crate) mod harness;
mod http;
mod security;
mod topic;
mod validation;
