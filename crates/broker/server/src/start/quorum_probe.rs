//! Asks the other controllers of a stopped node whether their quorum works.

use std::io;
use std::time::Duration;

use config::Config;
use membership::quorum::other_bootstrap_servers;
use model::{BrokerId, ErrorCode};
use network::peer::{PeerClient, PeerOptions};
use node::peers::Peers;
use protocol::messages::describe_cluster::DescribeClusterRequest;

const TIMEOUT: Duration = Duration::from_secs(2);
/// The first version with an endpoint type.
const VERSION: i16 = 1;
const CONTROLLERS: i8 = 2;

/// Returns the active controller of cluster `cluster_id`, if a controller in the configuration or at one of `addresses` names one
/// other than this node.
///
/// # Errors
/// The runtime for the requests cannot be started.
pub fn active_controller(
    config: &Config,
    cluster_id: &str,
    mut addresses: Vec<(String, u16)>,
) -> io::Result<Option<BrokerId>> {
    let voters = config.quorum_voters().into_iter().filter(|voter| voter.id.0 != config.node_id());
    addresses.extend(voters.map(|voter| (voter.host, voter.port)));
    addresses.extend(other_bootstrap_servers(config));
    addresses.sort();
    addresses.dedup();
    let security = Peers::new(config).controllers;
    let ask = async |(host, port): &(String, u16)| {
        let options =
            PeerOptions { security: security.clone(), ..PeerOptions::new(host, *port, "recover-quorum") };
        let request =
            DescribeClusterRequest { endpoint_type: CONTROLLERS, ..DescribeClusterRequest::default() };
        let client = PeerClient::new(options);
        let response =
            tokio::time::timeout(TIMEOUT, client.send_within(TIMEOUT, VERSION, &request)).await.ok()?.ok()?;
        let is_ours = response.error_code == ErrorCode::None.code() && *response.cluster_id == *cluster_id;
        let leader = response.controller_id;
        (is_ours && leader >= 0 && leader != config.node_id()).then_some(BrokerId(leader))
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let leaders = runtime.block_on(futures_util::future::join_all(addresses.iter().map(ask)));
    runtime.shutdown_background();
    Ok(leaders.into_iter().flatten().next())
}
