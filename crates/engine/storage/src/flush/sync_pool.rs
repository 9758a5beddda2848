//! Syncs several files concurrently, or starts their write-back.
//!
//! Syncing a file that has grown waits for a commit of the file system's journal, and concurrent syncs share
//! one commit. Sequential syncs each pay for their own commit, which for 16 files takes twenty times as long.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use parking_lot::{Condvar, Mutex};
use supervisor::Task;

use crate::flush_target::WriteBack;
use crate::fs::File;

/// Maximum number of threads in addition to the caller's. They are started on demand.
const HELPERS_MAX: usize = 7;
/// Starting write-back takes only CPU time, so a helper pays only for this many files.
const WRITE_BACKS_PER_HELPER: usize = 16;
const STACK_BYTES: usize = 128 << 10;

/// Helper threads for one caller at a time.
#[derive(Default)]
pub(super) struct SyncPool {
    shared: Arc<Shared>,
    helpers: Mutex<Vec<JoinHandle<()>>>,
    /// The caller does all the work, in order, because a test drives the flushes.
    is_manual: bool,
}

enum Job {
    WriteBack(WriteBack),
    Sync(Arc<dyn File>),
    SyncToDrive(Arc<dyn File>),
}

#[derive(Default)]
struct Shared {
    round: Mutex<Round>,
    /// Signalled when there are jobs or the helpers must stop.
    work: Condvar,
    /// Signalled when the last job of the round has ended.
    done: Condvar,
}

#[derive(Default)]
struct Round {
    jobs: VecDeque<Job>,
    /// Number of jobs in progress.
    running: usize,
    error: Option<io::Error>,
    stopping: bool,
}

impl SyncPool {
    pub(super) fn new(is_manual: bool) -> Self {
        Self { shared: Arc::default(), helpers: Mutex::default(), is_manual }
    }

    /// Returns once the write-back of all ranges has begun.
    pub(super) fn begin_write_back(&self, ranges: Vec<WriteBack>) {
        let helpers = ranges.len() / WRITE_BACKS_PER_HELPER;
        // The next sync of a file reports its errors.
        drop(self.run(ranges.into_iter().map(Job::WriteBack).collect(), helpers));
    }

    /// Syncs all files and waits for completion.
    ///
    /// # Errors
    /// A sync failed. Some of the other files may not have been synced.
    pub(super) fn sync(&self, files: Vec<Arc<dyn File>>) -> io::Result<()> {
        let helpers = files.len().saturating_sub(1);
        self.run(files.into_iter().map(Job::Sync).collect(), helpers)
    }

    /// Like `sync`, with [`File::sync_to_drive`].
    pub(super) fn sync_to_drive(&self, files: &[Arc<dyn File>]) -> io::Result<()> {
        self.run(files.iter().cloned().map(Job::SyncToDrive).collect(), files.len().saturating_sub(1))
    }

    fn run(&self, jobs: VecDeque<Job>, helpers: usize) -> io::Result<()> {
        let helpers = if self.is_manual { 0 } else { helpers.min(HELPERS_MAX) };
        self.start(helpers);
        let mut round = self.shared.round.lock();
        assert!(round.jobs.is_empty() && round.running == 0, "one caller at a time");
        round.jobs = jobs;
        for _ in 0..helpers {
            self.shared.work.notify_one();
        }
        self.shared.run_all(&mut round);
        while round.running > 0 {
            self.shared.done.wait(&mut round);
        }
        round.error.take().map_or(Ok(()), Err)
    }

    /// Starts helpers until there are `helper_count`. If spawning fails, the existing threads do the work.
    fn start(&self, helper_count: usize) {
        let mut helpers = self.helpers.lock();
        while helpers.len() < helper_count {
            let shared = Arc::clone(&self.shared);
            let thread = thread::Builder::new().stack_size(STACK_BYTES);
            match Task::critical("flush-helper").spawn_thread(thread, move || shared.help()) {
                Ok(helper) => helpers.push(helper),
                Err(error) => {
                    tracing::warn!(%error, "failed to start a flush thread; fsync parallelism is reduced");
                    return;
                }
            }
        }
    }
}

impl Drop for SyncPool {
    fn drop(&mut self) {
        self.shared.round.lock().stopping = true;
        self.shared.work.notify_all();
        // The result can be ignored: a panic has been reported.
        self.helpers.get_mut().drain(..).for_each(|helper| drop(helper.join()));
    }
}

impl Shared {
    fn help(&self) {
        let mut round = self.round.lock();
        while !round.stopping {
            self.run_all(&mut round);
            self.work.wait(&mut round);
        }
    }

    /// Runs queued jobs until none is left. The lock is released during a job.
    fn run_all(&self, round: &mut parking_lot::MutexGuard<'_, Round>) {
        while let Some(job) = round.jobs.pop_front() {
            round.running += 1;
            let synced = parking_lot::MutexGuard::unlocked(round, || {
                Task::isolated("flush-helper")
                    .catch(|| match job {
                        Job::WriteBack(WriteBack { file, from, to }) => {
                            file.begin_write_back(from, to);
                            Ok(())
                        }
                        Job::Sync(file) => file.sync_data(),
                        Job::SyncToDrive(file) => file.sync_to_drive(),
                    })
                    .unwrap_or_else(|| Err(io::Error::other("a sync panicked")))
            });
            round.running -= 1;
            if let Err(error) = synced {
                round.jobs.clear();
                round.error.get_or_insert(error);
            }
        }
        if round.running == 0 {
            self.done.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;
    use std::path::PathBuf;
    use std::sync::Arc;

    use platform::Errno;

    use super::SyncPool;
    use crate::fs::{File, Fs, Open};
    use crate::sim_fs::SimFs;

    fn files(fs: &SimFs, count: usize) -> Vec<Arc<dyn File>> {
        let create = |i| {
            let file = fs.open(&PathBuf::from(format!("/{i}")), Open::CreateNew).unwrap();
            file.write_at(&[IoSlice::new(b"written")], 0).unwrap();
            file
        };
        (0..count).map(create).collect()
    }

    #[test]
    fn every_file_is_synced_once_however_many_there_are() {
        let pool = SyncPool::default();
        for count in [0, 1, 2, 5, 40, 3] {
            let fs = SimFs::new();
            pool.sync(files(&fs, count)).unwrap();
            assert_eq!(fs.counts().syncs as usize, count);
        }
    }

    #[test]
    fn a_failure_fails_the_round_and_not_the_next_one() {
        let pool = SyncPool::default();
        let fs = SimFs::new();
        fs.fail_sync(3, Errno::IO);
        assert_eq!(pool.sync(files(&fs, 8)).unwrap_err().raw_os_error(), Some(Errno::IO.raw_os_error()));
        let other = SimFs::new();
        pool.sync(files(&other, 8)).unwrap();
    }
}
