//! The faults. Each repairs itself at its end. None goes beyond what `docs/guarantees.md` promises to survive.

mod disks;
mod network;
mod processes;

use std::sync::atomic::Ordering;
use std::time::Duration;

use client::admin::quorum;
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::elapsed;

pub(crate) use disks::DiskFault;
pub(crate) use network::NetworkFault;
pub(crate) use processes::ProcessFault;

use crate::nodes::Node;
use crate::random::{millis, one_in, pick, shuffled};
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Process(ProcessFault),
    Network(NetworkFault),
    Disk(DiskFault),
    ClockStep,
    StoreErrors,
}

/// Injects a random subset of the faults, some of them at the same time.
pub(crate) async fn inject(world: &World) {
    let all = ProcessFault::ALL.map(Fault::Process).into_iter().chain(DiskFault::ALL.map(Fault::Disk));
    let all = all.chain(NetworkFault::ALL.map(Fault::Network)).chain([Fault::ClockStep, Fault::StoreErrors]);
    let rarity = pick(&[3, 8]);
    let mut chosen: Vec<Fault> = all.filter(|fault| fault.applies_to(world) && one_in(rarity)).collect();
    chosen.extend([0, 1].map(|_| Fault::Process(pick(&ProcessFault::SEVERE))));
    info!(faults = ?chosen);
    let (end, longest_ms) = (elapsed() + millis(30_000..=50_000), pick(&[1_500, 5_000, 10_000]));
    let series = async |_| {
        while elapsed() < end {
            let duration =
                pick(&[millis(0..=500), millis(0..=longest_ms), millis(longest_ms / 2..=longest_ms)]);
            pick(&chosen).inject(world, duration).await;
            world.await_writes(pick(&[0, 5, 30])).await;
        }
    };
    join_all((0..rand::random_range(1..=2)).map(series)).await;
    // Whatever has a timestamp from before a step back would otherwise stay young for minutes.
    virtual_os::step_wall_clock(world.clock_lag_ms.get());
}

impl Fault {
    fn applies_to(self, world: &World) -> bool {
        match self {
            Self::Network(fault) => world.nodes.len() > 1 || fault == NetworkFault::BadClientLink,
            Self::StoreErrors => world.plan.is_tiered || world.plan.has_tables,
            Self::Disk(DiskFault::Full) => !world.restores_topics.get(),
            _ => true,
        }
    }

    /// Strikes nodes that no other fault holds.
    pub(crate) async fn inject(self, world: &World, duration: Duration) {
        let preferred = if one_in(if world.plan.checks_availability { 2 } else { 3 }) {
            active_controller(world).await
        } else {
            None
        };
        // Nothing fails over without the only controller.
        let is_spared = |node: &Node| world.plan.checks_availability && world.plan.controllers == [node.id];
        let free = world.nodes.iter().filter(|node| !node.is_held.get() && !is_spared(node));
        let mut nodes: Vec<&Node> = shuffled(free.collect());
        nodes.sort_by_key(|node| Some(node.id) != preferred);
        nodes.truncate(if let Self::Process(fault) = self { fault.nodes_max() } else { 1 });
        let Some(node) = nodes.first() else { return };
        let ids: Vec<i32> = nodes.iter().map(|node| node.id).collect();
        info!("fault begins: {self:?} of {ids:?} for {duration:?}");
        nodes.iter().for_each(|node| node.is_held.set(true));
        match self {
            Self::Process(fault) => fault.strike(world, &nodes, duration).await,
            Self::Network(fault) => fault.strike(world, node.machine, duration).await,
            Self::Disk(fault) => fault.strike(world, node, duration).await,
            Self::ClockStep => {
                let step_ms = pick(&[-600_000, -3_000, 3_000, 600_000]);
                info!(step_ms, "the clock steps");
                world.clock_lag_ms.set((world.clock_lag_ms.get() - step_ms).max(0));
                virtual_os::step_wall_clock(step_ms);
            }
            Self::StoreErrors => {
                world.store.failures.store(pick(&[30, 100]), Ordering::Relaxed);
                sleep(duration).await;
                world.store.failures.store(0, Ordering::Relaxed);
            }
        }
        nodes.iter().for_each(|node| node.is_held.set(false));
        info!("fault ends: {self:?} of {ids:?}");
    }
}

async fn active_controller(world: &World) -> Option<i32> {
    let cluster = world.client().cluster();
    Some(timeout(Duration::from_millis(200), quorum::describe(&cluster)).await.ok()?.ok()?.0.leader_id)
}
