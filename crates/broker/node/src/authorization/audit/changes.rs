//! The queue of changes that wait to be written to the audit log.
//!
//! A change is never dropped or aggregated. Memory is bounded by back pressure instead: a request is answered
//! only once its changes are queued, and a principal has a limited number of such requests in progress.

use std::collections::HashMap;
use std::fmt;
use std::mem;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use security::Principal;
use tokio::sync::{Notify, Semaphore};

use super::Entry;

/// Memory of the queued entries.
const QUEUED_BYTES_MAX: usize = 4 << 20;
/// Requests for changes that one principal may have in progress. Further ones wait.
const IN_PROGRESS_MAX: usize = 256;

type LateWriter = Box<dyn Fn(&Entry) + Send>;

/// What a request changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Never contains a secret.
    pub description: String,
    /// Set if the request failed in a way that leaves open whether the change took effect.
    pub error: Option<&'static str>,
}

/// Changes that are recorded but not yet written.
pub struct ChangeQueue {
    state: Mutex<State>,
    /// One permit for each free byte. Waiters are served in order, so a flood only delays other changes.
    room: Semaphore,
    arrived: Notify,
    in_progress: Mutex<HashMap<Principal, Weak<Semaphore>>>,
}

#[derive(Default)]
struct State {
    entries: Vec<Entry>,
    /// Permits of `room` that `entries` hold.
    reserved_bytes: usize,
    /// Set once the queue is closed.
    late_writer: Option<LateWriter>,
}

impl Default for ChangeQueue {
    fn default() -> Self {
        Self {
            state: Mutex::default(),
            room: Semaphore::new(QUEUED_BYTES_MAX),
            arrived: Notify::new(),
            in_progress: Mutex::default(),
        }
    }
}

impl fmt::Debug for ChangeQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChangeQueue").finish_non_exhaustive()
    }
}

impl ChangeQueue {
    /// Returns the semaphore of which each of the principal's requests holds a permit until it is recorded.
    #[must_use]
    pub fn slots(&self, principal: &Principal) -> Arc<Semaphore> {
        let mut in_progress = self.in_progress.lock();
        if let Some(slots) = in_progress.get(principal).and_then(Weak::upgrade) {
            return slots;
        }
        if in_progress.len() == in_progress.capacity() {
            in_progress.retain(|_, slots| slots.strong_count() > 0);
        }
        let slots = Arc::new(Semaphore::new(IN_PROGRESS_MAX));
        in_progress.insert(principal.clone(), Arc::downgrade(&slots));
        slots
    }

    /// Waits for room, and then takes the entry out of `entry` and queues it. If the future is dropped, the
    /// caller still has the entry.
    pub async fn push(&self, entry: &mut Option<Entry>) {
        let bytes = entry.as_ref().map_or(0, Entry::size_bytes).min(QUEUED_BYTES_MAX);
        // This fails only if the queue is closed, and then needs no room.
        if let Ok(room) = self.room.acquire_many(u32::try_from(bytes).unwrap_or(u32::MAX)).await {
            room.forget();
        }
        if let Some(entry) = entry.take() {
            self.enqueue(entry, bytes);
        }
    }

    /// Queues an entry even if the queue is full. For requests that are abandoned at shutdown.
    pub fn push_now(&self, entry: Entry) {
        self.enqueue(entry, 0);
    }

    fn enqueue(&self, entry: Entry, reserved_bytes: usize) {
        let mut state = self.state.lock();
        if let Some(write) = &state.late_writer {
            write(&entry);
            return;
        }
        state.entries.push(entry);
        state.reserved_bytes += reserved_bytes;
        self.arrived.notify_one();
    }

    /// Waits until an entry may have been queued since the last call.
    pub async fn arrived(&self) {
        self.arrived.notified().await;
    }

    /// Takes the queued entries, oldest first.
    #[must_use]
    pub fn take(&self) -> Vec<Entry> {
        let mut state = self.state.lock();
        self.room.add_permits(mem::take(&mut state.reserved_bytes));
        mem::take(&mut state.entries)
    }

    /// Takes the queued entries, and passes all later ones to `late_writer`, which must not block.
    #[must_use]
    pub fn close(&self, late_writer: impl Fn(&Entry) + Send + 'static) -> Vec<Entry> {
        let mut state = self.state.lock();
        state.late_writer = Some(Box::new(late_writer));
        self.room.close();
        mem::take(&mut state.entries)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::mpsc;

    use futures_util::FutureExt as _;
    use model::Millis;

    use super::super::tests::event;
    use super::*;

    fn entry(topic: &str) -> Option<Entry> {
        let change = Change { description: "delete topic".to_owned(), error: None };
        Some(Entry::of_change(Millis(0), &event(topic), change))
    }

    /// Pushes entries until one has to wait, and returns how many were queued.
    fn fill(queue: &ChangeQueue) -> usize {
        std::iter::from_fn(|| queue.push(&mut entry("flood")).now_or_never()).count()
    }

    #[test]
    fn full_queue_delays_changes_and_drops_none() {
        let queue = ChangeQueue::default();
        let queued = fill(&queue);
        assert_eq!(queued, QUEUED_BYTES_MAX / entry("flood").unwrap().size_bytes());
        let mut rare = entry("ledger");
        let mut waiting = pin!(queue.push(&mut rare));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert_eq!(queue.take().len(), queued);
        // The waiting change has its room before the flood can continue.
        let queued = fill(&queue);
        assert!(waiting.now_or_never().is_some());
        assert_eq!(queue.take()[queued..], [entry("ledger").unwrap()]);
    }

    #[test]
    fn changes_after_closing_go_to_the_late_writer() {
        let (queue, (sender, late)) = (ChangeQueue::default(), mpsc::channel());
        let queued = fill(&queue);
        let mut rare = entry("ledger");
        let mut waiting = pin!(queue.push(&mut rare));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert_eq!(queue.close(move |entry| sender.send(entry.clone()).unwrap()).len(), queued);
        assert!(waiting.now_or_never().is_some());
        queue.push_now(entry("abandoned").unwrap());
        assert_eq!(late.try_iter().map(Some).collect::<Vec<_>>(), [entry("ledger"), entry("abandoned")]);
    }

    #[test]
    fn principals_do_not_share_slots_and_idle_ones_are_forgotten() {
        let queue = ChangeQueue::default();
        let slots = |name: &str| queue.slots(&Principal::user(name));
        let _held = slots("noisy").try_acquire_many_owned(u32::try_from(IN_PROGRESS_MAX).unwrap()).unwrap();
        assert!((0..1000).all(|number| slots(&number.to_string()).try_acquire().is_ok()));
        assert!(slots("noisy").try_acquire().is_err());
        assert!(queue.in_progress.lock().len() < 100);
    }
}
