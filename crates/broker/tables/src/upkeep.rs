//! The owner's work besides appending: compaction, expiring snapshots, and deleting garbage.
//!
//! Compaction runs between the owner's commits, because a task of its own could lose every race with them.

use std::sync::Arc;
use std::time::Duration;

use config::table::TableSettings;
use node::clock;
use supervisor::Task;
use table_format::maintenance::{files_to_compact, files_to_purge, is_expiry_due};
use table_format::{Attempt, Change, Copier, FileInfo, Sink};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use crate::copying::Copying;
use crate::erasure;
use crate::fault::Fault;
use crate::round::{Cache, Round, RunningSweep, Schedule};
use crate::sweep::{self, delete, sweep_interval};

const COMPACTIONS_PER_ROUND: usize = 4;
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// A sweep follows after this many commits, or after its interval.
const SWEEP_COMMITS: u64 = 200;

impl Round<'_> {
    /// Expires, compacts and sweeps as far as it is due. A failure does not hold up the records.
    pub(crate) async fn maintain(
        &mut self,
        settings: &TableSettings,
        schedule: &mut Schedule,
        has_changed: bool,
    ) {
        schedule.is_compaction_due |= has_changed;
        if has_changed {
            schedule.expired_at = Instant::now();
        }
        let has_been_idle = schedule.expired_at.elapsed() >= sweep_interval(settings.snapshot_retention_ms);
        if self.cache.table.is_none() && !has_been_idle || Instant::now() < schedule.resumes_at {
            return;
        }
        let maintained = async {
            if has_been_idle {
                Box::pin(self.expire(settings.snapshot_retention_ms)).await?;
                schedule.expired_at = Instant::now();
            }
            if self.is_purge_due(settings, schedule) {
                Box::pin(self.purge(settings, schedule)).await?;
            }
            for _ in 0..COMPACTIONS_PER_ROUND {
                schedule.is_compaction_due =
                    schedule.is_compaction_due && Box::pin(self.compact(settings)).await?;
            }
            Box::pin(self.sweep(settings, schedule)).await
        };
        if let Err(Fault::Retry(error) | Fault::Stop(error)) = maintained.await {
            Box::pin(self.discard_attempt()).await;
            *self.cache = Cache::default();
            self.report_failure("maintenance", &error, schedule);
        } else {
            self.runner.note("maintenance", None);
        }
    }

    /// Sets the note of this kind, and postpones further maintenance.
    fn report_failure(&self, kind: &str, error: &str, schedule: &mut Schedule) {
        tracing::debug!(table = self.runner.name, error, "failed to maintain a table; will retry");
        self.runner.note(kind, Some(format!("maintenance has failed: {error}")));
        schedule.resumes_at = Instant::now() + RETRY_DELAY;
    }

    /// Commits a snapshot without a change if others are due to expire, which they do only with a commit.
    async fn expire(&mut self, retention_ms: i64) -> Result<(), Fault> {
        let metadata = Box::pin(self.load()).await?;
        let is_due = is_expiry_due(&metadata, clock::now().0, retention_ms);
        let Some(last) = metadata.checkpoint_to_keep()?.filter(|_| is_due) else { return Ok(()) };
        let change = Change::of_compaction(Sink::new(self.next_attempt(&metadata, last.commit)), &[], last);
        let index = self.cache.index.take().map(|(_, index)| index);
        Box::pin(self.commit(change, self.state.clone(), index, retention_ms)).await
    }

    /// Returns whether the topic's deadline for erasure calls for a purge.
    pub(crate) fn is_purge_due(&self, settings: &TableSettings, schedule: &Schedule) -> bool {
        let interval = erasure::purge_interval(&self.host.node, &self.runner.topic, settings);
        interval.is_some_and(|interval| schedule.purged_at.is_none_or(|at| at.elapsed() >= interval))
            && Instant::now() >= schedule.resumes_at
    }

    /// Replaces the files that have deleted rows.
    async fn purge(&mut self, settings: &TableSettings, schedule: &mut Schedule) -> Result<(), Fault> {
        let Some((_, index)) = &self.cache.index else { return Ok(()) };
        let started = Instant::now();
        let replaced = files_to_purge(&self.table()?.manifests, index);
        Box::pin(self.replace(replaced, settings)).await?;
        schedule.purged_at = Some(started);
        Ok(())
    }

    /// Returns whether there was anything to compact.
    async fn compact(&mut self, settings: &TableSettings) -> Result<bool, Fault> {
        let table = self.table()?;
        let index = self.cache.index.as_ref().map(|(_, index)| index);
        let replaced = files_to_compact(&table.metadata, &table.manifests, index);
        Box::pin(self.replace(replaced, settings)).await
    }

    /// Commits copies of these files, without their deleted rows. Returns whether there was anything to commit.
    async fn replace(&mut self, replaced: Vec<FileInfo>, settings: &TableSettings) -> Result<bool, Fault> {
        let table = self.table()?;
        let resources = &self.host.resources;
        let Some(last) = table.metadata.checkpoint_to_keep()?.filter(|_| !replaced.is_empty()) else {
            return Ok(false);
        };
        let slot = resources.slot().await;
        let work = Box::new(Copying {
            copier: Copier::new(&table.metadata)?,
            sink: Sink::new(self.next_attempt(&table.metadata, last.commit)),
            index: self.cache.index.take().map(|(_, index)| index),
        });
        let Copying { sink, index, .. } = *Box::pin(self.copy_files(work, &replaced)).await?;
        drop(slot);
        let change = Change::of_compaction(sink, &replaced, last);
        Box::pin(self.commit(change, self.state.clone(), index, settings.snapshot_retention_ms))
            .await
            .map(|()| true)
    }

    /// Takes the result of a sweep that has ended, and starts the next if it is due.
    async fn sweep(&mut self, settings: &TableSettings, schedule: &mut Schedule) -> Result<(), Fault> {
        if let Some(RunningSweep { task, started }) = self.cache.sweep.take_if(|it| it.task.is_finished()) {
            match task.await.unwrap_or_else(|error| Err(error.to_string().into())) {
                Ok(others) => {
                    let text = format!(
                        "its location has {others} files that no snapshot uses and that Ottla leaves alone"
                    );
                    self.runner.note("orphans", (others > 0).then_some(text));
                    self.runner.note("sweep", None);
                    schedule.swept = started;
                }
                Err(Fault::Retry(error) | Fault::Stop(error)) => {
                    self.report_failure("sweep", &error, schedule);
                    return Ok(());
                }
            }
        }
        let commit = self.table()?.metadata.checkpoint()?.map_or(0, |last| last.commit);
        let (at, swept) = (schedule.swept.0, *schedule.swept.1.get_or_insert(commit.saturating_sub(1)));
        if self.cache.sweep.is_none()
            && is_sweep_due(swept, commit, at.elapsed(), settings.snapshot_retention_ms)
        {
            Box::pin(self.load()).await?;
            let (host, store) = (Arc::clone(&self.runner.host), Arc::clone(&self.store));
            let task = Task::restarted("table-sweep").spawn(sweep::run(
                host,
                store,
                self.table()?,
                self.state.kept_attempts,
            ));
            self.cache.sweep = Some(RunningSweep {
                task: AbortOnDropHandle::new(task),
                started: (Instant::now(), Some(commit)),
            });
        }
        Ok(())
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
    commit / SWEEP_COMMITS > swept / SWEEP_COMMITS
        || commit > swept && elapsed >= sweep_interval(retention_ms)
}

#[test]
fn a_changed_table_is_swept_every_200_commits_or_after_an_eighth_of_the_retention() {
    let is_due = |swept, commit, seconds| is_sweep_due(swept, commit, Duration::from_secs(seconds), 80_000);
    assert!(is_due(399, 400, 0) && !is_due(200, 399, 0));
    assert!(is_due(5, 6, 10) && !is_due(5, 6, 9));
    assert!(!is_due(5, 5, 1_000));
    assert!(!is_sweep_due(5, 6, Duration::from_millis(999), 0));
}
