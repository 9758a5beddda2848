//! The schema registry, through its HTTP listener and its clients.

mod commands;
pub(crate) mod harness;
mod validation;
