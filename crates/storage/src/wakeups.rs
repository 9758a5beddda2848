//! Wake-ups that wait until this thread has done all that the sleeper will find.
//!
//! A round of flushes that began with the first of several appends would only keep the others waiting, and so would a follower's fetch. And
//! a thread that is woken under a lock often takes the processor from the lock's owner, only to wait for the lock.

use std::cell::RefCell;

type Wakeup = Box<dyn FnOnce()>;

thread_local! {
    /// `Some` within [`together`]. Bounded by what its work does.
    static HELD_BACK: RefCell<Option<Vec<Wakeup>>> = const { RefCell::new(None) };
}

/// Runs `work`, and holds its wake-ups back until it ends, or begins to wait for a disk. Within another such call they are that one's.
pub fn together<T>(work: impl FnOnce() -> T) -> T {
    struct End;
    impl Drop for End {
        fn drop(&mut self) {
            wake_now();
        }
    }
    let _end = HELD_BACK.with_borrow(Option::is_none).then(|| {
        HELD_BACK.set(Some(Vec::new()));
        End
    });
    work()
}

/// Calls `wakeup` at once, or at the end of [`together`]. It must not wait, and may come when what it tells of is over.
pub fn wake(wakeup: impl FnOnce() + 'static) {
    match HELD_BACK.take() {
        Some(mut wakeups) => {
            wakeups.push(Box::new(wakeup));
            HELD_BACK.set(Some(wakeups));
        }
        None => wakeup(),
    }
}

/// Nothing is held back any more.
pub(crate) fn wake_now() {
    HELD_BACK.take().into_iter().flatten().for_each(|wakeup| wakeup());
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::panic::catch_unwind;

    use super::{together, wake};
    use crate::fs::serving::elsewhere;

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
            assert_eq!(elsewhere(|| WOKEN.take()), 1);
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
