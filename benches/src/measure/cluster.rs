//! Load on three brokers. Every partition has three replicas and `min.insync.replicas=2`.

use std::time::Duration;

use anyhow::Context as _;

use super::Cost;
use crate::admin::{self, Durability, Topic};
use crate::batch::BatchShape;
use crate::clock;
use crate::connection::Connection;
use crate::load::produce::ProduceLoad;
use crate::load::{Peer, Report};
use crate::server::{ClusterServers, NODES};
use crate::view::{self, View};

const ACKS_ALL: i16 = -1;
/// How long a topic may take until all its replicas are in sync.
const IN_SYNC_WITHIN: Duration = Duration::from_secs(60);

/// Creates `topic`, waits until all replicas are in sync, and produces one record to each partition.
///
/// # Errors
/// When that takes longer than a minute.
pub fn create_replicated(cluster: &ClusterServers, topic: &Topic) -> anyhow::Result<View> {
    let address = *cluster.addresses().first().context("no node is running")?;
    let deadline = clock::now() + IN_SYNC_WITHIN;
    // A cluster that has just started may not have its brokers yet.
    while let Err(error) = admin::create_topic(address, topic) {
        anyhow::ensure!(clock::now() < deadline, "{error:#}");
        std::thread::sleep(Duration::from_millis(50));
    }
    let names = [topic.name.clone()];
    let count = usize::try_from(topic.partitions)?;
    let mut view = view::wait_until(address, &names, IN_SYNC_WITHIN, |view| {
        view.partitions.len() == count && view.partitions.iter().all(|partition| partition.in_sync == NODES)
    })?;
    for partition in 0..topic.partitions {
        // A restarted broker regains its leaderships and may not know that yet.
        while let Err(error) = produce_to_leader(&view, &topic.name, partition) {
            anyhow::ensure!(clock::now() < deadline, "{}-{partition} is not usable: {error:#}", topic.name);
            std::thread::sleep(Duration::from_millis(50));
            view = View::of(address, &names)?;
        }
    }
    View::of(address, &names)
}

fn produce_to_leader(view: &View, topic: &str, partition: i32) -> anyhow::Result<()> {
    let leader = view.address_of_leader(partition).context("no leader")?;
    let code = admin::try_produce_one(&mut Connection::open(leader)?, topic, partition, ACKS_ALL)?;
    anyhow::ensure!(code == 0, "error {code}");
    Ok(())
}

/// Produces as fast as possible to twelve partitions, with four connections per leader and four 64 KiB
/// requests in flight on each.
///
/// # Errors
/// When the topic cannot be made or the load fails.
pub fn produce_replicated(cluster: &ClusterServers, topic: &str, bytes: u64) -> anyhow::Result<Cost> {
    let shape = BatchShape { record_bytes: 1024, batch_bytes: 64 << 10 };
    let requests = bytes / shape.batch_bytes as u64;
    let view = create_replicated(cluster, &Topic::replicated(topic, 12, Durability::PageCache))?;
    let routes = view.routes(4)?;
    let load = ProduceLoad { in_flight: 4, requests, ..closed_loop(cluster, topic, shape) };
    ProduceLoad { requests: requests / 16, ..load.clone() }.run_on(routes.clone())?;
    cost(cluster, || load.run_on(routes))
}

/// Produces one record per request as fast as possible, with 16 connections to each of three leaders.
///
/// # Errors
/// When the topic cannot be made or the load fails.
pub fn produce_single(cluster: &ClusterServers, topic: &str, requests: u64) -> anyhow::Result<Cost> {
    let view = create_replicated(cluster, &Topic::replicated(topic, 48, Durability::PageCache))?;
    let routes = view.routes(16)?;
    let load = ProduceLoad { requests, ..closed_loop(cluster, topic, BatchShape::single(1024)) };
    cost(cluster, || load.run_on(routes))
}

fn closed_loop(cluster: &ClusterServers, topic: &str, shape: BatchShape) -> ProduceLoad {
    ProduceLoad {
        address: cluster.address(1),
        peer: Peer::Kafka,
        topic: topic.to_owned(),
        partitions: 1,
        acks: ACKS_ALL,
        shape,
        connections: 1,
        in_flight: 1,
        requests: 0,
    }
}

fn cost(cluster: &ClusterServers, load: impl FnOnce() -> anyhow::Result<Report>) -> anyhow::Result<Cost> {
    let before = cluster.cpu_time()?;
    let report = load()?;
    let cpu = cluster.cpu_time()?.saturating_sub(before);
    anyhow::ensure!(report.requests > 0, "nothing was measured");
    Ok(Cost { report, cpu })
}
