//! The process and its worker threads.

use std::time::Duration;

use metric_catalog::catalog;
use metric_catalog::families::Families;
use node::clock;
use storage::fs::MapCache;
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::{ScrapeState, jmx};
use platform::process_stat::ProcessStat;

pub(super) fn collect(runtime: &Handle, memory: &mut ScrapeState, families: &mut Families) {
    let stat = ProcessStat::read();
    families.set_if_known(catalog::PROCESS_CPU, stat.cpu_seconds);
    families.set_if_known(catalog::PROCESS_RESIDENT, stat.resident_bytes);
    families.set_if_known(catalog::PROCESS_ANONYMOUS, stat.anonymous_bytes);
    families.set_if_known(catalog::PROCESS_VIRTUAL, stat.virtual_bytes);
    families.set_if_known(catalog::PROCESS_FDS, stat.open_fds);
    families.set_if_known(catalog::PROCESS_FDS_MAX, stat.max_fds);
    families.set(catalog::LOG_MAPS, &[], MapCache::of_process().live_maps());
    families.set_if_known(catalog::PROCESS_THREADS, stat.threads);
    families.set_if_known(catalog::PROCESS_START, stat.start_time_seconds);
    families.set(catalog::CLOCK_STEPS, &[], clock::step_count());
    families.set_if_known(catalog::MEMORY_AVAILABLE, stat.available_bytes);
    families.set_if_known(catalog::MEMORY_FREE, stat.free_bytes);
    families.set_if_known(catalog::DISK_READ, stat.read_bytes);
    families.set_if_known(catalog::DISK_WRITTEN, stat.written_bytes);
    let io = [
        catalog::DISK_RCHAR,
        catalog::DISK_WCHAR,
        catalog::DISK_SYSCR,
        catalog::DISK_SYSCW,
        catalog::DISK_CANCELLED,
    ];
    for (family, value) in io.into_iter().zip(stat.io) {
        families.set_if_known(family, value);
    }
    collect_workers(runtime, memory, families);
}

/// Collects the metrics of the threads that read, handle and answer requests.
#[allow(clippy::cast_possible_truncation)]
fn collect_workers(runtime: &Handle, memory: &mut ScrapeState, families: &mut Families) {
    let workers = runtime.metrics().num_workers();
    let now = Instant::now();
    let mut busy = Duration::ZERO;
    for worker in 0..workers {
        let worker_busy = runtime.metrics().worker_total_busy_duration(worker);
        let seconds = worker_busy.as_secs_f64();
        families.set(catalog::WORKER_THREAD_BUSY_SECONDS, &[&worker.to_string()], seconds);
        busy += worker_busy;
    }
    let (then, busy_then) = memory.busy.replace((now, busy)).unwrap_or((now, busy));
    let elapsed = now.saturating_duration_since(then);
    let worked = busy.saturating_sub(busy_then) / workers.max(1) as u32;
    // The first scrape has no interval to measure, and reports the workers as idle.
    let share = worked.as_secs_f64() / elapsed.as_secs_f64().max(f64::MIN_POSITIVE);
    let idle = 1.0 - share.clamp(0.0, 1.0);
    memory.idle += elapsed.saturating_sub(worked);
    families.set(catalog::REQUEST_HANDLER_IDLE, &[], idle);
    families.set(catalog::NETWORK_PROCESSOR_IDLE, &[], idle);
    families.set(catalog::JMX_HANDLER_IDLE, &[jmx::HANDLER_IDLE], idle);
    families.set(catalog::WORKER_IDLE_SECONDS, &[], memory.idle.as_secs_f64());
    families.set(catalog::WORKER_BUSY_SECONDS, &[], busy.as_secs_f64());
    families.set(catalog::WORKERS, &[], workers);
}
