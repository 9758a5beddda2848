//! The owner's work besides appending: compaction, and deleting garbage.
//!
//! It runs between the owner's commits, because a task of its own could lose every race with them.

use std::collections::HashSet;
use std::time::Duration;

use config::table::TableSettings;
use futures_util::future::BoxFuture;
use model::{Millis, clamp};
use node::clock;
use remote_store::FileStore;
use table_format::maintenance::{Sweep, files_to_compact};
use table_format::{Attempt, Change, Content, Sink};
use tokio::time::Instant;

use crate::fault::Fault;
use crate::round::{Cache, Round, Schedule};
use crate::scan::{Part, Scan};
use crate::table::{all, load_manifest, manifest_list};
use crate::uploader::Uploader;

const COMPACTIONS_PER_ROUND: usize = 4;
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// A sweep follows after this many commits, or after this part of the snapshots' retention.
const SWEEP_COMMITS: u64 = 200;
const SWEEPS_PER_RETENTION: u32 = 8;
const SWEEP_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// No upload takes this long.
const UPLOAD_MS_MAX: i64 = 3_600_000;

impl Round<'_> {
    /// Compacts and sweeps as far as it is due. A failure does not hold up the records.
    pub(crate) async fn maintain(
        &mut self,
        settings: &TableSettings,
        schedule: &mut Schedule,
        has_changed: bool,
    ) {
        schedule.is_compaction_due |= has_changed;
        if self.cache.table.is_none() || Instant::now() < schedule.resumes_at {
            return;
        }
        let maintained = async {
            for _ in 0..COMPACTIONS_PER_ROUND {
                schedule.is_compaction_due =
                    schedule.is_compaction_due && Box::pin(self.compact(settings)).await?;
            }
            let commit = self.table()?.metadata.checkpoint()?.map_or(0, |last| last.commit);
            let (at, swept) = (schedule.swept.0, *schedule.swept.1.get_or_insert(commit.saturating_sub(1)));
            if is_sweep_due(swept, commit, at.elapsed(), settings.snapshot_retention_ms) {
                Box::pin(self.sweep()).await?;
                schedule.swept = (Instant::now(), Some(commit));
            }
            Ok(())
        };
        let error = maintained
            .await
            .err()
            .map(|(Fault::Retry(error) | Fault::Stop(error))| format!("maintenance has failed: {error}"));
        if let Some(error) = &error {
            tracing::debug!(table = self.runner.name, error, "failed to maintain a table; will retry");
            Box::pin(self.discard_attempt()).await;
            (*self.cache, schedule.resumes_at) = (Cache::default(), Instant::now() + RETRY_DELAY);
        }
        self.runner.note("maintenance", error);
    }

    /// Returns whether there was anything to compact.
    async fn compact(&mut self, settings: &TableSettings) -> Result<bool, Fault> {
        let (table, resources) = (self.table()?, &self.host.resources);
        let replaced = files_to_compact(
            &table.metadata,
            &table.manifests,
            self.cache.index.as_ref().map(|(_, index)| index),
        );
        let Some(last) = table.metadata.checkpoint()?.filter(|_| !replaced.is_empty()) else {
            return Ok(false);
        };
        let (slot, bytes_max, mut uploader) =
            (resources.slot().await, resources.row_group_bytes(), Uploader::default());
        let mut work = Box::new((
            Sink::new(self.next_attempt(&table.metadata, last.commit)),
            self.cache.index.take().map(|(_, index)| index),
        ));
        let data = replaced.iter().filter(|file| file.content == Content::Data).cloned().collect();
        let mut scan = Scan::new(&self.store, data, bytes_max);
        while let Some(Part { file, group, span }) =
            scan.next(|file, group| Some(file.range_to_copy(group))).await?
        {
            let copy = move || file.copy(group, span, &mut work.0, bytes_max, work.1.as_mut()).map(|()| work);
            work = resources.compute(copy).await?;
            self.fit_index(work.1.as_mut())?;
            uploader.send(&self.store, work.0.take_pieces()).await?;
        }
        let finish = move || {
            let (mut sink, mut index) = *work;
            sink.flush_collected(index.as_mut())?;
            if let Some(index) = &mut index {
                index.replace_files(&replaced);
                sink.write_deletes(index, bytes_max)?;
            }
            sink.close()?;
            Ok::<_, String>((sink.take_pieces(), Change::of_compaction(sink, &replaced, last), index))
        };
        let (pieces, change, mut index) = resources.compute(finish).await?;
        uploader.send(&self.store, pieces).await?;
        drop(slot);
        self.fit_index(index.as_mut())?;
        Box::pin(self.commit(change, self.state.clone(), index, settings.snapshot_retention_ms))
            .await
            .map(|()| true)
    }

    /// Deletes the files of Ottla's attempts that no snapshot has, and that can no longer be committed.
    async fn sweep(&mut self) -> Result<(), Fault> {
        // The cached table of the built-in catalog may be outdated, but that only makes it keep more.
        let metadata = Box::pin(self.load()).await?;
        let (host, store, table) = (self.host, &*self.store, self.table()?);
        let mut sweep = Sweep::new(
            &metadata,
            store.list(metadata.location.trim_end_matches('/')).await?,
            self.state.kept_attempts,
        );
        table.file.as_deref().into_iter().chain(metadata.earlier_files()).for_each(|url| sweep.keep(url));
        let mut seen = HashSet::new();
        for snapshot in &metadata.snapshots {
            sweep.keep(&snapshot.manifest_list);
            for manifest in manifest_list(host, store, snapshot).await? {
                if seen.insert(manifest.url.clone()) {
                    sweep.keep(&manifest.url);
                    load_manifest(host, store, manifest)
                        .await?
                        .files
                        .iter()
                        .for_each(|file| sweep.keep(&file.url));
                }
            }
        }
        let (garbage, others) = sweep.finish();
        self.runner.note(
            "orphans",
            (others > 0).then(|| {
                format!("its location has {others} files that no snapshot uses and that Ottla leaves alone")
            }),
        );
        store.remove_unfinished(&metadata.location, Millis(clock::now().0 - UPLOAD_MS_MAX)).await?;
        delete(store, garbage).await
    }

    /// Deletes the files of a failed attempt that no catalog was asked to commit. If that fails too, a later sweep does it.
    pub(crate) async fn discard_attempt(&mut self) {
        for folder in self.unoffered.take().iter().flat_map(Attempt::folders) {
            let Ok(files) = self.store.list(&folder).await else { return };
            drop(delete(&self.store, files).await);
        }
    }
}

/// Returns whether to sweep at `commit`, if the last sweep was at commit `swept`, `elapsed` ago.
fn is_sweep_due(swept: u64, commit: u64, elapsed: Duration, retention_ms: i64) -> bool {
    let interval = (clamp::timeout(retention_ms) / SWEEPS_PER_RETENTION).max(SWEEP_INTERVAL_MIN);
    commit / SWEEP_COMMITS > swept / SWEEP_COMMITS || commit > swept && elapsed >= interval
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

#[test]
fn a_changed_table_is_swept_every_200_commits_or_after_an_eighth_of_the_retention() {
    let is_due = |swept, commit, seconds| is_sweep_due(swept, commit, Duration::from_secs(seconds), 80_000);
    assert!(is_due(399, 400, 0) && !is_due(200, 399, 0));
    assert!(is_due(5, 6, 10) && !is_due(5, 6, 9));
    assert!(!is_due(5, 5, 1_000));
    assert!(!is_sweep_due(5, 6, Duration::from_millis(999), 0));
}
