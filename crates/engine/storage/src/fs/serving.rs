//! Keeps threads that serve connections from blocking on disk I/O.
//!
//! A thread that serves connections is marked when it starts ([`begin`]). On such a thread the file system
//! allows only non-blocking calls: writes to the page cache, reads from it, and the length of an open file.
//! In a debug build any other call panics with its name, so that tests catch it.
//!
//! ```text
//! serving thread ── run_blocking(work)   ─▶ its other tasks move to another thread, and it may block
//! blocking pool  ── allow_blocking(work) ─▶ the work may block
//! ```

use std::cell::Cell;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::wakeups;

/// Runs the given closure once, while another thread takes over this thread's other tasks.
pub type HandOver = fn(&mut dyn FnMut());

/// If a lock is held for longer than this, its holder is assumed to be blocked on disk I/O.
const LOCK_WAIT_MAX: Duration = Duration::from_millis(1);
/// Interval at which a waiting thread checks whether a disk has been found to hang.
pub(crate) const HANG_POLL_INTERVAL: Duration = Duration::from_millis(250);

thread_local! {
    /// Set on serving threads only.
    static HAND_OVER: Cell<Option<HandOver>> = const { Cell::new(None) };
    static SHARE_TASKS: Cell<fn()> = const { Cell::new(|| {}) };
    static WORKERS: Cell<usize> = const { Cell::new(2) };
    static ATTEMPT: Cell<Attempt> = const { Cell::new(Attempt::None) };
}

/// The state of a `try_nonblocking` call, which aborts its work instead of blocking.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    None,
    InProgress,
    /// The work reached a blocking call and received an error instead.
    Failed,
}

/// Marks this thread as serving connections.
pub fn begin(hand_over: HandOver) {
    HAND_OVER.set(Some(hand_over));
}

/// Sets how this thread lets other threads run all the tasks that are queued for it, before a write that may trap it.
pub fn share_tasks_with(share: fn()) {
    SHARE_TASKS.set(share);
}

/// Sets how many threads serve connections together with this one, which is included.
pub fn set_workers(count: usize) {
    WORKERS.set(count);
}

/// Returns the number that [`set_workers`] has set.
#[must_use]
pub fn workers() -> usize {
    WORKERS.get()
}

/// Returns whether this thread serves connections and so must not block.
#[must_use]
pub fn is_serving() -> bool {
    HAND_OVER.get().is_some()
}

/// Runs `work`, which may block on disk I/O, without stalling the other tasks of this thread.
pub fn run_blocking<T>(work: impl FnOnce() -> T) -> T {
    wakeups::wake_now();
    wakeups::wake_all_held_back();
    let Some(hand_over) = HAND_OVER.get() else { return work() };
    let (mut work, mut done) = (Some(work), None);
    hand_over(&mut || done = work.take().map(waiting));
    done.unwrap_or_else(|| unreachable!("the work was run"))
}

/// Runs the read-only `work` without blocking. Returns `None` if this is a serving thread and the work would
/// have blocked; run it again where blocking is allowed. Its result, including any apparent disk error, is
/// then meaningless.
pub fn try_nonblocking<T>(work: impl FnOnce() -> T) -> Option<T> {
    if !is_serving() {
        return Some(work());
    }
    /// Returns to the enclosing attempt even after a panic, which the thread survives.
    struct End(Attempt);
    impl Drop for End {
        fn drop(&mut self) {
            ATTEMPT.set(self.0);
        }
    }
    let _end = End(ATTEMPT.replace(Attempt::InProgress));
    let done = work();
    (ATTEMPT.get() == Attempt::InProgress).then_some(done)
}

/// Like [`run_blocking`], but fails instead of blocking inside [`try_nonblocking`].
///
/// # Errors
/// The error of `work`, or `WouldBlock` inside [`try_nonblocking`].
pub fn run_blocking_read<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    if !is_serving() {
        return work();
    }
    if ATTEMPT.get() != Attempt::None {
        ATTEMPT.set(Attempt::Failed);
        return Err(io::ErrorKind::WouldBlock.into());
    }
    run_blocking(work)
}

/// Wraps `work` for the blocking pool so that it may block. A runtime's threads are interchangeable: any of
/// them may serve connections next.
pub fn allow_blocking<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    move || waiting(work)
}

/// Clears this thread's serving mark while `work` runs.
fn waiting<T>(work: impl FnOnce() -> T) -> T {
    struct Restore(Option<HandOver>);
    impl Drop for Restore {
        fn drop(&mut self) {
            HAND_OVER.set(self.0);
        }
    }
    let _restore = Restore(HAND_OVER.take());
    work()
}

/// Locks `mutex`. If its holder is blocked on disk I/O, the other tasks of this thread are not stalled.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.try_lock().unwrap_or_else(|| lock_contended(mutex))
}

#[cold]
fn lock_contended<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    if !is_serving() {
        return mutex.lock();
    }
    mutex.try_lock_for(LOCK_WAIT_MAX).unwrap_or_else(|| run_blocking(|| mutex.lock()))
}

/// Like [`lock`], but gives up once `is_hung` says that the holder may never return.
pub fn lock_unless<T>(mutex: &Mutex<T>, is_hung: impl Fn() -> bool) -> Option<MutexGuard<'_, T>> {
    if let Some(guard) = mutex.try_lock().or_else(|| mutex.try_lock_for(LOCK_WAIT_MAX)) {
        return Some(guard);
    }
    run_blocking(|| {
        while !is_hung() {
            if let Some(guard) = mutex.try_lock_for(HANG_POLL_INTERVAL) {
                return Some(guard);
            }
        }
        None
    })
}

/// Like [`lock`], but gives up after `wait`.
#[inline]
pub fn lock_within<T>(mutex: &Mutex<T>, wait: Duration) -> Option<MutexGuard<'_, T>> {
    let soon = mutex.try_lock().or_else(|| mutex.try_lock_for(wait.min(LOCK_WAIT_MAX)));
    soon.or_else(|| (wait > LOCK_WAIT_MAX).then(|| run_blocking(|| mutex.try_lock_for(wait)))?)
}

/// Keeps one serving thread out of writes. Even a write to the page cache waits if its disk hangs, and no other thread can take
/// over from one that is already waiting.
#[derive(Debug, Default)]
pub(super) struct InlineWrites {
    running: AtomicUsize,
}

impl InlineWrites {
    pub(super) fn run<T>(&self, write: impl FnOnce() -> T) -> T {
        if !is_serving() {
            return write();
        }
        let take_slot = |running| (running + 1 < WORKERS.get()).then_some(running + 1);
        if self.running.try_update(Ordering::Relaxed, Ordering::Relaxed, take_slot).is_err() {
            return run_blocking(write);
        }
        wakeups::wake_all_held_back();
        SHARE_TASKS.get()();
        let written = write();
        self.running.fetch_sub(1, Ordering::Relaxed);
        written
    }
}

/// Asserts that this thread may block. A file system calls this before any operation that may block on disk
/// I/O.
///
/// # Panics
/// In a debug build, if this thread serves connections.
#[inline]
#[track_caller]
pub(crate) fn refuse(call: &str) {
    assert!(
        !cfg!(debug_assertions) || !is_serving(),
        "`{call}` may wait for the disk, but this thread serves connections: see \
         storage::fs::serving::run_blocking"
    );
}

/// Runs `work` as a thread that serves connections would. For tests.
pub fn while_serving<T>(work: impl FnOnce() -> T) -> T {
    begin(|work| work());
    let done = work();
    HAND_OVER.set(None);
    done
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::thread;

    use parking_lot::Mutex;

    use super::{begin, is_serving, lock};

    #[test]
    fn long_lock_wait_hands_off_the_serving_thread() {
        static LOCK: Mutex<()> = Mutex::new(());
        static TAKEN: Barrier = Barrier::new(2);
        static LEFT: Barrier = Barrier::new(2);
        fn hand_over(work: &mut dyn FnMut()) {
            LEFT.wait();
            work();
        }
        let owner = thread::spawn(|| {
            let held = LOCK.lock();
            TAKEN.wait();
            // Hold the lock as if blocked on a slow disk.
            LEFT.wait();
            drop(held);
        });
        TAKEN.wait();
        begin(hand_over);
        drop(lock(&LOCK));
        assert!(is_serving());
        owner.join().unwrap();
    }
}
