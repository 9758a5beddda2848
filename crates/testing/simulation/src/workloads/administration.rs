//! What an operator does to the topics of the other workloads, whose checks must hold all the same.

use std::rc::Rc;
use std::time::Duration;

use client::admin::balancing::{self, NodeChange, Throttle};
use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::{deleted_topics, partitions, topic_by_id, topics};
use client::{ClientError, Cluster, Topics};
use model::BrokerId;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use tokio::time::timeout;
use tracing::info;

use super::{FinalCheck, Workload, without_final_check};
use crate::clients::Client;
use crate::focus::Focus;
use crate::history;
use crate::ledger::Policy;
use crate::random::{one_in, pause, pick, shuffled};
use crate::world::{World, eventually};

const REGISTRATION_WAIT_MAX: Duration = Duration::from_secs(5);

/// Deletes topics and undeletes them.
pub(super) async fn undelete(world: Rc<World>) -> Workload {
    let is_kept = |topic: &&str| {
        world.ledgers.borrow().get(topic).is_some_and(|ledger| ledger.policy == Policy::KeepAll)
    };
    let topics: Vec<&str> = ["plain", "unsynced", "trimmed", "transactions", "tiered", "tiered_transactions"]
        .into_iter()
        .filter(is_kept)
        .collect();
    world.undeletes_topics.set(true);
    Box::pin(async move {
        let client = world.client();
        while world.is_active() && !topics.is_empty() {
            pause(500..=pick(&[2_000, 6_000])).await;
            let (cluster, name) = (client.cluster(), pick(&topics));
            let Ok(topic) = cluster.topic(name).await else { continue };
            world.deleted_topics.borrow_mut().insert(name);
            let result = topic_by_id::delete(&cluster, &[(name, topic.id)]).await;
            info!(?result, "topic {name} is deleted");
            if world.nodes.len() > 1 && one_in(2) {
                // A broker that returns meanwhile must be judged without the topic's partitions.
                drop(timeout(REGISTRATION_WAIT_MAX, history::after_message("broker registered")).await);
                pause(0..=500).await;
            } else {
                pause(0..=pick(&[500, 4_000])).await;
            }
            client.retry(async |cluster| restore(cluster, &topics).await).await;
        }
        // A deletion can arrive late, and a broker that lags may not list it yet.
        tokio::task::spawn_local(async move {
            loop {
                client.retry(async |cluster| restore(cluster, &topics).await).await;
                pause(1_000..=2_000).await;
            }
        });
        Box::pin(async {}) as FinalCheck
    })
}

async fn restore(cluster: &Cluster, names: &[&str]) -> Result<(), ClientError> {
    for topic in deleted_topics::list(cluster)
        .await?
        .unwrap_or_default()
        .iter()
        .filter(|it| names.contains(&&*it.name))
    {
        deleted_topics::bring_back(cluster, topic, false).await?;
        info!("topic {} is restored", topic.name);
    }
    Ok(())
}

#[derive(Clone, Copy)]
enum Operation {
    Reassign,
    Directory,
    Election,
    Maintenance,
    Decommission,
    /// A mistake, which must be refused.
    GrowInternalTopic,
}

use Operation::*;

const OPERATIONS: [Operation; 8] =
    [Reassign, Reassign, Directory, Directory, Election, Maintenance, Decommission, GrowInternalTopic];

/// Bytes per second. A throttled move between directories lasts long enough to meet a fault.
const MOVE_RATES: [Option<&str>; 3] = [None, Some("1500"), Some("500")];

/// Moves replicas between brokers and directories, elects leaders, and puts brokers into maintenance or decommissions them.
pub(super) async fn moves(world: Rc<World>) -> Workload {
    without_final_check(async move {
        let client = world.client();
        let favourite = if world.plan.log_dirs.len() > 1 { Directory } else { Reassign };
        limit_moves_between_dirs(&client, pick(&MOVE_RATES)).await;
        while world.is_active() {
            let operation = if world.plan.focus == Focus::Compaction && !one_in(3) {
                favourite
            } else {
                pick(&OPERATIONS)
            };
            if let Err(error) = Box::pin(move_something(&world, &client.cluster(), operation)).await {
                client.recover("a move", &error).await;
            }
            pause(200..=1_500).await;
            if one_in(8) {
                limit_moves_between_dirs(&client, pick(&MOVE_RATES)).await;
            }
        }
        limit_moves_between_dirs(&client, None).await;
        let finished = async || {
            let cluster = world.client().cluster();
            for broker in &world.plan.brokers {
                for change in [NodeChange::CancelDecommission, NodeChange::EndMaintenance] {
                    balancing::change(&cluster, &[BrokerId(*broker)], change)
                        .await
                        .map_err(|error| error.to_string())?;
                }
            }
            let ongoing = partitions::reassignments(&cluster).await.map_err(|error| error.to_string())?;
            let Some(topic) = ongoing.first() else { return Ok(()) };
            Err(format!("{topic:?} of {:?}", cluster.topic(&topic.name).await))
        };
        eventually("reassignments", finished).await;
    })
}

async fn limit_moves_between_dirs(client: &Client, bytes_per_second: Option<&str>) {
    let change = if bytes_per_second.is_some() { Change::Set } else { Change::Delete };
    let key = "replica.alter.log.dirs.io.max.bytes.per.second".to_owned();
    let changes =
        [(Resource::new(ResourceKind::Broker, ""), vec![(key, change, bytes_per_second.map(str::to_owned))])];
    client.retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1).await;
}

async fn move_something(world: &World, cluster: &Cluster, operation: Operation) -> Result<(), ClientError> {
    let mut topics = shuffled(cluster.metadata(Topics::All).await?.topics);
    if !one_in(3) && !matches!(operation, GrowInternalTopic) {
        topics.sort_by_key(|topic| world.ledgers.borrow().contains_key(&*topic.name));
    }
    let Some(topic) = topics.pop() else { return Ok(()) };
    let (name, partition) = (topic.name.to_string(), pick(&topic.partitions));
    let broker = pick(&partition.replicas);
    let spare =
        world.plan.brokers.iter().find(|broker| **broker > 3 && !world.plan.controllers.contains(broker));
    match operation {
        GrowInternalTopic if name.starts_with("__") => {
            let (name, result) =
                topics::add_partitions(cluster, &[(name, 3, Vec::new())], false).await?.remove(0);
            assert!(result.is_err(), "{name} has got another partition");
        }
        Reassign => {
            let replicas = shuffled(world.plan.brokers.clone())[..replication_factor(world)].to_vec();
            let throttle = pick(&[Throttle::Unlimited, Throttle::BytesPerSecond(50_000)]);
            info!("{name}-{} moves to {replicas:?}: {throttle:?}", partition.index);
            let moves = [(name, partition.index, Some(replicas))];
            partitions::reassign_throttled(cluster, &moves, Default::default(), throttle).await?;
        }
        Election => drop(partitions::elect(cluster, None, false).await?),
        Maintenance => {
            info!("broker {broker} is in maintenance");
            balancing::change(cluster, &[broker], NodeChange::StartMaintenance).await?;
            pause(0..=4_000).await;
            balancing::change(cluster, &[broker], NodeChange::EndMaintenance).await?;
        }
        Decommission if let Some(spare) = spare => {
            info!("broker {spare} is decommissioned");
            balancing::change(
                cluster,
                &[BrokerId(*spare)],
                NodeChange::StartDecommission(Throttle::ClusterDefault),
            )
            .await?;
            pause(0..=15_000).await;
            balancing::change(cluster, &[BrokerId(*spare)], NodeChange::CancelDecommission).await?;
        }
        _ => {
            let path = pick(&world.plan.log_dirs);
            let partitions: Vec<i32> = topic.partitions.iter().map(|it| it.index).collect();
            info!("{name} on broker {broker} moves to {path}");
            let topics = vec![AlterReplicaLogDirTopic { name: topic.name, partitions, ..Default::default() }];
            let dirs = vec![AlterReplicaLogDir { path: path.into(), topics, ..Default::default() }];
            cluster.send_to(broker, &AlterReplicaLogDirsRequest { dirs, ..Default::default() }).await?;
        }
    }
    Ok(())
}

/// Mostly the usual one. Two replicas leave no margin, so they rule out the loss of a disk for the rest of the run.
fn replication_factor(world: &World) -> usize {
    match rand::random_range(0..6) {
        0 if world.plan.replicas() == 3 && !world.has_lost_disk.get() => {
            world.has_few_replicas.set(true);
            2
        }
        1 => world.plan.brokers.len(),
        _ => world.plan.replicas(),
    }
}
