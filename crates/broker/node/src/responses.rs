//! Helpers that handlers share for building responses.

pub mod endpoints;
pub mod entries;
pub mod errors;
pub mod operations;
pub mod response_budget;
