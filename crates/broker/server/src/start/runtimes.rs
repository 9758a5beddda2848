//! The node's two tokio runtimes.
//!
//! The *serving* runtime handles clients and replication. The *control* runtime runs the metadata quorum, the controller listeners and broker
//! heartbeats on a thread of its own, so that no amount of client work can make a live node look dead.

use std::io;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use config::{Config, keys};
use network::{file_work, relay, watchdog};
use storage::fs::serving;
use supervisor::{Supervisor, Task};
use tokio::runtime::{Builder, Runtime};

/// With a second worker, the watchdog can keep connections served on a single core too.
const SERVING_WORKERS_MIN: usize = 2;
/// A small pod on a large machine gets one worker for each such part of its memory budget: each has a stack and its own heap.
const BUDGET_BYTES_PER_WORKER: usize = 32 << 20;

pub(super) struct Runtimes {
    pub(super) serving: Runtime,
    pub(super) control: Runtime,
}

impl Runtimes {
    pub(super) fn new(config: &Config) -> io::Result<Self> {
        let workers = usable_cores(config).max(SERVING_WORKERS_MIN);
        let mut serving = builder(workers);
        // Otherwise tokio's default applies, which is the same unless `TOKIO_WORKER_THREADS` is set.
        if workers != cores() {
            serving.worker_threads(workers);
        }
        let serving = relay::enable(&mut serving).build()?;
        // Multi-threaded, because `block_in_place` needs that.
        let control = builder(workers).worker_threads(1).thread_name("control").build()?;
        Task::critical("watchdog").spawn_on(control.handle(), watchdog::watch(serving.handle().clone()));
        Ok(Self { serving, control })
    }

    /// Stops both runtimes, waiting at most `timeout` for the blocking work of each.
    pub(super) fn shut_down(self, timeout: Duration) {
        // The control worker can be running on a thread of the serving runtime's blocking pool, after a hand-over within the publisher.
        self.control.shutdown_timeout(timeout);
        self.serving.shutdown_timeout(timeout);
    }
}

/// Returns the number of CPU cores that the node keeps busy with requests.
pub(super) fn usable_cores(config: &Config) -> usize {
    let wanted = config.get_optional_long(keys::OTTLA_WORKER_THREADS).map(model::clamp::limit);
    wanted.unwrap_or_else(|| default_cores(cores(), node::memory::budget_bytes(config)))
}

fn default_cores(cores: usize, budget_bytes: usize) -> usize {
    cores.min((budget_bytes / BUDGET_BYTES_PER_WORKER).max(SERVING_WORKERS_MIN))
}

/// Returns the number of CPU cores that the process may use.
fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

fn builder(workers: usize) -> Builder {
    let mut builder = Builder::new_multi_thread();
    let supervisor = Supervisor::current();
    builder.enable_all().max_blocking_threads(file_work::threads_max(workers)).on_thread_start(move || {
        supervisor.adopt_thread();
        serving::begin(hand_over);
        serving::set_workers(workers);
        serving::share_tasks_with(vacate_lifo_slot);
    });
    builder
}

/// Runs `work` while another thread takes over this worker's tasks.
#[expect(
    clippy::disallowed_methods,
    reason = "the only use: storage and the compute pool call it through `serving::run_blocking`"
)]
fn hand_over(work: &mut dyn FnMut()) {
    tokio::task::block_in_place(work);
}

/// A tokio worker keeps the task that it woke last in a slot from which no other worker steals. If a write traps the worker, that
/// task is trapped too, and it may be a listener. An empty task pushes it into the queue.
fn vacate_lifo_slot() {
    thread_local! {
        /// Saves further empty tasks, each of which would wake another worker, while one request writes to many logs.
        static IS_QUEUED: Arc<AtomicBool> = Arc::default();
    }
    IS_QUEUED.with(|is_queued| {
        if !is_queued.swap(true, Ordering::Relaxed) {
            let is_queued = Arc::clone(is_queued);
            Task::isolated("vacate").spawn(async move { is_queued.store(false, Ordering::Relaxed) });
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn workers_follow_the_cores_the_budget_and_the_setting() {
        let budgets = [16 << 20, 128 << 20, 4 << 30];
        assert_eq!(budgets.map(|budget_bytes| default_cores(64, budget_bytes)), [2, 4, 64]);
        assert_eq!(budgets.map(|budget_bytes| default_cores(1, budget_bytes)), [1; 3]);
        let wanted = cores() + 3;
        let config = Config::from_pairs(&[("ottla.worker.threads", &wanted.to_string())]).unwrap();
        assert_eq!(Runtimes::new(&config).unwrap().serving.metrics().num_workers(), wanted);
    }

    #[test]
    fn the_task_woken_last_runs_while_its_worker_is_trapped() {
        let runtime = builder(2).worker_threads(2).build().unwrap();
        let (report, reported) = mpsc::channel();
        Task::isolated("trapped").spawn_on(runtime.handle(), async move {
            let (ran, has_run) = mpsc::channel();
            Task::isolated("listener").spawn(async move { ran.send(()).unwrap_or_default() });
            vacate_lifo_slot();
            report.send(has_run.recv_timeout(Duration::from_secs(60))).unwrap();
        });
        assert_eq!(reported.recv().unwrap(), Ok(()));
    }
}
