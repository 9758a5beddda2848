//! The faults. Each repairs itself at its end. None goes beyond what `docs/guarantees.md` promises to survive.

use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use platform::Errno;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::{Link, Machine, elapsed};

use crate::disk::{Disk, Operation};
use crate::nodes::Node;
use crate::plan::Quorum;
use crate::random::{millis, one_in, pause, pick, shuffled};
use crate::world::World;

const CUT: Link = Link { loss: 100, delay: Duration::ZERO };
/// Time in which a node must have exited after SIGTERM.
const STOP_TIME_MAX: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Kill,
    Stop,
    PowerCut,
    /// Right after a chosen disk operation.
    TimedPowerCut,
    PowerCutOfAll,
    PowerCutInRecovery,
    Pause,
    SwappedAddresses,
    Isolation,
    OneWayLoss,
    BrokenLink,
    BadLinks,
    SilentConnections,
    BadClientLink,
    SlowDisk,
    HungDisk,
    FullDisk,
    FailingDisk,
    ReplacedDisk,
    RestoredBackup,
    ClockStep,
    StoreErrors,
}

use Fault::*;

const ALL: [Fault; 22] = [
    Kill,
    Stop,
    PowerCut,
    TimedPowerCut,
    PowerCutOfAll,
    PowerCutInRecovery,
    Pause,
    SwappedAddresses,
    Isolation,
    OneWayLoss,
    BrokenLink,
    BadLinks,
    SilentConnections,
    BadClientLink,
    SlowDisk,
    HungDisk,
    FullDisk,
    FailingDisk,
    ReplacedDisk,
    RestoredBackup,
    ClockStep,
    StoreErrors,
];

/// Injects a random subset of the faults, some of them at the same time.
pub(crate) async fn inject(world: &World) {
    let mut chosen: Vec<Fault> =
        ALL.into_iter().filter(|fault| fault.applies_to(world) && one_in(3)).collect();
    chosen.push(pick(&[Kill, TimedPowerCut, PowerCutOfAll]));
    info!(faults = ?chosen);
    let (end, has_lost_disk) = (elapsed() + millis(20_000..=45_000), Cell::new(false));
    let series = async |_| {
        while elapsed() < end {
            let fault = pick(&chosen);
            if !matches!(fault, ReplacedDisk | RestoredBackup) || !has_lost_disk.replace(true) {
                fault
                    .inject(world, pick(&[millis(0..=500), millis(500..=4_000), millis(4_000..=14_000)]))
                    .await;
            }
            pause(0..=5_000).await;
        }
    };
    join_all((0..rand::random_range(1..=2)).map(series)).await;
    // Whatever has a timestamp from before a step back would otherwise stay young for minutes.
    virtual_os::step_wall_clock(world.clock_lag_ms.get());
}

impl Fault {
    fn applies_to(self, world: &World) -> bool {
        match self {
            // A quorum of two cannot lose a disk.
            ReplacedDisk | RestoredBackup => {
                world.plan.replicas() == 3 && world.plan.quorum != Quorum::Changing
            }
            SwappedAddresses | Isolation | OneWayLoss | BrokenLink | BadLinks | SilentConnections => {
                world.nodes.len() > 1
            }
            StoreErrors => world.plan.is_tiered,
            _ => true,
        }
    }

    /// Strikes nodes that no other fault holds.
    pub(crate) async fn inject(self, world: &World, duration: Duration) {
        let is_only_controller = |node: &Node| world.plan.controllers == [node.id];
        let can_strike = |node: &&Node| {
            !(node.is_held.get() || matches!(self, ReplacedDisk | RestoredBackup) && is_only_controller(node))
        };
        let mut nodes = shuffled(world.nodes.iter().filter(can_strike).collect());
        let count = match self {
            PowerCutOfAll => nodes.len().max(1),
            SwappedAddresses => 2,
            _ => 1,
        };
        if nodes.len() < count {
            return;
        }
        nodes.truncate(count);
        let ids: Vec<i32> = nodes.iter().map(|node| node.id).collect();
        info!("fault begins: {self:?} of {ids:?} for {duration:?}");
        nodes.iter().for_each(|node| node.is_held.set(true));
        match self {
            Kill | Stop | PowerCut | TimedPowerCut | PowerCutOfAll | PowerCutInRecovery | Pause
            | SwappedAddresses => {
                self.strike_processes(&nodes, duration).await;
            }
            Isolation | OneWayLoss | BrokenLink | BadLinks | SilentConnections | BadClientLink => {
                self.strike_network(world, nodes[0].machine, duration).await;
            }
            SlowDisk | HungDisk | FullDisk | FailingDisk | ReplacedDisk | RestoredBackup => {
                self.strike_disk(nodes[0], duration).await;
            }
            ClockStep => {
                let step_ms = pick(&[-600_000, -3_000, 3_000, 600_000]);
                info!(step_ms, "the clock steps");
                world.clock_lag_ms.set((world.clock_lag_ms.get() - step_ms).max(0));
                virtual_os::step_wall_clock(step_ms);
            }
            StoreErrors => {
                world.store.failures.store(pick(&[30, 100]), Ordering::Relaxed);
                sleep(duration).await;
                world.store.failures.store(0, Ordering::Relaxed);
            }
        }
        nodes.iter().for_each(|node| node.is_held.set(false));
        info!("fault ends: {self:?} of {ids:?}");
    }

    async fn strike_processes(self, nodes: &[&Node], duration: Duration) {
        let node = nodes[0];
        let cut_power = || {
            info!("power is cut");
            nodes.iter().for_each(|node| node.cut_power());
        };
        match self {
            Kill => node.kill(),
            Stop => stop(node).await,
            Pause => node.process().into_iter().for_each(virtual_os::Process::pause),
            TimedPowerCut | PowerCutOfAll => {
                rare_moment(node, 3).await;
                cut_power();
            }
            PowerCutInRecovery => {
                if one_in(2) {
                    node.kill();
                } else {
                    cut_power();
                }
                node.start();
                rare_moment(node, 30).await;
                cut_power();
            }
            _ => cut_power(),
        }
        if self == SwappedAddresses {
            node.machine.swap_addresses(nodes[1].machine);
        }
        sleep(if self == PowerCutOfAll { duration / 4 } else { duration }).await;
        node.process().into_iter().for_each(virtual_os::Process::resume);
    }

    async fn strike_network(self, world: &World, machine: Machine, duration: Duration) {
        let others =
            shuffled(world.nodes.iter().map(|node| node.machine).filter(|other| *other != machine).collect());
        let both_ways = |others: &[Machine]| {
            others.iter().flat_map(|other| [(machine, *other), (*other, machine)]).collect()
        };
        let bad = || Link { loss: pick(&[0, 5, 30]), delay: millis(0..=400) };
        let (links, link): (Vec<_>, _) = match self {
            Isolation if one_in(2) => {
                (both_ways(&[&others[..], &[world.clients, world.store.machine]].concat()), CUT)
            }
            Isolation => (both_ways(&others), CUT),
            OneWayLoss if one_in(2) => (others.iter().map(|other| (machine, *other)).collect(), CUT),
            OneWayLoss => (others.iter().map(|other| (*other, machine)).collect(), CUT),
            BrokenLink => (both_ways(&others[..1]), CUT),
            BadLinks => (both_ways(&others), bad()),
            BadClientLink => (vec![pick(&both_ways(&[world.clients]))], pick(&[CUT, bad()])),
            _ => {
                others.iter().for_each(|other| machine.silence_connections(*other));
                (Vec::new(), CUT)
            }
        };
        let names: Vec<_> =
            links.iter().map(|(from, to)| format!("{} to {}", from.name(), to.name())).collect();
        info!(?names, ?link, "links change");
        links.iter().for_each(|(from, to)| from.set_link(*to, link));
        sleep(duration).await;
        links.iter().for_each(|(from, to)| from.set_link(*to, Link::default()));
    }

    async fn strike_disk(self, node: &Node, duration: Duration) {
        let disk = node.disk.borrow().clone();
        match self {
            SlowDisk => disk.set_sync_time(millis(50..=1_000)),
            HungDisk => disk.set_hung(true),
            FullDisk => disk.fs.set_capacity(Some(disk.fs.used_bytes() + rand::random_range(0..20_000))),
            FailingDisk if one_in(2) => disk.fs.fail_sync(rand::random_range(0..20), Errno::IO),
            FailingDisk => disk.fs.fail_operation(rand::random_range(0..100), Errno::IO),
            _ => {}
        }
        disk.fs.set_cold(self == SlowDisk);
        node.may_fail.set(matches!(self, FullDisk | FailingDisk));
        let backup = (self == RestoredBackup).then(|| disk.copy());
        sleep(duration).await;
        // The node may have exited, which leaves it with another view of the disk.
        let disk = node.disk.borrow().clone();
        disk.set_sync_time(millis(1..=5));
        disk.set_hung(false);
        disk.fs.set_cold(false);
        disk.fs.set_capacity(None);
        disk.fs.heal();
        match self {
            ReplacedDisk | RestoredBackup => {
                node.cut_power();
                node.disk.replace(backup.unwrap_or_else(Disk::new));
                info!("node {} has another disk", node.id);
            }
            FailingDisk if one_in(2) => node.cut_power(),
            FailingDisk => node.kill(),
            // Time for a node that is about to exit.
            FullDisk => sleep(Duration::from_secs(3)).await,
            _ => {}
        }
        node.reap();
        node.may_fail.set(self == FullDisk && node.process().is_some());
    }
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

/// Waits a limited time for a disk operation, which is one of the next `count` of its kind.
async fn rare_moment(node: &Node, count: u32) {
    use Operation::*;
    let operation = pick(&[Create, Remove, Rename, Resize, SyncDir, SyncFile]);
    let moment = node.disk.borrow().after(operation, rand::random_range(1..=count));
    drop(timeout(Duration::from_secs(4), moment).await);
}
