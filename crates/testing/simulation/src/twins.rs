//! Twin runs: a restart must change nothing. A seed's script is played twice, once undisturbed and once with stops and crashes between
//! its steps, and both runs must have the same outcome.
//!
//! The other scenario keeps its partitions busy. Here they are mostly idle, and nothing reads them before the end, because a request
//! opens a log and so makes up for what a restart has forgotten.

pub(crate) mod outcome;
mod player;
mod script;

use std::time::Duration;

use client::Topics;
use tracing::info;

use crate::clients::connect;
use crate::convergence::is_whole;
use crate::faults::stop_all;
use crate::nodes::Node;
use crate::plan::Plan;
use crate::random::{one_in, pause, pick};
use crate::scenario::step;
use crate::world::{World, eventually};
use player::Player;
use script::Step;

const STOP_TIME_MAX: Duration = Duration::from_secs(60);

pub(crate) fn run(seed: u64, has_restarts: bool) {
    let world = World::new(Plan::of_twins(seed));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(Box::pin(play(&world, seed, has_restarts)));
}

async fn play(world: &World, seed: u64, has_restarts: bool) {
    start_all(world).await;
    let mut player = Player::new(world);
    for next in script::generate(seed, &world.plan.brokers) {
        // A broker can miss a deletion only if the cluster works without it.
        let is_missed =
            has_restarts && matches!(next, Step::Delete(_)) && world.plan.brokers.len() > 1 && one_in(2);
        if is_missed {
            interrupt(&[world.node(pick(&world.plan.brokers))]).await;
        }
        info!("step: {next:?}");
        step("a step", Box::pin(player.play(&next))).await;
        if is_missed {
            pause(8_000..=8_000).await;
        } else if has_restarts && one_in(2) {
            let ids =
                pick(&[world.plan.nodes(), world.plan.brokers.clone(), vec![pick(&world.plan.nodes())]]);
            interrupt(&ids.iter().map(|id| world.node(*id)).collect::<Vec<_>>()).await;
            pause(0..=pick(&[0, 10_000])).await;
        }
        start_all(world).await;
    }
    // Long enough for the cleaner to check the logs that are not open.
    pause(80_000..=80_000).await;
    step("the outcome", Box::pin(outcome::report(world))).await;
}

async fn interrupt(nodes: &[&Node]) {
    let how = pick(&["stopped", "killed", "cut off from power"]);
    info!("nodes {:?} are {how}", nodes.iter().map(|node| node.id).collect::<Vec<_>>());
    match how {
        "stopped" => stop_all(nodes, STOP_TIME_MAX).await,
        "killed" => nodes.iter().for_each(|node| node.kill()),
        _ => nodes.iter().for_each(|node| node.cut_power()),
    }
}

/// Starts the nodes that are down, and waits until all replicas are in sync. It asks only for metadata, which opens no log.
pub(crate) async fn start_all(world: &World) {
    world.nodes.iter().for_each(Node::start);
    for broker in &world.plan.brokers {
        let is_in_sync = async || {
            let metadata = connect(&[*broker], Duration::from_secs(2)).metadata(Topics::All).await;
            let metadata = metadata.map_err(|error| error.to_string())?;
            let is_complete = metadata.brokers.len() == world.plan.brokers.len()
                && metadata.topics.iter().flat_map(|topic| &topic.partitions).all(is_whole);
            if is_complete { Ok(()) } else { Err(format!("{metadata:?}")) }
        };
        eventually("a healthy cluster", is_in_sync).await;
    }
}
