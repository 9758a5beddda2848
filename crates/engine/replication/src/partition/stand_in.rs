//! Keeps a partition on a hung disk from blocking its callers.
//!
//! A thread that is stuck in the kernel keeps the partition's lock, or its log's. Once the disk is found to hang, callers get a
//! stand-in state instead, which is closed: requests fail at once, and changes of metadata and configuration collect there. The
//! first caller that gets the real state again applies them.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use metadata::PartitionImage;
use parking_lot::{Mutex, MutexGuard};
use storage::fs::serving;
use storage::log::LogConfig;

use super::open::OpenPartition;
use super::{Closed, Partition, State};
use crate::throttle::TopicThrottles;

/// The part of the state that comes from the metadata.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub(super) image: Arc<PartitionImage>,
    pub(super) config: Arc<LogConfig>,
    pub(super) throttles: Arc<TopicThrottles>,
}

#[derive(Debug)]
pub(super) struct StandIn {
    /// The latest settings, which either state may have missed. Locked last.
    pub(super) settings: Mutex<Settings>,
    state: OnceLock<Box<Mutex<State>>>,
    /// The stand-in was used since the real state last caught up. Changed under the stand-in's lock.
    is_used: AtomicBool,
}

impl StandIn {
    pub(super) fn new(settings: Settings) -> Self {
        Self { settings: Mutex::new(settings), state: OnceLock::new(), is_used: AtomicBool::new(false) }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        let mut state =
            self.state.get_or_init(|| Box::new(Mutex::new(State::new(self.settings.lock().clone())))).lock();
        self.is_used.store(true, Ordering::Release);
        Settings { image: state.image, config: state.config, throttles: state.throttles } =
            self.settings.lock().clone();
        state.closed.get_or_insert(Closed::Hung);
        state
    }
}

impl Partition {
    #[inline]
    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        let responds =
            |state: &MutexGuard<'_, State>| state.open.as_ref().is_none_or(|open| open.log.responds());
        let state = self.state.try_lock().or_else(|| self.wait_for_lock());
        let Some(mut state) = state.filter(responds) else { return self.stand_in.lock() };
        if self.stand_in.is_used.load(Ordering::Acquire) {
            self.catch_up(&mut state);
        }
        state
    }

    /// The directory of the log is not known without the lock. A needless stand-in only causes a retry.
    #[cold]
    fn wait_for_lock(&self) -> Option<MutexGuard<'_, State>> {
        let has_waited = Cell::new(self.stand_in.is_used.load(Ordering::Acquire));
        serving::lock_unless(&self.state, || has_waited.replace(true) && self.host.log_manager.has_hung_dir())
    }

    #[cold]
    fn catch_up(&self, state: &mut State) {
        let mut stand_in = self.stand_in.lock();
        self.stand_in.is_used.store(false, Ordering::Release);
        let (image, config, closed) =
            (Arc::clone(&stand_in.image), Arc::clone(&stand_in.config), stand_in.closed);
        state.throttles = Arc::clone(&stand_in.throttles);
        stand_in.waiters.wake_all();
        state.waiters.watchers.take_over(&mut stand_in.waiters.watchers);
        drop(stand_in);
        self.apply_image(state, &image);
        self.apply_config(state, &config);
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

    /// Applies what the partition has missed while its disk hung. Call this when a disk responds again.
    pub fn resume(&self) {
        drop(self.lock());
    }
}

#[cfg(test)]
mod tests;
