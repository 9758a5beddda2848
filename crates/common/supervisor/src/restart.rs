//! Restarts tasks that panic.

use std::time::Duration;

use backoff::Backoff;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::task::Task;

/// The maximum is less than the timeouts of a shutdown, which waits for some tasks.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
/// Time without a failure after which the pause is the shortest again.
const RESET_AFTER: Duration = Duration::from_secs(60);

/// Spawns `run(state)`, and runs it again with a [`RestartPause`] whenever it panics. The task ends when `run` returns.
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
        let mut backoff = RestartPause::default();
        while Task::restarted(name).catch_async(run(state.clone())).await.is_none() {
            backoff.wait().await;
        }
    })
}

/// The pause before work starts over. It doubles while the failures continue.
#[derive(Debug, Default)]
pub struct RestartPause {
    /// The series of the last pause, and that pause's end.
    last: Option<(Backoff, Instant)>,
}

impl RestartPause {
    /// Pauses after a failure.
    pub async fn wait(&mut self) {
        let recent = self.last.filter(|(_, ended)| ended.elapsed() < RESET_AFTER);
        let mut backoff = recent.map_or(BACKOFF, |(backoff, _)| backoff);
        sleep(backoff.next_pause()).await;
        self.last = Some((backoff, Instant::now()));
    }
}
