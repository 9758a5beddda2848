//! Defers wake-ups until this thread has finished producing all the work that the woken thread will find.
//!
//! A flush round or a follower's fetch that started after the first of several appends would only delay the
//! others. Also, a thread woken under a lock often preempts the lock's holder, only to block on that lock.

use std::cell::RefCell;

type Wakeup = Box<dyn FnOnce()>;

thread_local! {
    /// `Some` inside [`together`]. Its length is bounded by the work done there.
    static DEFERRED: RefCell<Option<Vec<Wakeup>>> = const { RefCell::new(None) };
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
    let _end = DEFERRED.with_borrow(Option::is_none).then(|| {
        DEFERRED.set(Some(Vec::new()));
        End
    });
    work()
}

/// Calls `wakeup` immediately, or at the end of [`together`]. It must not block, and may run when the
/// condition that it signals no longer holds.
pub fn wake(wakeup: impl FnOnce() + 'static) {
    match DEFERRED.take() {
        Some(mut wakeups) => {
            wakeups.push(Box::new(wakeup));
            DEFERRED.set(Some(wakeups));
        }
        None => wakeup(),
    }
}

/// Delivers the deferred wake-ups and stops deferring.
pub(crate) fn wake_now() {
    DEFERRED.take().into_iter().flatten().for_each(|wakeup| wakeup());
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::panic::catch_unwind;

    use super::{together, wake};
    use crate::fs::serving::run_blocking;

    #[test]
    fn a_wakeup_comes_after_all_work_or_before_a_wait_and_also_after_a_panic() {
        thread_local!(static WOKEN: Cell<u32> = const { Cell::new(0) });
        let ask = || wake(|| WOKEN.set(WOKEN.get() + 1));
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
