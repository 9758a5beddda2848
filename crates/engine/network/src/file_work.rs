//! Runs file I/O for connections on the blocking pool, because the threads that serve connections must not
//! wait for a disk.

use std::future::pending;
use std::panic::resume_unwind;

use storage::fs::serving::allow_blocking;
use supervisor::Task;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

/// Maximum number of concurrent jobs. The pool has more threads, for callers that cannot queue.
const JOBS_MAX: usize = 64;

static FREE: Semaphore = Semaphore::const_new(JOBS_MAX);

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
