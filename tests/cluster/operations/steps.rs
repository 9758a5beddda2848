//! The operations, each done as the manual describes it.

use std::path::Path;
use std::time::Duration;

use tests::broker_process::binary;
use tests::chance::Chance;
use tests::tool::Tool;
use tests::wait;

use super::ledger::TOPICS;
use super::site::Site;

#[derive(Clone, Copy, Debug)]
pub(super) enum Operation {
    ReplaceDisk,
    SwapAddresses,
    StepClock,
    FillDisk,
    AddAndDrainBroker,
    BackUpAndRestore,
    LoseAndRecoverMajority,
}

pub(super) const OPERATIONS: [Operation; 7] = [
    Operation::ReplaceDisk,
    Operation::SwapAddresses,
    Operation::StepClock,
    Operation::FillDisk,
    Operation::AddAndDrainBroker,
    Operation::BackUpAndRestore,
    Operation::LoseAndRecoverMajority,
];

impl Operation {
    /// Causes the problem, waits until it is reported, and repairs it. The first of `nodes` is the one it is about.
    pub(super) fn run(self, site: &mut Site, nodes: [i32; 3], chance: &mut Chance) {
        let [node, others @ ..] = nodes;
        match self {
            Self::ReplaceDisk => {
                take_down(site, node, chance);
                site.cluster.wipe(node);
                site.cluster.restart(node);
            }
            Self::SwapAddresses => {
                others.iter().for_each(|id| site.cluster.kill(*id));
                site.assert_unhealthy();
                site.cluster.start_swapped(others, Duration::from_millis(500 + chance.below(2_000)));
            }
            Self::StepClock => step_clock(site, node, chance),
            Self::FillDisk => fill_disk(site, node),
            Self::AddAndDrainBroker => add_and_drain_broker(site, nodes),
            Self::BackUpAndRestore => back_up_and_restore(site, node, chance),
            Self::LoseAndRecoverMajority => lose_and_recover_majority(site, node, others),
        }
    }
}

/// Kills or stops a node. Half of the time, the repair follows before the cluster has noticed.
fn take_down(site: &mut Site, node: i32, chance: &mut Chance) {
    if chance.is(50) {
        site.cluster.kill(node);
    } else {
        site.cluster.stop(node);
    }
    if chance.is(50) {
        site.assert_unhealthy();
        site.await_finding("KafkaBrokerFenced", &format!("Broker {node} "));
        site.ledger.await_progress(5);
    }
}

fn step_clock(site: &Site, node: i32, chance: &mut Chance) {
    // Below an hour: beyond that, a leader rightly refuses the producers' timestamps.
    let seconds = 120 + i64::try_from(chance.below(3_000)).unwrap();
    site.clocks.set_offset(node, if chance.is(50) { seconds } else { -seconds });
    site.await_finding("KafkaClockSkew", &format!("broker {node}"));
    site.ledger.await_progress(40);
    site.cluster.ottla(&["cluster", "health", "--wait", "60s"]).succeeds();
    site.clocks.set_offset(node, 0);
}

fn fill_disk(site: &Site, node: i32) {
    let disk = site.disks.get(&node).expect("mounting a small disk needs root");
    // The broker may free space by itself, for example by deleting a replica that has moved. Then the disk is filled again.
    let recoveries = || site.cluster.log(node).matches("accepting records again").count();
    loop {
        let before = recoveries();
        disk.fill();
        site.await_findings("the full disk", |findings| {
            findings.iter().any(|finding| finding["check"] == "KafkaDiskRefusesRecords")
                || recoveries() > before
        });
        site.ledger.await_progress(5);
        let health = site.cluster.ottla(&["cluster", "health"]).run();
        if health.code == Some(1) && health.stdout.contains(&format!("broker {node} is full")) {
            break;
        }
        wait::until("the disk is not reported because it has space again", || recoveries() > before);
    }
    disk.free();
}

fn add_and_drain_broker(site: &mut Site, [node, second, third]: [i32; 3]) {
    let added = site.cluster.add_broker();
    let (id, replicas) = (added.to_string(), format!("{added},{second},{third}"));
    let topic = TOPICS[usize::try_from(node - 1).unwrap()];
    site.cluster.ottla(&["partition", "move", topic, "--to", &replicas, "--wait", "--yes"]).succeeds();
    site.await_recovery();
    let refused = site.cluster.ottla(&["broker", "forget", &id, "--yes"]).fails();
    assert!(refused.stderr.contains("drain"), "{refused}");
    site.cluster.ottla(&["broker", "drain", &id, "--wait", "--yes"]).succeeds();
    site.cluster.stop(added);
    site.await_finding("KafkaBrokerFenced", &format!("Broker {id} "));
    site.cluster.remove_last_broker();
    site.cluster.ottla(&["broker", "forget", &id, "--yes"]).succeeds();
}

fn back_up_and_restore(site: &mut Site, node: i32, chance: &mut Chance) {
    let backup = tempfile::NamedTempFile::new().unwrap();
    let tar = |mode: &str, dir: &Path| Tool::new("tar").arg("-C").arg(dir).arg(mode).arg(backup.path());
    let data_dir = site.cluster.data_dir(node);
    // Exit code 1 means that files changed while they were read.
    let archived = tar("-cSf", &data_dir).args(["--ignore-failed-read", "."]).run();
    assert!(matches!(archived.code, Some(0 | 1)), "{archived}");
    site.ledger.await_progress(20);
    take_down(site, node, chance);
    site.cluster.wipe(node);
    tar("-xf", &data_dir).succeeds();
    site.cluster.restart(node);
}

/// The survivor is in every ISR, so the recovery has no acknowledged record to lose.
fn lose_and_recover_majority(site: &mut Site, survivor: i32, lost: [i32; 2]) {
    for id in lost {
        site.cluster.kill(id);
    }
    site.await_finding("KafkaNoActiveController", "");
    site.cluster.kill(survivor);
    let recover = Tool::new(binary()).args(["storage", "recover-quorum", "--yes", "--config"]);
    recover.arg(site.cluster.properties_file(survivor)).succeeds();
    site.cluster.restart(survivor);
    site.assert_unhealthy();
    for id in lost {
        site.cluster.wipe(id);
    }
    site.cluster.start_all(&lost);
}
