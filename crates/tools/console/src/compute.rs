//! Runs CPU-heavy work away from the threads that serve the broker's connections.

use std::cell::Cell;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::future::BoxFuture;
use supervisor::Task;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;

use crate::answer::Failure;

/// Bounds the CPU and the temporary memory of all users together. The limit on connections bounds the queue.
static JOBS: Semaphore = Semaphore::const_new(2);
/// The same for the turns of [`drive`]. It is separate, so that long searches do not delay other pages.
static TURNS: Semaphore = Semaphore::const_new(2);
/// Time after which [`pace`] ends a turn.
const TURN_TIME: Duration = Duration::from_millis(10);

thread_local! {
    static TURN_END: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Runs `job` on the blocking pool. Fails only if it panics.
pub(crate) async fn run<T: Send + 'static>(job: impl FnOnce() -> T + Send + 'static) -> Result<T, Failure> {
    run_within(&JOBS, job).await
}

/// Runs a task that alternates between I/O and computation. Each poll is one turn on the blocking pool, so the
/// task occupies no thread while it waits, and is cancelled like any other future. Its loops must call [`pace`].
/// Fails only if the task panics.
pub(crate) async fn drive<T: Send + 'static>(mut task: BoxFuture<'static, T>) -> Result<T, Failure> {
    let wakeup = Arc::new(Wakeup(Notify::new()));
    loop {
        let waker = Waker::from(Arc::clone(&wakeup));
        let turn = move || {
            TURN_END.set(Some(Instant::now() + TURN_TIME));
            let poll = task.as_mut().poll(&mut Context::from_waker(&waker));
            (task, poll)
        };
        match run_within(&TURNS, turn).await? {
            (_, Poll::Ready(output)) => return Ok(output),
            (unfinished, Poll::Pending) => task = unfinished,
        }
        wakeup.0.notified().await;
    }
}

/// Lets other tasks of [`drive`] run if this one has used up its turn.
pub(crate) async fn pace() {
    if TURN_END.get().is_some_and(|end| Instant::now() >= end) {
        tokio::task::yield_now().await;
    }
}

async fn run_within<T: Send + 'static>(
    limit: &'static Semaphore,
    job: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    let permit = limit.acquire().await;
    let done = Task::isolated("console-job").spawn_blocking(move || {
        let _permit = permit;
        job()
    });
    done.await
        .map_err(|error| Failure::new(StatusCode::INTERNAL_SERVER_ERROR, format!("internal error: {error}")))
}

struct Wakeup(Notify);

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn endless_tasks_take_turns_off_the_runtime_and_end_when_dropped() {
        let (mut tasks, mut ends) = (Vec::new(), Vec::new());
        for _ in 0..3 {
            let ((started, has_started), (alive, end)) = (oneshot::channel(), oneshot::channel::<()>());
            tasks.push(tokio::spawn(drive::<()>(Box::pin(async move {
                let _alive = alive;
                started.send(std::thread::current().id()).unwrap();
                loop {
                    pace().await;
                }
            }))));
            ends.push(end);
            assert_ne!(has_started.await.unwrap(), std::thread::current().id());
        }
        drive(Box::pin(tokio::time::sleep(Duration::from_millis(1)))).await.unwrap();
        tasks.iter().for_each(tokio::task::JoinHandle::abort);
        for end in ends {
            assert!(end.await.is_err());
        }
    }
}
