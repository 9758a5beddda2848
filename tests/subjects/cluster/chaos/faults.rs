//! The injected faults, their durations and their repair.

use std::path::Path;

use tests::certificates::Certificates;
use tests::cluster::Cluster;
use tests::disk::{FailingSyncs, SmallDisk};
use tests::proxy::{Link, UNIDENTIFIED};
use tests::rng::TestRng;
use tests::wait;

use super::{RECOVERY_TIMEOUT, SETTINGS};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Kill,
    KillAll,
    Stop,
    Freeze,
    Isolate,
    /// Other nodes cannot reach the victim.
    CutIn,
    /// The victim cannot reach other nodes.
    CutOut,
    Slow,
    FullDisk,
    FailSyncs,
}

pub(super) const FAULTS: [Fault; 10] = [
    Fault::Kill,
    Fault::Isolate,
    Fault::FullDisk,
    Fault::Freeze,
    Fault::CutOut,
    Fault::FailSyncs,
    Fault::Kill,
    Fault::CutIn,
    Fault::Slow,
    Fault::Stop,
];

/// The node that runs on a small disk. The others write to a real disk with real syncs.
const ON_SMALL_DISK: i32 = 3;

/// A cluster and the fault injectors for its disks.
pub(super) struct Victims {
    /// The disk of node [`ON_SMALL_DISK`], if one can be mounted on this machine. Dropped before the cluster,
    /// which cannot remove a mount point.
    disk: Option<SmallDisk>,
    pub(super) cluster: Cluster,
    syncs: Option<FailingSyncs>,
    /// Kept alive because nodes read the files on every start.
    _certificates: Option<Certificates>,
}

impl Victims {
    /// `dir` holds the files that the fault injectors need.
    pub(super) fn start(dir: &Path) -> Self {
        let is_full = std::env::var_os("OTTLA_CHAOS_FULL").is_some();
        let syncs = if is_full { FailingSyncs::compile(dir) } else { None };
        let environment = syncs.as_ref().map(FailingSyncs::environment);
        let environment: Vec<(&str, &str)> =
            environment.iter().flatten().map(|(name, value)| (*name, value.as_str())).collect();
        let mut disk = None;
        let prepare = |id, data_dir: &Path| {
            if is_full && id == ON_SMALL_DISK {
                disk = SmallDisk::mount(data_dir);
            }
        };
        let certificates = std::env::var_os("OTTLA_CHAOS_TLS").map(|_| Certificates::new());
        let cluster = match &certificates {
            Some(certificates) => Cluster::start_secured(3, &SETTINGS, &environment, certificates, prepare),
            None => Cluster::start_subject(3, &SETTINGS, &environment, prepare),
        };
        Self { disk, cluster, syncs, _certificates: certificates }
    }

    /// Injects one fault and repairs it. Returns `false` if the fault is not available on this machine.
    pub(super) fn inject_fault(&mut self, fault: Fault, victim: i32, rng: &mut TestRng) -> bool {
        let cluster = &mut self.cluster;
        match fault {
            Fault::Kill => {
                cluster.kill(victim);
                rng.pause(500, 4_000);
                cluster.restart(victim);
            }
            Fault::KillAll => {
                let all: Vec<i32> = cluster.ids().collect();
                all.iter().for_each(|id| cluster.kill(*id));
                cluster.start_all(&all);
            }
            Fault::Stop => {
                cluster.stop(victim);
                cluster.restart(victim);
            }
            Fault::Freeze => {
                cluster.signal(victim, "STOP");
                rng.pause(500, 5_000);
                cluster.signal(victim, "CONT");
            }
            Fault::Isolate | Fault::CutIn | Fault::CutOut => cut(cluster, fault, victim, rng),
            Fault::Slow => {
                let slow = Link { delay_ms: 5 + rng.below(60), ..Link::default() };
                for from in cluster.ids().chain([UNIDENTIFIED]) {
                    cluster.ids().for_each(|to| cluster.set_link(from, to, slow));
                }
                rng.pause(500, 4_000);
                cluster.restore_links();
            }
            Fault::FullDisk => return self.fill_disk(rng),
            Fault::FailSyncs => return self.fail_syncs(victim),
        }
        true
    }

    /// The node must reject records while its disk is full and resume once there is space.
    fn fill_disk(&mut self, rng: &mut TestRng) -> bool {
        let Some(disk) = &self.disk else { return false };
        disk.fill();
        rng.pause(1_000, 4_000);
        disk.free();
        assert!(!self.cluster.has_exited(ON_SMALL_DISK), "a full disk has ended a node");
        true
    }

    /// The node must exit, because nothing that it writes after a failed sync can be trusted.
    fn fail_syncs(&mut self, victim: i32) -> bool {
        let Some(syncs) = &self.syncs else { return false };
        syncs.set(victim, true);
        let cluster = &mut self.cluster;
        wait::within(RECOVERY_TIMEOUT, "the node whose syncs fail ends", || cluster.has_exited(victim));
        syncs.set(victim, false);
        cluster.restart(victim);
        true
    }
}

fn cut(cluster: &Cluster, fault: Fault, victim: i32, rng: &mut TestRng) {
    let cut = Link { is_cut: true, ..Link::default() };
    for other in cluster.ids().filter(|id| *id != victim) {
        if fault != Fault::CutIn {
            cluster.set_link(victim, other, cut);
        }
        if fault != Fault::CutOut {
            cluster.set_link(other, victim, cut);
        }
    }
    // With TLS, the source of a connection cannot be identified.
    cluster.set_link(UNIDENTIFIED, victim, cut);
    rng.pause(500, 5_000);
    cluster.restore_links();
}
