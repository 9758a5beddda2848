//! openraft's log storage over our log engine and the quorum-state file.
//!
//! Even writes to the page cache use `run_blocking`. A hung disk can trap them, and this thread also sends the broker's heartbeats.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::{Buf as _, Bytes, BytesMut};
use model::batch::BatchHeader;
use model::{Batches, LeaderEpoch, Millis, Offset, TopicPartition, Uuid};
use openraft::OptionalSend;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use parking_lot::Mutex;
use storage::fs::Fs;
use storage::fs::serving::{lock, run_blocking};
use storage::{Damage, Log, LogConfig, OpenHint, StorageError, scrub};
use tokio::sync::oneshot;

use super::entry_batch::{decode, encode, log_id, term};
use super::log_thread::{self, Job};
use super::lost_state;
use super::quorum_state::{QuorumState, State};
use super::snapshot::SnapshotId;
use super::types::{Entry, LogId, Meta, Vote};

/// The directory of the metadata log within its log directory.
pub(crate) const METADATA_LOG_DIR: &str = "__cluster_metadata-0";
/// Size limit of one read for a follower. At least one entry is always read.
const READ_BYTES_MAX: usize = 1 << 20;
/// Retry interval while the disk is full.
const WRITE_RETRY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Debug)]
pub(super) struct LogStoreOptions {
    pub(super) fs: Arc<dyn Fs>,
    /// The log directory that contains `__cluster_metadata-0`.
    pub(super) dir: PathBuf,
    pub(super) clock: fn() -> Millis,
    pub(super) config: LogConfig,
}

/// The log, vote and commit index of this node. Clones share the same store.
#[derive(Clone, Debug)]
pub(super) struct LogStore(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    log: Arc<Mutex<Log>>,
    quorum_state: Arc<Mutex<QuorumState>>,
    clock: fn() -> Millis,
    /// `None` once closed.
    thread: Mutex<Option<(Sender<Job>, JoinHandle<()>)>>,
}

impl LogStore {
    /// Opens the existing log, or creates an empty one. A final batch torn by a crash is dropped; it was
    /// never acknowledged.
    pub(super) fn open(options: LogStoreOptions) -> io::Result<Self> {
        let LogStoreOptions { fs, dir, clock, config } = options;
        let dir = dir.join(METADATA_LOG_DIR);
        let mut quorum_state = QuorumState::open(&*fs, &dir)?;
        let purged = if quorum_state.is_known() {
            lost_state::purged_of_copy(&*fs, &dir, quorum_state.get().purged)?
        } else {
            lost_state::purged(&*fs, &dir)?
        };
        quorum_state.assume_purged(purged);
        let log_start = quorum_state.get().purged.map_or(0, |purged| purged.index() + 1);
        let hint = OpenHint {
            // Recover the whole log: it is small, start-up reads it anyway, and it has no gaps.
            recovery_point: Some(Offset::ZERO),
            log_start_offset: Some(offset(log_start)?).filter(|start| quorum_state.is_known() || start.0 > 0),
            clean_shutdown: false,
        };
        let partition = TopicPartition::new("__cluster_metadata", 0);
        let id = Uuid::METADATA_TOPIC_ID;
        let opened = Log::open(fs.clone(), dir, partition, id, config, hint, clock());
        let (mut log, _report) = opened.map_err(failed)?;
        log.side_files_are_hints();
        log.never_pad();
        if !quorum_state.is_known() {
            quorum_state.assume_vote(lost_state::vote(log.latest_epoch()));
        }
        let (log, quorum_state) = (Arc::new(Mutex::new(log)), Arc::new(Mutex::new(quorum_state)));
        let thread = log_thread::start(fs, log.clone(), quorum_state.clone())?;
        Ok(Self(Arc::new(Inner { log, quorum_state, clock, thread: Mutex::new(Some(thread)) })))
    }

    /// Writes the first entry of an empty log.
    pub(super) fn append_first(&self, entry: &Entry) -> io::Result<()> {
        let now = (self.0.clock)();
        let mut log = self.0.log.lock();
        if log.log_end_offset() != Offset::ZERO {
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, "a metadata log already exists"));
        }
        log.append_as_follower(encode(entry, now)?, now).map(drop).map_err(failed)
    }

    /// Lets the log thread finish its queued work, then closes the log.
    pub(super) fn close(&self) -> io::Result<()> {
        let Some((jobs, thread)) = self.0.thread.lock().take() else { return Ok(()) };
        drop(jobs);
        if thread.join().is_err() {
            return Err(io::Error::other("the metadata log thread panicked"));
        }
        run_blocking(|| self.0.log.lock().close_clean()).map_err(failed)
    }

    fn send(&self, job: Job) -> io::Result<()> {
        let thread = self.0.thread.lock();
        let closed = || io::Error::other("the metadata log is closed");
        thread.as_ref().ok_or_else(closed)?.0.send(job).map_err(|_| closed())
    }

    async fn wait(&self, job: impl FnOnce(oneshot::Sender<io::Result<()>>) -> Job) -> io::Result<()> {
        let (done, result) = oneshot::channel();
        self.send(job(done))?;
        result.await.map_err(|_| io::Error::other("the metadata log is closed"))?
    }

    async fn store(&self, change: impl FnOnce(&mut State)) -> io::Result<()> {
        let mut state = lock(&self.0.quorum_state).get();
        change(&mut state);
        self.wait(|done| Job::Store(state, done)).await
    }

    /// Appends batches, waiting for disk space if necessary, because a full disk is no reason to leave the
    /// quorum. While it waits, this node neither leads nor votes.
    async fn write(&self, mut batches: Bytes, now: Millis) -> io::Result<()> {
        let mut has_waited = false;
        while let Err(error) = run_blocking(|| self.try_write(&mut batches, now)) {
            if !error.fault().is_transient() {
                return Err(failed(error));
            }
            if !has_waited {
                tracing::error!(%error, "failed to write to the metadata log; retrying");
            }
            has_waited = true;
            tokio::time::sleep(WRITE_RETRY_INTERVAL).await;
        }
        if has_waited {
            tracing::info!("writes to the metadata log have resumed");
        }
        Ok(())
    }

    /// On failure, leaves the batches that were not appended in `batches`.
    fn try_write(&self, batches: &mut Bytes, now: Millis) -> Result<(), StorageError> {
        let mut log = lock(&self.0.log);
        let appended = log.append_as_follower(batches.clone(), now).map(drop);
        if appended.is_err() {
            let end = log.log_end_offset();
            let is_written = |header: &BatchHeader| header.next_offset() <= end;
            let headers = Batches::new(batches).map_while(|batch| batch.ok().map(|(header, _)| header));
            let written = headers.take_while(is_written).map(|header| header.size()).sum();
            batches.advance(written);
        }
        appended
    }

    fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<Entry>> {
        let log = lock(&self.0.log);
        let (mut next, end) =
            (offset(from)?.max(log.log_start_offset()), offset(to)?.min(log.log_end_offset()));
        let (mut entries, mut left) = (Vec::new(), bytes_max);
        let mut bytes = Vec::new();
        while next < end && (left > 0 || entries.is_empty()) {
            let read =
                log.read(next, end, left, entries.is_empty() || bytes_max == usize::MAX).map_err(failed)?;
            let Some(slice) = read.slice else { break };
            bytes.clear();
            slice.read_to(&mut bytes)?;
            for batch in Batches::new(&bytes) {
                let (header, batch) =
                    batch.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
                entries.push(decode(&header, batch)?);
            }
            left = left.saturating_sub(bytes.len());
            next = read.next_offset;
        }
        Ok(entries)
    }
}

impl LogStore {
    /// Returns the first offset that has not been purged.
    pub(super) fn start(&self) -> Offset {
        lock(&self.0.log).log_start_offset()
    }

    /// Reads a limited number of entries starting at `index`. Returns none past the end of the log.
    pub(super) fn read_from(&self, index: u64) -> io::Result<Vec<Entry>> {
        self.read(index, i64::MAX as u64, READ_BYTES_MAX)
    }

    /// Returns the last term in which this node voted or led.
    pub(super) fn vote_term(&self) -> Option<u64> {
        lock(&self.0.quorum_state).get().vote.map(|vote| vote.leader_id.term)
    }

    /// Returns the stored commit index if neither the log nor `snapshot` has that entry.
    pub(super) fn missing_commit(&self, snapshot: Option<SnapshotId>) -> Option<u64> {
        let committed = lock(&self.0.quorum_state).get().committed?;
        let index = offset(committed.index()).ok()?;
        let log = lock(&self.0.log);
        let is_in_log = index < log.log_end_offset()
            && log
                .epoch_for_offset(index)
                .is_some_and(|epoch| u64::try_from(epoch.0) == Ok(term(&committed)));
        let is_in_snapshot = snapshot.is_some_and(|snapshot| index < snapshot.end_offset);
        (!is_in_log && !is_in_snapshot).then_some(committed.index())
    }

    /// Durably clears the commit index. Only for use before openraft starts.
    pub(super) fn forget_commit(&self, fs: &dyn Fs) -> io::Result<()> {
        let mut quorum_state = lock(&self.0.quorum_state);
        let state = State { committed: None, ..quorum_state.get() };
        quorum_state.store(fs, state)
    }

    /// Raises the vote to the latest term in the log or the snapshot, which a node must never campaign or vote in again. Only for use
    /// before openraft starts.
    pub(super) fn raise_vote(&self, snapshot_epoch: Option<LeaderEpoch>) {
        let latest = lock(&self.0.log).latest_epoch().max(snapshot_epoch);
        if let Some(vote) = lost_state::vote(latest)
            && self.vote_term() < Some(vote.leader_id.term)
        {
            lock(&self.0.quorum_state).assume_vote(Some(vote));
        }
    }

    /// Returns `committed`, or the last durable entry if `committed` is written but not synced yet.
    fn durable_part(&self, committed: LogId) -> io::Result<Option<LogId>> {
        let (log, index) = (lock(&self.0.log), offset(committed.index())?);
        if index < log.recovery_point() || index >= log.log_end_offset() {
            return Ok(Some(committed));
        }
        let last = Some(Offset(log.recovery_point().0 - 1)).filter(|last| *last >= log.log_start_offset());
        last.and_then(|last| Some(log_id(log.epoch_for_offset(last)?, last.0))).transpose()
    }

    /// Searches the committed entries for damage. If there is any, seals the active segment, so that a purge can remove it all, and
    /// also returns the end of the log. Slow.
    pub(super) fn scrub(&self) -> io::Result<Option<(Damage, Offset)>> {
        let committed = lock(&self.0.quorum_state).get().committed.map_or(0, |id| id.index() + 1);
        let search = scrub::search(&lock(&self.0.log), offset(committed)?);
        let Some(damage) = search() else { return Ok(None) };
        let mut log = lock(&self.0.log);
        let end = log.log_end_offset();
        log.roll(end, (self.0.clock)()).map_err(failed)?;
        Ok(Some((damage, end)))
    }

    pub(super) fn size_bytes(&self) -> u64 {
        lock(&self.0.log).size_bytes()
    }

    /// Reads whole batches in `from..to`, and at least one if there is any.
    pub(super) fn read_batches(&self, from: Offset, to: Offset, bytes_max: usize) -> io::Result<Bytes> {
        let log = lock(&self.0.log);
        let read = log.read(from, to, bytes_max, true).map_err(failed)?;
        drop(log);
        let mut bytes = Vec::new();
        if let Some(slice) = read.slice {
            slice.read_to(&mut bytes)?;
        }
        Ok(bytes.into())
    }
}

impl RaftLogReader<Meta> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let from = match range.start_bound() {
            Bound::Included(from) => *from,
            Bound::Excluded(before) => before + 1,
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(last) => last.saturating_add(1),
            Bound::Excluded(to) => *to,
            Bound::Unbounded => u64::MAX,
        };
        self.read(from, to.min(i64::MAX as u64), usize::MAX)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read(start, end, READ_BYTES_MAX)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(lock(&self.0.quorum_state).get().vote)
    }
}

impl RaftLogStorage<Meta> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Meta>> {
        let purged = lock(&self.0.quorum_state).get().purged;
        let log = lock(&self.0.log);
        let last = Offset(log.log_end_offset().0 - 1);
        let last = if last < log.log_start_offset() {
            None
        } else {
            log.epoch_for_offset(last).map(|epoch| log_id(epoch, last.0)).transpose()?
        };
        Ok(LogState { last_purged_log_id: purged, last_log_id: last.or(purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    /// Raft requires the term and this node's vote in it to be durable. The fact that the vote was won may be
    /// lost in a crash, which leaves it as a vote that was merely cast.
    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        {
            let mut quorum_state = lock(&self.0.quorum_state);
            let state = quorum_state.get();
            if state.vote.is_some_and(|given| given.leader_id == vote.leader_id) {
                let state = State { vote: Some(*vote), ..state };
                return run_blocking(|| quorum_state.store_unsynced(state));
            }
        }
        self.store(|state| state.vote = Some(*vote)).await
    }

    /// The stored index never exceeds the durable part of the log, so a power failure cannot leave it beyond the log's end.
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        let committed = committed.map(|committed| self.durable_part(committed)).transpose()?.flatten();
        let mut quorum_state = lock(&self.0.quorum_state);
        let state = State { committed, ..quorum_state.get() };
        run_blocking(|| quorum_state.store_unsynced(state))
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(lock(&self.0.quorum_state).get().committed)
    }

    async fn append<I>(&mut self, entries: I, done: IOFlushed<Meta>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let now = (self.0.clock)();
        let mut batches = BytesMut::new();
        for entry in entries {
            batches.extend_from_slice(&encode(&entry, now)?);
        }
        self.write(batches.freeze(), now).await?;
        self.send(Job::Flush(done))
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let end = offset(last.map_or(0, |last| last.index() + 1))?;
        run_blocking(|| self.0.log.lock().truncate_to(end)).map_err(failed)?;
        self.wait(Job::Sync).await
    }

    async fn purge(&mut self, up_to: LogId) -> io::Result<()> {
        self.store(|state| state.purged = Some(up_to)).await?;
        let start = offset(up_to.index() + 1)?;
        let cut = || {
            let mut log = self.0.log.lock();
            if start > log.log_end_offset() {
                return log.truncate_fully_and_start_at(start, (self.0.clock)());
            }
            log.delete_records_before(start)?;
            log.remove_old_segments(start).map(drop)
        };
        run_blocking(cut).map_err(failed)
    }
}

fn offset(index: u64) -> io::Result<Offset> {
    i64::try_from(index).map(Offset).map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))
}

fn failed(error: StorageError) -> io::Error {
    match error {
        StorageError::Io { path, source } => {
            io::Error::new(source.kind(), format!("{}: {source}", path.display()))
        }
        StorageError::Corrupt { .. } => io::Error::new(io::ErrorKind::InvalidData, error),
        other => io::Error::other(other),
    }
}
