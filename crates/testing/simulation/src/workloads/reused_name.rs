//! Transactions on a name under which topics take turns: one is deleted, and another is created or undeleted. Each transaction must
//! end in all of them, with the same outcome.

use std::collections::BTreeSet;
use std::rc::Rc;

use client::admin::{deleted_topics, topic_by_id};
use client::{ClientError, Cluster, Topics};
use futures_util::future::join_all;
use model::Uuid;
use tracing::info;

use super::records::undelete_settings;
use super::transactions::write_unplaced;
use super::{FinalCheck, Workload};
use crate::convergence::read_whole;
use crate::ledger::{Ledger, Policy};
use crate::random::{one_in, pause, pick};
use crate::world::{World, eventually};

const NAME: &str = "reused";
const PARTITIONS: i32 = 3;
/// Most soon wait for a marker if a broker lags.
const PRODUCERS: usize = 12;
const TOPICS_MAX: usize = 8;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    world.undeletes_topics.set(true);
    world.keeps_topics_deleted.set(true);
    // Only a single replica lets a leader that lags commit anything.
    let replicas = (!one_in(4)).then_some(1);
    world.has_few_replicas.update(|has_few| has_few || replicas.is_some());
    world.create_topic_with_replicas(NAME, PARTITIONS, replicas, undelete_settings()).await;
    let ledger = Ledger::new(NAME, PARTITIONS, Policy::KeepAll);
    Box::pin(async move {
        let producers = join_all((0..PRODUCERS).map(|index| write_unplaced(&world, &ledger, index)));
        tokio::join!(take_turns(&world, replicas), producers);
        Box::pin(async move {
            let mut found = BTreeSet::new();
            for id in world.client().retry(namesakes).await {
                let read = async || read(&world, &ledger, id).await.map_err(|error| error.to_string());
                found.extend(eventually(&format!("topic {id} of the name {NAME}"), read).await);
            }
            let lost = ledger.committed_ids().into_iter().find(|id| !found.contains(id));
            assert!(lost.is_none(), "no topic of the name {NAME} has record {lost:?}");
        }) as FinalCheck
    })
}

/// Gives the name to a new topic, of which a broker that lags knows nothing, or to a deleted one.
async fn take_turns(world: &World, replicas: Option<i16>) {
    let (client, topics_max) =
        (world.client(), if world.nodes.len() == 1 { pick(&[2, 2, 3]) } else { TOPICS_MAX });
    while world.is_active() {
        pause(500..=3_000).await;
        let deleted = client.retry(deleted_namesakes).await;
        if deleted.is_empty() || deleted.len() + 1 < topics_max && one_in(2) {
            client.retry(async |cluster| free_name(cluster, None).await).await;
            world.create_topic_with_replicas(NAME, PARTITIONS, replicas, undelete_settings()).await;
        } else {
            let wanted = pick(&deleted);
            client.retry(async |cluster| restore(cluster, wanted).await).await;
        }
    }
}

async fn deleted_namesakes(cluster: &Cluster) -> Result<Vec<Uuid>, ClientError> {
    let deleted = deleted_topics::list(cluster).await?.unwrap_or_default();
    Ok(deleted.iter().filter(|topic| &*topic.name == NAME).map(|topic| topic.topic_id).collect())
}

async fn namesakes(cluster: &Cluster) -> Result<Vec<Uuid>, ClientError> {
    Ok(owner(cluster).await?.into_iter().chain(deleted_namesakes(cluster).await?).collect())
}

/// Returns the topic that has the name.
async fn owner(cluster: &Cluster) -> Result<Option<Uuid>, ClientError> {
    let topics = cluster.metadata(Topics::All).await?.topics;
    Ok(topics.iter().find(|topic| &*topic.name == NAME).map(|topic| topic.id))
}

/// Deletes the topic that has the name, unless it is `kept`.
async fn free_name(cluster: &Cluster, kept: Option<Uuid>) -> Result<(), ClientError> {
    if let Some(id) = owner(cluster).await?.filter(|id| Some(*id) != kept) {
        topic_by_id::delete(cluster, &[(NAME, id)]).await?;
    }
    Ok(())
}

async fn restore(cluster: &Cluster, wanted: Uuid) -> Result<(), ClientError> {
    let deleted = deleted_topics::list(cluster).await?.unwrap_or_default();
    let Some(topic) = deleted.iter().find(|topic| topic.topic_id == wanted) else { return Ok(()) };
    free_name(cluster, Some(wanted)).await?;
    deleted_topics::bring_back(cluster, topic, false).await?;
    info!("topic {wanted} has the name {NAME}");
    Ok(())
}

/// Checks the records of a topic, and returns their ids.
async fn read(world: &World, ledger: &Ledger, wanted: Uuid) -> Result<Vec<u64>, ClientError> {
    restore(&world.client().cluster(), wanted).await?;
    // Time for all brokers to learn of it.
    pause(500..=500).await;
    let (cluster, mut found) = (world.client().cluster(), Vec::new());
    for partition in 0..PARTITIONS {
        let whole = read_whole(&cluster, cluster.leader(NAME, partition).await?, ledger, partition).await?;
        for seen in whole.records {
            ledger.check_visibility(partition, seen, &format!("{NAME}-{partition} with id {wanted}"));
            found.push(seen.id);
        }
    }
    let id = world.client().cluster().topic(NAME).await?.id;
    if id == wanted { Ok(found) } else { Err(ClientError::Invalid(format!("topic {id} has the name"))) }
}
