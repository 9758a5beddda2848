//! Injects lasting faults, one at a time. Writes and metadata changes must resume while each lasts.

mod full_stop;
mod probes;
mod watch;

use std::cell::Cell;
use std::time::Duration;

use client::{Metadata, Topics};
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::elapsed;

use crate::clients::connect;
use crate::faults::DiskFault::Hung;
use crate::faults::NetworkFault::{
    BadResolvers, BrokenLink, Firewall, Isolation, NoReplication, OneWayLoss, RejectedReplication,
    SilentConnections, SlowLinks, StaleMetadata, VotersOnly,
};
use crate::faults::ProcessFault::{Kill, Pause, PowerCut, Stop};
use crate::faults::{Fault, active_controller, choose_victim};
use crate::nodes::Node;
use crate::plan::Settings;
use crate::random::{millis, one_in, pause, pick, shuffled};
use crate::world::World;
use crate::{convergence, history};

const TOPIC: &str = "probes";
pub(crate) const UNAWAITED_TOPIC: &str = "unawaited";
const PARTITIONS: usize = 3;
/// The 15 s of `docs/development/reliability.md`, and the time that a probe takes.
const OUTAGE_MAX: Duration = Duration::from_secs(17);
const FAULT_TIME: Duration = Duration::from_secs(21);
/// Below the session timeout, for faults that need not wait for it.
const SHORT_OUTAGE_MAX: Duration = Duration::from_secs(6);
/// After this time a session has expired, so that most faults have shown their effect.
const SESSION_TIME: Duration = Duration::from_secs(11);
/// Time in which the requests that a fault has stalled are given up.
const AFTERMATH: Duration = Duration::from_secs(3);
const FAULTS_PER_RUN: usize = 9;

pub(crate) async fn check(world: &World) {
    world.create_topic(TOPIC, PARTITIONS as i32, Settings::new()).await;
    world.create_topic(UNAWAITED_TOPIC, 1, Settings::new()).await;
    let mut faults = shuffled(possible_faults(world));
    faults.truncate(FAULTS_PER_RUN);
    // It makes all brokers hand over.
    faults.sort_by_key(|fault| *fault == Fault::Network(NoReplication));
    for fault in faults {
        if fault == Fault::Network(Firewall) && may_lack_successor(world) {
            continue;
        }
        convergence::cluster(world).await;
        let victim = victim_of(world, fault).await;
        let is_restarted =
            matches!(fault, Fault::Process(Kill | PowerCut | Pause) | Fault::Network(Isolation | Firewall));
        if is_restarted && one_in(if fault == Fault::Process(Kill) { 2 } else { 4 }) {
            let written_at = [(); PARTITIONS].map(|()| Cell::new(elapsed()));
            tokio::select! {
                () = restart(world, victim, fault == Fault::Process(Kill)) => {}
                () = write(world, Fault::Process(PowerCut), &written_at) => {}
            }
        }
        Box::pin(endure(world, victim, fault)).await;
        sleep(AFTERMATH).await;
    }
    Box::pin(full_stop::check(world)).await;
}

fn possible_faults(world: &World) -> Vec<Fault> {
    let mut links = vec![
        Isolation,
        OneWayLoss,
        BrokenLink,
        StaleMetadata,
        NoReplication,
        SlowLinks(260),
        SlowLinks(700),
        SilentConnections,
        BadResolvers,
    ];
    // It has many forms.
    links.extend([Firewall; 4]);
    if world.plan.controllers.len() > 1 {
        links.push(RejectedReplication);
    }
    // A controller fences the brokers that cannot reach it, unless they are the majority.
    if world.plan.brokers.len() == 3 && world.plan.controllers == [3, 4, 5] {
        links.extend([VotersOnly; 2]);
    }
    let processes = [Kill, Kill, Stop, PowerCut, Pause].map(Fault::Process);
    links.into_iter().map(Fault::Network).chain(processes).chain([Fault::Disk(Hung)]).collect()
}

/// A broker that has handed over its leaderships takes over no other's for a while.
fn may_lack_successor(world: &World) -> bool {
    let has_handed_over = |id: &&i32| history::contains(&format!("followers cannot reach broker={id}"));
    world.plan.brokers.iter().filter(has_handed_over).count() > 1
}

/// Returns whether the fault shows all its effects before a session expires.
fn is_brief(fault: Fault) -> bool {
    matches!(fault, Fault::Process(Kill | Stop) | Fault::Network(SilentConnections))
}

fn outage_max(fault: Fault) -> Duration {
    if is_brief(fault) || matches!(fault, Fault::Network(SlowLinks(..=260))) {
        SHORT_OUTAGE_MAX
    } else {
        OUTAGE_MAX
    }
}

async fn victim_of(world: &World, fault: Fault) -> &Node {
    let aimed = match fault {
        Fault::Network(VotersOnly | RejectedReplication) => active_controller(world).await,
        Fault::Network(SlowLinks(_)) if one_in(2) => active_controller(world).await,
        _ => choose_victim(world).await,
    };
    // Nothing fails over without the only controller.
    let nodes: Vec<_> = world.nodes.iter().filter(|node| world.plan.controllers != [node.id]).collect();
    nodes.iter().find(|node| Some(node.id) == aimed).copied().unwrap_or_else(|| pick(&nodes))
}

/// Kills a node, and returns while it is starting again or catching up. A slow disk lengthens that.
async fn restart(world: &World, node: &Node, has_slow_disk: bool) {
    node.is_held.set(true);
    node.kill();
    pause(1_000..=3_000).await;
    node.start();
    if has_slow_disk {
        node.disk.borrow().set_sync_time(millis(100..=400));
        let cluster = connect(&[node.id], Duration::from_secs(1));
        let is_listed = |metadata: Metadata| metadata.brokers.iter().any(|broker| broker.id.0 == node.id);
        while !cluster.metadata(Topics::All).await.is_ok_and(is_listed)
            && world.plan.brokers.contains(&node.id)
        {
            pause(50..=50).await;
        }
    }
    let events = history::after_events(node.machine, rand::random_range(1..=20));
    drop(timeout(millis(0..=pick(&[100, 1_000])), events).await);
    node.is_held.set(false);
}

async fn endure(world: &World, victim: &Node, fault: Fault) {
    let (written_at, changed_at) = ([(); PARTITIONS].map(|()| Cell::new(elapsed())), Cell::new(elapsed()));
    let can_write = !matches!(fault, Fault::Network(NoReplication | RejectedReplication));
    // Changes also do the work of the quorum's heartbeats, so some faults must meet a quorum that is idle.
    let changes_metadata = can_write
        && !is_brief(fault)
        && !(matches!(fault, Fault::Network(SlowLinks(_)) | Fault::Disk(Hung)) && one_in(2));
    let has_resumed = || {
        let times = written_at.iter().filter(|_| can_write).chain(changes_metadata.then_some(&changed_at));
        times.map(Cell::get).all(|at| elapsed() - at < Duration::from_secs(2))
    };
    // Leadership takes a session timeout to move once, and three to come back.
    let duration = if fault == Fault::Network(NoReplication) { 3 * SESSION_TIME } else { FAULT_TIME };
    let repair_early = async {
        match fault {
            Fault::Network(NoReplication) => return,
            Fault::Network(RejectedReplication) => fail_over(victim).await,
            _ => sleep(if is_brief(fault) { SHORT_OUTAGE_MAX } else { SESSION_TIME }).await,
        }
        while !has_resumed() {
            sleep(Duration::from_millis(500)).await;
        }
        if matches!(fault, Fault::Process(Kill | PowerCut)) {
            watch::health(world, fault).await;
        }
        if !one_in(8) {
            world.repair.notify_waiters();
        }
    };
    let background = async {
        tokio::join!(
            repair_early,
            join_all(world.plan.brokers.iter().map(|id| watch::metadata(world, *id, fault)))
        )
    };
    tokio::select! {
        () = fault.inject(world, Some(victim.id), duration) => {}
        _ = background => {}
        () = write(world, fault, &written_at), if can_write => {}
        () = probes::write_unawaited(world), if fault == Fault::Network(NoReplication) && !world.plan.balances() => {}
        () = probes::change_metadata(world, fault, &changed_at), if changes_metadata => {}
    }
}

async fn write(world: &World, fault: Fault, written_at: &[Cell<Duration>]) {
    join_all((0..).zip(written_at).map(|(partition, at)| probes::write(world, partition, fault, at))).await;
}

/// Makes another controller active, which then probes the brokers.
async fn fail_over(active: &Node) {
    info!("node {} is paused", active.id);
    active.pause();
    pause(4_000..=6_000).await;
    active.resume();
}
