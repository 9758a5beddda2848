//! Makes logs durable: group commit, one thread per log directory.
//!
//! In each round, the thread takes all logs that requested a flush since the last round, syncs each distinct
//! file once, and notifies the logs. The longer a round takes, the more appends the next one covers. A round
//! is delayed only where the disk's limits make that faster (`journal/policy.rs`).
//!
//! The files of a round are synced concurrently (`sync_pool.rs`), so that they share commits of the file
//! system's journal. Small unflushed tails are instead copied into a single file (`journal.rs`). A second
//! thread later syncs those logs' own files in the background (`settler.rs`). Hundreds of files
//! are synced with one call for their whole file system.
//!
//! A failed sync is never repeated. The kernel reports it once and drops what it could not write, so a second one
//! would succeed and mean nothing: the log directory is offline for as long as the process lives.

mod settler;
mod sync_pool;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashSet, VecDeque};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use model::{Offset, TopicPartition, Uuid};
use parking_lot::{Condvar, Mutex};
use supervisor::Task;
use timebase::Monotonic;

use crate::boot_marker;
use crate::fault::Fault;
use crate::flush_target::address_of;
pub use crate::flush_target::{FlushHandle, FlushTarget};
use crate::fs::serving::run_blocking;
use crate::fs::{File, Fs};
use crate::journal::{Journal, Written};
use crate::wakeups;
use settler::Settling;
use sync_pool::SyncPool;

/// One group commit, for callers that drive flushes manually (see [`Fs::flushes_manually`]).
pub struct FlushRound {
    shared: Arc<Shared>,
    handles: Handles,
    synced: io::Result<Written>,
}

/// The logs of a round, each with its flush handle.
type Handles = Vec<(Arc<dyn FlushTarget>, FlushHandle)>;

/// The flusher of one log directory. Its thread starts with the first request and ends when it is dropped, after
/// a last round.
pub struct Flusher {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

struct Shared {
    fs: Arc<dyn Fs>,
    dir: PathBuf,
    offline: AtomicBool,
    rounds: AtomicU64,
    files_synced: AtomicU64,
    queue: Mutex<Queue>,
    work: Condvar,
    pool: SyncPool,
    journal: Mutex<Journal>,
    settling: Settling,
    file_system: OnceLock<FileSystem>,
}

/// A file system that can be synced as a whole.
#[derive(Debug)]
pub(crate) struct FileSystem {
    /// Open since startup, so that its sync reports every write error of the file system.
    file: Arc<dyn File>,
    id: u64,
    pub(crate) files_min: usize,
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

/// Logs that wait for a flush. Each is queued at most once, so the number of logs bounds the queue.
#[derive(Default)]
struct Queue {
    targets: VecDeque<Arc<dyn FlushTarget>>,
    /// The addresses of `targets`, which stay valid while they are queued.
    queued: HashSet<usize>,
    stopping: bool,
}

impl Flusher {
    #[must_use]
    pub fn new(fs: Arc<dyn Fs>, dir: PathBuf) -> Self {
        let shared = Shared {
            journal: Mutex::new(Journal::new(Arc::clone(&fs), dir.clone())),
            fs,
            dir,
            offline: AtomicBool::new(false),
            rounds: AtomicU64::new(0),
            files_synced: AtomicU64::new(0),
            queue: Mutex::default(),
            work: Condvar::new(),
            pool: SyncPool::default(),
            settling: Settling::default(),
            file_system: OnceLock::new(),
        };
        Self { shared: Arc::new(shared), thread: Mutex::new(None) }
    }

    /// Requests a flush of everything written to `target` so far. Does not block or invoke callbacks itself.
    /// A target that is already queued is not queued again.
    pub fn request(&self, target: Arc<dyn FlushTarget>) {
        let address = address_of(&target);
        let mut queue = self.shared.queue.lock();
        if !queue.queued.insert(address) {
            return;
        }
        queue.targets.push_back(target);
        drop(queue);
        if self.shared.fs.flushes_manually() {
            return;
        }
        let shared = Arc::clone(&self.shared);
        wakeups::wake(move || _ = shared.work.notify_one());
        self.start();
    }

    /// Dequeues the waiting logs and collects their flush handles. Returns `None` if no log is waiting.
    #[must_use]
    pub fn begin_round(&self) -> Option<FlushRound> {
        self.shared.settle_manually();
        let handles = with_handles(&self.shared.take_queue());
        let round = FlushRound { shared: Arc::clone(&self.shared), handles, synced: Ok(Written::default()) };
        (!round.handles.is_empty()).then_some(round)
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
        let written = self.shared.journal.lock().write_end(partition, topic_id, end);
        let synced = written.and_then(|written| {
            self.shared.settle(written.to_settle);
            if written.file.is_none() {
                tracing::debug!(%partition, "the flush journal cannot record a truncation");
            }
            written.file.map_or(Ok(()), |file| file.sync_data())
        });
        synced.inspect_err(|error| self.take_offline(error))
    }

    /// Starts using the journal in `dir`. It must no longer hold data from an earlier process.
    pub(crate) fn begin_journal(&self, dir: PathBuf) {
        self.shared.journal.lock().begin(dir);
    }

    /// Allows syncs of the whole file system, if it supports them. `file` lies in the log directory.
    pub(crate) fn use_file_system_of(&self, file: &Arc<dyn File>) {
        if let Some((files_min, id)) = file.file_system_sync_min().zip(file.file_system_id()) {
            self.shared.file_system.get_or_init(|| FileSystem { file: Arc::clone(file), id, files_min });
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

    /// Returns the number of file syncs so far.
    #[must_use]
    pub fn files_synced(&self) -> u64 {
        self.shared.files_synced.load(Ordering::Relaxed)
    }

    fn start(&self) {
        let mut thread = self.thread.lock();
        if thread.is_some() {
            return;
        }
        let shared = Arc::clone(&self.shared);
        match Task::critical("flush").spawn_thread(thread::Builder::new(), move || shared.run()) {
            Ok(started) => *thread = Some(started),
            // The next request, or `resume`, tries again.
            Err(error) => {
                tracing::warn!(log_dir = %self.shared.dir.display(), %error, "failed to start the flush thread; flushes are delayed until it starts");
            }
        }
    }

    /// Starts the flush thread if requests are queued and an earlier attempt to spawn it failed. Call this
    /// periodically.
    pub(crate) fn resume(&self) {
        if !self.shared.fs.flushes_manually() && !self.shared.queue.lock().targets.is_empty() {
            self.start();
        }
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        self.shared.queue.lock().stopping = true;
        self.shared.work.notify_one();
        let threads = self.thread.lock().take().into_iter().chain(self.shared.settling.stop());
        // A target may own the flusher and be dropped by one of its threads.
        for thread in threads.filter(|thread| thread.thread().id() != thread::current().id()) {
            // The result can be ignored: a panic has been reported.
            drop(thread.join());
        }
    }
}

impl FlushRound {
    /// Syncs the files as the flush thread would, without notifying the logs yet.
    pub fn sync(&mut self) {
        self.synced = self.shared.sync(&self.handles);
    }

    /// Notifies the logs of the result.
    pub fn end(self) {
        self.shared.report(&self.handles, self.synced);
    }
}

impl fmt::Debug for FlushRound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FlushRound").field("logs", &self.handles.len()).finish_non_exhaustive()
    }
}

impl fmt::Debug for Flusher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Flusher").field("dir", &self.shared.dir).field("rounds", &self.rounds()).finish()
    }
}

impl Shared {
    fn run(self: &Arc<Self>) {
        while self.await_request() {
            let started = self.fs.now();
            let delay = self.journal.lock().round_delay();
            if let Some(delay) = delay {
                thread::sleep(delay);
            }
            let targets = self.take_queue();
            if Task::isolated("flush").catch(|| self.flush(&targets, started)).is_none() {
                let error = io::Error::other("the flusher panicked");
                self.take_offline(&error);
                self.fail(targets, &error);
            }
        }
    }

    /// Waits for a request. Returns `false` once the flusher is dropped and the queue is empty.
    fn await_request(&self) -> bool {
        let mut queue = self.queue.lock();
        self.work.wait_while(&mut queue, |queue| queue.targets.is_empty() && !queue.stopping);
        !queue.targets.is_empty()
    }

    fn take_queue(&self) -> Vec<Arc<dyn FlushTarget>> {
        let mut queue = self.queue.lock();
        queue.queued.clear();
        queue.targets.drain(..).collect()
    }

    fn flush(self: &Arc<Self>, targets: &[Arc<dyn FlushTarget>], started: Monotonic) {
        if self.is_offline() {
            return targets.iter().for_each(|target| target.failed(&offline()));
        }
        let handles = with_handles(targets);
        let mut written = Written::default();
        let synced = self.fs.observe_flush(&mut || {
            written = self.sync(&handles)?;
            Ok(())
        });
        self.report(&handles, synced.map(|()| written));
        // Includes the write-back that journaled tails cause.
        let duration = Duration::from_millis(self.fs.now().ms_since(started).unsigned_abs());
        self.journal
            .lock()
            .observe_round(handles.iter().filter_map(|(_, handle)| handle.tail.as_ref()), duration);
    }

    /// Notifies the logs of the result of a round.
    fn report(self: &Arc<Self>, handles: &Handles, synced: io::Result<Written>) {
        let written = match synced {
            Ok(written) => written,
            Err(error) => {
                self.take_offline(&error);
                return handles.iter().for_each(|(target, _)| target.failed(&error));
            }
        };
        self.rounds.fetch_add(1, Ordering::Relaxed);
        let journaled = || written.journaled.iter().filter_map(|index| handles.get(*index));
        wakeups::together(|| journaled().for_each(|(target, handle)| target.journaled(handle.up_to)));
        // The following callbacks may block on disk I/O.
        let own = || written.not_journaled(handles);
        own().for_each(|(target, handle)| target.flushed(handle.up_to));
        let refused = own()
            .filter(|(_, handle)| handle.tail.as_ref().is_some_and(|tail| self.journal.lock().wants(tail)));
        refused.for_each(|(target, _)| target.prepare_space());
        let copied = journaled().filter_map(|(target, handle)| Some((target, handle.tail.as_ref()?.len)));
        copied.filter(|(_, len)| *len > 0).for_each(|(target, len)| target.begin_write_back(len));
        self.settle(written.to_settle);
    }

    fn is_offline(&self) -> bool {
        self.offline.load(Ordering::Acquire)
    }

    fn sync(&self, handles: &Handles) -> io::Result<Written> {
        if self.is_offline() {
            return Err(offline());
        }
        let written = self.journal.lock().write(handles)?;
        let own: Vec<&FlushHandle> = written.not_journaled(handles).map(|(_, handle)| handle).collect();
        let own = if self.sync_file_system(&own)? { &[][..] } else { &own };
        let mut seen = HashSet::new();
        let files: Vec<Arc<dyn File>> = own
            .iter()
            .flat_map(|handle| &handle.files)
            .chain(&written.file)
            .filter(|file| own.is_empty() || seen.insert(Arc::as_ptr(file).cast::<()>() as usize))
            .map(Arc::clone)
            .collect();
        let count = files.len() as u64;
        if self.fs.flushes_manually() {
            files.iter().try_for_each(|file| file.sync_data())?;
        } else {
            self.pool.sync(files)?;
        }
        self.files_synced.fetch_add(count, Ordering::Relaxed);
        let dirs: BTreeSet<&PathBuf> = own.iter().flat_map(|handle| &handle.dirs).collect();
        dirs.into_iter().try_for_each(|dir| self.sync_dir(dir))?;
        if self.is_offline() { Err(offline()) } else { Ok(written) }
    }

    /// Syncs the handles with one call if they have many files. Returns whether it did.
    fn sync_file_system(&self, handles: &[&FlushHandle]) -> io::Result<bool> {
        let files = || handles.iter().flat_map(|handle| &handle.files);
        let is_cheaper = |file_system: &&FileSystem| {
            files().count() >= file_system.files_min && files().all(|file| file_system.holds(&**file))
        };
        let Some(file_system) = self.file_system.get().filter(is_cheaper) else { return Ok(false) };
        file_system.sync()?;
        // Only a log's files show which file system holds its directory.
        let mut others =
            handles.iter().filter(|handle| handle.files.is_empty()).flat_map(|handle| &handle.dirs);
        others.try_for_each(|dir| self.sync_dir(dir))?;
        self.files_synced.fetch_add(files().count() as u64, Ordering::Relaxed);
        Ok(true)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        match self.fs.sync_dir(dir) {
            // The log has been deleted and its directory renamed, so nothing waits for this sync.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            synced => synced,
        }
    }

    fn take_offline(&self, error: &io::Error) {
        if !self.offline.swap(true, Ordering::AcqRel) {
            tracing::error!(log_dir = %self.dir.display(), %error, "log directory is offline");
            // The kernel may have dropped the data that it failed to write, so the next startup must verify
            // every batch. It does so whenever the boot marker is missing.
            drop(run_blocking(|| boot_marker::remove(&*self.fs, &self.dir)));
        }
    }

    /// Reports the failure to every target, even if one of them panics.
    fn fail(&self, targets: Vec<Arc<dyn FlushTarget>>, error: &io::Error) {
        for target in targets {
            Task::isolated("flush").catch(|| target.failed(error));
        }
    }
}

fn with_handles(targets: &[Arc<dyn FlushTarget>]) -> Handles {
    targets.iter().map(|target| (Arc::clone(target), target.flush_handle())).collect()
}

fn offline() -> io::Error {
    io::Error::other("the log directory is offline")
}
