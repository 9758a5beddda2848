//! Runs the few tasks that an event wakes on the same worker, one after another, while the node has little to do.
//!
//! Tokio keeps one woken task for the current worker, and wakes another worker for the second. That costs more CPU time than a task that
//! sends one response, and takes as long. So a worker that has just been idle holds the wake-ups back, and each connection passes one on
//! when it has done its work. Any that remain are delivered before the worker sleeps or blocks.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;

use storage::wakeups::{together, together_holding_back, wake_all_held_back, wake_held_back};
use tokio::runtime::Builder;

thread_local! {
    static WAS_IDLE: Cell<bool> = const { Cell::new(false) };
}

/// Enables relaying on a runtime.
pub fn enable(runtime: &mut Builder) -> &mut Builder {
    runtime.on_thread_unpark(|| WAS_IDLE.set(true)).on_thread_park(wake_all_held_back)
}

/// Like [`together`], but relays the wake-ups if this worker has just been idle. Call it only within [`passing_on`].
pub fn relay<T>(work: impl FnOnce() -> T) -> T {
    if WAS_IDLE.replace(false) { together_holding_back(work) } else { together(work) }
}

/// Runs `task`, and passes on one wake-up whenever that stops to wait.
pub fn passing_on<F: Future>(mut task: Pin<&mut F>) -> impl Future<Output = F::Output> {
    poll_fn(move |context| {
        let polled = task.as_mut().poll(context);
        wake_held_back();
        polled
    })
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::{Arc, mpsc};
    use std::task::Wake;
    use std::time::Duration;

    use storage::wakeups::wake;

    use super::*;

    struct Reporting(mpsc::Sender<()>);

    impl Wake for Reporting {
        fn wake(self: Arc<Self>) {
            self.0.send(()).unwrap();
        }
    }

    #[test]
    fn only_an_idle_worker_holds_back_a_few_tasks_and_no_wake_up_is_lost() {
        let runtime = enable(Builder::new_multi_thread().worker_threads(1)).build().unwrap();
        for (was_idle, tasks, at_once) in [(true, 3, 0), (false, 3, 3), (true, 1, 1), (true, 5, 5)] {
            let (sender, woken) = mpsc::channel();
            let work = async move {
                WAS_IDLE.set(was_idle);
                relay(|| (0..tasks).for_each(|_| wake(Arc::new(Reporting(sender.clone())).into())));
                (woken.try_iter().count(), woken)
            };
            let (count, woken) =
                runtime.block_on(runtime.spawn(async { passing_on(pin!(work)).await })).unwrap();
            assert_eq!(count, at_once);
            (count..tasks).for_each(|_| woken.recv_timeout(Duration::from_secs(60)).unwrap());
        }
    }
}
