//! Moves partitions at random while brokers are down, so that many moves are replaced before they end. No request may take the
//! replicas away that writes need.

use std::time::Duration;

use client::admin::partitions;
use client::{Cluster, Partition, Topics};
use futures_util::future::join_all;
use model::BrokerId;
use tokio::time::sleep;
use tracing::info;

use crate::clients::connect;
use crate::plan::Settings;
use crate::random::{one_in, pick, shuffled};
use crate::world::{World, eventually};

const TOPIC: &str = "moving";
const PARTITIONS: i32 = 6;
const MIN_IN_SYNC: usize = 2;
/// Time in which all brokers learn of a change, and a new replica joins the ISR.
const SETTLING_TIME: Duration = Duration::from_millis(150);

pub(crate) async fn check(world: &World) {
    world.create_topic(TOPIC, PARTITIONS, Settings::new()).await;
    for _ in 0..12 {
        let (node, running) = (world.node(pick(&world.plan.brokers)), world.running_brokers());
        if node.is_held.replace(false) {
            node.start();
        } else if running.len() > 2 || running.len() == 2 && one_in(2) {
            info!("node {} is killed", node.id);
            node.is_held.set(true);
            node.kill();
        }
        let cluster = connect(&world.running_brokers(), Duration::from_secs(5));
        let is_noticed = async || match cluster.metadata(Topics::All).await {
            Ok(metadata) if metadata.brokers.len() == world.running_brokers().len() => Ok(()),
            other => Err(format!("{:?}", other.map(|metadata| metadata.brokers))),
        };
        eventually("the running brokers", is_noticed).await;
        for _ in 0..4 {
            join_all((0..PARTITIONS).map(|index| move_partition(world, &cluster, index))).await;
        }
    }
    world.nodes.iter().for_each(|node| node.is_held.set(false));
}

async fn move_partition(world: &World, cluster: &Cluster, index: i32) -> Option<()> {
    sleep(SETTLING_TIME).await;
    let running =
        partitions::reassignments_of(cluster, Some(&[(TOPIC.to_owned(), index)]), 5_000).await.ok()?;
    let before = describe(cluster, index).await?;
    let is_added =
        |id: &i32| running.iter().flat_map(|it| &it.partitions).any(|it| it.adding_replicas.contains(id));
    let original: Vec<i32> = before.replicas.iter().map(|id| id.0).filter(|id| !is_added(id)).collect();
    let target = shuffled(world.plan.brokers.clone())[..pick(&[2, 2, 3])].to_vec();
    info!("{TOPIC}-{index} moves to {target:?}");
    partitions::reassign(cluster, &[(TOPIC.to_owned(), index, Some(target.clone()))]).await.ok()?;
    sleep(SETTLING_TIME).await;
    let after = describe(cluster, index).await?;
    // As in Kafka, a reassignment that adds replicas completes once they are in sync, even if the retained ones are not.
    let is_exchanged = after.replicas.iter().copied().eq(target.iter().copied().map(BrokerId))
        && target.len() >= original.len()
        && target.iter().any(|id| !original.contains(id));
    assert!(
        after.isr.len() >= before.isr.len().min(MIN_IN_SYNC) || is_exchanged,
        "a move to {target:?} has changed {before:?} into {after:?}"
    );
    Some(())
}

async fn describe(cluster: &Cluster, index: i32) -> Option<Partition> {
    let topics = cluster.metadata(Topics::All).await.ok()?.topics;
    topics.iter().find(|topic| &*topic.name == TOPIC)?.partitions.get(index as usize).cloned()
}
