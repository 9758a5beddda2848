//! The one thread that makes the metadata log durable.
//!
//! Votes and flushes run in the order in which openraft requested them. One sync covers everything that is
//! waiting when it starts, which gives group commit without a timer.

use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

use openraft::storage::IOFlushed;
use parking_lot::Mutex;
use storage::Log;
use storage::fs::Fs;
use supervisor::Task;
use tokio::sync::oneshot;

use super::quorum_state::{QuorumState, State};
use super::types::Meta;

pub(super) enum Job {
    /// Notifies openraft once the appended entries are durable.
    Flush(IOFlushed<Meta>),
    /// Makes all appends and truncations durable.
    Sync(oneshot::Sender<io::Result<()>>),
    Store(State, oneshot::Sender<io::Result<()>>),
}

pub(super) fn start(
    fs: Arc<dyn Fs>,
    log: Arc<Mutex<Log>>,
    quorum_state: Arc<Mutex<QuorumState>>,
) -> io::Result<(Sender<Job>, JoinHandle<()>)> {
    // The channel is unbounded because openraft bounds its requests, and each of them creates at most one
    // job.
    let (sender, receiver) = channel();
    let thread = LogThread { fs, log, quorum_state, has_failed: Cell::new(false) };
    // openraft treats the existing log as durable, so sync anything that a crashed process left unsynced.
    thread.sync()?;
    let handle = Task::critical("metadata-log")
        .spawn_thread(std::thread::Builder::new(), move || thread.run(&receiver))?;
    Ok((sender, handle))
}

struct LogThread {
    fs: Arc<dyn Fs>,
    log: Arc<Mutex<Log>>,
    quorum_state: Arc<Mutex<QuorumState>>,
    has_failed: Cell<bool>,
}

impl LogThread {
    fn run(&self, jobs: &Receiver<Job>) {
        while let Ok(first) = jobs.recv() {
            let mut waiting = vec![first];
            waiting.extend(jobs.try_iter());
            let mut flushes = Vec::new();
            for job in waiting {
                match job {
                    Job::Flush(done) => flushes.push(done),
                    Job::Sync(done) => {
                        self.finish(&mut flushes);
                        // The requester may have gone.
                        let _gone = done.send(self.sync());
                    }
                    Job::Store(state, done) => {
                        self.finish(&mut flushes);
                        let _gone = done.send(self.quorum_state.lock().store(&*self.fs, state));
                    }
                }
            }
            self.finish(&mut flushes);
        }
    }

    fn finish(&self, flushes: &mut Vec<IOFlushed<Meta>>) {
        if flushes.is_empty() {
            return;
        }
        let result = self.sync();
        for done in flushes.drain(..) {
            done.io_completed(result.as_ref().copied().map_err(copy));
        }
    }

    /// A failed sync is never retried: the kernel would report success although it may have dropped the data.
    fn sync(&self) -> io::Result<()> {
        if self.has_failed.get() {
            return Err(io::Error::other("an earlier fsync of the metadata log failed"));
        }
        let synced = self.sync_files();
        self.has_failed.set(synced.is_err());
        synced
    }

    /// Syncs without holding the log's lock, so that appends and reads can continue.
    fn sync_files(&self) -> io::Result<()> {
        let handle = self.log.lock().flush_handle();
        handle.files.iter().try_for_each(|file| file.sync_data())?;
        handle.dirs.iter().try_for_each(|dir| self.fs.sync_dir(dir))?;
        if !handle.dirs.is_empty() {
            self.quorum_state.lock().dirs_synced(&handle.dirs);
        }
        self.log.lock().mark_flushed(handle.up_to);
        Ok(())
    }
}

fn copy(error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), error.to_string())
}
