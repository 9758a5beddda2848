//! Runs without a fault, in which producers write faster than the disks can. No acknowledged record may be lost, no leader may move, no
//! replica may leave an ISR, and no node may log a warning. Small records keep their latency meanwhile.

pub(crate) mod handovers;
mod written;

use std::cell::Cell;
use std::time::Duration;

use client::Topics;
use futures_util::future::join_all;
use tracing::info;
use virtual_os::elapsed;

use crate::disk::Disk;
use crate::plan::{Plan, settings};
use crate::random::{one_in, pause, pick};
use crate::scenario::step;
use crate::twins::start_all;
use crate::world::World;
use crate::{convergence, history};
use written::{Written, new_producer};

const BULK: &str = "bulk";
const SMALL: &str = "small";
const SMALL_PARTITIONS: i32 = 3;
/// The burst is this many seconds of work for each disk. That is well beyond the deadline of a disk operation.
const BURST_SECONDS: usize = 24;
/// The limit for a small record beside the burst. The smallest backlog that holds a writer back is two to four seconds of these disks.
const LATENCY_MAX: Duration = Duration::from_secs(2);

#[derive(Debug)]
struct Burst {
    bytes_per_second: usize,
    acks: i16,
    has_kafkas_durability: bool,
    partitions: i32,
    producers: usize,
    record_bytes: usize,
    /// Otherwise a disk may have a tiny journal or few descriptors, and latency is not judged.
    has_real_sizes: bool,
}

pub(crate) fn run() {
    let burst = Burst {
        bytes_per_second: pick(&[2, 3, 4]) << 20,
        acks: pick(&[1, 1, -1]),
        has_kafkas_durability: one_in(4),
        partitions: pick(&[3, 12, 48]),
        producers: pick(&[1, 4, 12]),
        record_bytes: pick(&[50_000, 200_000, 900_000]),
        has_real_sizes: one_in(2),
    };
    info!("{burst:?}");
    let world = World::new(Plan::of_bursts());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(Box::pin(step("the burst", burst.play(&world))));
}

impl Burst {
    async fn play(&self, world: &World) {
        if self.has_real_sizes {
            world.nodes.iter().for_each(|node| *node.disk.borrow_mut() = Disk::of_real_size());
        }
        start_all(world).await;
        let flush_messages = if self.has_kafkas_durability { i64::MAX } else { 1 };
        world
            .create_topic(BULK, self.partitions, settings(&[("flush.messages", &flush_messages.to_string())]))
            .await;
        world.create_topic(SMALL, SMALL_PARTITIONS, settings(&[])).await;
        convergence::cluster(world).await;
        pause(2_000..=2_000).await;
        // A log's first record is synced in its own files, behind those of the burst.
        let small = Written::new(world, SMALL, -1);
        for partition in 0..SMALL_PARTITIONS {
            small.write(&new_producer(world), partition, 100).await.expect("a first record");
        }
        world
            .nodes
            .iter()
            .for_each(|node| node.disk.borrow().queue.set_bandwidth(self.bytes_per_second as u64));
        let before = (leaderships(world).await, alarms());

        let bulk = Written::new(world, BULK, self.acks);
        let latency_max = Cell::new(Duration::ZERO);
        let write_and_settle = async {
            join_all((0..self.producers).map(|_| self.write_share(world, &bulk))).await;
            info!("the burst has ended");
            tokio::time::sleep(Duration::from_secs(BURST_SECONDS as u64 + 15)).await;
        };
        tokio::select! {
            () = write_and_settle => {}
            () = keep_writing_small(world, &small, &latency_max) => {}
        }
        info!(latency_max = ?latency_max.get(), "the small records have ended");

        assert_eq!(alarms()[before.1.len()..], [""; 0], "a busy disk is no cause for alarm");
        assert_eq!(leaderships(world).await, before.0, "the leaders and their epochs");
        assert!(
            latency_max.get() < LATENCY_MAX || !self.has_real_sizes,
            "a small record took {latency_max:?}"
        );
        bulk.check().await;
        small.check().await;
        convergence::cluster(world).await;
    }

    async fn write_share(&self, world: &World, bulk: &Written<'_>) {
        let producer = new_producer(world);
        for _ in 0..BURST_SECONDS * self.bytes_per_second / self.record_bytes / self.producers {
            let partition = rand::random_range(0..self.partitions);
            bulk.write(&producer, partition, self.record_bytes).await.expect("a write of the burst");
        }
    }
}

/// Never returns.
async fn keep_writing_small(world: &World, small: &Written<'_>, latency_max: &Cell<Duration>) {
    let producer = new_producer(world);
    for partition in (0..SMALL_PARTITIONS).cycle() {
        let began = elapsed();
        small.write(&producer, partition, 100).await.expect("a write beside the burst");
        latency_max.update(|latency| latency.max(elapsed() - began));
        pause(100..=400).await;
    }
}

/// Returns the lines of the history that would alarm an operator.
fn alarms() -> Vec<String> {
    let is_alarm =
        |line: &String| [" WARN ", " ERROR ", "in-sync replicas changed"].iter().any(|it| line.contains(it));
    history::lines_with("").into_iter().filter(is_alarm).collect()
}

async fn leaderships(world: &World) -> Vec<String> {
    let metadata = world.client().retry(async |cluster| cluster.metadata(Topics::All).await).await;
    let mut all = Vec::new();
    for topic in &metadata.topics {
        all.extend(
            topic
                .partitions
                .iter()
                .map(|it| format!("{}-{}: {:?} in {}", topic.name, it.index, it.leader, it.leader_epoch)),
        );
    }
    all.sort();
    all
}
