//! The faults. Each repairs itself at its end. None goes beyond what `docs/guarantees.md` promises to survive.

pub(crate) mod copies;
mod damage;
mod disks;
mod network;
pub(crate) mod operator;
mod processes;
mod script;

use std::sync::atomic::Ordering;
use std::time::Duration;

use client::admin::quorum;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::elapsed;

pub(crate) use disks::DiskFault;
pub(crate) use network::NetworkFault;
pub(crate) use processes::{ProcessFault, stop_all};
use script::{Cue, Strike, Victim};
pub(crate) use script::{Script, Strikes};

use crate::focus::Focus;
use crate::nodes::Node;
use crate::plan::{Plan, Quorum};
use crate::random::{pause, pick, shuffled};
use crate::world::World;
use crate::{clocks, convergence, history};

const AMBUSH_WAIT_MAX: Duration = Duration::from_secs(4);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Process(ProcessFault),
    Network(NetworkFault),
    Disk(DiskFault),
    ClockStep,
    /// A node reboots with a clock that differs from the others.
    WrongClock,
    StoreErrors,
}

/// Begins the history's line about a strike, before its number.
pub(crate) const STRIKE: &str = "strike ";

/// Carries out the script, some of its strikes at the same time.
pub(crate) async fn inject(world: &World, script: &Script) {
    let end = elapsed() + script.duration;
    let series = async {
        for strike in script.series.iter().take_while(|_| elapsed() < end) {
            carry_out(world, strike).await;
            allow_next_disk_loss(world).await;
            sleep(strike.calm_after).await;
        }
    };
    let overlapping = async {
        for strike in script.overlapping.iter().take_while(|_| elapsed() < end) {
            carry_out(world, strike).await;
        }
    };
    tokio::join!(series, overlapping);
    clocks::catch_up();
}

async fn carry_out(world: &World, strike: &Strike) {
    // A full disk would remove the files of the deleted topic.
    if strike.fault == Fault::Disk(DiskFault::Full) && world.undeletes_topics.get() {
        return;
    }
    let victim = match strike.cue {
        Cue::Writes(records, victim) => {
            world.await_writes(records).await;
            match victim {
                Victim::Any => None,
                Victim::Broker(id) => Some(id),
                Victim::ActiveController => active_controller(world).await,
            }
        }
        Cue::RareEvent { selection, delay } => {
            let Ok(Ok(machine)) = timeout(AMBUSH_WAIT_MAX, history::after_rare_event(selection)).await else {
                return;
            };
            sleep(delay).await;
            world.nodes.iter().find(|node| node.machine == machine).map(|node| node.id)
        }
    };
    info!("{STRIKE}{}: {:?} for {:?}, at {:?}", strike.number, strike.fault, strike.duration, strike.cue);
    strike.fault.inject(world, victim, strike.duration).await;
}

/// Lets some runs lose another disk, if the cluster soon recovers from the last loss.
async fn allow_next_disk_loss(world: &World) {
    let plan = &world.plan;
    // Neither a damaged file nor the lost replica of a deleted topic shows in the health checks.
    if matches!(plan.focus, Focus::Metadata | Focus::Undelete)
        && plan.replicas() == 3
        && plan.quorum == Quorum::Static
        && !world.has_damaged_file.get()
        && !world.keeps_topics_deleted.get()
        && world.is_disk_loss_claimed.get()
    {
        let starts = || {
            world
                .nodes
                .iter()
                .map(|node| node.process().filter(|_| !node.is_held.get()))
                .collect::<Option<Vec<_>>>()
        };
        pause(1_000..=1_000).await;
        let before = starts();
        let converge = convergence::cluster_and_deleted_topics(world);
        let has_converged = timeout(Duration::from_secs(8), converge).await.is_ok();
        // A dedicated controller may still be catching up.
        pause(1_000..=1_000).await;
        world.is_disk_loss_claimed.set(!has_converged || before.is_none() || before != starts());
    }
}

impl Fault {
    fn applies_to(self, plan: &Plan) -> bool {
        let is_cluster = plan.nodes().len() > 1;
        match self {
            Self::Network(fault) => is_cluster || fault == NetworkFault::BadClientLink,
            Self::StoreErrors => plan.is_tiered || plan.has_tables,
            Self::Process(ProcessFault::Churn) | Self::Disk(DiskFault::RestoredBackup) => is_cluster,
            _ => true,
        }
    }

    /// Strikes nodes that no other fault holds, first of all `victim`.
    pub(crate) async fn inject(self, world: &World, victim: Option<i32>, duration: Duration) {
        let mut nodes: Vec<&Node> = shuffled(world.nodes.iter().filter(|node| !node.is_held.get()).collect());
        nodes.sort_by_key(|node| Some(node.id) != victim);
        if self == Self::Process(ProcessFault::Rotation)
            && let Some(index) = nodes.iter().position(|node| world.plan.controllers == [node.id])
        {
            // The first two nodes stay down for long, and little happens without the only controller.
            let third = 2.min(nodes.len() - 1);
            nodes.swap(index, third);
        }
        nodes.truncate(if let Self::Process(fault) = self { fault.nodes_max() } else { 1 });
        let Some(node) = nodes.first() else { return };
        let ids: Vec<i32> = nodes.iter().map(|node| node.id).collect();
        info!("fault begins: {self:?} of {ids:?} for {duration:?}");
        nodes.iter().for_each(|node| node.is_held.set(true));
        match self {
            Self::Process(fault) => fault.strike(world, &nodes, duration).await,
            Self::Network(fault) => fault.strike(world, node, duration).await,
            Self::Disk(fault) => fault.strike(world, node, duration).await,
            Self::ClockStep => clocks::step(pick(&[-600_000, -3_000, 3_000, 600_000])),
            Self::WrongClock => {
                node.cut_power();
                clocks::skew(node);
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

/// Returns the active controller, or any broker.
pub(crate) async fn choose_victim(world: &World) -> Option<i32> {
    if rand::random_ratio(5, 8) { active_controller(world).await } else { Some(pick(&world.plan.brokers)) }
}

pub(crate) async fn active_controller(world: &World) -> Option<i32> {
    let cluster = world.client().cluster();
    Some(timeout(Duration::from_millis(200), quorum::describe(&cluster)).await.ok()?.ok()?.0.leader_id)
}
