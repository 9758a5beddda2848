//! Creates snapshots when they are due, and removes the oldest ones along with the log before them. Also scrubs that log.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use model::{Millis, Offset, clamp};
use parking_lot::Mutex;
use storage::fs::serving::allow_blocking;
use supervisor::{Task, spawn_restarting};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{RaftError, RaftNode};
use crate::raft::snapshot::{SnapshotFiles, SnapshotId, SnapshotOptions, StoredSnapshot};

/// Upper bound on the interval between age-based checks.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(60);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(100);
/// Polls between two scrubs of the log: an hour by default.
const SCRUB_POLLS: u32 = 60;
/// The leader purges its log only while those entries are not being sent to a follower.
const PURGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The task that maintains the snapshots, and its state.
#[derive(Debug)]
pub(in crate::raft) struct SnapshotTask {
    files: Arc<SnapshotFiles>,
    options: SnapshotOptions,
    clock: fn() -> Millis,
    stop: Notify,
    task: Mutex<Option<JoinHandle<()>>>,
}

impl SnapshotTask {
    pub(in crate::raft) fn new(
        files: Arc<SnapshotFiles>,
        options: SnapshotOptions,
        clock: fn() -> Millis,
    ) -> Arc<Self> {
        Arc::new(Self { files, options, clock, stop: Notify::new(), task: Mutex::default() })
    }

    pub(in crate::raft) fn files(&self) -> &SnapshotFiles {
        &self.files
    }

    pub(in crate::raft) fn start(&self, node: RaftNode) {
        *self.task.lock() = Some(spawn_restarting("metadata-snapshots", node, RaftNode::maintain_snapshots));
    }

    /// Waits until the task has stopped writing. Call this after openraft has stopped, because the task may
    /// be waiting for it.
    pub(in crate::raft) async fn stop(&self) {
        self.stop.notify_one();
        let task = self.task.lock().take();
        if let Some(task) = task {
            // The task ends by itself, and a panic has already been reported.
            drop(task.await);
        }
    }

    fn poll_interval(&self) -> Duration {
        let tenth = Duration::from_millis(self.options.interval_ms_max.unsigned_abs() / 10);
        let tenth = if tenth.is_zero() { POLL_INTERVAL_MAX } else { tenth };
        tenth.clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX)
    }
}

impl RaftNode {
    /// Maintains the snapshots until the node stops.
    async fn maintain_snapshots(self) {
        let snapshot_task = Arc::clone(&self.snapshot_task);
        let interval = snapshot_task.poll_interval();
        let (mut last, mut has_failed) = (Instant::now(), false);
        let mut scrubbed_at = last;
        loop {
            tokio::select! {
                () = snapshot_task.stop.notified() => return,
                // After a failure, wait for the interval so that a full disk is not retried in a tight loop.
                () = self.state_machine.grown(snapshot_task.options.bytes_between_max), if !has_failed => {}
                () = tokio::time::sleep(interval) => {}
            }
            let now = Instant::now();
            let elapsed_ms = clamp::millis_i64(now - last);
            if snapshot_task.options.is_due(self.state_machine.bytes_since_snapshot(), elapsed_ms) {
                let made = self.make_snapshot().await;
                has_failed = made.is_err();
                match made {
                    Ok(()) => last = now,
                    Err(error) => tracing::warn!(%error, "failed to write a metadata snapshot"),
                }
            }
            if now - scrubbed_at >= SCRUB_POLLS * interval {
                scrubbed_at = now;
                if let Err(error) = self.scrub_log().await {
                    tracing::warn!(%error, "failed to scrub the metadata log");
                }
            }
            if let Err(error) = self.remove_old_snapshots().await {
                tracing::warn!(%error, "failed to remove old metadata snapshots and segments");
            }
        }
    }

    /// Writes a snapshot of the applied state and notifies openraft, which may then purge those entries.
    async fn make_snapshot(&self) -> Result<(), RaftError> {
        let bytes_in_it = self.state_machine.bytes_since_snapshot();
        let Some(snapshot) = self.state_machine.state() else { return Ok(()) };
        let last = snapshot.meta.last_log_id;
        let Some(id) = last.as_ref().and_then(SnapshotId::of) else { return Ok(()) };
        let files = Arc::clone(&self.snapshot_task.files);
        let written = snapshot.clone();
        let began = Instant::now();
        let stored = Task::restarted("metadata-snapshots")
            .spawn_blocking(allow_blocking(move || files.store(id, &written)))
            .await;
        let StoredSnapshot { bytes, .. } = stored.map_err(io::Error::other)??;
        let (end_offset, took_ms) = (id.end_offset.0, clamp::millis_u64(began.elapsed()));
        tracing::info!(end_offset, epoch = id.epoch.0, bytes, took_ms, "metadata snapshot written");
        self.state_machine.written(snapshot, bytes_in_it);
        self.raft.trigger().snapshot().await.map_err(raft_error)?;
        let wait = self.raft.wait(Some(PURGE_TIMEOUT));
        wait.metrics(|metrics| metrics.snapshot >= last, "snapshot").await.map_err(raft_error)?;
        Ok(())
    }

    /// Replaces a damaged log by a snapshot. The state in memory was built from intact entries.
    async fn scrub_log(&self) -> Result<(), RaftError> {
        let log = self.log.clone();
        let found =
            Task::restarted("metadata-snapshots").spawn_blocking(allow_blocking(move || log.scrub())).await;
        let Some((damage, end)) = found.map_err(io::Error::other)?? else { return Ok(()) };
        tracing::error!(offset = %damage.from, reason = damage.reason, "the metadata log is damaged; replacing it with a snapshot. Check the disk");
        let last = end.0.unsigned_abs().saturating_sub(1);
        let wait = self.raft.wait(Some(PURGE_TIMEOUT));
        wait.applied_index_at_least(Some(last), "the sealed entries").await.map_err(raft_error)?;
        self.make_snapshot().await?;
        self.raft.trigger().purge_log(last).await.map_err(raft_error)
    }

    /// Advances the log start to later snapshots for as long as the size or age limit is exceeded.
    async fn remove_old_snapshots(&self) -> Result<(), RaftError> {
        let snapshot_task = &self.snapshot_task;
        loop {
            let snapshots = snapshot_task.files.list()?;
            let start =
                snapshot_task.options.next_start(&snapshots, self.log.size_bytes(), (snapshot_task.clock)());
            let Some(start) = start else { return Ok(()) };
            let Ok(last) = u64::try_from(start.end_offset.0 - 1) else { return Ok(()) };
            if self.log.start() < start.end_offset {
                self.raft.trigger().purge_log(last).await.map_err(raft_error)?;
                let wait = self.raft.wait(Some(PURGE_TIMEOUT));
                let is_purged = |index: Option<u64>| index.is_some_and(|purged| purged >= last);
                let purged = wait.metrics(
                    |metrics| is_purged(metrics.purged.as_ref().map(|id| id.index())),
                    "the log to be purged",
                );
                if purged.await.is_err() {
                    // Earlier entries are being sent to a follower. Retry later.
                    return Ok(());
                }
            }
            let removed = snapshot_task.files.remove_before(self.log.start())?;
            let log_start_offset = self.log.start().0;
            tracing::info!(log_start_offset, removed, "removed old metadata snapshots and segments");
            if removed == 0 {
                return Ok(());
            }
        }
    }

    /// Returns the size and write time of the latest snapshot on disk.
    pub(crate) fn newest_stored_snapshot(&self) -> Option<(u64, Millis)> {
        let snapshots = self.snapshot_task.files.list().ok()?;
        snapshots.last().map(|newest| (newest.bytes, newest.time))
    }

    /// Returns the latest snapshot if a fetch at `from` should use it, or `None` if the log will do. A node
    /// that has nothing yet is always better served by a snapshot, whatever the log's length.
    pub(crate) fn snapshot_for(&self, from: Offset) -> Option<SnapshotId> {
        let newest = self.state_machine.newest_snapshot()?;
        (from <= Offset(0) || from < self.log.start()).then_some(newest)
    }
}

fn raft_error(error: impl std::fmt::Display) -> RaftError {
    RaftError::Raft(error.to_string())
}
