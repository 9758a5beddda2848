//! Spawns boxed futures, which share the runtime's task code. A separate task type for every future adds much
//! to the code that must be compiled.

use std::pin::Pin;

use tokio::task::JoinHandle;

/// Like [`tokio::spawn`], but boxes the future. Not meant for tasks that are spawned for every request.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    let future: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
    tokio::spawn(future)
}
