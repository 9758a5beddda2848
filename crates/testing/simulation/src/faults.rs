//! The faults. Each repairs itself at its end. None goes beyond what `docs/guarantees.md` promises to survive.

mod copies;
mod damage;
mod disks;
mod network;
pub(crate) mod operator;
mod processes;

use std::hash::RandomState;
use std::sync::atomic::Ordering;
use std::time::Duration;

use client::admin::quorum;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::elapsed;

pub(crate) use disks::DiskFault;
pub(crate) use network::NetworkFault;
pub(crate) use processes::{ProcessFault, stop_all};

use crate::focus::Focus;
use crate::nodes::Node;
use crate::plan::Quorum;
use crate::random::{millis, one_in, pause, pick, shuffled};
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

/// Injects a random subset of the faults, some of them at the same time.
pub(crate) async fn inject(world: &World) {
    let all = ProcessFault::ALL.map(Fault::Process).into_iter().chain(DiskFault::ALL.map(Fault::Disk));
    let all = all.chain(NetworkFault::ALL.map(Fault::Network)).chain([
        Fault::ClockStep,
        Fault::WrongClock,
        Fault::StoreErrors,
    ]);
    let rarity = pick(&[3, 8]);
    let mut chosen: Vec<Fault> = all.filter(|_| one_in(rarity)).collect();
    chosen.extend([0, 1].map(|_| Fault::Process(pick(&ProcessFault::SEVERE))));
    chosen.retain(|fault| fault.applies_to(world));
    let mut typical = typical_of(world.plan.focus);
    typical.retain(|fault| fault.applies_to(world));
    let is_orderly = world.plan.focus.is_orderly();
    info!(faults = ?chosen);
    // A replica misses a tombstone, or records that are only in the store, only if it is away for long.
    let longest_ms = match world.plan.focus {
        Focus::Compaction | Focus::ReusedName | Focus::Tiering => 10_000,
        Focus::Metadata | Focus::Transactions => 5_000,
        Focus::Undelete => 3_000,
        _ => pick(&[1_500, 5_000, 10_000]),
    };
    // Nearly every fault stops a single node, which then does little that the next one could interrupt.
    let calm_ms = if world.nodes.len() == 1 { pick(&[0, 4_000]) } else { 0 };
    let end = elapsed() + millis(30_000..=50_000);
    let duration = || pick(&[millis(0..=500), millis(0..=longest_ms), millis(longest_ms / 2..=longest_ms)]);
    let series = async {
        let selection = RandomState::new();
        while elapsed() < end {
            if !typical.is_empty()
                && (is_orderly || !one_in(if world.plan.focus == Focus::ReusedName { 8 } else { 3 }))
            {
                world.await_writes(10).await;
                pick(&typical)
                    .inject(world, choose_victim(world).await, millis(longest_ms / 4..=longest_ms))
                    .await;
            } else if one_in(2) {
                ambush(world, &selection, pick(&chosen), duration()).await;
            } else {
                world.await_writes(pick(&[10, 40])).await;
                pick(&chosen).inject(world, choose_victim(world).await, duration()).await;
            }
            allow_next_disk_loss(world).await;
            pause(0..=calm_ms).await;
        }
    };
    // Mostly absent: a cluster that is nearly always down does little that a fault could interrupt.
    let overlapping = async {
        let is_present = !is_orderly && one_in(if typical.is_empty() { 2 } else { 6 });
        while is_present && elapsed() < end {
            pick(&chosen).inject(world, None, duration()).await;
            world.await_writes(pick(&[10, 40])).await;
        }
    };
    tokio::join!(series, overlapping);
    clocks::catch_up();
}

/// Returns the faults that a feature has most to fear.
fn typical_of(focus: Focus) -> Vec<Fault> {
    use DiskFault::{Decay, Removal, RestoredBackup};
    use Fault::{Disk, Network, Process, StoreErrors};
    use NetworkFault::{Isolation, StaleMetadata};
    use ProcessFault::{Churn, Rotation, StaggeredCrash, TimedPowerCutOfAll};
    match focus {
        Focus::Compaction => vec![Process(Churn), Process(Rotation)],
        Focus::Deletions => vec![Process(Churn), Process(Rotation), Network(Isolation)],
        Focus::LossyElections => vec![Process(Churn)],
        Focus::Damage => vec![Disk(Decay), Disk(Decay), Disk(Removal), Disk(Removal), Process(Churn)],
        Focus::Metadata => vec![Process(Rotation)],
        Focus::ReusedName => vec![Network(StaleMetadata)],
        Focus::Undelete => vec![Process(Rotation), Disk(RestoredBackup), Disk(RestoredBackup)],
        Focus::Unsynced => vec![Process(StaggeredCrash)],
        Focus::Transactions | Focus::Groups | Focus::Queues | Focus::Schemas => {
            vec![Process(Churn), Process(TimedPowerCutOfAll), Network(Isolation), Network(Isolation)]
        }
        Focus::Tiering => {
            vec![
                Process(Churn),
                Process(Rotation),
                Disk(DiskFault::Replaced),
                Network(Isolation),
                StoreErrors,
            ]
        }
        Focus::Scale => vec![Process(Churn), Process(Rotation), Disk(DiskFault::Replaced)],
        Focus::Tables => vec![Process(Churn), Network(Isolation), StoreErrors],
        Focus::Mixed | Focus::Availability | Focus::Reassignments | Focus::Mirrors | Focus::Upgrade => {
            Vec::new()
        }
    }
}

/// Strikes a node just after it has logged something unusual, with a power cut or with `fault`.
async fn ambush(world: &World, selection: &RandomState, fault: Fault, duration: Duration) {
    let Ok(Ok(machine)) = timeout(AMBUSH_WAIT_MAX, history::after_rare_event(selection.clone())).await else {
        return;
    };
    let victim = world.nodes.iter().find(|node| node.machine == machine).map(|node| node.id);
    pause(0..=pick(&[0, 20, 300, 1_500])).await;
    let cuts = [ProcessFault::PowerCut, ProcessFault::PowerCutOfAll].map(Fault::Process);
    pick(&[cuts[0], cuts[1], fault]).inject(world, victim, duration).await;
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
    fn applies_to(self, world: &World) -> bool {
        match self {
            Self::Network(fault) => world.nodes.len() > 1 || fault == NetworkFault::BadClientLink,
            Self::StoreErrors => world.plan.is_tiered || world.plan.has_tables,
            Self::Process(ProcessFault::Churn) | Self::Disk(DiskFault::RestoredBackup) => {
                world.nodes.len() > 1
            }
            Self::Disk(DiskFault::Full) => !world.undeletes_topics.get(),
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
    match world.plan.focus {
        Focus::Metadata if !one_in(3) => active_controller(world).await,
        Focus::Availability if one_in(2) => active_controller(world).await,
        _ if one_in(4) => active_controller(world).await,
        _ => Some(pick(&world.plan.brokers)),
    }
}

pub(crate) async fn active_controller(world: &World) -> Option<i32> {
    let cluster = world.client().cluster();
    Some(timeout(Duration::from_millis(200), quorum::describe(&cluster)).await.ok()?.ok()?.0.leader_id)
}
