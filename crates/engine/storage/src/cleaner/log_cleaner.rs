//! Chooses the next log to compact, tracks each log's progress, and retries failed compactions after a delay.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{Millis, Offset, TopicPartition, Uuid, clamp};
use parking_lot::{Mutex, RwLock};
use timebase::Monotonic;

use super::run::{Run, RunOptions, RunOutcome, RunStats};
use super::{CleanError, Pace};
use crate::flush::FlushTarget;
use crate::log::{Candidate, LogConfig};
use crate::log_manager::{LogManager, ManagedLog};

/// Compaction settings, shared by all cleaner threads.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CleanerOptions {
    pub threads: usize,
    /// `log.cleaner.dedupe.buffer.size`, divided among the threads.
    pub dedupe_buffer_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub load_factor: f64,
    /// `log.cleaner.io.buffer.size`, divided among the threads.
    pub io_buffer_bytes: u64,
}

impl Default for CleanerOptions {
    fn default() -> Self {
        Self { threads: 1, dedupe_buffer_bytes: 128 << 20, load_factor: 0.9, io_buffer_bytes: 512 << 10 }
    }
}

/// Minimum size of one read.
const READ_BYTES_MIN: u64 = 64 << 10;
const READ_BYTES_MAX: u64 = 8 << 20;
/// Limits on the delay before a failed compaction is retried. It doubles with each failure, since a run may read the whole log.
const RETRY_MS_MIN: i64 = 15_000;
const RETRY_MS_MAX: i64 = 240_000;

/// The result of a successful compaction run.
#[derive(Clone, Debug, PartialEq)]
pub struct CleanedLog {
    pub partition: TopicPartition,
    /// The log is compacted up to this offset.
    pub end_offset: Offset,
    pub stats: RunStats,
    pub candidate: Candidate,
    pub started: Monotonic,
    pub ended: Monotonic,
}

/// Totals for the logs of a directory that are skipped because their compaction failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Uncleanable {
    pub partitions: usize,
    /// Dirty bytes in these logs.
    pub bytes: u64,
}

/// The result of the last scan of all logs.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CleanerReport {
    /// The largest dirty ratio among the scanned logs.
    pub max_dirty_ratio: f64,
    /// The largest amount by which any log exceeds `max.compaction.lag.ms`.
    pub max_compaction_delay_ms: i64,
    pub last_scan: Option<Millis>,
}

/// Compacts the logs of a manager.
#[derive(Debug)]
pub struct LogCleaner {
    logs: Arc<LogManager>,
    options: RwLock<CleanerOptions>,
    /// Secret seed for hashing keys.
    seed: u64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    in_progress: HashSet<TopicPartition>,
    failed_logs: HashMap<TopicPartition, FailedLog>,
    report: CleanerReport,
}

/// A log whose compaction failed.
#[derive(Debug)]
struct FailedLog {
    topic_id: Uuid,
    dir: PathBuf,
    dirty_bytes: u64,
    error: String,
    delay_ms: i64,
    retry_at: Monotonic,
}

/// Releases a log for the next run, also after a panic.
struct InProgress<'a> {
    cleaner: &'a LogCleaner,
    log: &'a ManagedLog,
}

impl Drop for InProgress<'_> {
    fn drop(&mut self) {
        self.cleaner.state.lock().in_progress.remove(self.log.partition());
    }
}

impl LogCleaner {
    /// Creates a cleaner. `seed` must be random.
    #[must_use]
    pub fn new(logs: Arc<LogManager>, options: CleanerOptions, seed: u64) -> Self {
        Self { logs, options: RwLock::new(options), seed, state: Mutex::default() }
    }

    /// Replaces the options, with effect from the next run.
    pub fn update_options(&self, options: CleanerOptions) {
        *self.options.write() = options;
    }

    #[must_use]
    pub fn report(&self) -> CleanerReport {
        self.state.lock().report
    }

    /// Returns the totals for the uncleanable logs in the log directory at `path`.
    #[must_use]
    pub fn uncleanable(&self, path: &Path) -> Uncleanable {
        let state = self.state.lock();
        let aside = state.failed_logs.values().filter(|aside| aside.dir == path);
        aside.fold(Uncleanable::default(), |sum, aside| Uncleanable {
            partitions: sum.partitions + 1,
            bytes: sum.bytes + aside.dirty_bytes,
        })
    }

    /// Returns the error of a log's last compaction, if that has failed.
    #[must_use]
    pub fn failure(&self, partition: &TopicPartition) -> Option<String> {
        self.state.lock().failed_logs.get(partition).map(|failed| failed.error.clone())
    }

    /// Compacts the dirtiest log that is due, if any. This is slow and meant for a dedicated thread. Several
    /// threads may call it concurrently.
    pub fn clean_filthiest(&self, pace: &dyn Pace) -> Option<CleanedLog> {
        let (log, candidate, config) = self.choose(pace)?;
        let _in_progress = InProgress { cleaner: self, log: &log };
        self.clean(&log, candidate, &config, pace)
    }

    /// Returns the log with the largest dirty ratio among those due for compaction. An overdue log needs no
    /// minimum ratio.
    fn choose(&self, pace: &dyn Pace) -> Option<(Arc<ManagedLog>, Candidate, LogConfig)> {
        let (now, monotonic) = (pace.now(), pace.monotonic());
        let logs = self.logs.open_logs();
        let mut state = self.state.lock();
        let failed = logs.iter().filter(|log| state.failed_logs.contains_key(log.partition()));
        let ids: HashMap<&TopicPartition, Uuid> =
            failed.map(|log| (log.partition(), log.topic_id())).collect();
        // A deleted topic's failure must not affect a new topic with the same name.
        state.failed_logs.retain(|partition, aside| ids.get(partition) == Some(&aside.topic_id));
        let mut best: Option<(&Arc<ManagedLog>, Candidate, LogConfig)> = None;
        let (mut max_dirty_ratio, mut max_compaction_delay_ms) = (0f64, 0);
        for log in &logs {
            let aside = state.failed_logs.get(log.partition());
            let is_aside = aside.is_some_and(|aside| aside.retry_at > monotonic);
            if is_aside
                || state.in_progress.contains(log.partition())
                || log.dir().is_offline()
                || !log.responds()
            {
                continue;
            }
            let found = self.candidate(log, now);
            let is_due =
                found.as_ref().is_some_and(|(it, config)| it.is_due(config.min_cleanable_dirty_ratio));
            // No run would ever clear the failure of a log that needs none, for example after its policy has changed.
            if aside.is_some() && !is_due && log.lock().is_ok_and(|log| log.damage().is_empty()) {
                state.failed_logs.remove(log.partition());
            }
            let Some((candidate, config)) = found else { continue };
            max_dirty_ratio = max_dirty_ratio.max(candidate.dirty_ratio());
            max_compaction_delay_ms = max_compaction_delay_ms.max(candidate.overdue_ms);
            let is_better =
                best.as_ref().is_none_or(|(_, best, _)| candidate.dirty_ratio() > best.dirty_ratio());
            if is_due && is_better {
                best = Some((log, candidate, config));
            }
        }
        state.report = CleanerReport { max_dirty_ratio, max_compaction_delay_ms, last_scan: Some(now) };
        let (log, candidate, config) = best?;
        state.in_progress.insert(log.partition().clone());
        Some((Arc::clone(log), candidate, config))
    }

    /// Returns the log's candidate and the settings that it rests on, or `None` if the log is not compacted or has
    /// nothing to compact. First rolls an overdue active segment, which a later scan finds once it is synced.
    fn candidate(&self, log: &Arc<ManagedLog>, now: Millis) -> Option<(Candidate, LogConfig)> {
        if !log.lock().ok()?.config().cleanup_policy.compact {
            return None;
        }
        loop {
            let step = log.lock().ok()?.prepare_cleaning();
            // After an error, the segments before that one can still be compacted.
            if step.inspect_err(|error| log.check_disk(error)).unwrap_or(true) {
                break;
            }
        }
        let cleaned_up_to = log.dir().cleaned_up_to(log.partition());
        let high_watermark = log.high_watermark();
        let mut locked = log.lock().ok()?;
        if !locked.config().cleanup_policy.compact || !locked.damage().is_empty() {
            return None;
        }
        let config = locked.config().clone();
        let has_rolled = locked.roll_if_overdue(now).unwrap_or_else(|error| {
            // On a full disk, compacting the other segments may free the space.
            tracing::warn!(partition = %log.partition(), %error, "failed to roll a segment that is due for compaction; will retry");
            false
        });
        let candidate = locked.cleaning_candidate(cleaned_up_to, high_watermark, now);
        drop(locked);
        if has_rolled {
            log.dir().flusher().request_sync(Arc::clone(log) as Arc<dyn FlushTarget>);
            self.logs.release_descriptors();
        }
        match candidate {
            Ok(candidate) => candidate.map(|candidate| (candidate, config)),
            Err(error) => {
                let (topic, partition) = (&log.partition().topic, log.partition().partition);
                tracing::warn!(%topic, partition, %error, "failed to check whether a log needs compaction");
                None
            }
        }
    }

    fn clean(
        &self,
        log: &Arc<ManagedLog>,
        candidate: Candidate,
        config: &LogConfig,
        pace: &dyn Pace,
    ) -> Option<CleanedLog> {
        let options = *self.options.read();
        let threads = options.threads.max(1) as u64;
        let read_bytes = (options.io_buffer_bytes / threads).clamp(READ_BYTES_MIN, READ_BYTES_MAX);
        let run_options = RunOptions {
            map_bytes: options.dedupe_buffer_bytes / threads,
            load_factor: options.load_factor,
            read_bytes: clamp::size(read_bytes),
            seed: self.seed,
        };
        let started = pace.monotonic();
        let mut run = Run::new(&self.logs, log, run_options, pace);
        let rewriting = log.rewriting.lock();
        let outcome = run.clean(&candidate, config);
        drop(rewriting);
        let noted = outcome.and_then(|RunOutcome { end_offset, stats }| {
            log.note_cleaned(end_offset)?;
            Ok(CleanedLog {
                partition: log.partition().clone(),
                end_offset,
                stats,
                candidate,
                started,
                ended: pace.monotonic(),
            })
        });
        match noted {
            Ok(cleaned) => {
                self.state.lock().failed_logs.remove(log.partition());
                Some(cleaned)
            }
            Err(error) => {
                self.failed(log, &candidate, &error, pace.monotonic());
                None
            }
        }
    }

    /// Handles a failed run. A log that was changed or deleted meanwhile is checked again. Any other is
    /// marked uncleanable until its retry, so that compaction of the remaining logs continues.
    fn failed(&self, log: &Arc<ManagedLog>, candidate: &Candidate, error: &CleanError, now: Monotonic) {
        let CleanError::Storage(storage) = error else { return };
        log.check_disk(storage);
        // The deletion took the run's files away.
        if log.lock().is_err() {
            return;
        }
        let (topic, partition) = (&log.partition().topic, log.partition().partition);
        if storage.is_full_disk() {
            tracing::error!(%topic, partition, %error, "failed to compact a log: the disk is full; will retry");
        } else {
            tracing::error!(%topic, partition, %error, "failed to compact a log; will retry");
        }
        let failed_logs = &mut self.state.lock().failed_logs;
        let delay_ms = failed_logs.get(log.partition()).map_or(0, |last| 2 * last.delay_ms);
        let delay_ms = delay_ms.clamp(RETRY_MS_MIN, RETRY_MS_MAX);
        let aside = FailedLog {
            topic_id: log.topic_id(),
            dir: log.dir().path().to_owned(),
            dirty_bytes: candidate.dirty_bytes,
            error: error.to_string(),
            delay_ms,
            retry_at: now.plus_ms(delay_ms),
        };
        failed_logs.insert(log.partition().clone(), aside);
    }
}
