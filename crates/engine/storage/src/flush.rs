//! Makes the logs of one directory durable, with group commit.
//!
//! ```text
//!                    small tails   ┌───────────────────────────────────────┐
//!                 ┌───────────────▶│ a frame of the journal (`frames.rs`)  │──▶ later, the logs' own files (`settler.rs`)
//! request ─▶ queue┤                └───────────────────────────────────────┘
//!                 └───────────────▶ a direct round: the logs' own files (`direct.rs`)
//!                    all the rest
//! ```
//!
//! A round covers all logs that have requested a flush since the last one, so the longer rounds take, the more appends each
//! covers. Up to eight frames are in flight at a time, beside one direct round.
//!
//! A failed sync is never repeated. The kernel reports it once and drops what it could not write, so a second one
//! would succeed and mean nothing: the log directory is offline for as long as the process lives.

mod bypass;
mod direct;
mod frames;
mod growth;
mod requests;
mod settler;
mod sync_pool;
mod syncing;
#[cfg(test)]
mod tests;
mod writers;

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};

use model::{Offset, TopicPartition, Uuid};
use parking_lot::{Mutex, RwLock};
use platform::file_system;
use supervisor::Task;

use crate::boot_marker;
use crate::fault::Fault;
use crate::flush_target::address_of;
pub use crate::flush_target::{FlushHandle, FlushTarget};
use crate::fs::serving::run_blocking;
use crate::fs::{Device, File, Fs};
use crate::journal::{Frame, Journal};
use crate::wakeups;
use bypass::Bypasses;
use direct::{DirectQueue, DirectRound};
use frames::Framing;
use requests::Requests;
use settler::Settling;
use sync_pool::SyncPool;
use writers::Writers;

type Targets = Vec<Arc<dyn FlushTarget>>;

/// One group commit, for callers that drive flushes manually (see [`Fs::flushes_manually`]). Several can be in progress.
pub struct FlushRound {
    shared: Arc<Shared>,
    /// The frame, and whether it is durable.
    frame: Option<(Frame, bool)>,
    direct: Option<(DirectRound, io::Result<()>)>,
}

/// The flusher of one log directory. Its threads start when they are needed, and end when it is dropped, after
/// a last round.
pub struct Flusher {
    shared: Arc<Shared>,
}

/// Lock order: `framing`, then a log's lock. All other locks here are taken last.
struct Shared {
    fs: Arc<dyn Fs>,
    dir: PathBuf,
    device: Arc<Device>,
    offline: AtomicBool,
    rounds: AtomicU64,
    files_synced: AtomicU64,
    bypasses: Bypasses,
    /// Logs that wait for the next frame, where it is decided how they become durable.
    requests: Mutex<Requests>,
    framing: Mutex<Framing>,
    /// Shared while a frame is filled. It is acquired only under `framing`, so sharing it never blocks.
    filling: RwLock<()>,
    /// The last thread that extended the journal.
    growth: Mutex<Option<JoinHandle<()>>>,
    /// The next frame must wait for one in flight, whose end then begins it.
    is_journal_busy: AtomicBool,
    writers: Writers,
    direct: DirectQueue,
    direct_pool: SyncPool,
    settling: Settling,
    settling_pool: SyncPool,
    file_system: OnceLock<FileSystem>,
    /// See [`Flusher::journal_failure`].
    journal_failure: OnceLock<String>,
}

/// A file system that can be synced as a whole.
#[derive(Debug)]
pub(crate) struct FileSystem {
    /// Open since startup, so that its sync reports every write error of the file system.
    file: Arc<dyn File>,
    id: u64,
    pub(crate) files_min: usize,
    /// See [`file_system::splits_appends`].
    splits_appends: bool,
}

impl FileSystem {
    /// Returns whether the file is on this file system. A partition's directory may be a link to another disk.
    pub(crate) fn holds(&self, file: &dyn File) -> bool {
        file.file_system_id() == Some(self.id)
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        self.file.sync_file_system()
    }
}

impl Flusher {
    #[must_use]
    pub fn new(fs: Arc<dyn Fs>, dir: PathBuf, device: Arc<Device>) -> Self {
        let shared = Shared {
            framing: Mutex::new(Framing::new(Journal::new(fs.journal_sizes()))),
            filling: RwLock::default(),
            growth: Mutex::default(),
            direct_pool: SyncPool::new(fs.flushes_manually()),
            settling_pool: SyncPool::new(fs.flushes_manually()),
            fs,
            dir,
            device,
            offline: AtomicBool::new(false),
            rounds: AtomicU64::new(0),
            files_synced: AtomicU64::new(0),
            bypasses: Bypasses::default(),
            requests: Mutex::default(),
            is_journal_busy: AtomicBool::new(false),
            writers: Writers::default(),
            direct: DirectQueue::default(),
            settling: Settling::default(),
            file_system: OnceLock::new(),
            journal_failure: OnceLock::new(),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Requests a flush of everything written to `target` so far. Does not block or invoke callbacks itself.
    /// A target that is already queued is not queued again.
    pub fn request(&self, target: Arc<dyn FlushTarget>) {
        let shared = &self.shared;
        shared.requests.lock().push(target);
        // The end of a frame clears the flag before it looks at the requests.
        if !shared.is_journal_busy.load(Ordering::SeqCst) && !shared.fs.flushes_manually() {
            wakeups::wake_flusher(Arc::clone(shared).into());
        }
    }

    /// Begins a round with the waiting logs. Returns `None` if there are none. Logs that need a direct sync keep waiting while an earlier
    /// round has one.
    #[must_use]
    pub fn begin_round(&self) -> Option<FlushRound> {
        let shared = Arc::clone(&self.shared);
        shared.settle_manually();
        let frame = shared.build_frame(shared.framing.lock(), true).map(|frame| (frame, false));
        let direct = shared.direct.take().map(|requests| (shared.begin_direct(&requests), Ok(())));
        (frame.is_some() || direct.is_some()).then_some(FlushRound { shared, frame, direct })
    }

    /// Requests a background sync of the target's own files. Use it for data that is already durable in the
    /// journal, or that no request waits for.
    pub fn request_sync(&self, target: Arc<dyn FlushTarget>) {
        self.shared.settle(vec![target]);
    }

    /// Like `request_sync`, but blocks until the syncs have ended, the flusher stops, or `gives_up`.
    pub(crate) fn sync_and_wait(&self, targets: Vec<Arc<dyn FlushTarget>>, gives_up: impl FnMut() -> bool) {
        let addresses: Vec<usize> = targets.iter().map(address_of).collect();
        self.shared.settle(targets);
        self.shared.settling.wait_until_settled(&addresses, gives_up);
    }

    /// Keeps the journal from restoring what a log has just lost from `end` on. Nothing may be appended to the log meanwhile. Does nothing
    /// while the journal is full, or is still that of an earlier process. Blocks on disk I/O.
    ///
    /// # Errors
    /// The disk has failed, and the directory is offline.
    pub(crate) fn note_truncation(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        end: Offset,
    ) -> io::Result<()> {
        if !self.shared.write_end(partition, topic_id, end) {
            tracing::debug!(%partition, "the flush journal cannot record a truncation");
        }
        if self.is_offline() { Err(offline()) } else { Ok(()) }
    }

    /// Starts using the journal in `dir`. It must no longer hold data from an earlier process.
    pub(crate) fn begin_journal(&self, dir: &Path) {
        self.shared.framing.lock().journal.begin(&self.shared.fs, dir, &self.shared.dir);
    }

    /// Stops using the journal, so that its files can be removed. Every log must be durable in its own files. Blocks on disk I/O.
    pub(crate) fn end_journal(&self) {
        let files = self.shared.framing.lock().journal.end();
        files.iter().flatten().for_each(|file| file.close());
    }

    /// Acts as if the journal had saturated the disk.
    #[cfg(test)]
    pub(crate) fn begin_gathering(&self) {
        self.shared.framing.lock().journal.policy.begin_gathering();
    }

    #[cfg(test)]
    pub(crate) fn is_reporting(&self) -> bool {
        self.shared.framing.lock().is_reporting
    }

    /// Allows syncs of the whole file system, if it supports them. `file` lies in the log directory.
    pub(crate) fn use_file_system_of(&self, file: &Arc<dyn File>) {
        if let Some((files_min, id)) = file.file_system_sync_min().zip(file.file_system_id()) {
            let splits_appends = file.as_fd().is_some_and(file_system::splits_appends);
            self.shared.file_system.get_or_init(|| FileSystem {
                file: Arc::clone(file),
                id,
                files_min,
                splits_appends,
            });
        }
    }

    pub(crate) fn file_system(&self) -> Option<&FileSystem> {
        self.shared.file_system.get()
    }

    /// Returns whether a sync has failed or `take_offline` was called.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.shared.offline.load(Ordering::Acquire)
    }

    /// Returns the error with which the journal's own device has failed. The logs are then synced directly.
    #[must_use]
    pub fn journal_failure(&self) -> Option<&str> {
        self.shared.journal_failure.get().map(String::as_str)
    }

    /// Syncs the directory, so that its disk has an operation to complete. Blocks for as long as the disk hangs.
    pub(crate) fn probe(&self) {
        match self.shared.sync_dir(&self.shared.dir) {
            Err(error) if Fault::of(&error) == Fault::Broken => self.take_offline(&error),
            _ => {}
        }
    }

    /// Takes the directory offline after a failure elsewhere, such as a failed write.
    pub fn take_offline(&self, error: &io::Error) {
        self.shared.take_offline(error);
    }

    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.shared.dir
    }

    /// Returns the number of completed flush rounds.
    #[must_use]
    pub fn rounds(&self) -> u64 {
        self.shared.rounds.load(Ordering::Relaxed)
    }

    /// Returns the number of file syncs so far. A frame of the journal counts as one.
    #[must_use]
    pub fn files_synced(&self) -> u64 {
        self.shared.files_synced.load(Ordering::Relaxed)
    }

    /// Returns how often a flush request has bypassed the journal, by reason.
    pub fn bypasses(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.shared.bypasses.counts()
    }

    /// Starts the threads that have work but failed to start earlier. Call this periodically.
    pub(crate) fn resume(&self) {
        self.shared.wake_writer();
        self.shared.wake_direct();
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        // A target may own the flusher and be dropped by one of its threads.
        let join = |thread: JoinHandle<()>| {
            if thread.thread().id() != thread::current().id() {
                // The result can be ignored: a panic has been reported.
                drop(thread.join());
            }
        };
        // In this order, because each passes work on to the next.
        self.shared.writers.stop().into_iter().for_each(join);
        self.shared.direct.stop().into_iter().for_each(join);
        self.shared.settling.stop().into_iter().for_each(join);
        let growth = self.shared.growth.lock().take();
        growth.into_iter().for_each(join);
    }
}

impl FlushRound {
    /// Writes and syncs as the flusher would, without notifying the logs yet.
    pub fn sync(&mut self) {
        if let Some((frame, is_durable)) = &mut self.frame {
            *is_durable = self.shared.write_frame(frame);
        }
        if let Some((round, synced)) = &mut self.direct {
            *synced = self.shared.sync_direct(round);
        }
    }

    /// Notifies the logs of the result, unless the frame of an earlier round is still in flight. If the frame has failed, its logs are
    /// synced directly.
    pub fn end(self) {
        let Self { shared, frame, direct } = self;
        let has_failed = frame.as_ref().is_some_and(|(_, is_durable)| !is_durable);
        if let Some((frame, is_durable)) = frame {
            shared.end_frame(frame.write, is_durable);
        }
        if let Some((round, synced)) = direct {
            shared.end_direct(round, synced);
            shared.direct.end_round();
        }
        if has_failed && let Some(requests) = shared.direct.take() {
            let direct = Some((shared.begin_direct(&requests), Ok(())));
            let mut round = Self { shared: Arc::clone(&shared), frame: None, direct };
            round.sync();
            round.end();
        }
        shared.grow_journal();
    }
}

impl fmt::Debug for FlushRound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FlushRound").field("dir", &self.shared.dir).finish_non_exhaustive()
    }
}

impl fmt::Debug for Flusher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Flusher").field("dir", &self.shared.dir).field("rounds", &self.rounds()).finish()
    }
}

impl Shared {
    fn is_offline(&self) -> bool {
        self.offline.load(Ordering::Acquire)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        unless_deleted(self.fs.sync_dir(dir))
    }

    fn take_offline(&self, error: &io::Error) {
        if !self.offline.swap(true, Ordering::AcqRel) {
            tracing::error!(log_dir = %self.dir.display(), %error, "log directory is offline");
            // The kernel may have dropped the data that it failed to write, so the next startup must verify
            // every batch. It does so whenever the boot marker is missing.
            drop(run_blocking(|| boot_marker::remove(&*self.fs, &self.dir)));
        }
    }

    /// Runs `work`, which calls into logs. A panic there may have lost a flush, so it takes the directory offline.
    fn catch<T>(&self, work: impl FnOnce() -> T) -> Option<T> {
        let done = Task::isolated("flush").catch(work);
        if done.is_none() {
            self.take_offline(&io::Error::other("the flusher panicked"));
        }
        done
    }

    /// Reports the failure to every target, even if one of them panics.
    fn fail(&self, targets: impl IntoIterator<Item = Arc<dyn FlushTarget>>, error: &io::Error) {
        for target in targets {
            Task::isolated("flush").catch(|| target.failed(error));
        }
    }

    /// Starts one of the flusher's threads. After a failure, the next request or [`Flusher::resume`] tries again.
    fn spawn(self: &Arc<Self>, name: &'static str, run: fn(&Arc<Self>)) -> Option<JoinHandle<()>> {
        let shared = Arc::clone(self);
        let spawned = Task::critical(name).spawn_thread(thread::Builder::new(), move || run(&shared));
        let failed = |error: &io::Error| {
            tracing::warn!(log_dir = %self.dir.display(), %error, "failed to start a flush thread; flushes are delayed until it starts");
        };
        spawned.inspect_err(failed).ok()
    }
}

/// Ignores that a log has been deleted and its directory renamed, because nothing waits for its sync then.
fn unless_deleted(dir_synced: io::Result<()>) -> io::Result<()> {
    match dir_synced {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        synced => synced,
    }
}

fn offline() -> io::Error {
    io::Error::other("the log directory is offline")
}
