//! Shared parts of the `ottla` commands: their common options, the connection to a cluster, and the output.

pub mod client_settings;
pub mod common;
pub mod connection;
pub mod interrupt;
pub mod partitions;
pub mod registry;
pub mod saved_profiles;
pub mod ui;
pub mod unavailable;
pub mod unknown_topics;
pub mod words;
