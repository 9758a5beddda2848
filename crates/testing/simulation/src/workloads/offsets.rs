//! Offset commits. Each group commits only twice, so that no later commit hides a lost one. Some are then deleted, for good.

use std::rc::Rc;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::groups;
use client::{ClientError, Cluster};
use model::{BatchBuilder, ErrorCode};

use super::{FinalCheck, Workload};
use crate::clients::{Client, PRODUCE_VERSION, produce, produce_request};
use crate::plan::settings;
use crate::random::{one_in, pause};
use crate::world::{World, eventually};

pub(super) const TOPIC: &str = "positions";

/// The least end of the topic's log. A restore would lower any offset beyond the end.
pub(super) const END: u64 = 16;

pub(super) async fn create_topic(world: &World) {
    world.create_topic(TOPIC, 1, settings(&[("flush.messages", "1")])).await;
    let mut batch = BatchBuilder::new();
    (0..END).for_each(|_| batch.push(client::now_ms(), None, None, &[]));
    let request = produce_request(TOPIC, 0, batch.build());
    let write = async |cluster: &Cluster| {
        produce(cluster, cluster.leader(TOPIC, 0).await?, PRODUCE_VERSION, &request).await
    };
    world.client().retry(write).await;
}

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    create_topic(&world).await;
    Box::pin(async move {
        let (client, mut committed) = (world.client(), Vec::new());
        while world.is_active() || committed.is_empty() {
            let group = format!("committer-{}", world.new_id());
            let commit = async |cluster: &Cluster, offset| -> Result<(), ClientError> {
                groups::commit(cluster, &group, &[(TOPIC.to_owned(), 0, offset)]).await?.remove(0).1
            };
            // A first commit that failed may yet arrive, and replace the second.
            if let Err(error) = commit(&client.cluster(), 1).await {
                client.recover("OffsetCommit", &error).await;
                continue;
            }
            pause(0..=500).await;
            let mut attempts = 0;
            client
                .retry(async |cluster| {
                    attempts += 1;
                    commit(cluster, 2).await
                })
                .await;
            // A failed attempt of the second commit may also arrive late, which would recreate a deleted group.
            let is_deleted = attempts == 1 && one_in(5);
            if is_deleted {
                client.retry(async |cluster| delete(cluster, &group).await).await;
            }
            committed.push((group, (!is_deleted).then_some(2)));
            if committed.len() == 1 && one_in(2) {
                remove_cleanup_policy(&client).await;
            }
        }
        Box::pin(async move {
            let (groups, expected): (Vec<_>, Vec<_>) = committed.into_iter().unzip();
            let offsets = eventually("offsets", async || committed_offsets(&world, &groups).await).await;
            for ((group, offset), expected) in groups.iter().zip(offsets).zip(expected) {
                assert_eq!(offset, expected, "the offset of {group}");
            }
        }) as FinalCheck
    })
}

/// Deletes a group, or its only offset.
async fn delete(cluster: &Cluster, group: &str) -> Result<(), ClientError> {
    let result = match one_in(2) {
        true => groups::delete(cluster, &[group]).await.remove(0).1,
        false => groups::delete_offsets(cluster, group, &[(TOPIC.to_owned(), 0)])
            .await
            .and_then(|mut all| all.remove(0).1),
    };
    result.or_else(|error| if error.code() == Some(ErrorCode::GroupIdNotFound) { Ok(()) } else { Err(error) })
}

/// An operator's mistake, which must do no harm.
async fn remove_cleanup_policy(client: &Client) {
    let change = ("cleanup.policy".to_owned(), Change::Delete, None);
    let changes = [(Resource::new(ResourceKind::Topic, "__consumer_offsets"), vec![change])];
    client.retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1).await;
}

pub(super) async fn committed_offsets(world: &World, groups: &[String]) -> Result<Vec<Option<i64>>, String> {
    let (cluster, mut offsets) = (world.client().cluster(), Vec::new());
    for group in groups {
        let all = groups::offsets(&cluster, group).await.map_err(|error| error.to_string())?;
        offsets.push(groups::find_offset(&all, TOPIC, 0).map(|found| found.offset));
    }
    Ok(offsets)
}
