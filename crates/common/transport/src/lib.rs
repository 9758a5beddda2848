//! Connections as brokers and clients both use them: plaintext and TLS streams, frames, and outgoing requests.
//!
//! ```text
//! peer (Kafka requests, SASL) ──▶ frame ──▶ stream ──▶ tls
//!   └─▶ connect ◀── web             └─▶ buffer
//! ```
//!
//! Listeners, connection limits and the memory budget are in `network`. This crate must not depend on the log
//! engine, because the client tools are built on it.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

pub mod browser_guard;
pub mod buffer;
pub mod connect;
pub mod frame;
pub mod kerberos;
pub mod peer;
pub mod stream;
pub mod tls;
pub mod web;
