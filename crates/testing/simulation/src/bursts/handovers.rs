//! Runs in which leaders hand over voluntarily, while producers with `acks=1` keep them ahead of their distant followers. No acknowledged
//! record may be lost.

use std::cell::Cell;
use std::time::Duration;

use client::admin::balancing::{self, NodeChange};
use client::admin::partitions;
use client::{Partition, Topics};
use futures_util::future::join_all;
use model::BrokerId;
use tracing::info;

use super::written::{Written, new_producer};
use crate::alarms::{self, Cause};
use crate::faults::stop_all;
use crate::history;
use crate::plan::{Plan, settings};
use crate::random::{pause, pick, shuffled};
use crate::scenario::step;
use crate::twins::start_all;
use crate::world::{World, eventually};

const TOPIC: &str = "early";
const PRODUCERS: usize = 3;

#[derive(Clone, Copy, Debug)]
enum Handover {
    Shutdown,
    Maintenance,
    PreferredElection,
    /// To a broker that has no replica yet.
    Move,
    FullDisk,
    /// Its operations take seconds, but the leader can still send its records.
    StalledDisk,
}

use Handover::*;

pub(crate) fn run() {
    let world = World::new(Plan::of_bursts());
    let distance = Duration::from_millis(pick(&[10, 40]));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(Box::pin(async {
        start_all(&world).await;
        world.create_topic_with_replicas(TOPIC, 1, Some(2), settings(&[("min.insync.replicas", "1")])).await;
        world.nodes.iter().for_each(|node| node.machine.set_distance(distance));
        let written = Written::new(&world, TOPIC, 1);
        let is_done = Cell::new(false);
        let hand_over_in_turn = async {
            for handover in
                shuffled(vec![Shutdown, Maintenance, PreferredElection, Move, FullDisk, StalledDisk])
            {
                step("a handover", Box::pin(handover.play(&world, &written))).await;
            }
            is_done.set(true);
        };
        tokio::join!(
            hand_over_in_turn,
            join_all((0..PRODUCERS).map(|_| keep_writing(&world, &written, &is_done)))
        );
        assert_eq!(history::lines_with("truncated acknowledged records"), [""; 0]);
        step("the final check", written.check()).await;
    }));
}

async fn keep_writing(world: &World, written: &Written<'_>, is_done: &Cell<bool>) {
    let mut producer = new_producer(world);
    while !is_done.get() {
        if written.write(&producer, 0, 100).await.is_err() {
            pause(100..=100).await;
            producer = new_producer(world);
        }
        pause(20..=60).await;
    }
}

impl Handover {
    async fn play(self, world: &World, written: &Written<'_>) {
        start_all(world).await;
        let count = written.count();
        while written.count() < count + 10 {
            pause(200..=200).await;
        }
        let before = describe(world).await;
        let leader = before.leader.unwrap().0;
        let follower = before.replicas.iter().map(|id| id.0).find(|id| *id != leader).unwrap();
        let node = world.node(leader);
        let disk = node.disk.borrow().clone();
        info!("node {leader} hands over: {self:?}");
        match self {
            Shutdown => stop_all(&[node], Duration::from_secs(60)).await,
            Maintenance => change(world, leader, NodeChange::StartMaintenance).await,
            PreferredElection => {
                reassign(world, vec![follower, leader]).await;
                drop(partitions::elect(&new_producer(world), None, false).await);
            }
            Move => {
                reassign(world, world.plan.brokers.iter().copied().filter(|id| *id != leader).collect())
                    .await;
            }
            FullDisk => {
                alarms::expect(node.machine, Cause::Full);
                disk.fs.set_capacity(Some(disk.fs.used_bytes()));
            }
            StalledDisk => disk.set_sync_time(Duration::from_secs(4)),
        }
        let has_moved = async || match describe(world).await {
            after if after.leader.is_some() && after.leader != before.leader => Ok(()),
            after => Err(format!("{after:?}")),
        };
        eventually("another leader", has_moved).await;
        pause(1_000..=1_000).await;
        disk.fs.set_capacity(None);
        disk.set_sync_time(Duration::from_millis(3));
        node.reap();
        node.start();
        change(world, leader, NodeChange::EndMaintenance).await;
    }
}

async fn describe(world: &World) -> Partition {
    let metadata = world.client().retry(async |cluster| cluster.metadata(Topics::All).await).await;
    metadata.topics.iter().find(|topic| &*topic.name == TOPIC).unwrap().partitions[0].clone()
}

async fn reassign(world: &World, replicas: Vec<i32>) {
    let moves = [(TOPIC.to_owned(), 0, Some(replicas))];
    world.client().retry(async |_| partitions::reassign(&new_producer(world), &moves).await).await;
}

async fn change(world: &World, id: i32, change: NodeChange) {
    world
        .client()
        .retry(async |_| balancing::change(&new_producer(world), &[BrokerId(id)], change).await)
        .await;
}
