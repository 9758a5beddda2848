//! Repeats a step until it succeeds or the pod is told to stop.

use std::time::Duration;

use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};

const PAUSE: Duration = Duration::from_millis(500);
const ATTEMPTS_PER_LOG_LINE: u32 = 20;

/// A runtime that watches for SIGTERM. A container's first process ignores the signal unless it has a handler.
pub(super) struct Waiter {
    terminate: Signal,
    runtime: Runtime,
}

impl Waiter {
    pub(super) fn new() -> Result<Self, String> {
        let runtime = runtime()?;
        let terminate = runtime.block_on(async { signal(SignalKind::terminate()) });
        let terminate = terminate.map_err(|error| format!("failed to handle SIGTERM: {error}"))?;
        Ok(Self { terminate, runtime })
    }

    pub(super) fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    /// Repeats `attempt` until it succeeds, and logs why it does not. Fails only after SIGTERM.
    pub(super) fn wait_for<T>(
        &mut self,
        goal: &str,
        attempt: impl AsyncFn() -> Result<T, String>,
    ) -> Result<T, String> {
        let repeat = async {
            let mut failures: u32 = 0;
            loop {
                match attempt().await {
                    Ok(value) => return value,
                    Err(reason) if failures.is_multiple_of(ATTEMPTS_PER_LOG_LINE) => {
                        tracing::info!("waiting for {goal}: {reason}");
                    }
                    Err(_) => {}
                }
                failures = failures.wrapping_add(1);
                tokio::time::sleep(PAUSE).await;
            }
        };
        let terminate = &mut self.terminate;
        self.runtime.block_on(async {
            tokio::select! {
                value = Box::pin(repeat) => Ok(value),
                _ = terminate.recv() => Err(format!("stopped while waiting for {goal}")),
            }
        })
    }

    /// Ends the runtime without waiting for name lookups that have timed out.
    pub(super) fn finish(self) {
        self.runtime.shutdown_background();
    }
}

pub(super) fn runtime() -> Result<Runtime, String> {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| format!("failed to start a runtime: {error}"))
}
