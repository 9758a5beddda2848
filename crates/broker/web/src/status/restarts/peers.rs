//! Asks other brokers whether they replicate. The ISR does not show that: it shrinks late, and never in an idle partition.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

use futures_util::future::join_all;
use health::{NODE_REPORT_TAG, NodeReport, checks};
use model::BrokerId;
use network::peer::{PeerClient, PeerPool};
use node::Node;
use protocol::Bytes;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;

/// The first version of DescribeLogDirs with tagged fields.
const VERSION: i16 = 2;
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Peers(OnceLock<PeerPool>);

impl Peers {
    /// Returns those of `brokers` that do not respond, or that cannot fetch from one of their leaders.
    pub(super) async fn cut_off(&self, node: &Node, brokers: BTreeSet<BrokerId>) -> BTreeSet<BrokerId> {
        let pool = self.0.get_or_init(|| {
            node.live.broker_pool(&format!("broker-{}-restart-check", node.node_id), TIMEOUT)
        });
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
}

/// A broker that responds without a report, because of its release or an ACL, counts as replicating.
async fn replicates(client: &PeerClient) -> bool {
    let mut request =
        DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    request.unknown_tags.push(NODE_REPORT_TAG, Bytes::new());
    let Ok(response) = client.send(VERSION, &request).await else { return false };
    let report = response.unknown_tags.get(NODE_REPORT_TAG).and_then(|bytes| NodeReport::decode(bytes));
    report.is_none_or(|report| report.findings.iter().all(|it| it.check != checks::BROKER_CUT_OFF.name))
}
