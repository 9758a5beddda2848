//! Runs CPU-heavy work away from the threads that serve the broker's connections.

use axum::http::StatusCode;
use tokio::sync::Semaphore;

use crate::answer::Failure;

/// Bounds the CPU and the temporary memory of all users together. The limit on connections bounds the queue.
static JOBS: Semaphore = Semaphore::const_new(2);

/// Runs `job` on the blocking pool. Fails only if it panics.
pub(crate) async fn run<T: Send + 'static>(job: impl FnOnce() -> T + Send + 'static) -> Result<T, Failure> {
    let permit = JOBS.acquire().await;
    let done = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        job()
    });
    done.await
        .map_err(|error| Failure::new(StatusCode::INTERNAL_SERVER_ERROR, format!("internal error: {error}")))
}
