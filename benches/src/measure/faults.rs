//! Client-visible downtime when one of three brokers stops, and the time until it has recovered.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};

use super::cluster::create_replicated;
use crate::admin::{self, Durability, Topic};
use crate::batch::BatchShape;
use crate::clock;
use crate::connection::{Connection, read_i16};
use crate::frame;
use crate::load::Peer;
use crate::load::produce::ProduceLoad;
use crate::server::{ClusterServers, NODES, connect_within};
use crate::view::{self, View};

const LIMIT: Duration = Duration::from_secs(90);
const RETRY_PAUSE: Duration = Duration::from_millis(2);
/// How long the load runs before and after the fault.
const STEADY_SPAN: Duration = Duration::from_secs(1);
const PARTITIONS: i32 = 12;

/// How a broker is stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Killed,
    /// SIGTERM: it hands over its leaderships first.
    Controlled,
}

/// The role of the broker that is stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Victim {
    LeaderOnly,
    /// A leader that is also the active controller.
    ActiveController,
}

/// Measures the longest gap between two acknowledgements of a partition while its leader stops. A producer
/// sends one record at a time with acks=all; after an error it asks any broker for the leader and retries
/// after 2 ms. The broker is restarted and back in sync before this returns.
///
/// # Errors
/// When no other broker becomes leader within 90 s.
pub fn time_without_leader(
    cluster: &mut ClusterServers,
    topic: &str,
    end: End,
    victim: Victim,
) -> anyhow::Result<Duration> {
    let view = create_replicated(cluster, &Topic::replicated(topic, PARTITIONS, Durability::PageCache))?;
    let active = view::active_controller(cluster.address(1))?;
    let is_victim = |leader: i32| (leader == active) == (victim == Victim::ActiveController);
    let led = view
        .partitions
        .iter()
        .find(|partition| is_victim(partition.leader))
        .context("no broker of this kind is a leader")?;
    let (partition, node) = (led.index, usize::try_from(led.leader)?);
    let prober = Prober {
        topic: topic.to_owned(),
        partition,
        addresses: cluster.addresses(),
        leader: view.address_of_leader(partition).context("a leader")?,
        stop: AtomicBool::new(false),
        acknowledged: Mutex::default(),
    };
    std::thread::scope(|scope| {
        let producing = scope.spawn(|| prober.run());
        let result = end_under_load(cluster, node, end, &prober);
        prober.stop.store(true, Ordering::Relaxed);
        producing.join().map_err(|_| anyhow::anyhow!("the producer panicked"))??;
        result
    })?;
    let gap = prober.longest_gap();
    restart_and_wait(cluster, node, &[topic.to_owned()])?;
    Ok(gap)
}

fn end_under_load(
    cluster: &mut ClusterServers,
    node: usize,
    end: End,
    prober: &Prober,
) -> anyhow::Result<()> {
    std::thread::sleep(STEADY_SPAN);
    match end {
        End::Killed => cluster.kill(node)?,
        End::Controlled => {
            cluster.terminate(node)?;
            cluster.wait_for_end(node)?;
        }
    }
    let ended = clock::now();
    while prober.last_acknowledged().is_none_or(|last| last < ended) {
        ensure!(ended.elapsed() < LIMIT, "no leader after {} s", LIMIT.as_secs());
        std::thread::sleep(RETRY_PAUSE);
    }
    std::thread::sleep(STEADY_SPAN);
    Ok(())
}

struct Prober {
    topic: String,
    partition: i32,
    addresses: Vec<SocketAddr>,
    leader: SocketAddr,
    stop: AtomicBool,
    /// The time of each acknowledgement.
    acknowledged: Mutex<Vec<Instant>>,
}

impl Prober {
    fn run(&self) -> anyhow::Result<()> {
        let mut frame = frame::produce(&self.topic, -1, &BatchShape::single(100).build(0).bytes)?;
        frame.set_partition(self.partition);
        let error_at = frame::produce_error_at(&self.topic)?;
        let mut leader = Some(self.leader);
        let mut connection = None;
        while !self.stop.load(Ordering::Relaxed) {
            if connection.is_none() {
                connection = leader.and_then(|leader| Connection::open(leader).ok());
            }
            let answer = connection.as_mut().and_then(|connection| {
                connection.send(&frame.bytes).ok()?;
                Some(read_i16(connection.receive().ok()?, error_at))
            });
            if answer == Some(0) {
                let now = clock::now();
                self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).push(now);
            } else {
                (connection, leader) = (None, self.leader_by_any());
                std::thread::sleep(RETRY_PAUSE);
            }
        }
        Ok(())
    }

    /// Returns the leader according to the first broker that responds.
    fn leader_by_any(&self) -> Option<SocketAddr> {
        let topics = [self.topic.clone()];
        let mut views = self.addresses.iter().filter_map(|address| View::of(*address, &topics).ok());
        views.next()?.address_of_leader(self.partition)
    }

    fn last_acknowledged(&self) -> Option<Instant> {
        self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).last().copied()
    }

    fn longest_gap(&self) -> Duration {
        let acknowledged = self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
        acknowledged.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
    }
}

/// Measures the time from killing the active controller until its successor has created a topic.
///
/// # Errors
/// When that takes longer than 90 s.
pub fn time_to_new_controller(cluster: &mut ClusterServers, prefix: &str) -> anyhow::Result<Duration> {
    // Once all replicas are in sync, every node is up.
    let topic = Topic::replicated(prefix, 3, Durability::PageCache);
    create_replicated(cluster, &topic)?;
    let node = usize::try_from(view::active_controller(cluster.address(1))?)?;
    cluster.kill(node)?;
    let killed = clock::now();
    let addresses = cluster.addresses();
    for attempt in 0.. {
        let topic = Topic::new(&format!("{prefix}-{attempt}"), 1, Durability::PageCache);
        match admin::create_topic(addresses[attempt % addresses.len()], &topic) {
            Ok(()) => break,
            Err(error) => ensure!(killed.elapsed() < LIMIT, "{error:#}"),
        }
        std::thread::sleep(RETRY_PAUSE);
    }
    let taken = killed.elapsed();
    restart_and_wait(cluster, node, &[topic.name])?;
    Ok(taken)
}

/// Restarts a node and returns the time from when it accepts connections until its replicas of `topics` are
/// in sync.
///
/// # Errors
/// When that takes longer than 90 s.
pub(super) fn restart_and_wait(
    cluster: &mut ClusterServers,
    node: usize,
    topics: &[String],
) -> anyhow::Result<Duration> {
    let others = cluster.addresses();
    cluster.restart(node)?;
    connect_within(cluster.address(node), LIMIT)?;
    let accepts = clock::now();
    view::wait_until(*others.first().context("another node")?, topics, LIMIT, |view| {
        view.partitions.iter().all(|partition| partition.in_sync == NODES)
    })?;
    Ok(accepts.elapsed())
}

/// Produces `bytes` while one broker is down. Returns its catch-up rate in MiB/s, from when it accepts
/// connections until it is in sync.
///
/// # Errors
/// When the load fails or the broker does not catch up within 90 s.
pub fn catch_up(cluster: &mut ClusterServers, topic: &str, bytes: u64) -> anyhow::Result<f64> {
    create_replicated(cluster, &Topic::replicated(topic, PARTITIONS, Durability::PageCache))?;
    let node = NODES;
    cluster.terminate(node)?;
    cluster.wait_for_end(node)?;
    let topics = [topic.to_owned()];
    let without = i32::try_from(node)?;
    let view = view::wait_until(cluster.address(1), &topics, LIMIT, |view| {
        view.partitions.iter().all(|partition| partition.leader != without && partition.leader > 0)
    })?;
    let shape = BatchShape { record_bytes: 1024, batch_bytes: 64 << 10 };
    let load = ProduceLoad {
        address: cluster.address(1),
        peer: Peer::Kafka,
        topic: topic.to_owned(),
        partitions: PARTITIONS,
        acks: -1,
        shape,
        connections: 1,
        in_flight: 4,
        requests: bytes / shape.batch_bytes as u64,
    };
    let produced = load.run_on(view.routes(4)?)?.bytes;
    let taken = restart_and_wait(cluster, node, &topics)?;
    Ok(produced as f64 / f64::from(1 << 20) / taken.as_secs_f64())
}
