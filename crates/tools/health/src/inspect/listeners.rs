//! Checks of the addresses and certificates that clients use.

use std::time::Duration;

use client::text::span;
use client::{Broker, ClientOptions, Cluster, Metadata, Topics, now_ms};
use futures_util::future::join_all;

use crate::Finding;
use crate::checks;
use crate::diagnose::Diagnosis;
use crate::snapshot::{Snapshot, within};

pub(super) async fn inspect(
    cluster: &Cluster,
    snapshot: &Snapshot,
    diagnosis: &Diagnosis,
    timeout: Duration,
) -> Vec<Finding> {
    let (options, metadata) = (cluster.options(), &snapshot.metadata);
    let reachable = metadata.brokers.iter().filter(|broker| !snapshot.unreachable.contains_key(&broker.id));
    let unreported = reachable.filter(|broker| !diagnosis.certified.contains(&broker.id));
    let certificates = join_all(unreported.map(|broker| certificate(options, broker))).await;
    let servers = options.bootstrap.iter().map(|server| other_cluster(options, server, metadata, timeout));
    let other_clusters = join_all(servers).await;
    let loopback = metadata.brokers.iter().map(|broker| loopback(options, broker));
    loopback.chain(certificates).chain(other_clusters).flatten().collect()
}

fn loopback(options: &ClientOptions, broker: &Broker) -> Option<Finding> {
    let is_loopback = |host: &str| host == "localhost" || host.starts_with("127.") || host == "::1";
    let is_remote_client = !options.bootstrap.iter().any(|(host, _)| is_loopback(host));
    let Broker { id, host, port, .. } = broker;
    let message = format!("Broker {id} advertises {host}:{port}, which other machines cannot reach");
    (is_remote_client && is_loopback(host))
        .then(|| checks::LOOPBACK_ADDRESS.finding(format!("broker {id}"), message))
}

async fn certificate(options: &ClientOptions, broker: &Broker) -> Option<Finding> {
    let certificate = client::certificate(options, &broker.host, broker.port).await?;
    let left_s = certificate.valid.end - now_ms() / 1_000;
    let (id, left) = (broker.id, span(left_s.max(0).unsigned_abs()));
    let message = format!("The certificate of broker {id} expires in {left}");
    findings::expires_soon(&certificate.valid, now_ms() / 1_000)
        .then(|| checks::CERTIFICATE_EXPIRING.finding(format!("broker {id}"), message))
}

/// Detects a bootstrap server with another cluster id, or with the same id and no broker in common.
async fn other_cluster(
    options: &ClientOptions,
    server: &(String, u16),
    ours: &Metadata,
    timeout: Duration,
) -> Option<Finding> {
    let cluster = Cluster::new(ClientOptions { bootstrap: vec![server.clone()], ..options.clone() });
    let theirs = within(timeout, cluster.metadata(Topics::None)).await.ok()?;
    // A broker that is starting lists no brokers yet.
    let are_listed = !theirs.brokers.is_empty() && !ours.brokers.is_empty();
    let is_disjoint = theirs.brokers.iter().all(|broker| ours.broker(broker.id).is_none());
    let message = format!("Bootstrap server {}:{} belongs to a separate cluster", server.0, server.1);
    (are_listed && (theirs.cluster_id != ours.cluster_id || is_disjoint))
        .then(|| checks::SPLIT_CLUSTER.finding("controllers", message))
}
