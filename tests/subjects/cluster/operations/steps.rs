//! The operations, each done as the manual describes it.

use std::path::Path;
use std::time::Duration;

use tests::broker_process::binary;
use tests::rng::TestRng;
use tests::tool::Tool;
use tests::wait;

use super::deployment::Deployment;
use super::scaling;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    ReplaceDisk,
    SwapAddresses,
    StepClock,
    FillDisk,
    Maintain,
    AddAndDrainBroker,
    GrowAndDecommission,
    GrowAndRebuild,
    BackUpAndRestore,
    LoseAndRecoverMajority,
}

pub(super) const OPERATIONS: [Operation; 10] = [
    Operation::ReplaceDisk,
    Operation::SwapAddresses,
    Operation::StepClock,
    Operation::FillDisk,
    Operation::Maintain,
    Operation::AddAndDrainBroker,
    Operation::GrowAndDecommission,
    Operation::GrowAndRebuild,
    Operation::BackUpAndRestore,
    Operation::LoseAndRecoverMajority,
];

impl Operation {
    /// Causes the problem, waits until it is reported, and repairs it. The first of `nodes` is the one it is about.
    pub(super) fn run(self, deployment: &mut Deployment, nodes: [i32; 3], rng: &mut TestRng) {
        let [node, others @ ..] = nodes;
        match self {
            Self::ReplaceDisk => {
                take_down(deployment, node, rng);
                deployment.cluster.wipe(node);
                deployment.restart(node);
            }
            Self::SwapAddresses => {
                others.iter().for_each(|id| deployment.cluster.kill(*id));
                deployment.assert_unhealthy();
                deployment.cluster.start_swapped(others, Duration::from_millis(500 + rng.below(2_000)));
            }
            Self::StepClock => step_clock(deployment, node, rng),
            Self::FillDisk => fill_disk(deployment, node),
            Self::Maintain => scaling::maintain(deployment, node),
            Self::AddAndDrainBroker => scaling::add_and_drain_broker(deployment, nodes),
            Self::GrowAndDecommission => scaling::grow_and_decommission(deployment),
            Self::GrowAndRebuild => scaling::grow_and_rebuild(deployment),
            Self::BackUpAndRestore => back_up_and_restore(deployment, node, rng),
            Self::LoseAndRecoverMajority => lose_and_recover_majority(deployment, node, others),
        }
    }
}

/// Kills or stops a node. Half of the time, the repair follows before the cluster has noticed.
fn take_down(deployment: &mut Deployment, node: i32, rng: &mut TestRng) {
    if rng.is(50) {
        deployment.cluster.kill(node);
    } else {
        deployment.cluster.await_safe_to_stop(node);
        deployment.cluster.stop(node);
    }
    if rng.is(50) {
        deployment.assert_unhealthy();
        deployment.await_finding("KafkaBrokerFenced", &format!("Broker {node} "));
        deployment.ledger.await_progress(5);
    }
}

fn step_clock(deployment: &Deployment, node: i32, rng: &mut TestRng) {
    // Below an hour: beyond that, a leader rightly refuses the producers' timestamps.
    let seconds = 120 + i64::try_from(rng.below(3_000)).unwrap();
    deployment.clocks.set_offset(node, if rng.is(50) { seconds } else { -seconds });
    deployment.await_finding("KafkaClockSkew", &format!("broker {node}"));
    deployment.ledger.await_progress(40);
    deployment.cluster.ottla(&["cluster", "health", "--wait", "60s"]).succeeds();
    deployment.clocks.set_offset(node, 0);
}

fn fill_disk(deployment: &Deployment, node: i32) {
    let disk = deployment.disks.get(&node).expect("mounting a small disk needs root");
    // The broker may free space by itself, for example by deleting a replica that has moved. Then the disk is filled again.
    let recoveries = || deployment.cluster.log(node).matches("accepting records again").count();
    loop {
        let before = recoveries();
        disk.fill();
        deployment.await_findings("the full disk", |findings| {
            findings.iter().any(|finding| finding["check"] == "KafkaDiskRefusesRecords")
                || recoveries() > before
        });
        deployment.ledger.await_progress(5);
        let health = deployment.cluster.ottla(&["cluster", "health"]).run();
        if health.code == Some(1) && health.stdout.contains(&format!("broker {node} is full")) {
            break;
        }
        wait::until("the disk is not reported because it has space again", || recoveries() > before);
    }
    disk.free();
}

fn back_up_and_restore(deployment: &mut Deployment, node: i32, rng: &mut TestRng) {
    let backup = tempfile::NamedTempFile::new().unwrap();
    let tar = |mode: &str, dir: &Path| Tool::new("tar").arg("-C").arg(dir).arg(mode).arg(backup.path());
    let data_dir = deployment.cluster.data_dir(node);
    // Exit code 1 means that files changed while they were read.
    let archived = tar("-cSf", &data_dir).args(["--ignore-failed-read", "."]).run();
    assert!(matches!(archived.code, Some(0 | 1)), "{archived}");
    deployment.ledger.await_progress(20);
    take_down(deployment, node, rng);
    deployment.cluster.wipe(node);
    tar("-xf", &data_dir).succeeds();
    deployment.restart(node);
}

/// The survivor is in every ISR, so the recovery has no acknowledged record to lose.
fn lose_and_recover_majority(deployment: &mut Deployment, survivor: i32, lost: [i32; 2]) {
    for id in lost {
        deployment.cluster.kill(id);
    }
    deployment.await_finding("KafkaNoActiveController", "");
    deployment.cluster.kill(survivor);
    let recover = Tool::new(binary()).args(["storage", "recover-quorum", "--yes", "--config"]);
    recover.arg(deployment.cluster.properties_file(survivor)).succeeds();
    deployment.cluster.restart(survivor);
    deployment.assert_unhealthy();
    for id in lost {
        deployment.cluster.wipe(id);
    }
    deployment.cluster.start_all(&lost);
}
