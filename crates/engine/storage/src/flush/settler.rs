//! Syncs, one log at a time, the segment files of logs whose latest records are durable only in the journal.
//!
//! The thread is idle until it is first needed, and is independent of requests that wait for a flush.

use std::collections::{HashSet, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::{self, JoinHandle};

use model::Offset;
use parking_lot::{Condvar, Mutex};
use supervisor::Task;

use super::{FlushHandle, FlushTarget, Shared, address_of, offline};

const STACK_BYTES: usize = 128 << 10;

/// The queue of background syncs and its thread.
#[derive(Default)]
pub(super) struct Settling {
    queue: Mutex<Queue>,
    /// Signalled when there is work or the thread must stop.
    work: Condvar,
    /// Signalled when a log's files have been synced.
    done: Condvar,
}

/// Logs that wait for a background sync. The number of logs bounds the queue.
#[derive(Default)]
struct Queue {
    targets: VecDeque<Arc<dyn FlushTarget>>,
    /// The addresses of `targets`.
    queued: HashSet<usize>,
    /// The address of the target whose files are being synced.
    current: Option<usize>,
    thread: Option<JoinHandle<()>>,
    stopping: bool,
}

impl Settling {
    /// Waits until no background sync of these targets is in progress. If two threads sync a file
    /// concurrently, the kernel reports a write error to only one of them.
    pub(super) fn wait_for(&self, logs: &[&(Arc<dyn FlushTarget>, FlushHandle)]) {
        let is_in = |current| logs.iter().any(|(log, _)| address_of(log) == current);
        let mut queue = self.queue.lock();
        while queue.current.is_some_and(is_in) {
            self.done.wait(&mut queue);
        }
    }

    /// Waits until `target` is neither queued nor being synced. Returns at once if no thread serves the queue.
    pub(super) fn wait_until_settled(&self, target: &Arc<dyn FlushTarget>) {
        let address = address_of(target);
        let mut queue = self.queue.lock();
        while queue.thread.is_some() && (queue.queued.contains(&address) || queue.current == Some(address)) {
            self.done.wait(&mut queue);
        }
    }

    /// Stops the thread without draining the queue. Unsynced data is either in the journal or was never
    /// reported as durable.
    pub(super) fn stop(&self) -> Option<JoinHandle<()>> {
        let mut queue = self.queue.lock();
        queue.stopping = true;
        self.work.notify_one();
        self.done.notify_all();
        queue.thread.take()
    }

    fn next(&self) -> Option<Arc<dyn FlushTarget>> {
        let mut queue = self.queue.lock();
        while !queue.stopping {
            if let Some(target) = queue.targets.pop_front() {
                let address = address_of(&target);
                queue.queued.remove(&address);
                queue.current = Some(address);
                return Some(target);
            }
            self.work.wait(&mut queue);
        }
        None
    }
}

impl Shared {
    pub(super) fn settle(self: &Arc<Self>, targets: Vec<Arc<dyn FlushTarget>>) {
        let mut queue = self.settling.queue.lock();
        for target in targets {
            if queue.queued.insert(address_of(&target)) {
                queue.targets.push_back(target);
            }
        }
        if queue.targets.is_empty() || queue.stopping || self.fs.flushes_manually() {
            return;
        }
        self.settling.work.notify_one();
        if queue.thread.is_none() {
            let shared = Arc::clone(self);
            let thread = thread::Builder::new().stack_size(STACK_BYTES);
            match Task::critical("flush-settler").spawn_thread(thread, move || shared.settle_all()) {
                Ok(started) => queue.thread = Some(started),
                Err(error) => {
                    tracing::warn!(%error, "failed to start the background sync thread; flushes sync each log's files instead of the journal");
                }
            }
        }
    }

    /// Does the thread's work on the calling thread, for manual flushing.
    pub(super) fn settle_manually(&self) {
        let mut queue = self.settling.queue.lock();
        queue.queued.clear();
        let targets = std::mem::take(&mut queue.targets);
        drop(queue);
        targets.iter().for_each(|target| self.settle_next(target));
    }

    fn settle_all(&self) {
        while let Some(target) = self.settling.next() {
            self.settle_next(&target);
        }
    }

    fn settle_next(&self, target: &Arc<dyn FlushTarget>) {
        let done = Task::isolated("flush-settler").catch(|| self.settle_one(target));
        let done = done.unwrap_or_else(|| Err(io::Error::other("the settler panicked")));
        if let Err(error) = &done {
            // Must happen before threads that wait for this sync are woken.
            self.take_offline(error);
        }
        self.settling.queue.lock().current = None;
        self.settling.done.notify_all();
        if let Err(error) = done {
            self.fail(vec![Arc::clone(target)], &error);
        }
    }

    fn settle_one(&self, target: &Arc<dyn FlushTarget>) -> io::Result<()> {
        if self.is_offline() {
            return Err(offline());
        }
        let generation = self.journal.lock().generation();
        let handle = target.settling_handle();
        handle.files.iter().try_for_each(|file| file.sync_data())?;
        handle.dirs.iter().try_for_each(|dir| self.sync_dir(dir))?;
        self.files_synced.fetch_add(handle.files.len() as u64, Ordering::Relaxed);
        target.settled(handle.up_to);
        if handle.up_to != Offset::NONE {
            self.journal.lock().synced(target, generation);
        }
        Ok(())
    }
}
