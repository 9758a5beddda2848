//! Transactions on a name under which two topics take turns: one is deleted, and the other restored. Each transaction must
//! end in both, with the same outcome.

use std::collections::BTreeSet;
use std::rc::Rc;

use client::admin::{deleted_topics, topic_by_id};
use client::{ClientError, Cluster};
use futures_util::future::join_all;
use model::Uuid;
use tracing::info;

use super::records::restorable;
use super::transactions::write_unplaced;
use super::{FinalCheck, Workload};
use crate::convergence::read_whole;
use crate::ledger::{Ledger, Policy};
use crate::random::{one_in, pause};
use crate::world::{World, eventually};

const NAME: &str = "reused";
const PARTITIONS: i32 = 3;
const PRODUCERS: usize = 6;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    world.restores_topics.set(true);
    // Only a single replica lets a leader that lags commit anything.
    let replicas = one_in(2).then_some(1);
    world.has_few_replicas.update(|has_few| has_few || replicas.is_some());
    let first = create(&world, replicas, None).await;
    world.client().retry(async |cluster| topic_by_id::delete(cluster, &[(NAME, first)]).await).await;
    let mut ids = [create(&world, replicas, Some(first)).await, first];
    let ledger = Ledger::new(NAME, PARTITIONS, Policy::KeepAll);
    Box::pin(async move {
        let take_turns = async {
            let client = world.client();
            while world.is_active() {
                pause(500..=3_000).await;
                ids.reverse();
                client.retry(async |cluster| replace(cluster, ids).await).await;
            }
        };
        tokio::join!(
            take_turns,
            join_all((0..PRODUCERS).map(|index| write_unplaced(&world, &ledger, index)))
        );
        Box::pin(async move {
            let mut found = BTreeSet::new();
            for ids in [ids, [ids[1], ids[0]]] {
                let read = async || read(&world, &ledger, ids).await.map_err(|error| error.to_string());
                found.extend(eventually(&format!("topic {} of the name {NAME}", ids[0]), read).await);
            }
            let lost = ledger.committed_ids().into_iter().find(|id| !found.contains(id));
            assert!(lost.is_none(), "neither topic of the name {NAME} has record {lost:?}");
        }) as FinalCheck
    })
}

async fn create(world: &World, replicas: Option<i16>, previous: Option<Uuid>) -> Uuid {
    world.create_topic_with_replicas(NAME, PARTITIONS, replicas, restorable()).await;
    let new_id = async || match world.client().cluster().topic(NAME).await {
        Ok(topic) if Some(topic.id) != previous => Ok(topic.id),
        other => Err(format!("{other:?}")),
    };
    eventually("a new topic", new_id).await
}

/// Gives the name to the first topic, in place of the second.
async fn replace(cluster: &Cluster, [wanted, other]: [Uuid; 2]) -> Result<(), ClientError> {
    let deleted = deleted_topics::list(cluster).await?.unwrap_or_default();
    let Some(topic) = deleted.iter().find(|topic| topic.topic_id == wanted) else { return Ok(()) };
    topic_by_id::delete(cluster, &[(NAME, other)]).await?;
    deleted_topics::bring_back(cluster, topic, false).await?;
    info!("topic {wanted} has the name {NAME}");
    Ok(())
}

/// Checks the records of the first topic, and returns their ids.
async fn read(world: &World, ledger: &Ledger, ids: [Uuid; 2]) -> Result<Vec<u64>, ClientError> {
    replace(&world.client().cluster(), ids).await?;
    // Time for all brokers to learn of it.
    pause(500..=500).await;
    let (cluster, mut found) = (world.client().cluster(), Vec::new());
    for partition in 0..PARTITIONS {
        let whole = read_whole(&cluster, cluster.leader(NAME, partition).await?, ledger, partition).await?;
        for seen in whole.records {
            ledger.check_visibility(partition, seen, &format!("{NAME}-{partition} with id {}", ids[0]));
            found.push(seen.id);
        }
    }
    let id = world.client().cluster().topic(NAME).await?.id;
    if id == ids[0] { Ok(found) } else { Err(ClientError::Invalid(format!("topic {id} has the name"))) }
}
