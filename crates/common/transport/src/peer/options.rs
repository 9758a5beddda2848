//! Options for a connection to another node.

use std::sync::Arc;
use std::time::Duration;

use model::BrokerId;

use super::identity::PeerSecurity;
use super::traffic::PeerTraffic;
use crate::connect::CONNECT_TIMEOUT;

/// A connection to an expected node fails when its host acknowledges nothing for this long. Unlike a request timeout, it does not
/// depend on how long the node may take to respond.
pub(super) const SILENCE_TIMEOUT: Duration = Duration::from_secs(4);

/// The address of a node, and the limits and security settings for connecting to it.
#[derive(Clone, Debug)]
pub struct PeerOptions {
    pub host: String,
    pub port: u16,
    /// The node that must answer at this address; `None` accepts any. With a node, a few seconds of packet loss end the connection.
    pub expected: Option<ExpectedNode>,
    /// The client id in request headers, which appears in the node's log.
    pub client_id: String,
    /// Time limit for opening a connection, including TLS and SASL, but not the look-up of the name.
    pub setup_timeout: Duration,
    /// Maximum time without receiving data while a request is in flight.
    pub request_timeout: Duration,
    /// Maximum number of requests in flight; further ones are rejected.
    pub in_flight_max: usize,
    /// Maximum response size in bytes.
    pub response_bytes_max: usize,
    /// The TLS and SASL settings for the node's listener.
    pub security: PeerSecurity,
    /// Optional counters for requests and responses.
    pub traffic: Option<Arc<PeerTraffic>>,
}

impl PeerOptions {
    /// Creates options for a node at this address, with defaults that suit small requests.
    #[must_use]
    pub fn new(host: &str, port: u16, client_id: &str) -> Self {
        Self {
            host: host.to_owned(),
            port,
            expected: None,
            client_id: client_id.to_owned(),
            setup_timeout: CONNECT_TIMEOUT,
            request_timeout: Duration::from_secs(30),
            in_flight_max: 128,
            response_bytes_max: 128 << 20,
            security: PeerSecurity::default(),
            traffic: None,
        }
    }
}

/// The node that a connection must reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectedNode {
    pub cluster_id: Arc<str>,
    pub node_id: BrokerId,
}

impl ExpectedNode {
    #[must_use]
    pub fn new(cluster_id: &Arc<str>, node_id: BrokerId) -> Self {
        Self { cluster_id: Arc::clone(cluster_id), node_id }
    }
}
