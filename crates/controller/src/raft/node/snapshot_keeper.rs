//! Makes snapshots when they are due, and removes the oldest with the log before them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use model::{Millis, Offset};
use parking_lot::Mutex;
use storage::fs::serving::may_wait;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{RaftError, RaftNode};
use crate::raft::snapshot::{SnapshotFiles, SnapshotId, SnapshotOptions, StoredSnapshot};

/// How often it is looked whether something is due by its age.
const LOOK_INTERVAL_MAX: Duration = Duration::from_secs(60);
const LOOK_INTERVAL_MIN: Duration = Duration::from_millis(100);
/// The leader purges its log when nobody is being sent of it.
const PURGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The task that looks after the snapshots, and what it works with.
#[derive(Debug)]
pub(in crate::raft) struct Keeper {
    files: Arc<SnapshotFiles>,
    options: SnapshotOptions,
    clock: fn() -> Millis,
    stop: Notify,
    task: Mutex<Option<JoinHandle<()>>>,
}

impl Keeper {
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
        *self.task.lock() = Some(tokio::spawn(node.keep_snapshots()));
    }

    /// Returns when nothing is written any more. To be called when openraft has stopped: the task may wait for it.
    pub(in crate::raft) async fn stop(&self) {
        self.stop.notify_one();
        let task = self.task.lock().take();
        if let Some(task) = task {
            // It ends by itself; if it panicked, that was told.
            drop(task.await);
        }
    }

    fn look_interval(&self) -> Duration {
        let tenth = Duration::from_millis(self.options.interval_ms_max.unsigned_abs() / 10);
        let tenth = if tenth.is_zero() { LOOK_INTERVAL_MAX } else { tenth };
        tenth.clamp(LOOK_INTERVAL_MIN, LOOK_INTERVAL_MAX)
    }
}

impl RaftNode {
    /// Looks after the snapshots until the node is stopped.
    async fn keep_snapshots(self) {
        let keeper = Arc::clone(&self.keeper);
        let interval = keeper.look_interval();
        let (mut last, mut has_failed) = (Instant::now(), false);
        loop {
            tokio::select! {
                () = keeper.stop.notified() => return,
                // A disk that is full is not tried without pause.
                () = self.state_machine.grown(keeper.options.bytes_between_max), if !has_failed => {}
                () = tokio::time::sleep(interval) => {}
            }
            let now = Instant::now();
            let elapsed_ms = i64::try_from((now - last).as_millis()).unwrap_or(i64::MAX);
            if keeper.options.is_due(self.state_machine.bytes_since_snapshot(), elapsed_ms) {
                let made = self.make_snapshot().await;
                has_failed = made.is_err();
                match made {
                    Ok(()) => last = now,
                    Err(error) => tracing::warn!(%error, "no snapshot of the metadata could be made"),
                }
            }
            if let Err(error) = self.remove_old_snapshots().await {
                tracing::warn!(%error, "old metadata was not removed");
            }
        }
    }

    /// Writes what is applied now, and tells openraft, which may forget the entries from then on.
    async fn make_snapshot(&self) -> Result<(), RaftError> {
        let bytes_in_it = self.state_machine.bytes_since_snapshot();
        let Some(snapshot) = self.state_machine.state() else { return Ok(()) };
        let last = snapshot.meta.last_log_id;
        let Some(id) = last.as_ref().and_then(SnapshotId::of) else { return Ok(()) };
        let files = Arc::clone(&self.keeper.files);
        let written = snapshot.clone();
        let began = Instant::now();
        let stored = tokio::task::spawn_blocking(may_wait(move || files.store(id, &written))).await;
        let StoredSnapshot { bytes, .. } = stored.map_err(io::Error::other)??;
        let (end_offset, took_ms) =
            (id.end_offset.0, u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX));
        tracing::info!(end_offset, epoch = id.epoch.0, bytes, took_ms, "metadata snapshot written");
        self.state_machine.written(snapshot, bytes_in_it);
        self.raft.trigger().snapshot().await.map_err(raft_error)?;
        let wait = self.raft.wait(Some(PURGE_TIMEOUT));
        wait.metrics(|metrics| metrics.snapshot >= last, "snapshot").await.map_err(raft_error)?;
        Ok(())
    }

    /// Lets the log begin at a later snapshot for as long as there is too much, or it is too old.
    async fn remove_old_snapshots(&self) -> Result<(), RaftError> {
        let keeper = &self.keeper;
        loop {
            let snapshots = keeper.files.list()?;
            let start = keeper.options.next_start(&snapshots, self.log.size_bytes(), (keeper.clock)());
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
                    // Another time: entries before are being sent.
                    return Ok(());
                }
            }
            let removed = keeper.files.remove_before(self.log.start())?;
            let log_start_offset = self.log.start().0;
            tracing::info!(log_start_offset, removed, "old metadata snapshots removed, and the log before");
            if removed == 0 {
                return Ok(());
            }
        }
    }

    /// How many bytes the newest snapshot on disk has, and when it was written.
    pub(crate) fn newest_stored_snapshot(&self) -> Option<(u64, Millis)> {
        let snapshots = self.keeper.files.list().ok()?;
        snapshots.last().map(|newest| (newest.bytes, newest.time))
    }

    /// The newest snapshot, for one that lacks what came before `from`; `None` if the log has it all. One that has nothing is
    /// better served with a snapshot than with the log, however long that is.
    pub(crate) fn snapshot_for(&self, from: Offset) -> Option<SnapshotId> {
        let newest = self.state_machine.newest_snapshot()?;
        (from <= Offset(0) || from < self.log.start()).then_some(newest)
    }
}

fn raft_error(error: impl std::fmt::Display) -> RaftError {
    RaftError::Raft(error.to_string())
}
