//! Asks other brokers about their state. The ISR does not show whether they replicate: it shrinks late, and never in an idle partition.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use findings::{NodeReport, checks};
use futures_util::future::join_all;
use model::BrokerId;
use network::peer::{NODE_SOFTWARE_NAME, PeerClient, PeerPool};
use node::Node;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::tags;

/// The first version of DescribeLogDirs with tagged fields.
const VERSION: i16 = 2;
/// The same for ApiVersions.
const API_VERSIONS_VERSION: i16 = 3;
/// Number of brokers that are asked whether they have a controller.
const WITNESSES_MAX: usize = 5;
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Peers(OnceLock<PeerPool>);

impl Peers {
    /// Returns those of `brokers` that do not respond, or that cannot fetch from one of their leaders.
    pub(super) async fn cut_off(&self, node: &Node, brokers: BTreeSet<BrokerId>) -> BTreeSet<BrokerId> {
        let pool = self.pool(node);
        let mut probes = Vec::new();
        for id in brokers {
            let client = pool.broker(&node.image(), id);
            probes.push(async move {
                match client {
                    Some(client) if replicates(&client).await => None,
                    _ => Some(id),
                }
            });
        }
        join_all(probes).await.into_iter().flatten().collect()
    }

    /// Returns whether another broker knows an active controller, so that only this node has lost it.
    pub(super) async fn any_has_controller(&self, node: &Node) -> bool {
        let image = node.image();
        let others = image.brokers().filter(|broker| broker.id != node.node_id && !broker.fenced);
        let clients = others.filter_map(|broker| self.pool(node).broker(&image, broker.id));
        let probes: Vec<_> = clients.take(WITNESSES_MAX).map(has_controller).collect();
        join_all(probes).await.contains(&true)
    }

    fn pool(&self, node: &Node) -> &PeerPool {
        self.0
            .get_or_init(|| node.live.broker_pool(&format!("broker-{}-restart-check", node.node_id), TIMEOUT))
    }
}

async fn has_controller(client: Arc<PeerClient>) -> bool {
    let mut request = ApiVersionsRequest {
        client_software_name: NODE_SOFTWARE_NAME.into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    request.unknown_tags.mark(tags::CUT_OFF);
    let response = client.send(API_VERSIONS_VERSION, &request).await;
    response.is_ok_and(|response| !response.unknown_tags.has(tags::CUT_OFF))
}

/// A broker that responds without a report, because of its release or an ACL, counts as replicating.
async fn replicates(client: &PeerClient) -> bool {
    let mut request =
        DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    request.unknown_tags.mark(tags::NODE_REPORT);
    let Ok(response) = client.send(VERSION, &request).await else { return false };
    let report = NodeReport::read(&response.unknown_tags);
    report.is_none_or(|report| report.findings.iter().all(|it| it.check != checks::BROKER_CUT_OFF.name))
}
