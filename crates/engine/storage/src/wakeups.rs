//! Defers wake-ups until this thread has finished producing all the work that the woken thread will find.
//!
//! A flush round or a follower's fetch that started after the first of several appends would only delay the
//! others. Also, a thread woken under a lock often preempts the lock's holder, only to block on that lock.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::task::Waker;
use std::thread::LocalKey;

/// A list that has grown beyond this is freed after use.
const RETAINED_MAX: usize = 256;
/// More tasks than this are worth the help of another thread.
const HELD_BACK_MAX: usize = 4;

thread_local! {
    static IS_DEFERRING: Cell<bool> = const { Cell::new(false) };
    /// Both lists are bounded by the work done in one call of [`together`].
    static FLUSHERS: RefCell<VecDeque<Waker>> = const { RefCell::new(VecDeque::new()) };
    static TASKS: RefCell<VecDeque<Waker>> = const { RefCell::new(VecDeque::new()) };
    /// At most `HELD_BACK_MAX`.
    static HELD_BACK: RefCell<VecDeque<Waker>> = const { RefCell::new(VecDeque::new()) };
}

/// Runs `work` and defers its wake-ups until it ends or is about to block on disk I/O. In nested calls, the
/// outermost one delivers them.
pub fn together<T>(work: impl FnOnce() -> T) -> T {
    struct End;
    impl Drop for End {
        fn drop(&mut self) {
            wake_now();
        }
    }
    let _end = (!IS_DEFERRING.replace(true)).then(|| End);
    work()
}

/// Like [`together`], but if `work` wakes only a few tasks, leaves them to [`wake_held_back`]. The caller must see to it that this thread
/// soon calls that for each.
pub fn together_holding_back<T>(work: impl FnOnce() -> T) -> T {
    together(|| {
        let done = work();
        TASKS.with_borrow_mut(|tasks| {
            HELD_BACK.with_borrow_mut(|held_back| {
                if tasks.len() > 1 && held_back.len() + tasks.len() <= HELD_BACK_MAX {
                    held_back.append(tasks);
                }
            });
        });
        done
    })
}

/// Wakes the oldest task that this thread has held back. Returns false if there is none.
pub fn wake_held_back() -> bool {
    HELD_BACK.with_borrow_mut(VecDeque::pop_front).map(Waker::wake).is_some()
}

/// Wakes all tasks that this thread has held back. Call this before it may sleep or block.
pub fn wake_all_held_back() {
    while wake_held_back() {}
}

/// Wakes a task immediately, or at the end of [`together`]. The condition that it waits for may no longer hold by then.
pub fn wake(task: Waker) {
    defer(&TASKS, task);
}

/// Like [`wake`], for a flusher, which begins its round on this thread. Flushers go first, so that the disk works while the tasks run.
pub(crate) fn wake_flusher(flusher: Waker) {
    defer(&FLUSHERS, flusher);
}

fn defer(list: &'static LocalKey<RefCell<VecDeque<Waker>>>, waker: Waker) {
    if !IS_DEFERRING.get() {
        return waker.wake();
    }
    list.with_borrow_mut(|deferred| {
        if !deferred.back().is_some_and(|last| last.will_wake(&waker)) {
            deferred.push_back(waker);
        }
    });
}

/// Delivers the deferred wake-ups and stops deferring.
pub(crate) fn wake_now() {
    if !IS_DEFERRING.replace(false) {
        return;
    }
    for list in [&FLUSHERS, &TASKS] {
        while let Some(waker) = list.with_borrow_mut(VecDeque::pop_front) {
            waker.wake();
        }
        list.with_borrow_mut(|deferred| deferred.shrink_to(RETAINED_MAX));
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::panic::catch_unwind;
    use std::sync::Arc;
    use std::task::Wake;

    use super::{together, wake};
    use crate::fs::serving::run_blocking;

    #[test]
    fn a_wakeup_comes_after_all_work_or_before_a_wait_and_also_after_a_panic() {
        thread_local!(static WOKEN: Cell<u32> = const { Cell::new(0) });
        struct Counted;
        impl Wake for Counted {
            fn wake(self: Arc<Self>) {
                WOKEN.set(WOKEN.get() + 1);
            }
        }
        let ask = || wake(Arc::new(Counted).into());
        together(|| {
            together(ask);
            ask();
            assert_eq!(WOKEN.take(), 0);
        });
        assert_eq!(WOKEN.take(), 2);
        together(|| {
            ask();
            assert_eq!(run_blocking(|| WOKEN.take()), 1);
        });
        let panics = || {
            ask();
            panic!("in a test")
        };
        assert!(catch_unwind(|| together::<()>(panics)).is_err());
        ask();
        assert_eq!(WOKEN.take(), 2);
    }
}
