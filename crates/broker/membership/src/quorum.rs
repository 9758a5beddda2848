//! Controller quorum discovery and transport, and the id of a new cluster.

use std::sync::Arc;
use std::time::Duration;

use config::listeners::split_address;
use config::{CONTROLLER, Config, Voter, keys};
use controller::{
    BoxFuture, JOIN_MARKER, QuorumConnection, QuorumOptions, QuorumOrigin, QuorumTransport,
    QuorumUnreachable, VoterListener,
};
use metadata::Endpoint;
use model::{BrokerId, Uuid};
use network::peer::{PeerClient, PeerOptions, PeerSecurity, is_refused};
use node::peers::Peers;
use protocol::quorum::{QuorumRequest, QuorumResponse};
use storage::fs::Fs;
use storage::meta_properties::{META_PROPERTIES, MetaProperties};

use crate::own_address::is_this_node;

const VERSION: i16 = 0;

/// Sends quorum messages, over a separate connection for each controller.
#[derive(Debug)]
struct Transport {
    client_id: String,
    peers: Peers,
}

struct Connection(PeerClient);

impl QuorumTransport for Transport {
    fn connect(&self, host: &str, port: u16) -> Arc<dyn QuorumConnection> {
        let Peers { controllers: security, quorum_traffic, .. } = self.peers.clone();
        let new = PeerOptions::new(host, port, &self.client_id);
        let options = PeerOptions { security, traffic: Some(quorum_traffic), ..new };
        Arc::new(Connection(PeerClient::new(options)))
    }

    fn is_refused<'a>(&'a self, host: &'a str, port: u16) -> BoxFuture<'a, bool> {
        Box::pin(is_refused(host, port))
    }

    fn alternatives<'a>(&'a self, host: &'a str, port: u16) -> BoxFuture<'a, Vec<(String, u16)>> {
        Box::pin(alternatives(host, port, &self.peers.controllers))
    }
}

impl QuorumConnection for Connection {
    fn send(
        &self,
        request: QuorumRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<QuorumResponse, QuorumUnreachable>> {
        Box::pin(async move {
            let sent = self.0.send_within(timeout, VERSION, &request).await;
            let response = sent.map_err(|error| QuorumUnreachable(error.to_string()))?;
            // Every message names its cluster and recipient, so these connections need no check with ApiVersions, which a
            // controller does not serve until the quorum works.
            let code = model::ErrorCode::from_code(response.error_code);
            if matches!(code, model::ErrorCode::InconsistentClusterId | model::ErrorCode::InvalidVoterKey) {
                self.0.reconnect();
            }
            Ok(response)
        })
    }
}

/// `listeners` are the controller's listeners, with the addresses that other nodes use.
pub fn quorum_options(config: &Config, listeners: &[Endpoint], peers: Peers) -> QuorumOptions {
    let millis = |key| Duration::from_millis(config.get_int(key).unsigned_abs().into());
    let me = BrokerId(config.node_id());
    let listener = |endpoint: &Endpoint| VoterListener {
        name: Arc::clone(&endpoint.listener_name),
        host: Arc::clone(&endpoint.host),
        port: endpoint.port,
    };
    let mut listeners: Vec<_> = listeners.iter().map(listener).collect();
    listeners.sort_by_key(|listener| listener.name != peers.controller_listener);
    QuorumOptions {
        listener_name: Arc::clone(&peers.controller_listener),
        origin: origin(config),
        listeners,
        // A name that resolves only to this node now may lead to the others later.
        bootstrap_servers: if is_joiner(config) {
            bootstrap_servers(config)
        } else {
            other_bootstrap_servers(config)
        },
        auto_joins: config.get_bool(keys::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE),
        transport: Arc::new(Transport { client_id: format!("controller-{me}"), peers }),
        fetch_timeout: millis(keys::CONTROLLER_QUORUM_FETCH_TIMEOUT_MS),
        request_timeout: millis(keys::CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS).max(Duration::from_millis(1)),
    }
}

/// Returns this controller's host as the quorum configuration names it, if it does. Used for a listener
/// without a host.
pub fn own_host(config: &Config) -> Option<Arc<str>> {
    let me = BrokerId(config.node_id());
    let as_voter = config.quorum_voters().into_iter().find(|voter| voter.id == me).map(|voter| voter.host);
    let servers = bootstrap_servers(config).into_iter();
    let as_server = || servers.filter(|server| is_this_node(config, server)).map(|(host, _)| host).next();
    as_voter.or_else(as_server).map(Arc::from)
}

fn origin(config: &Config) -> QuorumOrigin {
    let voters = config.quorum_voters();
    if !voters.is_empty() {
        return QuorumOrigin::Voters(
            voters.into_iter().map(|voter| (voter.id, voter.host, voter.port)).collect(),
        );
    }
    let is_alone = !is_joiner(config) && other_bootstrap_servers(config).is_empty();
    if is_alone { QuorumOrigin::Alone } else { QuorumOrigin::Elsewhere }
}

/// Returns whether this node was formatted to join a quorum.
fn is_joiner(config: &Config) -> bool {
    config.metadata_log_dir().join(JOIN_MARKER).exists()
}

/// Returns whether this controller must wait for a quorum that other nodes bootstrap.
pub fn follows_others(config: &Config) -> bool {
    config.has_role(CONTROLLER) && origin(config) == QuorumOrigin::Elsewhere
}

/// Returns `controller.quorum.bootstrap.servers` without this node.
pub fn other_bootstrap_servers(config: &Config) -> Vec<(String, u16)> {
    bootstrap_servers(config).into_iter().filter(|server| !is_this_node(config, server)).collect()
}

fn bootstrap_servers(config: &Config) -> Vec<(String, u16)> {
    let servers = config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
    servers.iter().filter_map(|address| split_address(address)).collect()
}

/// Returns each address of `host` if it has several in one IP family. A client that connects by name may reach the same controller
/// every time, possibly this one. Returns none with TLS, where the certificate is checked against the name.
pub(crate) async fn alternatives(host: &str, port: u16, security: &PeerSecurity) -> Vec<(String, u16)> {
    if security.tls.is_some() {
        return Vec::new();
    }
    let resolved = network::connect::resolve(host, port).await.into_iter().flatten();
    let (v4, v6): (Vec<_>, Vec<_>) = resolved.map(|address| address.ip()).partition(|ip| ip.is_ipv4());
    let shared = [v4, v6].into_iter().filter(|family| family.len() > 1).flatten();
    shared.map(|ip| (ip.to_string(), port)).collect()
}

/// Returns the id for a new cluster with several voters. Every node derives the same id from
/// `controller.quorum.voters`, so none needs formatting before its first start. Returns `None` if the
/// directories determine the id.
pub fn new_cluster_id(config: &Config, fs: &dyn Fs) -> Option<String> {
    let voters = config.quorum_voters();
    if voters.len() < 2 {
        return None;
    }
    is_new(config, fs).then(|| cluster_id_of(&voters))
}

/// Returns whether no directory belongs to a cluster yet.
pub fn is_new(config: &Config, fs: &dyn Fs) -> bool {
    let mut dirs = config.log_dirs().into_iter().chain([config.metadata_log_dir()]);
    // Read errors are reported later, when the directories are opened.
    let is_formatted =
        |dir: std::path::PathBuf| !matches!(MetaProperties::load(fs, &dir.join(META_PROPERTIES)), Ok(None));
    !dirs.any(is_formatted)
}

fn cluster_id_of(voters: &[Voter]) -> String {
    let named: Vec<String> =
        voters.iter().map(|voter| format!("{}@{}:{}", voter.id, voter.host, voter.port)).collect();
    let mut hash = fnv1a(named.join(",").as_bytes());
    loop {
        // Not every number is a valid id.
        if let Some(id) = Uuid::from_random(hash) {
            return id.to_string();
        }
        hash = fnv1a(&hash.to_be_bytes());
    }
}

/// FNV-1a with 128 bits: the same on every machine and in every release.
fn fnv1a(bytes: &[u8]) -> u128 {
    const BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
    bytes.iter().fold(BASIS, |hash, byte| (hash ^ u128::from(*byte)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_id_derived_from_voters_is_stable() {
        let id = |voters: &str| {
            let config = Config::from_pairs(&[
                ("controller.quorum.voters", voters),
                ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
                ("controller.listener.names", "CONTROLLER"),
            ]);
            cluster_id_of(&config.unwrap().quorum_voters())
        };
        assert_eq!(id("1@a:9093,2@b:9093,3@c:9093"), id("3@c:9093,1@a:9093,2@b:9093"));
        assert_ne!(id("1@a:9093,2@b:9093,3@c:9093"), id("1@a:9093,2@b:9093,3@d:9093"));
        assert_eq!(fnv1a(b""), 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d);
        assert_eq!(fnv1a(b"a"), 0xd228_cb69_6f1a_8caf_7891_2b70_4e4a_8964);
    }
}
