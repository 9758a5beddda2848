//! Reads the cluster's state for planning.

use std::collections::HashMap;

use balancer::BrokerState;
use client::Topics;
use client::admin::{log_dirs, partitions};
use model::{BrokerId, ErrorCode};
use protocol::balancing::state;

use super::plan::Placement;
use crate::common::Session;
use crate::modes;
use crate::ui::Failure;

pub(crate) async fn load(session: &Session) -> Result<Placement, Failure> {
    let cluster = &session.cluster;
    let cordoned = log_dirs::cordoned_brokers(cluster).await?;
    let report = modes::describe_if_possible(session).await?.unwrap_or_default();
    let fenced = health::fenced_brokers(cluster).await?;
    // The metadata lists the old and the new replicas of a moving partition together. A move that ends between the two
    // requests must therefore be seen by the first.
    let moving = match partitions::reassignments(cluster).await {
        Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => Vec::new(),
        moving => moving?,
    };
    let moving: HashMap<_, _> = moving
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |p| ((&*topic.name, p.partition_index), p)))
        .collect();
    let metadata = cluster.metadata(Topics::All).await?;

    let mut placement = Placement::default();
    for broker in &metadata.brokers {
        let state = match modes::mode(&report, broker.id) {
            state::MAINTENANCE => BrokerState::Maintenance,
            modes::NORMAL if !cordoned.contains(&broker.id) => BrokerState::Active,
            // The controller empties a broker that is leaving, so a command only has to avoid it.
            _ => BrokerState::Cordoned,
        };
        placement.add_broker(broker.id, broker.rack.as_deref(), state);
    }
    for broker in fenced.iter().filter(|broker| metadata.broker(BrokerId(broker.broker_id)).is_none()) {
        placement.add_broker(BrokerId(broker.broker_id), broker.rack.as_deref(), BrokerState::Down);
    }
    for (number, topic) in (0..).zip(&metadata.topics) {
        for partition in &topic.partitions {
            let mut planned = balancer::Partition {
                topic: number,
                replicas: partition.replicas.clone(),
                in_sync: if partition.leader.is_some() { partition.isr.clone() } else { Vec::new() },
                ..balancer::Partition::default()
            };
            if let Some(running) = moving.get(&(&*topic.name, partition.index)) {
                let without = |ids: &[i32]| -> Vec<BrokerId> {
                    running.replicas.iter().filter(|id| !ids.contains(id)).copied().map(BrokerId).collect()
                };
                planned.replicas = without(&running.adding_replicas);
                planned.moving_to = Some(without(&running.removing_replicas));
            }
            placement.add_partition(&topic.name, partition.index, planned);
        }
    }
    Ok(placement)
}
