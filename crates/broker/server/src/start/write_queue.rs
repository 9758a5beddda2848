//! Completes the flush journal's writes on the serving runtime.

use std::pin::pin;
use std::sync::Arc;

use network::relay::{passing_on, relay};
use storage::fs::WriteQueue;
use supervisor::Task;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Creates the queue and starts its task on the current runtime. Returns `None` if the system has no io_uring, or forbids it.
pub(super) fn start() -> Option<Arc<WriteQueue>> {
    #[expect(
        deprecated,
        reason = "its replacement is `unsafe`; the queue keeps its descriptor open for as long as it exists"
    )]
    let created =
        WriteQueue::new().and_then(|queue| AsyncFd::with_interest(Arc::new(queue), Interest::READABLE));
    let queue = created
        .inspect_err(
            |error| tracing::debug!(%error, "io_uring is not available; threads write the flush journal"),
        )
        .ok()?;
    let shared = Arc::clone(queue.get_ref());
    let complete_writes = async move {
        // Waiting fails only when the runtime shuts down.
        while let Ok(mut readable) = queue.readable().await {
            readable.clear_ready();
            relay(|| while queue.get_ref().complete_next() {});
        }
    };
    Task::critical("write-queue").spawn(async { passing_on(pin!(complete_writes)).await });
    Some(shared)
}
