//! Kills, stops, pauses and power cuts.

use std::time::Duration;

use futures_util::future::join_all;
use model::BrokerId;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::{Link, elapsed};

use super::copies;
use super::disks::Loss;
use crate::convergence::elect_missing_leaders;
use crate::disk::Operation;
use crate::focus::Focus;
use crate::nodes::Node;
use crate::random::{one_in, pause, pick, shuffled};
use crate::world::{World, eventually};
use crate::{alarms, convergence, history, restore};

/// Time in which a node must have exited after SIGTERM.
const STOP_TIME_MAX: Duration = Duration::from_secs(120);
const CHURN_TIME_MIN: Duration = Duration::from_secs(5);
const ROLL_WAIT_MAX: Duration = Duration::from_secs(8);
const RARE_MOMENT_WAIT_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProcessFault {
    Kill,
    Stop,
    StopOfAll,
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
    /// Brokers crash and return at random and in quick succession, while most controllers keep running.
    Churn,
    /// One node is killed. Later all others are, one of them by a power cut. All return before an automatic election stops waiting.
    StaggeredCrash,
}

use ProcessFault::*;

impl ProcessFault {
    pub(super) const ALL: [Self; 14] = [
        Kill,
        Stop,
        StopOfAll,
        Pause,
        PowerCut,
        PowerCutOfAll,
        TimedPowerCut,
        TimedPowerCutOfAll,
        PowerCutInRecovery,
        Rotation,
        CopiedDisks,
        SwappedAddresses,
        Churn,
        StaggeredCrash,
    ];
    /// Every run has two of these.
    pub(super) const SEVERE: [Self; 5] =
        [TimedPowerCut, TimedPowerCutOfAll, PowerCutInRecovery, Rotation, CopiedDisks];

    pub(super) fn nodes_max(self) -> usize {
        match self {
            StopOfAll | PowerCutOfAll | TimedPowerCutOfAll | Rotation | CopiedDisks | Churn
            | StaggeredCrash => usize::MAX,
            PowerCutInRecovery => pick(&[1, usize::MAX]),
            SwappedAddresses => 2,
            Kill | Stop | Pause | PowerCut | TimedPowerCut => 1,
        }
    }

    pub(super) async fn strike(self, world: &World, nodes: &[&Node], duration: Duration) {
        let (node, last) = (nodes[0], nodes[nodes.len() - 1]);
        match self {
            Kill => node.kill(),
            Stop => stop(node, STOP_TIME_MAX).await,
            StopOfAll => stop_all(nodes, STOP_TIME_MAX).await,
            Pause => node.pause(),
            Churn => return churn(world, nodes, duration + CHURN_TIME_MIN).await,
            StaggeredCrash => return crash_staggered(world, nodes).await,
            PowerCut | PowerCutOfAll => nodes.iter().for_each(|node| node.cut_power()),
            PowerCutInRecovery => {
                pick(&[Node::kill, Node::cut_power])(node);
                sleep(duration).await;
                node.start();
                cut_at_rare_moment(world, nodes, 30).await;
            }
            Rotation => {
                let is_about_metadata = world.plan.focus == Focus::Metadata;
                let loses_disk = nodes.len() > 1 && (is_about_metadata || one_in(2));
                let loss = loses_disk.then(|| Loss::prepare(world, last, !one_in(4))).flatten();
                // A node that is only cut off returns with its memory, in which it may still be a leader.
                if nodes.len() > 1 && one_in(3) != is_about_metadata {
                    set_links(nodes, Link { loss: 100, ..Link::default() });
                } else {
                    node.cut_power();
                }
                cut_others_later(world, nodes, duration).await;
                loss.into_iter().for_each(|loss| loss.apply(last));
                set_links(nodes, Link::default());
            }
            CopiedDisks
                if nodes.len() == world.nodes.len()
                    && !world.undeletes_topics.get()
                    && world.claim_any_disks() =>
            {
                return return_with_copies(world, nodes, duration).await;
            }
            TimedPowerCut | TimedPowerCutOfAll | CopiedDisks => cut_at_rare_moment(world, nodes, 3).await,
            SwappedAddresses => {
                nodes.iter().for_each(|node| node.cut_power());
                node.machine.swap_addresses(last.machine);
            }
        }
        if nodes.len() > 2 && (self == Rotation || one_in(2)) {
            pause(0..=1_000).await;
            // A head start lets the first node lead, before it has compared its logs with any other's.
            node.start();
            pause(0..=pick(&[0, 1_500])).await;
            nodes.iter().filter(|node| node.id != nodes[1].id).for_each(|node| node.start());
            return world.await_writes(10).await;
        }
        world.endure(if nodes.len() == world.nodes.len() { duration / 4 } else { duration }).await;
        node.resume();
    }
}

/// Sets the links between the first node and the others.
fn set_links(nodes: &[&Node], link: Link) {
    for other in &nodes[1..] {
        nodes[0].machine.set_link(other.machine, link);
        other.machine.set_link(nodes[0].machine, link);
    }
}

async fn return_with_copies(world: &World, nodes: &[&Node], duration: Duration) {
    if one_in(3) {
        let roll = nodes[nodes.len() - 1].disk.borrow().after(Operation::Roll, 1);
        if timeout(ROLL_WAIT_MAX, roll).await.is_ok() {
            info!("power is cut during a roll");
        }
        nodes.iter().for_each(|node| node.cut_power());
    } else {
        nodes[0].cut_power();
        cut_others_later(world, nodes, duration).await;
    }
    world.ledgers.borrow().values().for_each(|ledger| ledger.expect_unclean_election());
    let (copied, mut torn) = (pick(&[1, 1, 1, 0, 2]).min(nodes.len() - 1).., Vec::new());
    for (index, node) in nodes.iter().enumerate() {
        if copied.contains(&index) {
            torn.extend(
                copies::replace_disk(world, node).into_iter().map(|topic| (BrokerId(node.id), topic)),
            );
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
    eventually("unclean elections", is_settled).await;
    for (broker, topic) in torn {
        copies::skip_damaged(world, broker, &topic).await;
    }
    // A broker with its own disk would show the others that this is the original cluster.
    if nodes[..copied.start].iter().all(|node| !world.plan.brokers.contains(&node.id)) {
        restore::confirm(world).await;
    }
}

async fn churn(world: &World, nodes: &[&Node], duration: Duration) {
    let (plan, end, pause_max) = (&world.plan, elapsed() + duration, pick(&[1_500, 3_000]));
    while elapsed() < end {
        let brokers = shuffled(nodes.iter().filter(|node| plan.brokers.contains(&node.id)).collect());
        let (up, down): (Vec<&&Node>, Vec<_>) =
            brokers.into_iter().partition(|node| node.process().is_some());
        let down_max = if plan.focus == Focus::LossyElections && one_in(2) { 3 } else { 2 };
        let is_voter = |node: &Node| plan.controllers.contains(&node.id);
        let has_spare_voter = plan.controllers.len() > 1 && !down.iter().any(|node| is_voter(node));
        match up.iter().find(|node| has_spare_voter || !is_voter(node)).filter(|_| down.len() < down_max) {
            Some(node) => crash(node).await,
            None => down.iter().take(1).for_each(|node| node.start()),
        }
        // Brokers are mostly two or more, so that writes go on.
        pause(0..=if world.running_brokers().len() < 2 { 600 } else { pause_max }).await;
    }
}

/// Kills a node. Its machine may then reboot, but refuses connections, so that the broker is soon fenced.
async fn crash(node: &Node) {
    info!("node {} crashes", node.id);
    node.kill();
    if one_in(2) {
        pause(2..=2).await;
        node.cut_power();
        node.machine.power_on();
    }
}

async fn crash_staggered(world: &World, nodes: &[&Node]) {
    if !one_in(4) && world.plan.controllers != [nodes[0].id] {
        nodes[0].kill();
    }
    world.await_writes(10).await;
    pause(0..=pick(&[0, 3_000])).await;
    let last = nodes[nodes.len() - 1];
    await_rare_moment(world, last, 1).await;
    info!("node {} loses its power, and the others are killed", last.id);
    last.cut_power();
    nodes.iter().for_each(|node| node.kill());
    let mut order = shuffled(nodes.to_vec());
    order.sort_by_key(|node| world.plan.brokers.contains(&node.id));
    let straggler = order.pop();
    for node in order {
        node.start();
        pause(0..=250).await;
    }
    pause(pick(&[0, 3_000, 3_000])..=3_500).await;
    straggler.into_iter().for_each(|node| node.start());
    if world.plan.focus.is_orderly() {
        tokio::select! {
            () = convergence::cluster_and_deleted_topics(world) => {}
            () = elect_without_last_leader(world) => {}
        }
    }
}

/// An undeleted partition waits for an operator if its last leader had synced none of its files. Never returns.
async fn elect_without_last_leader(world: &World) {
    loop {
        sleep(Duration::from_secs(10)).await;
        if history::contains(alarms::UNCERTAIN) {
            drop(elect_missing_leaders(world).await);
        }
    }
}

/// Cuts the power of all nodes but the first, once they have moved ahead of it.
async fn cut_others_later(world: &World, nodes: &[&Node], duration: Duration) {
    sleep(duration).await;
    world.await_writes(10).await;
    cut_at_rare_moment(world, &nodes[nodes.len().min(2) - 1..], 3).await;
}

/// Stops the nodes at nearly the same time. They may be containers, whose addresses answer nothing once they have exited.
pub(crate) async fn stop_all(nodes: &[&Node], time_max: Duration) {
    let (spread_ms, are_containers) = (pick(&[0, 30, 150, 500]), one_in(2));
    let stop_soon = async |node: &&Node| {
        pause(0..=spread_ms).await;
        stop(node, time_max).await;
        if are_containers {
            pause(10..=10).await;
            node.machine.power_off();
        }
    };
    join_all(nodes.iter().map(stop_soon)).await;
}

async fn stop(node: &Node, time_max: Duration) {
    node.request_stop();
    let deadline = elapsed() + time_max;
    while node.process().is_some() {
        assert!(elapsed() < deadline, "node {} does not stop within {time_max:?}", node.id);
        pause(50..=100).await;
        node.reap();
    }
}

async fn cut_at_rare_moment(world: &World, nodes: &[&Node], count: u32) {
    await_rare_moment(world, nodes[0], count).await;
    info!("power is cut");
    nodes.iter().for_each(|node| node.cut_power());
}

/// Waits for the undelete of a topic, or for one of the node's next `count` disk operations of a kind, or log events of that node or the clients.
async fn await_rare_moment(world: &World, node: &Node, count: u32) {
    use Operation::*;
    let count = rand::random_range(1..=count);
    if world.undeletes_topics.get() && one_in(4) {
        drop(timeout(RARE_MOMENT_WAIT_MAX, history::after_message("topic restored")).await);
        pause(0..=pick(&[5, 20, 200])).await;
    } else if count == 1 && one_in(2) {
        drop(timeout(RARE_MOMENT_WAIT_MAX, history::after_events(world.clients, count)).await);
        pause(0..=pick(&[0, 20, 500])).await;
    } else if one_in(2) {
        let operation = pick(&[Create, Remove, Rename, Resize, SyncDir, SyncFile]);
        let moment = node.disk.borrow().after(operation, count);
        drop(timeout(RARE_MOMENT_WAIT_MAX, moment).await);
    } else {
        drop(timeout(RARE_MOMENT_WAIT_MAX, history::after_events(node.machine, count)).await);
        pause(0..=pick(&[0, 20, 500])).await;
    }
}
