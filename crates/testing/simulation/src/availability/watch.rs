//! Checks that the cluster does not overreact to a fault, and that it reports a broker that is gone.

use std::collections::BTreeMap;
use std::time::Duration;

use client::Topics;
use client::admin::quorum;
use tokio::time::sleep;

use super::TOPIC;
use crate::clients::connect;
use crate::convergence;
use crate::faults::Fault;
use crate::faults::NetworkFault::{NoReplication, RejectedReplication, SilentConnections, SlowLinks};
use crate::world::World;

/// A fault of one node fences at most one broker. Slow links and silent connections fence none and shrink no ISR, and slow links
/// cause no election. Leadership does not move in circles.
pub(super) async fn metadata(world: &World, broker: i32, fault: Fault) {
    let is_harmless = matches!(fault, Fault::Network(SlowLinks(_) | SilentConnections));
    let (fenced_max, interval_ms) = match fault {
        Fault::Network(SlowLinks(_) | SilentConnections | NoReplication) => (0, 1_000),
        // A broker that refuses connections counts as dead until its next heartbeat, unless most do.
        Fault::Network(RejectedReplication) => (world.plan.brokers.len() / 2, 50),
        _ => (1, 1_000),
    };
    let (cluster, mut first_epoch) = (connect(&[broker], Duration::from_secs(2)), None);
    let mut leaders: BTreeMap<i32, Vec<_>> = BTreeMap::new();
    loop {
        if let Ok(metadata) = cluster.metadata(Topics::All).await {
            for partition in
                metadata.topics.iter().filter(|it| &*it.name == TOPIC).flat_map(|it| &it.partitions)
            {
                // A partition that self-balancing moves has further replicas, which are not in sync yet.
                let is_shrunk = partition.isr.len() < world.plan.replicas();
                assert!(!is_shrunk || !is_harmless, "{fault:?} has shrunk the ISR of {partition:?}");
                let earlier = leaders.entry(partition.index).or_default();
                earlier.pop_if(|last| *last == partition.leader);
                assert!(
                    !earlier.contains(&partition.leader)
                        || fault != Fault::Network(NoReplication)
                        || world.plan.balances(),
                    "leadership has returned after {earlier:?} in {partition:?}"
                );
                earlier.push(partition.leader);
            }
            let fenced = world.plan.brokers.len() - metadata.brokers.len();
            assert!(fenced <= fenced_max, "{fault:?} has fenced {fenced} brokers");
        }
        if matches!(fault, Fault::Network(SlowLinks(_)))
            && let Ok((state, _)) = quorum::describe(&cluster).await
        {
            assert_eq!(
                *first_epoch.get_or_insert(state.leader_epoch),
                state.leader_epoch,
                "the quorum's epoch"
            );
        }
        sleep(Duration::from_millis(interval_ms)).await;
    }
}

pub(super) async fn health(world: &World, fault: Fault) {
    let running = world.running_brokers();
    let problems = convergence::problems(&connect(&running, Duration::from_secs(3))).await;
    assert!(
        running == world.plan.brokers || !problems.unwrap().is_empty(),
        "the health checks miss {fault:?}"
    );
}
