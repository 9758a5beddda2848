//! Kills, stops, pauses and power cuts.

use std::time::Duration;

use client::admin::partitions;
use client::{Metadata, Topics};
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::{Process, elapsed};

use super::disks::Loss;
use crate::clients::connect;
use crate::disk::Operation;
use crate::nodes::Node;
use crate::random::{one_in, pause, pick};
use crate::world::{World, eventually};
use crate::{alarms, history};

/// Time in which a node must have exited after SIGTERM.
const STOP_TIME_MAX: Duration = Duration::from_secs(120);
const RARE_MOMENT_WAIT_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProcessFault {
    Kill,
    Stop,
    Pause,
    PowerCut,
    PowerCutOfAll,
    /// At a rare moment, as are all below.
    TimedPowerCut,
    TimedPowerCutOfAll,
    /// A node returns, and loses its power while it recovers or catches up. So may the others.
    PowerCutInRecovery,
    /// One node is down. Then all others are, and it returns with only some of them, of which one may have lost its disk.
    Rotation,
    /// Like `Rotation`, but most return with copies of their disks. An operator then makes unclean elections, which must lose nothing.
    CopiedDisks,
    /// Two nodes return with each other's address.
    SwappedAddresses,
}

use ProcessFault::*;

impl ProcessFault {
    pub(super) const ALL: [Self; 11] = [
        Kill,
        Stop,
        Pause,
        PowerCut,
        PowerCutOfAll,
        TimedPowerCut,
        TimedPowerCutOfAll,
        PowerCutInRecovery,
        Rotation,
        CopiedDisks,
        SwappedAddresses,
    ];
    /// Every run has two of these.
    pub(super) const SEVERE: [Self; 5] =
        [TimedPowerCut, TimedPowerCutOfAll, PowerCutInRecovery, Rotation, CopiedDisks];

    pub(super) fn nodes_max(self) -> usize {
        match self {
            PowerCutOfAll | TimedPowerCutOfAll | Rotation | CopiedDisks => usize::MAX,
            PowerCutInRecovery => pick(&[1, usize::MAX]),
            SwappedAddresses => 2,
            Kill | Stop | Pause | PowerCut | TimedPowerCut => 1,
        }
    }

    pub(super) async fn strike(self, world: &World, nodes: &[&Node], duration: Duration) {
        let (node, last) = (nodes[0], nodes[nodes.len() - 1]);
        match self {
            Kill => node.kill(),
            Stop => stop(node).await,
            Pause => node.process().into_iter().for_each(Process::pause),
            PowerCut | PowerCutOfAll => nodes.iter().for_each(|node| node.cut_power()),
            PowerCutInRecovery => {
                pick(&[Node::kill, Node::cut_power])(node);
                sleep(duration).await;
                node.start();
                cut_at_rare_moment(world, nodes, 30).await;
            }
            Rotation => {
                let loss =
                    (nodes.len() > 1 && one_in(2)).then(|| Loss::prepare(world, last, !one_in(3))).flatten();
                // A paused node returns with its memory, in which it may still be a leader.
                if nodes.len() > 1 && one_in(3) {
                    node.process().into_iter().for_each(Process::pause);
                } else {
                    node.cut_power();
                }
                cut_others_later(world, nodes, duration).await;
                loss.into_iter().for_each(|loss| loss.apply(last));
            }
            CopiedDisks
                if nodes.len() == world.nodes.len()
                    && !world.restores_topics.get()
                    && world.claim_any_disks() =>
            {
                node.cut_power();
                cut_others_later(world, nodes, duration).await;
                alarms::expect_copy();
                let copies = pick(&[1, 1, 1, 0, 2]).min(nodes.len() - 1)..;
                for (index, node) in nodes.iter().enumerate() {
                    if copies.contains(&index) {
                        node.disk.replace_with(|disk| disk.copy());
                    }
                    node.start();
                    pause(0..=1_000).await;
                }
                let is_settled = async || {
                    elect_missing_leaders(world).await?;
                    // The brokers may not have learned yet that the last registration has left a partition without a leader.
                    sleep(Duration::from_secs(2)).await;
                    elect_missing_leaders(world).await
                };
                return eventually("unclean elections", is_settled).await;
            }
            TimedPowerCut | TimedPowerCutOfAll | CopiedDisks => cut_at_rare_moment(world, nodes, 3).await,
            SwappedAddresses => {
                nodes.iter().for_each(|node| node.cut_power());
                node.machine.swap_addresses(last.machine);
            }
        }
        if nodes.len() > 2 && (self == Rotation || one_in(2)) {
            pause(0..=1_000).await;
            node.process().into_iter().for_each(Process::resume);
            // A head start lets the first node lead, before it has compared its logs with any other's.
            node.start();
            pause(0..=pick(&[0, 1_500])).await;
            nodes.iter().filter(|node| node.id != nodes[1].id).for_each(|node| node.start());
            return world.await_writes(10).await;
        }
        sleep(if nodes.len() == world.nodes.len() { duration / 4 } else { duration }).await;
        node.process().into_iter().for_each(Process::resume);
    }
}

/// Cuts the power of all nodes but the first, once they have moved ahead of it.
async fn cut_others_later(world: &World, nodes: &[&Node], duration: Duration) {
    sleep(duration).await;
    world.await_writes(10).await;
    cut_at_rare_moment(world, &nodes[nodes.len().min(2) - 1..], 3).await;
}

/// Once every broker serves, makes unclean elections. Succeeds if none was needed.
async fn elect_missing_leaders(world: &World) -> Result<(), String> {
    let mut is_needed = false;
    for broker in &world.plan.brokers {
        let metadata = connect(&[*broker], Duration::from_secs(2)).metadata(Topics::All).await;
        let Metadata { brokers, topics, .. } = metadata.map_err(|error| error.to_string())?;
        if brokers.len() < world.plan.brokers.len() {
            return Err(format!("broker {broker} lists only {brokers:?}"));
        }
        is_needed |= topics.iter().flat_map(|topic| &topic.partitions).any(|it| it.leader.is_none());
    }
    if !is_needed {
        return Ok(());
    }
    Err(format!("{:?}", partitions::elect(&world.client().cluster(), None, true).await))
}

async fn stop(node: &Node) {
    node.request_stop();
    let deadline = elapsed() + STOP_TIME_MAX;
    while node.process().is_some() {
        assert!(elapsed() < deadline, "node {} does not stop", node.id);
        pause(50..=100).await;
        node.reap();
    }
}

/// Cuts the power of `nodes` after one of the first node's next `count` disk operations of a kind, or log events of
/// that node or the clients.
async fn cut_at_rare_moment(world: &World, nodes: &[&Node], count: u32) {
    use Operation::*;
    let (node, count) = (nodes[0], rand::random_range(1..=count));
    if one_in(2) {
        let operation = pick(&[Create, Remove, Rename, Resize, SyncDir, SyncFile]);
        let moment = node.disk.borrow().after(operation, count);
        drop(timeout(RARE_MOMENT_WAIT_MAX, moment).await);
    } else {
        let source = if count == 1 && one_in(2) { world.clients } else { node.machine };
        drop(timeout(RARE_MOMENT_WAIT_MAX, history::after_events(source, count)).await);
        pause(0..=pick(&[0, 20, 500])).await;
    }
    info!("power is cut");
    nodes.iter().for_each(|node| node.cut_power());
}
