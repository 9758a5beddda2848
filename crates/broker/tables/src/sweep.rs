//! Deletes the files of Ottla's attempts that no snapshot has, and that can no longer be committed.
//!
//! A sweep reads every snapshot, so it runs beside the owner's rounds. Their commits cannot revive garbage: they keep only files of the
//! current snapshot, and add files of later attempts.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use config::table::TableSettings;
use futures_util::future::BoxFuture;
use model::{Millis, clamp};
use node::clock;
use remote_store::FileStore;
use table_format::maintenance::Sweep;

use crate::fault::Fault;
use crate::host::Host;
use crate::round::Table;
use crate::table::{all, load_manifests, manifest_list};
use crate::uploader::CONCURRENCY;

/// No upload takes this long.
const UPLOAD_MS_MAX: i64 = 3_600_000;
const SWEEPS_PER_RETENTION: u32 = 8;
const SWEEP_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// Returns the number of unused files that it leaves alone. An outdated `table` only makes it keep more.
pub(crate) async fn run(
    host: Arc<Host>,
    store: Arc<FileStore>,
    table: Table,
    kept_attempts: u64,
) -> Result<usize, Fault> {
    let metadata = &table.metadata;
    let mut sweep =
        Sweep::new(metadata, store.list(metadata.location.trim_end_matches('/')).await?, kept_attempts);
    table.file.as_deref().into_iter().chain(metadata.earlier_files()).for_each(|url| sweep.keep(url));
    let mut seen = HashSet::new();
    for snapshots in metadata.snapshots.chunks(CONCURRENCY) {
        let mut lists: Vec<BoxFuture<'_, _>> = Vec::new();
        for snapshot in snapshots {
            sweep.keep(&snapshot.manifest_list);
            lists.push(Box::pin(manifest_list(&host, &store, snapshot)));
        }
        let unseen =
            all(lists).await?.into_iter().flatten().filter(|it| seen.insert(it.url.clone())).collect();
        load_manifests(&host, &store, unseen, |manifest| {
            sweep.keep(&manifest.url);
            manifest.files.iter().for_each(|file| sweep.keep(&file.url));
        })
        .await?;
    }
    let (garbage, others) = sweep.finish();
    store.remove_unfinished(&metadata.location, Millis(clock::now().0 - UPLOAD_MS_MAX)).await?;
    delete(&store, garbage).await.map(|()| others)
}

pub(crate) async fn delete(store: &FileStore, urls: Vec<String>) -> Result<(), Fault> {
    // One at a time in a directory, where deleting a file also removes its folder if that is empty.
    for urls in urls.chunks(if store.directory().is_some() { 1 } else { 100 }) {
        let mut jobs: Vec<BoxFuture<'_, _>> = Vec::new();
        for url in urls {
            jobs.push(Box::pin(async move { Ok(store.delete(url).await?) }));
        }
        all(jobs).await?;
    }
    Ok(())
}

/// Returns the longest that a running table keeps a file after a commit has replaced it. The snapshots expire, and then a sweep follows.
/// Each of the two waits for its interval, and for the next round.
pub(crate) fn cleanup_time(settings: &TableSettings) -> Duration {
    let step = sweep_interval(settings.snapshot_retention_ms).saturating_add(settings.commit_interval);
    clamp::timeout(settings.snapshot_retention_ms).saturating_add(step.saturating_mul(2))
}

pub(crate) fn sweep_interval(retention_ms: i64) -> Duration {
    (clamp::timeout(retention_ms) / SWEEPS_PER_RETENTION).max(SWEEP_INTERVAL_MIN)
}
