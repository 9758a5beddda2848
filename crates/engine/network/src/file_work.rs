//! Runs file I/O for connections on the blocking pool, because the threads that serve connections must not
//! wait for a disk.

use std::future::pending;
use std::panic::resume_unwind;
use std::sync::LazyLock;

use storage::fs::serving::{allow_blocking, workers};
use supervisor::Task;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

static FREE: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(jobs_max(workers())));

/// Returns the limit on concurrent jobs. A job mostly waits for its disk, so each core can keep several busy.
fn jobs_max(workers: usize) -> usize {
    (4 * workers).max(64)
}

/// Returns the limit on the blocking pool's threads, most of which are for callers that cannot queue.
#[must_use]
pub fn threads_max(workers: usize) -> usize {
    8 * jobs_max(workers)
}

/// Runs `work` once a slot is free. A panic propagates to the caller.
pub async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let permit = FREE.acquire().await;
    let work = move || {
        // The job owns the permit, so a hung disk keeps its slot even after the caller is cancelled.
        let _permit = permit;
        work()
    };
    match begin(Task::isolated("file-work"), work).await {
        Ok(done) => done,
        Err(error) => match error.try_into_panic() {
            Ok(panic) => resume_unwind(panic),
            // The runtime is shutting down and will drop this task.
            Err(_) => pending().await,
        },
    }
}

/// Runs `work` without queueing, for callers that have no connection waiting.
pub fn begin<T: Send + 'static>(task: Task, work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    task.spawn_blocking(allow_blocking(work))
}
