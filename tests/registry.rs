//! The schema registry, through its HTTP listener and its clients.

pub(crate) mod harness;
mod validation;
