//! Changes feature levels while the other workloads run.
//!
//! A rolling upgrade is modelled with the unstable `metadata.version`: the nodes come to support it one by one, as each restarts with another
//! setting. The cluster may adopt that level only once all nodes do.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use client::admin::features::{self, Direction};
use client::{ClientError, Cluster};
use tracing::info;

use super::{FinalCheck, Workload};
use crate::clients::connect;
use crate::history;
use crate::plan::Quorum;
use crate::random::{pause, pick, shuffled};
use crate::world::{World, eventually};

const METADATA_VERSION: &str = "metadata.version";
/// The features that are switched off and on, with their highest levels.
const OPTIONAL: [(&str, i16); 3] =
    [("transaction.version", 2), ("group.version", 1), ("eligible.leader.replicas.version", 1)];

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let next_level = world.client().retry(metadata_version).await + 1;
    Box::pin(async move {
        let upgraded = RefCell::default();
        tokio::join!(roll(&world, &upgraded), adopt(&world, &upgraded, next_level), toggle(&world));
        Box::pin(async move {
            for broker in &world.plan.brokers {
                let has_level =
                    async || match metadata_version(&connect(&[*broker], Duration::from_secs(2))).await {
                        Ok(level) if level == next_level => Ok(()),
                        other => Err(format!("it is {other:?} instead of {next_level}")),
                    };
                eventually(&format!("{METADATA_VERSION} on broker {broker}"), has_level).await;
            }
        }) as FinalCheck
    })
}

async fn metadata_version(cluster: &Cluster) -> Result<i16, ClientError> {
    let all = features::describe(cluster).await?;
    Ok(all.iter().find(|feature| feature.name == METADATA_VERSION).unwrap().level)
}

async fn update(
    cluster: &Cluster,
    feature: &str,
    level: i16,
    direction: Direction,
) -> Result<(), ClientError> {
    let result = features::update(cluster, &[(feature.to_owned(), level)], direction, false).await;
    info!("{feature} is set to {level}: {result:?}");
    result
}

/// Restarts each node with support for the next level.
async fn roll(world: &World, upgraded: &RefCell<BTreeSet<i32>>) {
    for node in shuffled(world.nodes.iter().collect()) {
        pause(1_000..=8_000).await;
        while node.is_held.get() {
            pause(100..=200).await;
        }
        info!("node {} is upgraded", node.id);
        node.settings.borrow_mut().insert("unstable.feature.versions.enable".to_owned(), "true".to_owned());
        upgraded.borrow_mut().insert(node.id);
        node.request_stop();
    }
}

/// Tries to raise the level from the start, as an impatient operator would.
async fn adopt(world: &World, upgraded: &RefCell<BTreeSet<i32>>, level: i16) {
    while update(&world.client().cluster(), METADATA_VERSION, level, Direction::Upgrade).await.is_err() {
        pause(500..=2_000).await;
    }
    let upgraded = upgraded.borrow();
    // A controller that is down while its vote is removed is no member of the cluster.
    let mut members =
        if world.plan.quorum == Quorum::Changing { world.plan.brokers.clone() } else { world.plan.nodes() };
    // Nor is a broker whose decommission has removed its registration.
    let removals = history::lines_with("decommissioned a node");
    members.retain(|node| removals.iter().all(|line| history::field(line, "node") != node.to_string()));
    assert!(
        members.iter().all(|node| upgraded.contains(node)),
        "level {level} is adopted, but only {upgraded:?} support it"
    );
}

async fn toggle(world: &World) {
    let client = world.client();
    while world.is_active() {
        let (feature, highest) = pick(&OPTIONAL);
        pause(500..=5_000).await;
        drop(update(&client.cluster(), feature, rand::random_range(0..highest), Direction::Downgrade).await);
        pause(500..=5_000).await;
        client.retry(async |cluster| update(cluster, feature, highest, Direction::Upgrade).await).await;
    }
    // A downgrade whose response was lost can arrive late.
    tokio::task::spawn_local(async move {
        loop {
            pause(5_000..=10_000).await;
            let levels = OPTIONAL.map(|(feature, highest)| (feature.to_owned(), highest));
            drop(features::update(&client.cluster(), &levels, Direction::Upgrade, false).await);
        }
    });
}
