//! Shared helpers for whole-program tests, which run brokers as separate processes.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

pub mod broken_batches;
pub mod broker_process;
pub mod browser;
pub mod certificates;
pub mod cluster;
pub mod disk;
pub mod fake_clock;
mod java;
pub mod kafka_tables;
pub mod kdc;
pub mod oracle;
pub mod ports;
pub mod proxy;
pub mod reader;
pub mod recorded;
pub mod rng;
pub mod subject;
pub mod tiered;
pub mod tool;
pub mod wait;

/// Returns the path of `tests/`. In a whole-program test, `CARGO_MANIFEST_DIR` is `crates/cli` instead.
#[must_use]
pub fn dir() -> &'static std::path::Path {
    std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
}
