//! Syncs the segment files of logs whose latest records are durable only in the journal: one log at a time, or all of a long queue at once.
//!
//! The thread also does the chores that no request waits for: write-back and zeroing. It is idle until it is first needed.

use std::collections::{HashSet, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::{self, JoinHandle};

use model::Offset;
use parking_lot::{Condvar, Mutex};
use supervisor::Task;

use super::{FlushHandle, FlushTarget, Shared, address_of, offline};
use crate::flush_target::Chore;
use crate::fs::serving::HANG_POLL_INTERVAL;

const STACK_BYTES: usize = 128 << 10;
/// Further chores are dropped. They only speed up later flushes.
const CHORES_MAX: usize = 256;

type Targets = Vec<Arc<dyn FlushTarget>>;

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
    /// The addresses of the targets whose files are being synced.
    current: HashSet<usize>,
    chores: Vec<Chore>,
    thread: Option<JoinHandle<()>>,
    stopping: bool,
}

impl Settling {
    /// Waits until each of the targets has been synced once. Returns at once if no thread serves the queue.
    pub(super) fn wait_until_settled(&self, addresses: &[usize], mut gives_up: impl FnMut() -> bool) {
        let mut queue = self.queue.lock();
        for address in addresses {
            while queue.thread.is_some()
                && (queue.queued.contains(address) || queue.current.contains(address))
            {
                if self.done.wait_for(&mut queue, HANG_POLL_INTERVAL).timed_out() && gives_up() {
                    return;
                }
            }
        }
    }

    /// Stops the thread without draining the queue. Unsynced data is either in the journal or was never
    /// reported as durable.
    pub(super) fn stop(&self) -> Option<JoinHandle<()>> {
        let mut queue = self.queue.lock();
        queue.stopping = true;
        self.work.notify_one();
        self.done.notify_all();
        let (chores, thread) = (std::mem::take(&mut queue.chores), queue.thread.take());
        drop(queue);
        drop(chores);
        thread
    }

    /// Waits for work. Returns the chores, and the next target or all of them if there are at least `together_from`.
    fn next(&self, together_from: usize) -> Option<(Vec<Chore>, Targets)> {
        let mut queue = self.queue.lock();
        self.work.wait_while(&mut queue, |queue| {
            queue.targets.is_empty() && queue.chores.is_empty() && !queue.stopping
        });
        if queue.stopping {
            return None;
        }
        let Queue { targets, queued, current, chores, .. } = &mut *queue;
        let count = if targets.len() >= together_from { targets.len() } else { targets.len().min(1) };
        let next: Vec<_> = targets.drain(..count).collect();
        for address in next.iter().map(address_of) {
            queued.remove(&address);
            current.insert(address);
        }
        Some((std::mem::take(chores), next))
    }
}

impl Shared {
    pub(super) fn settle(self: &Arc<Self>, targets: Vec<Arc<dyn FlushTarget>>) {
        if targets.is_empty() {
            return;
        }
        let mut queue = self.settling.queue.lock();
        for target in targets {
            if queue.queued.insert(address_of(&target)) {
                queue.targets.push_back(target);
            }
        }
        self.wake_settler(&mut queue);
    }

    pub(super) fn add_chore(self: &Arc<Self>, chore: Chore) {
        let mut queue = self.settling.queue.lock();
        if queue.chores.len() < CHORES_MAX && !queue.stopping {
            queue.chores.push(chore);
            self.wake_settler(&mut queue);
        }
    }

    fn wake_settler(self: &Arc<Self>, queue: &mut Queue) {
        if queue.stopping || self.fs.flushes_manually() {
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
        targets.into_iter().for_each(|target| self.settle_next(vec![target]));
    }

    pub(super) fn do_chores_manually(&self) {
        let chores = std::mem::take(&mut self.settling.queue.lock().chores);
        chores.into_iter().for_each(|chore| chore());
    }

    fn settle_all(&self) {
        // A log has up to four files to sync.
        let together_from = self.file_system.get().map_or(usize::MAX, |it| it.files_min.div_ceil(4));
        while let Some((chores, targets)) = self.settling.next(together_from) {
            chores.into_iter().for_each(|chore| _ = self.catch(chore));
            if !targets.is_empty() {
                self.settle_next(targets);
            }
        }
    }

    fn settle_next(&self, targets: Vec<Arc<dyn FlushTarget>>) {
        let done = Task::isolated("flush-settler").catch(|| self.settle_together(&targets));
        let done = done.unwrap_or_else(|| Err(io::Error::other("the settler panicked")));
        if let Err(error) = &done {
            // Must happen before threads that wait for this sync are woken.
            self.take_offline(error);
        }
        self.settling.queue.lock().current.clear();
        self.settling.done.notify_all();
        if let Err(error) = done {
            self.fail(targets, &error);
        }
    }

    fn settle_together(&self, targets: &[Arc<dyn FlushTarget>]) -> io::Result<()> {
        if self.is_offline() {
            return Err(offline());
        }
        let generation = self.framing.lock().journal.generation();
        let handles: Vec<FlushHandle> = targets.iter().map(|target| target.settling_handle()).collect();
        let are_synced = self.sync_file_system(&handles.iter().collect::<Vec<_>>())?;
        for (target, handle) in targets.iter().zip(handles) {
            if !are_synced {
                handle.files.iter().try_for_each(|file| file.sync_data())?;
                handle.dirs.iter().try_for_each(|dir| self.sync_dir(dir))?;
                self.files_synced.fetch_add(handle.files.len() as u64, Ordering::Relaxed);
            }
            target.settled(handle.up_to);
            if handle.up_to != Offset::NONE {
                self.framing.lock().journal.synced(target, generation);
            }
        }
        Ok(())
    }
}
