//! The broker pages: status, load and configuration.

use std::collections::BTreeMap;

use client::admin::balancing;
use model::BrokerId;
use protocol::balancing::{BalancingResponse, state};
use protocol::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};
use serde_json::{Value, json};

use super::configs::{Resource, configs};
use super::log_dirs::{LogDir, log_dirs};
use crate::answer::{Failure, Page, refused};
use crate::controller::{balancing_report, mode_json};
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

/// The DescribeCluster endpoint type for brokers, as opposed to controllers.
const BROKERS: i8 = 1;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let mut missing = Missing::ignoring_denials();
    let (described, topology, report) =
        tokio::join!(described(user), Topology::of_all(user), balancing_report(user));
    let report = report
        .map_err(|error| error.add_to(&mut missing, "maintenance and decommissions"))
        .unwrap_or_default();
    let (described, topology) = (described?, topology?);
    let dirs = log_dirs(user, &topology.brokers, &mut missing).await;
    let body = to_json(&described, &topology, &dirs, report.as_ref(), &missing);
    Ok(Page::new(body, user.ottla_command("broker list"), missing))
}

/// Shows one broker's configuration, as reported by that broker.
pub(crate) async fn broker(user: &User, id: i32) -> Result<Page, Failure> {
    let configs = configs(user, Resource::Broker(BrokerId(id))).await?;
    let command = user.ottla_command("config get").with(&format!("--all broker:{id}"));
    Ok(Page::new(json!({ "broker": id, "configs": configs }), command, Missing::default()))
}

/// Describes all registered brokers, including fenced ones.
pub(crate) async fn described(user: &User) -> Result<DescribeClusterResponse, Failure> {
    let request = DescribeClusterRequest {
        endpoint_type: BROKERS,
        include_fenced_brokers: true,
        ..DescribeClusterRequest::default()
    };
    let response = user.cluster.send_any(&request).await?;
    refused(response.error_code, response.error_message.as_deref(), "the brokers")?;
    Ok(response)
}

fn to_json(
    described: &DescribeClusterResponse,
    topology: &Topology,
    dirs: &[LogDir],
    report: Option<&BalancingResponse>,
    missing: &Missing,
) -> Value {
    let (mut leading, mut holding) = (BTreeMap::<i32, usize>::new(), BTreeMap::<i32, usize>::new());
    for partition in topology.topics.values().flat_map(|topic| topic.partitions.values()) {
        if let Some(leader) = partition.leader {
            *leading.entry(leader.0).or_default() += 1;
        }
        for replica in &partition.replicas {
            *holding.entry(*replica).or_default() += 1;
        }
    }
    let row = |broker: &DescribeClusterBroker| {
        let id = broker.broker_id;
        let own: Vec<&LogDir> = dirs.iter().filter(|dir| dir.broker.0 == id).collect();
        let bytes =
            (!own.is_empty()).then(|| own.iter().flat_map(|dir| &dir.logs).map(|log| log.bytes).sum::<i64>());
        json!({
            "id": id,
            "address": format!("{}:{}", broker.host, broker.port),
            "rack": broker.rack.as_deref(),
            // Only the active controller fences a broker, and there may be none.
            "is_up": !broker.is_fenced && !missing.has_broker(BrokerId(id)),
            "is_fenced": broker.is_fenced,
            "mode": report.and_then(|report| balancing::node(report, BrokerId(id))).map(mode_json),
            "leads": leading.get(&id).copied().unwrap_or_default(),
            "holds": holding.get(&id).copied().unwrap_or_default(),
            "bytes": bytes,
            "room_percent": own.iter().filter_map(|dir| dir.room_percent()).min(),
        })
    };
    let mut brokers: Vec<&DescribeClusterBroker> = described.brokers.iter().collect();
    brokers.sort_by_key(|broker| broker.broker_id);
    let nodes = report.iter().flat_map(|report| &report.nodes);
    let removed = nodes.filter(|node| &*node.state == state::DECOMMISSIONED).map(|node| node.node_id);
    json!({
        "cluster_id": &*described.cluster_id,
        "brokers": brokers.into_iter().map(row).collect::<Value>(),
        "has_modes": report.is_some(),
        "decommissioned": removed.collect::<Value>(),
    })
}
