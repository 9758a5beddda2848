//! Keeps a partition on a hung disk from blocking its callers.
//!
//! A thread that is stuck in the kernel keeps the partition's lock, or its log's. Once the disk is found to hang, callers get a
//! stand-in state instead, which is closed: requests fail at once, and changes of metadata collect there. The
//! first caller that gets the real state again applies them.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use metadata::PartitionImage;
use parking_lot::{Mutex, MutexGuard};
use storage::fs::read_limit::ReadLimited;
use storage::fs::serving;

use super::open::OpenPartition;
use super::{Closed, Partition, State, StateGuard};

#[derive(Debug)]
pub(super) struct StandIn {
    /// The partition's latest metadata, which either state may have missed. Locked last.
    pub(super) image: Mutex<Arc<PartitionImage>>,
    state: OnceLock<Box<Mutex<State>>>,
    /// The stand-in was used since the real state last caught up. Changed under the stand-in's lock.
    is_used: AtomicBool,
}

impl StandIn {
    pub(super) fn new(image: Arc<PartitionImage>) -> Self {
        Self { image: Mutex::new(image), state: OnceLock::new(), is_used: AtomicBool::new(false) }
    }
}

impl Partition {
    /// Locks the state, and brings it up to date with the topic's settings.
    #[inline]
    pub(super) fn lock(&self) -> StateGuard<'_> {
        let responds =
            |state: &MutexGuard<'_, State>| state.open.as_ref().is_none_or(|open| open.log.responds());
        let state = self.state.try_lock().or_else(|| self.wait_for_lock());
        let Some(mut state) = state.filter(responds) else { return ReadLimited::new(self.lock_stand_in()) };
        if state.config.refresh() {
            self.config_changed(&mut state);
        }
        if self.stand_in.is_used.load(Ordering::Acquire) {
            self.catch_up(&mut state);
        }
        ReadLimited::new(state)
    }

    #[cold]
    fn lock_stand_in(&self) -> MutexGuard<'_, State> {
        let StandIn { image, state, is_used } = &self.stand_in;
        let latest = || Arc::clone(&image.lock());
        let mut state = state
            .get_or_init(|| Box::new(Mutex::new(State::new(latest(), self.settings.config.view()))))
            .lock();
        is_used.store(true, Ordering::Release);
        state.image = latest();
        state.config.refresh();
        state.closed.get_or_insert(Closed::Hung);
        state
    }

    #[cold]
    fn wait_for_lock(&self) -> Option<MutexGuard<'_, State>> {
        let has_waited = Cell::new(self.stand_in.is_used.load(Ordering::Acquire));
        serving::lock_unless(&self.state, || self.may_be_stuck(has_waited.replace(true)))
    }

    /// Returns whether to give up on the lock's holder. A needless stand-in only causes a retry.
    ///
    /// A partition on the hung disk gets no wait, because a change of metadata visits them one by one, and would be late for all other
    /// partitions. Any other one can still be stuck on that disk, such as during a move.
    fn may_be_stuck(&self, has_waited: bool) -> bool {
        let logs = &self.host.log_manager;
        logs.has_hung_dir() && (has_waited || logs.is_on_hung_dir(&self.id))
    }

    /// Makes the real state release its log when it catches up, if `state` is the stand-in.
    pub(super) fn defer_release(&self, state: &mut State) {
        let is_stand_in = self.stand_in.state.get().is_some_and(|it| std::ptr::eq(it.data_ptr(), state));
        state.is_release_pending |= is_stand_in;
    }

    #[cold]
    fn catch_up(&self, state: &mut State) {
        let mut stand_in = self.lock_stand_in();
        self.stand_in.is_used.store(false, Ordering::Release);
        let image = Arc::clone(&stand_in.image);
        let closed = stand_in.closed.take_if(|why| *why == Closed::Offline).or(stand_in.closed);
        let is_released = std::mem::take(&mut stand_in.is_release_pending);
        stand_in.waiters.wake_all();
        drop(stand_in);
        if is_released {
            state.release_log();
        }
        self.apply_image(state, &image);
        if let Some(why) = closed.filter(|why| *why != Closed::Hung) {
            Self::shut(state, why);
        }
        // The stand-in has refused readers, and ignored the flusher and the background tasks.
        state.waiters.wake_all();
        (state.is_queued_for_flush, state.is_queued_for_contacts) = (false, false);
        self.note_flushed(state);
        if state.open.as_ref().and_then(OpenPartition::leader).is_some_and(|it| it.isr().is_change_proposed())
        {
            self.host.isr_changes.submit(&self.this);
        }
    }

    /// Acts on changed settings, and on what the partition has missed while its disk hung, without waiting for its next use.
    pub fn refresh(&self) {
        drop(self.lock());
    }
}

#[cfg(test)]
mod tests;
