//! Which node a client is for, and what is expected of it.

use std::sync::Arc;
use std::time::Duration;

use model::BrokerId;

use super::identity::PeerSecurity;
use super::traffic::PeerTraffic;

/// Which node, and what is expected of it.
#[derive(Clone, Debug)]
pub struct PeerOptions {
    pub host: String,
    pub port: u16,
    /// The node that must answer at this address; `None` accepts any.
    pub expected: Option<ExpectedNode>,
    /// What the node shows as client id in its log.
    pub client_id: String,
    /// How long a node may be silent that was asked for something.
    pub request_timeout: Duration,
    /// Requests that may be waiting at once; more are refused.
    pub in_flight_max: usize,
    /// The largest response, in bytes.
    pub response_bytes_max: usize,
    /// What the node's listener asks for.
    pub security: PeerSecurity,
    /// Counts requests and responses, if somebody wants to know.
    pub traffic: Option<Arc<PeerTraffic>>,
}

impl PeerOptions {
    /// Of a node at this address, with what suits small requests.
    #[must_use]
    pub fn new(host: &str, port: u16, client_id: &str) -> Self {
        Self {
            host: host.to_owned(),
            port,
            expected: None,
            client_id: client_id.to_owned(),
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
