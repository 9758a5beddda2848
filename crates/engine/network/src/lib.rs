//! Sockets: listeners, connections, frames in and responses out.
//!
//! ```text
//! listener ──accept──▶ connection ──frame──▶ dispatch (stage 1, in order) ──▶ reply now
//!                          ▲                                              └─▶ reply later (stage 2)
//!                          └────────── response queue, answered in request order ◀──┘
//! ```

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

pub mod api_id;
pub mod compute;
pub mod connection;
pub mod counters;
pub mod creation_rates;
pub mod eviction_queue;
pub mod file_work;
pub mod limits;
pub mod listener;
pub mod memory;
mod peer_pool;
pub mod relay;
pub mod response;
pub mod unauthenticated;
pub mod watchdog;

pub use transport::{browser_guard, buffer, connect, frame, kerberos, stream, tls, web};

/// Connections to other nodes.
pub mod peer {
    pub use transport::peer::*;

    pub use crate::peer_pool::{PeerPool, PeerPools};
}
