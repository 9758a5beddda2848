//! Many partitions, each replicated on all three brokers: memory, idle CPU, and failover time after a broker
//! dies.

use std::time::Duration;

use anyhow::Context as _;

use super::memory::settle;
use crate::admin::{self, Durability, Topic};
use crate::clock;
use crate::proc_stat;
use crate::server::{ClusterServers, NODES};
use crate::view;

/// Apache Kafka refuses 10,000 partitions in one request.
const PARTITIONS_PER_TOPIC: i32 = 2_000;
const CREATED_WITHIN: Duration = Duration::from_secs(120);
const LEADERS_WITHIN: Duration = Duration::from_secs(90);
/// Long enough to include every periodic task.
const IDLE_SPAN: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, Debug)]
pub struct PartitionsReport {
    /// Time until all replicas of all partitions are in sync.
    pub created: Duration,
    /// Mean resident memory per broker, in MiB.
    pub rss_mib: f64,
    /// Mean idle CPU usage per broker, as a fraction of a core.
    pub idle_cpu: f64,
    /// Time from killing a broker until every partition has a live leader.
    pub failover: Duration,
}

/// Runs the measurement on a freshly started cluster. Leaves one broker dead.
///
/// # Errors
/// When a broker refuses, or the partitions do not get leaders.
pub fn many_partitions(cluster: &mut ClusterServers, partitions: i32) -> anyhow::Result<PartitionsReport> {
    let started = clock::now();
    let mut topics = Vec::new();
    let mut left = partitions;
    while left > 0 {
        let count = left.min(PARTITIONS_PER_TOPIC);
        let topic = Topic::replicated(&format!("idle-{left}"), count, Durability::PageCache);
        while let Err(error) = admin::create_topic(cluster.address(1), &topic) {
            anyhow::ensure!(started.elapsed() < CREATED_WITHIN, "{error:#}");
            std::thread::sleep(Duration::from_millis(50));
        }
        topics.push(topic.name);
        left -= count;
    }
    view::wait_until(cluster.address(1), &topics, CREATED_WITHIN, |view| {
        view.partitions.len() == partitions as usize
            && view.partitions.iter().all(|partition| partition.leader > 0 && partition.in_sync == NODES)
    })?;
    let created = started.elapsed();
    for pid in cluster.pids() {
        settle(pid)?;
    }
    let memory: anyhow::Result<Vec<_>> = cluster.pids().into_iter().map(proc_stat::memory).collect();
    let rss_kib: u64 = memory?.iter().map(|memory| memory.total_kib).sum();
    let before = cluster.cpu_time()?;
    std::thread::sleep(IDLE_SPAN);
    let cpu = cluster.cpu_time()?.saturating_sub(before);
    Ok(PartitionsReport {
        created,
        rss_mib: rss_kib as f64 / 1024.0 / NODES as f64,
        idle_cpu: cpu.as_secs_f64() / IDLE_SPAN.as_secs_f64() / NODES as f64,
        failover: failover(cluster, &topics)?,
    })
}

/// Kills a broker that is not the active controller, and measures the failover.
fn failover(cluster: &mut ClusterServers, topics: &[String]) -> anyhow::Result<Duration> {
    let active = usize::try_from(view::active_controller(cluster.address(1))?)?;
    let node = (1..=NODES).find(|node| *node != active).context("another node")?;
    cluster.kill(node)?;
    let killed = clock::now();
    let dead = i32::try_from(node)?;
    let address = *cluster.addresses().first().context("no node is running")?;
    view::wait_until(address, topics, LEADERS_WITHIN, |view| {
        view.partitions.iter().all(|partition| partition.leader > 0 && partition.leader != dead)
    })?;
    Ok(killed.elapsed())
}
