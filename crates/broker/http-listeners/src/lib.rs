//! A node's HTTP listeners.
//!
//! [`status`] serves metrics and health checks, and [`endpoints`] serves the HTTP APIs of services, such as the schema
//! registry. [`bind`] and [`accept`] open and serve their sockets, and that of the console.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

pub mod accept;
pub mod bind;
pub mod endpoints;
mod occupancy;
pub mod status;
