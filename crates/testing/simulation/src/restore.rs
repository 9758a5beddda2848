//! Restores a whole cluster from backups. It must have every record, and change nothing in the object store until an operator
//! confirms that it is the original.

use std::time::Duration;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use config::keys::OTTLA_RESTORED_BROKERS;
use health::checks::RESTORE_UNCONFIRMED;
use tokio::time::sleep;
use tracing::info;

use crate::alarms::{self, Cause};
use crate::clients::{new_batch, produce, produce_request, push};
use crate::convergence::{self, elect_missing_leaders};
use crate::plan::settings;
use crate::world::{World, eventually};

const TOPIC: &str = "after-restore";
/// Several times what an upload, a commit or a deletion by retention takes.
const WATCH_TIME: Duration = Duration::from_secs(30);

pub(crate) async fn check(world: &World) {
    info!("the cluster is restored from backups");
    world.ledgers.borrow().values().for_each(|ledger| ledger.expect_unclean_election());
    for node in &world.nodes {
        node.is_held.set(true);
        let backup = node.disk.borrow().copy();
        node.cut_power();
        node.disk.replace(backup);
        alarms::expect(node.machine, Cause::Copied);
    }
    // The store still carries out the requests that it has received.
    sleep(Duration::from_secs(1)).await;
    let changes = world.store.changes();
    world.nodes.iter().for_each(|node| node.is_held.set(false));

    let waits_only = async || {
        elect_missing_leaders(world).await?;
        let problems = convergence::problems(&world.client().cluster()).await.map_err(|it| it.to_string())?;
        let is_waiting =
            !problems.is_empty() && problems.iter().all(|it| it.check == RESTORE_UNCONFIRMED.name);
        if is_waiting { Ok(()) } else { Err(format!("{problems:?}")) }
    };
    eventually("a cluster that waits for its confirmation", waits_only).await;
    convergence::logs(world).await;

    make_work_for_the_store(world).await;
    sleep(WATCH_TIME).await;
    assert_eq!(world.store.changes(), changes, "the restored cluster has changed the object store");

    confirm(world).await;
    let has_changed = async || (world.store.changes() > changes).then_some(()).ok_or("none".to_owned());
    eventually("changes to the object store", has_changed).await;
    convergence::cluster(world).await;
}

/// Does what `ottla cluster confirm-original` does.
pub(crate) async fn confirm(world: &World) {
    let removal = (OTTLA_RESTORED_BROKERS.to_string(), Change::Delete, None);
    alter(world, Resource::new(ResourceKind::Broker, ""), removal).await;
}

/// Gives a table rows to commit, and tiered storage segments to upload and to delete.
async fn make_work_for_the_store(world: &World) {
    let mut configs = settings(&[]);
    if world.plan.has_tables {
        let table = [
            ("ottla.table.mode", "append"),
            ("ottla.table.value", "bytes"),
            ("ottla.table.commit.ms", "500"),
        ];
        configs.extend(settings(&table));
    }
    if world.plan.is_tiered {
        configs.extend(settings(&[("remote.storage.enable", "true"), ("local.retention.ms", "1000")]));
    }
    world.create_topic(TOPIC, 1, configs).await;
    let mut batch = new_batch((-1, -1), -1);
    push(&mut batch, world.new_id(), 0, false, 0);
    let request = produce_request(TOPIC, 0, batch.build());
    world
        .client()
        .retry(async |cluster| produce(cluster, cluster.leader(TOPIC, 0).await?, 9, &request).await)
        .await;

    if world.ledgers.borrow().contains_key("tiered") {
        let expiry = ("retention.ms".to_owned(), Change::Set, Some("8000".to_owned()));
        alter(world, Resource::new(ResourceKind::Topic, "tiered"), expiry).await;
    }
}

async fn alter(world: &World, resource: Resource, change: (String, Change, Option<String>)) {
    let changes = [(resource, vec![change])];
    world.client().retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1).await;
}
