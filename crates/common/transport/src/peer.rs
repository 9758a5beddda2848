//! Connections to other nodes: requests out, responses in.
//!
//! ```text
//! PeerClient::send ──▶ connection (opened by the first request, again after it broke) ──frame──▶ node
//!        ◀── oneshot ── reader task, in the order of requests─────────────────────────────frame───┘
//! ```
//!
//! A client has one connection, and a node answers the requests on a connection in order. Requests that may
//! block for long (fetches) or must not be delayed (heartbeats) therefore need a client of their own.
//!
//! A connection is closed when a request on it times out, when it only holds overdue requests whose callers have cancelled, and,
//! between nodes, when the peer's host stops acknowledging packets.

mod client;
mod connection;
mod identity;
mod introduction;
mod options;
mod traffic;
mod verification;

pub use client::{Encode, PeerClient, ResponseFuture};
pub use identity::{BearerLogin, PeerLogin, PeerSecurity, TokenSource};
pub use introduction::Introducer;
pub use options::{ExpectedNode, PeerOptions};
pub use traffic::PeerTraffic;
pub use verification::{NODE_SOFTWARE_NAME, misdirected_connections};

use std::time::Duration;

pub use crate::connect::{is_accepted, is_refused};

/// The reason a request got no response.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// Nothing was sent.
    #[error("{address} cannot be reached: {reason}")]
    Unreachable { address: String, reason: String },
    /// The node may have processed the request.
    #[error("the connection to {address} broke: {reason}")]
    Disconnected { address: String, reason: String },
    /// The node may have processed the request.
    #[error("{address} did not respond within {timeout:?}")]
    TimedOut { address: String, timeout: Duration },
    #[error("{0} requests to {1} are already in flight")]
    Busy(usize, String),
    #[error("failed to encode the request or decode the response: {0}")]
    Protocol(#[from] protocol::Error),
}

#[cfg(test)]
mod tests;
