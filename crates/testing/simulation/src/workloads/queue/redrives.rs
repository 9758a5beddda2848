//! An operator who lists and redrives the failed jobs.

use std::collections::BTreeSet;

use client::admin::shares::call_leader;
use client::{ClientError, Cluster};
use futures_util::future::try_join;
use protocol::queues::operation;
use serde_json::{Value, json};
use tracing::debug;

use super::GROUP;
use super::progress::{Position, Progress};
use crate::ledger::Ledger;
use crate::random::{one_in, pause};
use crate::world::World;

/// Redrives while the world is active. Never returns.
pub(super) async fn run(world: &World, ledger: &Ledger, progress: &Progress) {
    let client = world.client();
    while world.is_active() {
        pause(500..=5_000).await;
        if let Err(error) = Box::pin(redrive(&client.cluster(), ledger, progress)).await {
            client.recover("a redrive", &error).await;
        }
    }
    std::future::pending::<()>().await;
}

async fn redrive(cluster: &Cluster, ledger: &Ledger, progress: &Progress) -> Result<(), ClientError> {
    let partition = rand::random_range(0..ledger.partitions);
    let failed = list(cluster, ledger, progress, partition).await?;
    let offsets: Vec<_> =
        failed.into_iter().filter(|_| one_in(2)).map(|(_, offset)| (offset, offset)).collect();
    let selection =
        json!({ "group": GROUP, "topic": ledger.topic, "partition": partition, "offsets": offsets });
    let call = || call_leader::<u64>(cluster, (ledger.topic, partition), operation::REDRIVE, &selection);
    let counts = try_join(call(), call()).await?;
    debug!("two redrives of {selection} have returned {counts:?}");
    Ok(())
}

async fn list(
    cluster: &Cluster,
    ledger: &Ledger,
    progress: &Progress,
    partition: i32,
) -> Result<Vec<Position>, ClientError> {
    let query = json!({ "group": GROUP, "topic": ledger.topic, "partition": partition, "from_offset": 0 });
    let page: Value = call_leader(cluster, (ledger.topic, partition), operation::LIST, &query).await?;
    let ranges = page["ranges"].as_array().unwrap().iter();
    let offsets =
        ranges.flat_map(|it| it["first_offset"].as_i64().unwrap()..=it["last_offset"].as_i64().unwrap());
    let failed: Vec<Position> = offsets.map(|offset| (partition.into(), offset)).collect();
    progress.ever_failed.borrow_mut().extend(&failed);
    Ok(failed)
}

/// Each job must be either accepted or listed as failed.
pub(super) async fn check_outcomes(
    world: &World,
    ledger: &Ledger,
    progress: &Progress,
) -> Result<(), String> {
    let cluster = world.client().cluster();
    let mut failed = BTreeSet::new();
    for partition in 0..ledger.partitions {
        failed.extend(list(&cluster, ledger, progress, partition).await.map_err(|error| error.to_string())?);
    }
    let jobs = progress.jobs.borrow();
    for (id, job) in jobs.iter() {
        match failed.remove(&job.position) {
            true if job.is_accepted => {
                return Err(format!("job {id} was accepted, and is listed as failed: {job:?}"));
            }
            false if !job.may_be_accepted => {
                return Err(format!("job {id} is neither accepted nor listed as failed: {job:?}"));
            }
            _ => {}
        }
    }
    let unreceived: Vec<_> = ledger.placed_ids().into_iter().filter(|id| !jobs.contains_key(id)).collect();
    if unreceived.len() > failed.len() {
        return Err(format!(
            "the jobs {unreceived:?} were not received, and only {failed:?} are listed as failed"
        ));
    }
    Ok(())
}
