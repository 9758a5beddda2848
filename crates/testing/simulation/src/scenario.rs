//! The course of one run.

use std::rc::Rc;
use std::time::Duration;

use client::Topics;
use client::admin::partitions;
use futures_util::future::join_all;
use model::BrokerId;
use tokio::task::{LocalSet, spawn_local};
use tokio::time::timeout;
use tracing::info;

use crate::alarms::Cause;
use crate::faults::{Script, Strikes};
use crate::focus::Focus;
use crate::nodes::{Node, restart_nodes};
use crate::plan::Plan;
use crate::random::{one_in, pause, pick};
use crate::world::{Phase, World};
use crate::{
    alarms, availability, clocks, convergence, faults, history, lookups, reassignments, rehearsals, restore,
    reuse, workloads,
};

/// Limit for each step that follows the faults, or precedes them.
const STEP_TIME_MAX: Duration = Duration::from_secs(400);

pub(crate) fn run(seed: u64, strikes: Strikes) {
    virtual_os::set_preemption(pick(&[0, 10, 100]));
    let world = Rc::new(World::new(Plan::new(seed)));
    let script = Script::draw(seed, &world.plan, strikes);
    info!("{:?}", world.plan);
    if one_in(3) {
        world.nodes.iter().for_each(clocks::skew);
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    LocalSet::new().block_on(&runtime, play(world, &script));
}

async fn play(world: Rc<World>, script: &Script) {
    let supervised = Rc::clone(&world);
    spawn_local(async move { restart_nodes(&supervised.nodes).await });
    let workloads = step("the setup", async {
        convergence::cluster(&world).await;
        workloads::prepare(&world).await
    })
    .await;
    let running: Vec<_> =
        workloads.into_iter().map(|(name, workload)| (name, spawn_local(workload))).collect();
    pause(0..=3_000).await;

    world.phase.set(Phase::Faults);
    let faults = async {
        match world.plan.focus {
            Focus::Availability => Box::pin(availability::check(&world)).await,
            Focus::Reassignments => reassignments::check(&world).await,
            _ => faults::inject(&world, script).await,
        }
    };
    let is_frequent = world.plan.focus == Focus::Deletions || world.plan.focus.allows_one_in(2);
    tokio::select! {
        () = faults => {}
        () = rehearsals::run(&world.nodes, is_frequent), if world.plan.focus != Focus::Unsynced => {}
    }

    info!("the faults have ended");
    world.phase.set(Phase::Recovery);
    let reviving = spawn_local(revive_partitions(Rc::clone(&world)));
    let finish = async |(name, task): (&str, tokio::task::JoinHandle<_>)| step(name, task).await.unwrap();
    let final_checks: Vec<workloads::FinalCheck> = join_all(running.into_iter().map(finish)).await;
    step("convergence", convergence::cluster(&world)).await;
    step("reading the replicas", convergence::logs(&world)).await;
    alarms::end_all();
    step("the final checks", join_all(final_checks)).await;
    step("the lookups", lookups::check(&world)).await;
    convergence::resources(&world).await;
    step("the use of everything", Box::pin(reuse::check(&world))).await;
    if matches!(world.plan.focus, Focus::Tables | Focus::Tiering) {
        step("the restore", Box::pin(restore::check(&world))).await;
    } else if world.plan.focus == Focus::Damage {
        step("the removal on all nodes", Box::pin(faults::operator::act_on_all(&world))).await;
    } else if world.plan.log_dirs.len() > 1 && world.plan.brokers.len() > 1 {
        // A single replica on that disk has no leader for good, and the restarts that would revive it would stop its broker.
        reviving.abort();
        step("the return to a failed disk's broker", Box::pin(reuse::after_failed_dir(&world))).await;
    }
}

pub(crate) async fn step<T>(name: &str, work: impl Future<Output = T>) -> T {
    timeout(STEP_TIME_MAX, work).await.unwrap_or_else(|_| panic!("{name} did not finish"))
}

/// Does what the manual says for a partition that waits for an operator. All nodes are running, so no record may be lost.
async fn revive_partitions(world: Rc<World>) {
    // A broker with several directories reports where a replica is some time after it got it, and no client can tell when.
    let are_all_new = world.plan.log_dirs.len() > 1;
    let is_new = |name: &str| {
        are_all_new
            || !world.ledgers.borrow().contains_key(name)
            || world.deleted_topics.borrow().contains(name)
    };
    loop {
        pause(20_000..=40_000).await;
        let cluster = world.client().cluster();
        let Ok(metadata) = cluster.metadata(Topics::All).await else { continue };
        let (mut to_elect, mut lacks_files) = (Vec::new(), false);
        for topic in &metadata.topics {
            let is_new = is_new(&topic.name);
            for partition in topic.partitions.iter().filter(|partition| partition.leader.is_none()) {
                let has_lost_files = |id: &BrokerId| {
                    let loses_files =
                        |it: &Cause| matches!(it, Cause::Lost | Cause::Copied | Cause::Damage(_));
                    alarms::is_excused(world.node(id.0).machine, Duration::ZERO, loses_files)
                };
                // A change of that feature erases the last known leader. While it is off, the ISR keeps its last member, even if that
                // has lost its disk.
                let lacks_candidates = history::contains("eligible.leader.replicas.version is set to")
                    && partition.isr.iter().all(has_lost_files);
                if lacks_candidates || is_new && partition.replicas.iter().any(has_lost_files) {
                    to_elect.push((topic.name.to_string(), partition.index));
                }
                lacks_files |= is_new && alarms::is_uncertain(&topic.name, partition.index);
            }
        }
        if !to_elect.is_empty() {
            drop(partitions::elect_abandoning_remote(&cluster, Some(&to_elect)).await);
        }
        if lacks_files {
            world.nodes.iter().for_each(Node::kill);
        }
    }
}
