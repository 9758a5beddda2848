//! Which threads may wait for a disk, and how the others have it done.
//!
//! A thread that serves connections is marked when it starts ([`begin`]). The file system lets through on it what does not
//! wait: writes to the page cache, reads of what is in it, and the length of an open file. Everything else panics there in a
//! debug build, with the name of the call, so that a test that comes by finds it.
//!
//! ```text
//! serving thread ── elsewhere(work) ─▶ its other tasks move to another thread, and it may wait until the work is done
//! blocking pool  ── may_wait(work)  ─▶ the work may wait
//! ```

use std::cell::Cell;
use std::io;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::wakeups;

/// Runs what it is given, once, while another thread goes on with the other tasks of this one.
pub type HandOver = fn(&mut dyn FnMut());

/// Nobody holds a lock for so long who does not wait for a disk.
const LOCK_WAIT_MAX: Duration = Duration::from_millis(1);

thread_local! {
    /// Of a serving thread.
    static HAND_OVER: Cell<Option<HandOver>> = const { Cell::new(None) };
    static ATTEMPT: Cell<Attempt> = const { Cell::new(Attempt::None) };
}

/// Work that is to end where it would wait.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    None,
    UnderWay,
    /// It came to where it would have waited, and went on with an error.
    Failed,
}

/// This thread serves connections from now on.
pub fn begin(hand_over: HandOver) {
    HAND_OVER.set(Some(hand_over));
}

/// Whether this thread must not wait.
#[must_use]
pub fn is_serving() -> bool {
    HAND_OVER.get().is_some()
}

/// Runs `work`, which may wait for a disk. Whoever else is served by this thread does not wait with it.
pub fn elsewhere<T>(work: impl FnOnce() -> T) -> T {
    wakeups::wake_now();
    let Some(hand_over) = HAND_OVER.get() else { return work() };
    let (mut work, mut done) = (Some(work), None);
    hand_over(&mut || done = work.take().map(waiting));
    done.unwrap_or_else(|| unreachable!("the work was run"))
}

/// Runs `work`, which reads, as far as it gets without a wait. `None`: on a serving thread it did not get through, and is to be
/// run again where it may wait. What it says, and what it takes for an error of the disk, is then of no worth.
pub fn without_waiting<T>(work: impl FnOnce() -> T) -> Option<T> {
    if !is_serving() {
        return Some(work());
    }
    ATTEMPT.set(Attempt::UnderWay);
    let done = work();
    (ATTEMPT.replace(Attempt::None) == Attempt::UnderWay).then_some(done)
}

/// As [`elsewhere`], for what [`without_waiting`] is to end at.
///
/// # Errors
/// Those of `work`; `WouldBlock` within [`without_waiting`].
pub fn read_elsewhere<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    if !is_serving() {
        return work();
    }
    if ATTEMPT.get() != Attempt::None {
        ATTEMPT.set(Attempt::Failed);
        return Err(io::ErrorKind::WouldBlock.into());
    }
    elsewhere(work)
}

/// `work` for a thread of the blocking pool. The threads of a runtime are all alike: any of them may serve next.
pub fn may_wait<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    move || waiting(work)
}

/// Takes the mark off this thread while `work` runs.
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

/// The lock. Should its owner be waiting for a disk, whoever else is served by this thread does not wait with it.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.try_lock().unwrap_or_else(|| lock_taken(mutex))
}

#[cold]
fn lock_taken<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    if !is_serving() {
        return mutex.lock();
    }
    mutex.try_lock_for(LOCK_WAIT_MAX).unwrap_or_else(|| elsewhere(|| mutex.lock()))
}

/// To be called by a file system before it does what may wait for the disk.
///
/// # Panics
/// This thread serves connections; in a debug build alone.
#[inline]
#[track_caller]
pub(crate) fn refuse(call: &str) {
    assert!(
        !cfg!(debug_assertions) || !is_serving(),
        "`{call}` may wait for the disk, but this thread serves connections: see storage::fs::serving::elsewhere"
    );
}

/// Runs `work` as a thread that serves connections would.
#[cfg(test)]
pub(crate) fn while_serving<T>(work: impl FnOnce() -> T) -> T {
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
    fn whoever_waits_long_for_a_lock_has_left_the_serving_thread() {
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
            // As long as a disk may take.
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
