//! Restarts tasks that panic.

use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::task::Task;

const PAUSE_MIN: Duration = Duration::from_millis(100);
/// Less than the timeouts of a shutdown, which waits for some tasks.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// Time without a failure after which the pause is the shortest again.
const RESET_AFTER: Duration = Duration::from_secs(60);

/// Spawns `run(state)`, and runs it again with a [`Backoff`] whenever it panics. The task ends when `run` returns.
pub fn spawn_restarting<S, F>(
    name: &'static str,
    state: S,
    run: impl Fn(S) -> F + Send + 'static,
) -> JoinHandle<()>
where
    S: Clone + Send + 'static,
    F: Future<Output: Send> + Send + 'static,
{
    Task::critical(name).spawn(async move {
        let mut backoff = Backoff::default();
        while Task::restarted(name).catch_async(run(state.clone())).await.is_none() {
            backoff.wait().await;
        }
    })
}

/// The pause before work starts over. It doubles while the failures continue.
#[derive(Debug, Default)]
pub struct Backoff {
    /// The length of the last pause, and its end.
    last: Option<(Duration, Instant)>,
}

impl Backoff {
    /// Pauses after a failure.
    pub async fn wait(&mut self) {
        let recent = self.last.filter(|(_, ended)| ended.elapsed() < RESET_AFTER);
        let pause = recent.map_or(PAUSE_MIN, |(pause, _)| (pause * 2).min(PAUSE_MAX));
        sleep(pause).await;
        self.last = Some((pause, Instant::now()));
    }
}
