//! Makes logs durable: group commit, one thread per log directory.
//!
//! The thread takes every log that asked since the last round, syncs each distinct file once, tells each log, and
//! looks again. There is no timer: the longer a round takes, the more appends the next one covers.
//!
//! The files of a round are synced at the same time (`sync_pool.rs`): they share the commits of the file system's journal.
//! What is only a little at the ends of logs goes into one file instead (`journal.rs`). A second thread syncs their
//! own files afterwards, one log after the other (`settler.rs`): nobody waits for it.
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
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};

use model::Offset;
use parking_lot::{Condvar, Mutex};

use crate::fs::{File, Fs};
use crate::journal::{Journal, Tail, Written};
use crate::log_manager::BOOT_ID;
use crate::wakeups;
use settler::Settling;
use sync_pool::SyncPool;

/// What must be synced to make a log durable up to `up_to`. Holds no lock of the log.
#[derive(Clone, Debug)]
pub struct FlushHandle {
    /// Files with unsynced bytes below `up_to`.
    pub files: Vec<Arc<dyn File>>,
    /// Directories with unsynced entries for such files.
    pub dirs: Vec<PathBuf>,
    /// All that is not durable, if it can as well be copied into the journal.
    pub tail: Option<Tail>,
    /// Exclusive.
    pub up_to: Offset,
}

impl FlushHandle {
    pub(crate) fn nothing(up_to: Offset) -> Self {
        Self { files: Vec::new(), dirs: Vec::new(), tail: None, up_to }
    }
}

/// A log, as the flusher sees it. Called on the flusher's thread, with none of its locks held.
pub trait FlushTarget: Send + Sync {
    /// What is to be synced now.
    fn flush_handle(&self) -> FlushHandle;
    /// Everything below `up_to` is durable in the log's own files.
    fn flushed(&self, up_to: Offset);
    /// After `flushed`, if the journal had no room for a tail: may make the next such flushes shorter, and wait for the disk.
    fn prepare_space(&self) {}
    /// Everything below `up_to` is durable: the tail is in the journal.
    fn journaled(&self, up_to: Offset);
    /// Called after `journaled` with the length of the tail, once every log of the round was notified. May wait for the disk.
    fn begin_write_back(&self, _tail_len: usize) {}
    /// As `flush_handle`, for a sync that nobody waits for; one of each may be under way.
    fn settling_handle(&self) -> FlushHandle;
    /// Everything below `up_to` of a `settling_handle` is durable in the log's own files.
    fn settled(&self, up_to: Offset);
    /// The log directory is offline; nothing of this log will become durable any more.
    fn failed(&self, error: &io::Error);
}

/// Logs that are flushed together, for who flushes by hand (see [`Fs::flushes_by_hand`]).
pub struct FlushRound {
    shared: Arc<Shared>,
    handles: Handles,
    synced: io::Result<Written>,
}

/// The logs of a round, and what is to be synced of each.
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
}

/// Never longer than the directory has logs: a target is in it once.
#[derive(Default)]
struct Queue {
    targets: VecDeque<Arc<dyn FlushTarget>>,
    /// The addresses of `targets`, which live as long as they are queued.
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
        };
        Self { shared: Arc::new(shared), thread: Mutex::new(None) }
    }

    /// Asks that everything written to `target` so far be made durable. Does not wait and calls nothing back
    /// itself; a target that waits already is not queued again.
    pub fn request(&self, target: Arc<dyn FlushTarget>) {
        let address = address_of(&target);
        let mut queue = self.shared.queue.lock();
        if !queue.queued.insert(address) {
            return;
        }
        queue.targets.push_back(target);
        drop(queue);
        if self.shared.fs.flushes_by_hand() {
            return;
        }
        let shared = Arc::clone(&self.shared);
        wakeups::wake(move || _ = shared.work.notify_one());
        self.start();
    }

    /// Takes the logs that wait, and asks them what is to be synced. `None` if there are none.
    #[must_use]
    pub fn begin_round(&self) -> Option<FlushRound> {
        self.shared.settle_by_hand();
        let handles = with_handles(&self.shared.take_queue());
        let round = FlushRound { shared: Arc::clone(&self.shared), handles, synced: Ok(Written::default()) };
        (!round.handles.is_empty()).then_some(round)
    }

    /// Asks that the target's own files be synced some time soon. For what is durable in the journal, and for what nobody
    /// waits for.
    pub fn request_sync(&self, target: Arc<dyn FlushTarget>) {
        self.shared.settle(vec![target]);
    }

    /// Nothing of an earlier run is in the journal any more.
    pub(crate) fn begin_journal(&self) {
        self.shared.journal.lock().begin();
    }

    /// Whether a sync has failed, or `take_offline` was called.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.shared.offline.load(Ordering::Acquire)
    }

    /// Takes the directory offline after a failure elsewhere, such as a failed write.
    pub fn take_offline(&self, error: &io::Error) {
        self.shared.take_offline(error);
    }

    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.shared.dir
    }

    /// Rounds so far.
    #[must_use]
    pub fn rounds(&self) -> u64 {
        self.shared.rounds.load(Ordering::Relaxed)
    }

    /// Files synced so far.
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
        match thread::Builder::new().name("flush".into()).spawn(move || shared.run()) {
            Ok(started) => *thread = Some(started),
            // The next request, or `resume`, tries again.
            Err(error) => {
                tracing::warn!(log_dir = %self.shared.dir.display(), %error, "no thread can be started: flushes wait");
            }
        }
    }

    /// Sees to it that what was asked for is flushed, if there could be no thread for it then. To be called now and then.
    pub(crate) fn resume(&self) {
        if !self.shared.fs.flushes_by_hand() && !self.shared.queue.lock().targets.is_empty() {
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
            // Its result says nothing: it catches panics itself.
            drop(thread.join());
        }
    }
}

impl FlushRound {
    /// As the thread does it, without telling anybody yet.
    pub fn sync(&mut self) {
        self.synced = self.shared.sync(&self.handles);
    }

    /// Tells the logs.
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
        while let Some(targets) = self.next_round() {
            let done = catch_unwind(AssertUnwindSafe(|| self.flush(&targets)));
            if done.is_err() {
                let error = io::Error::other("the flusher panicked");
                self.take_offline(&error);
                self.fail(targets, &error);
            }
        }
    }

    /// Waits for work; `None` when there is none and the flusher is dropped.
    fn next_round(&self) -> Option<Vec<Arc<dyn FlushTarget>>> {
        let mut queue = self.queue.lock();
        while queue.targets.is_empty() {
            if queue.stopping {
                return None;
            }
            self.work.wait(&mut queue);
        }
        queue.queued.clear();
        Some(queue.targets.drain(..).collect())
    }

    fn take_queue(&self) -> Vec<Arc<dyn FlushTarget>> {
        let mut queue = self.queue.lock();
        queue.queued.clear();
        queue.targets.drain(..).collect()
    }

    fn flush(self: &Arc<Self>, targets: &[Arc<dyn FlushTarget>]) {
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
    }

    /// Tells the logs what became of a round.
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
        // These may wait for the disk.
        let own = || written.not_journaled(handles);
        own().for_each(|(target, handle)| target.flushed(handle.up_to));
        let refused = own().filter(|(_, handle)| handle.tail.as_ref().is_some_and(Tail::is_little));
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
        let own: Vec<_> = written.not_journaled(handles).collect();
        let mut seen = HashSet::new();
        let files: Vec<Arc<dyn File>> = own
            .iter()
            .flat_map(|(_, handle)| &handle.files)
            .chain(&written.file)
            .filter(|file| seen.insert(Arc::as_ptr(file).cast::<()>() as usize))
            .map(Arc::clone)
            .collect();
        let count = files.len() as u64;
        if self.fs.flushes_by_hand() {
            files.iter().try_for_each(|file| file.sync_data())?;
        } else {
            self.pool.sync(files)?;
        }
        self.files_synced.fetch_add(count, Ordering::Relaxed);
        let dirs: BTreeSet<&PathBuf> = own.iter().flat_map(|(_, handle)| &handle.dirs).collect();
        dirs.into_iter().try_for_each(|dir| self.sync_dir(dir))?;
        self.settling.wait_for(&own);
        if self.is_offline() { Err(offline()) } else { Ok(written) }
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        match self.fs.sync_dir(dir) {
            // The log was deleted since, and its directory has another name: nobody waits for it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            synced => synced,
        }
    }

    fn take_offline(&self, error: &io::Error) {
        if !self.offline.swap(true, Ordering::AcqRel) {
            tracing::error!(log_dir = %self.dir.display(), %error, "log directory is offline");
            // What the system failed to write it may have thrown away: the next start must look at every batch. If
            // there is no such file it does so anyway.
            drop(self.fs.remove_file(&self.dir.join(BOOT_ID)));
        }
    }

    /// Tells each target, whatever the others do.
    fn fail(&self, targets: Vec<Arc<dyn FlushTarget>>, error: &io::Error) {
        for target in targets {
            if catch_unwind(AssertUnwindSafe(|| target.failed(error))).is_err() {
                tracing::error!(log_dir = %self.dir.display(), "a log panicked when told that it is offline");
            }
        }
    }
}

fn with_handles(targets: &[Arc<dyn FlushTarget>]) -> Handles {
    targets.iter().map(|target| (Arc::clone(target), target.flush_handle())).collect()
}

fn offline() -> io::Error {
    io::Error::other("the log directory is offline")
}

pub(crate) fn address_of(target: &Arc<dyn FlushTarget>) -> usize {
    Arc::as_ptr(target).cast::<()>() as usize
}
