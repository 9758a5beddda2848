//! The files of a bundle that come from Ottla's Diagnostics API: each node's metrics and log.

use client::admin::quorum;
use client::{ClientOptions, Cluster, Metadata, Target};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::diagnostics::DiagnosticsRequest;
use tokio::time::timeout;

use super::{Entry, PROBE_TIMEOUT};

/// Each section with its file name.
const SECTIONS: [(&str, &str); 2] = [("metrics", "metrics.txt"), ("log", "log.txt")];

/// Without metadata, asks only the bootstrap node, which may be a controller.
pub(super) async fn collect(cluster: &Cluster, metadata: Option<&Metadata>) -> Vec<Entry> {
    let Some(metadata) = metadata.filter(|metadata| !metadata.brokers.is_empty()) else {
        return sections(cluster, Target::Any, "bootstrap").await;
    };
    let brokers = metadata
        .brokers
        .iter()
        .map(async |broker| sections(cluster, Target::Broker(broker.id), &broker.id.to_string()).await);
    let (brokers, controllers) = tokio::join!(join_all(brokers), other_voters(cluster, metadata));
    brokers.into_iter().flatten().chain(controllers).collect()
}

/// Asks the voters that are not running brokers, on their controller listeners and with the user's settings.
async fn other_voters(cluster: &Cluster, metadata: &Metadata) -> Vec<Entry> {
    let controllers = Cluster::new(cluster.options().clone());
    // `quorum.json` reports a failure.
    let Ok(Ok((_, nodes))) = timeout(PROBE_TIMEOUT, quorum::describe(&controllers)).await else {
        return Vec::new();
    };
    let others = nodes.iter().filter(|node| metadata.broker(BrokerId(node.node_id)).is_none());
    let endpoints = others.filter_map(|node| Some((node.node_id, node.listeners.first()?)));
    let asked = endpoints.map(async |(id, listener)| {
        let bootstrap = vec![(listener.host.to_string(), listener.port)];
        let options =
            ClientOptions { bootstrap, request_timeout: PROBE_TIMEOUT, ..cluster.options().clone() };
        sections(&Cluster::new(options), Target::Any, &id.to_string()).await
    });
    join_all(asked).await.into_iter().flatten().collect()
}

async fn sections(cluster: &Cluster, target: Target<'_>, node: &str) -> Vec<Entry> {
    let asked = SECTIONS.map(async |(section, file)| {
        let request = DiagnosticsRequest { section: section.into(), ..DiagnosticsRequest::default() };
        let content = match cluster.diagnostics(target, &request).await {
            Ok(Some(body)) => Ok(body),
            Ok(None) => Err("the node is not Ottla".to_owned()),
            Err(error) => Err(error.to_string()),
        };
        Entry { path: format!("nodes/{node}/{file}"), content }
    });
    join_all(asked).await
}
