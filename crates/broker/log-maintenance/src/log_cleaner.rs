//! The log compaction threads. Their number, rate and memory follow the current configuration.
//!
//! ```text
//! each thread: settings ─▶ the log that needs it most, if any ─▶ compact ─▶ the next one
//!                                    └─ none ─▶ rest for log.cleaner.backoff.ms
//! ```
//!
//! All threads share `log.cleaner.io.max.bytes.per.second`. A change of the rate applies at once; other
//! settings apply from the next log on.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use config::{Config, ConfigKey, Value, broker_value, keys};
use model::{BrokerId, Millis, TopicPartition};
use node::clock;
use node::duties::Cause;
use node::live_configs::LiveConfigs;
use node::memory::BufferLimits;
use parking_lot::{Condvar, Mutex};
use replication::ReplicaManager;
use storage::cleaner::{CleanedLog, CleanerOptions, CleanerReport, LogCleaner, Pace, Uncleanable};
use storage::log_manager::LogManager;
use supervisor::Task;
use timebase::Monotonic;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::throttle::Throttle;

/// Longest delay before a configuration change is noticed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Sanity limit on the number of cleaner threads.
const THREADS_MAX: usize = 256;

/// The cleaner of this broker and its threads.
#[derive(Debug)]
pub(crate) struct LogCleaning {
    cleaner: LogCleaner,
    config: Arc<Config>,
    live: Arc<LiveConfigs>,
    replicas: Arc<ReplicaManager>,
    log_manager: Arc<LogManager>,
    throttle: Throttle,
    limits: BufferLimits,
    /// Whether each thread is running, by thread index.
    running: Mutex<Vec<bool>>,
    /// Wakes sleeping threads at shutdown.
    stopping: Condvar,
    cleaner_stats: Mutex<CleanerStats>,
    shutdown: CancellationToken,
}

/// Statistics of the cleaner threads.
#[derive(Clone, Debug, Default)]
pub(crate) struct CleanerStats {
    /// The last run of each thread.
    pub last: BTreeMap<usize, LastRun>,
    pub runs: u64,
    pub bytes_read: u64,
    pub bytes_written: u64,
    /// Number of threads that panicked.
    pub dead_threads: usize,
}

/// Statistics of one compaction of one log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LastRun {
    pub seconds: f64,
    /// Ratio of bytes written to bytes read.
    pub recopied: f64,
    /// Fill ratio of the key map.
    pub buffer_utilization: f64,
}

/// Cleaner settings, reloaded before each log.
#[derive(Clone, Copy, Debug)]
struct Settings {
    options: CleanerOptions,
    backoff: Duration,
    bytes_per_second: f64,
}

impl LogCleaning {
    #[must_use]
    pub(crate) fn new(
        config: &Arc<Config>,
        live: &Arc<LiveConfigs>,
        replicas: &Arc<ReplicaManager>,
        log_manager: &Arc<LogManager>,
        shutdown: CancellationToken,
    ) -> Arc<Self> {
        let options = CleanerOptions::default();
        Arc::new(Self {
            cleaner: LogCleaner::new(Arc::clone(log_manager), options, rand::random()),
            config: Arc::clone(config),
            live: Arc::clone(live),
            replicas: Arc::clone(replicas),
            log_manager: Arc::clone(log_manager),
            throttle: Throttle::default(),
            limits: BufferLimits::of(config),
            running: Mutex::default(),
            stopping: Condvar::new(),
            cleaner_stats: Mutex::default(),
            shutdown,
        })
    }

    #[must_use]
    pub(crate) fn report(&self) -> CleanerReport {
        self.cleaner.report()
    }

    #[must_use]
    pub(crate) fn uncleanable(&self, dir: &std::path::Path) -> Uncleanable {
        self.cleaner.uncleanable(dir)
    }

    #[must_use]
    pub(crate) fn cleaner_stats(&self) -> CleanerStats {
        self.cleaner_stats.lock().clone()
    }

    /// Returns why a log is not being compacted, as far as the cleaner knows.
    pub(crate) fn cause_of_delay(&self, partition: &TopicPartition) -> Cause {
        if let Some(error) = self.cleaner.failure(partition) {
            Cause::Failed(format!("its compaction failed: {error}"))
        } else if !self.config.get_bool(keys::LOG_CLEANER_ENABLE) {
            Cause::Blocked(format!("{} is false", keys::LOG_CLEANER_ENABLE))
        } else if self.settings().options.threads == 0 {
            Cause::Blocked(format!("{} is 0", keys::LOG_CLEANER_THREADS))
        } else {
            Cause::Unknown
        }
    }

    /// Keeps the configured number of threads running until the broker stops. Starts none if
    /// `log.cleaner.enable` is false.
    pub(crate) async fn supervise_threads(self: Arc<Self>) {
        if !self.config.get_bool(keys::LOG_CLEANER_ENABLE) {
            tracing::info!("log compaction is disabled because {} is false", keys::LOG_CLEANER_ENABLE);
            return;
        }
        while !self.shutdown.is_cancelled() {
            self.start_missing();
            let nap = tokio::time::sleep(POLL_INTERVAL);
            tokio::select! {
                () = nap => {}
                () = self.shutdown.cancelled() => {}
            }
        }
        let _running = self.running.lock();
        self.stopping.notify_all();
    }

    fn start_missing(self: &Arc<Self>) {
        let wanted = self.settings().options.threads;
        let mut running = self.running.lock();
        if running.len() < wanted {
            running.resize(wanted, false);
        }
        for (index, runs) in running.iter_mut().enumerate().take(wanted).filter(|(_, runs)| !**runs) {
            match self.start(index) {
                Ok(()) => *runs = true,
                Err(error) => tracing::warn!(%error, "failed to start a log cleaner thread"),
            }
        }
    }

    fn start(self: &Arc<Self>, index: usize) -> io::Result<()> {
        let this = Arc::clone(self);
        let work = move || {
            let _ended = ThreadExitGuard { of: Arc::clone(&this), index };
            this.work(index);
        };
        Task::restarted("log-cleaner").spawn_thread(thread::Builder::new(), work).map(drop)
    }

    fn work(&self, index: usize) {
        while !self.shutdown.is_cancelled() {
            let settings = self.settings();
            if index >= settings.options.threads {
                return;
            }
            self.cleaner.update_options(settings.options);
            self.throttle.set_limit(settings.bytes_per_second);
            match self.cleaner.clean_filthiest(self) {
                Some(cleaned) => self.note(index, &cleaned),
                None => self.sleep_backoff(index),
            }
        }
    }

    /// Sleeps until the backoff expires, following changes to its setting.
    fn sleep_backoff(&self, index: usize) {
        let began = Instant::now();
        let mut running = self.running.lock();
        while !self.shutdown.is_cancelled() {
            let settings = self.settings();
            let left = settings.backoff.saturating_sub(began.elapsed());
            if left.is_zero() || index >= settings.options.threads {
                drop(running);
                // Do not spin if the backoff is zero.
                thread::sleep(Duration::from_millis(u64::from(settings.backoff.is_zero())));
                return;
            }
            self.stopping.wait_for(&mut running, left.min(POLL_INTERVAL));
        }
    }

    /// Opens logs that an earlier run left dirty. Logs are normally opened on first use, and compaction must
    /// not wait for that.
    pub(crate) fn open_dirty_logs(&self) {
        for topic in self.replicas.topics() {
            let config = topic.config();
            if !config.cleanup_policy.compact {
                continue;
            }
            for partition in topic.partitions() {
                if self.shutdown.is_cancelled() {
                    return;
                }
                let Some(closed) = self.log_manager.closed(partition.id()) else { continue };
                let ratio = self.log_manager.closed_dirty_ratio(partition.id(), &closed).unwrap_or(0.0);
                // The active segment or a tombstone can become due although no sealed segment is dirty.
                let must_be_timely = config.max_compaction_lag_ms < i64::MAX;
                if ratio > config.min_cleanable_dirty_ratio || must_be_timely {
                    // The callee logs an error, and the next user of the log gets it again.
                    drop(partition.open_local(clock::now()));
                }
            }
        }
    }

    fn note(&self, index: usize, cleaned: &CleanedLog) {
        let CleanedLog { partition: TopicPartition { topic, partition }, stats, .. } = cleaned;
        let took_ms = cleaned.ended.0.saturating_sub(cleaned.started.0);
        tracing::info!(
            %topic,
            partition,
            end_offset = cleaned.end_offset.0,
            bytes_read = stats.map_bytes_read + stats.bytes_read,
            bytes_before = stats.bytes_read,
            bytes_after = stats.bytes_written + stats.bytes_left_in_place,
            keys = stats.map_keys,
            took_ms,
            "log compacted"
        );
        if stats.records_without_key > 0 {
            let records = stats.records_without_key;
            tracing::warn!(%topic, partition, records, "compaction removed records that have no key");
        }
        let mut cleaner_stats = self.cleaner_stats.lock();
        cleaner_stats.runs += 1;
        cleaner_stats.bytes_read += stats.map_bytes_read + stats.bytes_read;
        cleaner_stats.bytes_written += stats.bytes_written;
        let recopied =
            if stats.bytes_read == 0 { 0.0 } else { stats.bytes_written as f64 / stats.bytes_read as f64 };
        let buffer_utilization = stats.map_utilization;
        let seconds = took_ms as f64 / 1000.0;
        cleaner_stats.last.insert(index, LastRun { seconds, recopied, buffer_utilization });
    }

    fn settings(&self) -> Settings {
        let dynamic = self.live.image().dynamic_broker_configs(BrokerId(self.config.node_id()));
        let number = |name: &'static str| {
            let key: Option<&ConfigKey> = keys::broker_key(name);
            match key.map(|key| broker_value(&self.config, &dynamic, key)) {
                Some(Value::Number(number)) => number as f64,
                Some(Value::Double(number)) => number,
                _ => 0.0,
            }
        };
        let dedupe: &str = keys::LOG_CLEANER_DEDUPE_BUFFER_SIZE;
        let is_set = self.config.is_set(dedupe)
            || [&dynamic.broker, &dynamic.cluster_default].iter().any(|layer| layer.get(dedupe).is_some());
        let dedupe_bytes_max = if is_set { u64::MAX } else { self.limits.key_map_bytes as u64 };
        Settings {
            options: CleanerOptions {
                threads: (number(keys::LOG_CLEANER_THREADS) as usize).min(THREADS_MAX),
                dedupe_buffer_bytes: (number(dedupe) as u64).min(dedupe_bytes_max),
                load_factor: number(keys::LOG_CLEANER_IO_BUFFER_LOAD_FACTOR),
                io_buffer_bytes: number(keys::LOG_CLEANER_IO_BUFFER_SIZE) as u64,
            },
            backoff: Duration::from_millis(number(keys::LOG_CLEANER_BACKOFF_MS) as u64),
            bytes_per_second: number(keys::LOG_CLEANER_IO_MAX_BYTES_PER_SECOND),
        }
    }
}

impl Pace for LogCleaning {
    fn now(&self) -> Millis {
        clock::now()
    }

    fn monotonic(&self) -> Monotonic {
        clock::monotonic()
    }

    fn did_io(&self, bytes: u64) {
        self.throttle.pay(bytes, || !self.shutdown.is_cancelled());
    }

    fn is_stopping(&self) -> bool {
        self.shutdown.is_cancelled()
    }
}

/// Marks a thread as ended, even on a panic, so that it is restarted if it is still needed.
struct ThreadExitGuard {
    of: Arc<LogCleaning>,
    index: usize,
}

impl Drop for ThreadExitGuard {
    fn drop(&mut self) {
        if thread::panicking() {
            self.of.cleaner_stats.lock().dead_threads += 1;
        }
        if let Some(runs) = self.of.running.lock().get_mut(self.index) {
            *runs = false;
        }
    }
}
