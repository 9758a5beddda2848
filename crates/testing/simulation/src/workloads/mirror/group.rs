//! A group that commits in the source while the mirror lags. Its copied offset is never ahead of the copied records.

use client::admin::groups;
use client::{ClientError, Cluster};
use model::ErrorCode;

use super::{Clusters, TOPIC};
use crate::clients::fetch;
use crate::random::pause;
use crate::world::eventually;

async fn commit(cluster: &Cluster, offset: i64) -> Result<(), ClientError> {
    groups::commit(cluster, TOPIC, &[(TOPIC.to_owned(), 0, offset)]).await?.remove(0).1
}

async fn committed(cluster: &Cluster) -> Result<Option<i64>, ClientError> {
    let all = groups::offsets(cluster, TOPIC).await?;
    Ok(groups::find_offset(&all, TOPIC, 0).map(|found| found.offset))
}

async fn delete(cluster: &Cluster) -> Result<(), ClientError> {
    match groups::delete(cluster, &[TOPIC]).await.remove(0).1 {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(()),
        other => other,
    }
}

/// Follows the first partition until the clusters first change roles. A commit that reached the mirror would end the copying of its offset.
pub(super) async fn run(clusters: &Clusters) {
    let (source, target) = (clusters.client(0), clusters.client(1));
    while clusters.world.is_active() && !clusters.world.has_changed_roles.get() {
        let places: Vec<_> = clusters.acknowledged.borrow().values().copied().collect();
        let end = places.iter().filter(|(partition, _)| *partition == 0).map(|(_, offset)| offset + 1).max();
        if let Err(error) = commit(&source.cluster(), end.unwrap_or(0)).await {
            source.recover("a commit in the source", &error).await;
        }
        clusters.has_late_commit.set(clusters.world.has_changed_roles.get());
        if let Err(error) = check_not_ahead(clusters, &target.cluster()).await {
            target.recover("reading the mirrored offset", &error).await;
        }
        pause(200..=800).await;
    }
}

async fn check_not_ahead(clusters: &Clusters, target: &Cluster) -> Result<(), ClientError> {
    let Some(offset) = committed(target).await? else { return Ok(()) };
    for replica in &target.topic(TOPIC).await?.partitions[0].replicas {
        match fetch(target, *replica, (TOPIC, 0), offset).await {
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {}
            other => return other.map(drop),
        }
    }
    let is_explained = offset <= clusters.trimmed[0].get() || clusters.world.has_changed_roles.get();
    assert!(
        is_explained,
        "the mirror has the group's offset {offset}, but no replica has the records before it"
    );
    Ok(())
}

/// Commits `offset` in the source, and waits until the other cluster has it.
pub(super) async fn check_copy(clusters: &Clusters, source: usize, offset: i64) {
    if source == 1 && clusters.has_late_commit.get() {
        // This makes the mirror copy the offset again.
        clusters.client(0).retry(async |cluster| delete(cluster).await).await;
    }
    clusters.client(source).retry(async |cluster| commit(cluster, offset).await).await;
    let is_copied = async || match committed(&clusters.client(1 - source).cluster()).await {
        Ok(found) if found == Some(offset) => Ok(()),
        other => Err(format!("it is {other:?} instead of {offset}")),
    };
    eventually("the mirrored group offset", is_copied).await;
}
