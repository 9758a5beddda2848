//! Connections to other nodes: requests out, responses in.
//!
//! ```text
//! PeerClient::send ──▶ connection (opened by the first request, again after it broke) ──frame──▶ node
//!        ◀── oneshot ── reader task, in the order of requests─────────────────────────────frame───┘
//! ```
//!
//! A client has one connection, and a node answers the requests of a connection in order: what may wait for long (a
//! fetch) or must not wait (a heartbeat) has a client of its own.

mod client;
mod connection;
mod identity;
mod options;
mod traffic;
mod verification;

pub use client::{Encode, Exchanged, PeerClient};
pub use identity::{BearerLogin, PeerLogin, PeerSecurity, TokenSource};
pub use options::{ExpectedNode, PeerOptions};
pub use traffic::PeerTraffic;
pub use verification::{NODE_SOFTWARE_NAME, misdirected_connections};

use std::io;
use std::time::Duration;

use tokio::net::TcpStream;

/// How long a host may take to accept or refuse a connection.
const LOOK_MAX: Duration = Duration::from_secs(1);

/// Why there is no response.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// Nothing was sent.
    #[error("{address} cannot be reached: {reason}")]
    Unreachable { address: String, reason: String },
    /// The request may have been carried out.
    #[error("the connection to {address} broke: {reason}")]
    Disconnected { address: String, reason: String },
    /// The request may have been carried out.
    #[error("{address} did not answer within {timeout:?}")]
    TimedOut { address: String, timeout: Duration },
    #[error("{0} requests to {1} are waiting already")]
    Busy(usize, String),
    #[error("request not encoded, or response not understood: {0}")]
    Protocol(#[from] protocol::Error),
}

/// Whether the host says that nobody listens there: the process is gone. One that does not answer may live.
pub async fn is_refused(host: &str, port: u16) -> bool {
    let connected = tokio::time::timeout(LOOK_MAX, TcpStream::connect((host, port))).await;
    matches!(connected, Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused)
}

#[cfg(test)]
mod tests;
