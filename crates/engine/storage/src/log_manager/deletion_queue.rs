//! The queue of files that were renamed for deletion: segments (`*.deleted`) and whole logs (`*-delete`).
//!
//! ```text
//! retention, each swap of a compaction ─▶ segments ─┐    ┌─ a timer, after the delay
//! a deletion or move, the startup ──────▶ logs ─────┴────┴─ a full disk, at once
//! ```
//!
//! The broker does not need the delay, since readers hold segment files open. It exists for tools that copy a live data directory.
//! Startup does not list the logs' own directories, so the segments that an earlier process left are removed when their log is opened
//! or first scanned by retention. A removal that fails returns to the queue.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use timebase::Monotonic;

use super::LogManager;
use crate::fs::remove_if_exists;
use crate::log::PendingDeletion;

/// Delay before a failed removal is retried.
const RETRY_MS: i64 = 10_000;

#[derive(Debug, Default)]
pub(super) struct DeletionQueue {
    waiting: Mutex<Vec<Waiting>>,
    /// Every deleted log that is still on disk. One that is kept for an undelete stays here after its delay.
    pub(super) logs: Mutex<Vec<PathBuf>>,
    segments: AtomicU64,
}

#[derive(Debug)]
struct Waiting {
    garbage: Garbage,
    /// `None` until the next check, which starts the delay.
    since: Option<Monotonic>,
}

#[derive(Debug)]
enum Garbage {
    Segments(PendingDeletion),
    Log(PathBuf),
    /// An undelete has become impossible. Stands for all deleted logs that are not kept, even those whose delay has not expired.
    ReleasedLogs,
    Failed(FailedRemoval),
}

#[derive(Debug)]
struct FailedRemoval {
    path: PathBuf,
    step: Step,
    error: io::Error,
}

/// A step of a removal that can fail.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    RemoveFile,
    /// Makes the rename of a deleted log durable, and then queues the log.
    SyncRename,
    RemoveLog,
}

impl DeletionQueue {
    pub(super) fn add_log(&self, path: PathBuf) {
        self.logs.lock().push(path.clone());
        self.add(Garbage::Log(path));
    }

    pub(super) fn add_released_logs(&self) {
        self.add(Garbage::ReleasedLogs);
    }

    pub(super) fn retry_later(&self, path: PathBuf, step: Step, error: io::Error) {
        self.add(Garbage::Failed(FailedRemoval { path, step, error }));
    }

    fn add(&self, garbage: Garbage) {
        self.waiting.lock().push(Waiting { garbage, since: None });
    }

    fn take_due(&self, now: Monotonic, log_delay_ms: i64) -> Vec<Garbage> {
        let is_due = |entry: &mut Waiting| {
            let delay_ms = match &entry.garbage {
                Garbage::Segments(segments) => segments.delay_ms,
                Garbage::Log(_) => log_delay_ms,
                Garbage::ReleasedLogs => 0,
                Garbage::Failed(_) => RETRY_MS,
            };
            entry.since.get_or_insert(now).plus_ms(delay_ms) <= now
        };
        self.waiting.lock().extract_if(.., is_due).map(|entry| entry.garbage).collect()
    }
}

impl LogManager {
    pub(crate) fn remove_later(&self, gone: PendingDeletion) {
        self.deleted.segments.fetch_add(gone.segments, Ordering::Relaxed);
        self.deleted.add(Garbage::Segments(gone));
    }

    /// Returns the number of segments that retention and DeleteRecords have renamed for deletion since startup.
    #[must_use]
    pub fn segments_deleted(&self) -> u64 {
        self.deleted.segments.load(Ordering::Relaxed)
    }

    /// Returns whether anything is waiting for [`Self::remove_old_files`].
    #[must_use]
    pub fn has_old_files(&self) -> bool {
        !self.deleted.waiting.lock().is_empty()
    }

    /// Returns the path and the error of a removal that has failed, and awaits its retry.
    #[must_use]
    pub fn failed_removal(&self) -> Option<String> {
        self.deleted.waiting.lock().iter().find_map(|entry| match &entry.garbage {
            Garbage::Failed(failed) => Some(format!("{}: {}", failed.path.display(), failed.error)),
            _ => None,
        })
    }

    /// Removes the segment files and logs whose delay has expired, and returns their number. Call this about once a second.
    pub fn remove_old_files(&self, now: Monotonic, log_delay_ms: i64) -> usize {
        let (mut files, mut logs, mut has_released) = (Vec::new(), HashSet::new(), false);
        for garbage in self.deleted.take_due(now, log_delay_ms) {
            match garbage {
                Garbage::Segments(segments) => files.extend(segments.files),
                Garbage::Log(path) => drop(logs.insert(path)),
                Garbage::ReleasedLogs => has_released = true,
                Garbage::Failed(failed) => self.retry(failed),
            }
        }
        let removed = self.remove_each(&files, Step::RemoveFile);
        removed
            + if has_released { self.remove_deleted() } else { self.remove_logs(|path| logs.contains(path)) }
    }

    /// Removes all deleted logs without their delay, except those kept for undeleting, and returns their number. Too slow for a serving thread.
    pub fn remove_deleted(&self) -> usize {
        self.finish_deletions();
        self.remove_logs(|_| true)
    }

    fn remove_logs(&self, is_due: impl Fn(&PathBuf) -> bool) -> usize {
        let mut paths: HashSet<PathBuf> =
            self.deleted.logs.lock().iter().filter(|path| is_due(path)).cloned().collect();
        // The kept ones stay listed throughout, because an undelete may be searching for them.
        paths.retain(|path| !self.is_kept(path));
        let doomed: Vec<PathBuf> =
            self.deleted.logs.lock().extract_if(.., |path| paths.contains(path)).collect();
        for dir in self
            .dirs
            .iter()
            .filter(|dir| dir.is_responsive() && doomed.iter().any(|path| path.starts_with(dir.path())))
        {
            // A state without any directory looks like a lost log. Even so, a full disk needs the space.
            dir.forget_all_durably(&*self.fs).unwrap_or_else(|error| dir.failed(&error.into()));
        }
        self.remove_each(&doomed, Step::RemoveLog)
    }

    fn remove_each(&self, paths: &[PathBuf], step: Step) -> usize {
        let mut removed = 0;
        for path in paths {
            match self.take_step(path, step) {
                Ok(()) => removed += 1,
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => {
                    tracing::warn!(path = %path.display(), %error, "failed to remove deleted files; will retry");
                    self.deleted.retry_later(path.clone(), step, error);
                }
            }
        }
        if removed > 0 {
            self.fs.file_cache().close_idle();
        }
        removed
    }

    fn retry(&self, FailedRemoval { path, step, error }: FailedRemoval) {
        let Some(dir) = self.dirs.iter().find(|dir| path.starts_with(dir.path()) && !dir.is_offline()) else {
            return;
        };
        if !dir.is_responsive() {
            return self.deleted.retry_later(path, step, error);
        }
        // A log that was deleted since may have taken the name.
        if self.deleted.logs.lock().contains(&path) {
            return;
        }
        match self.take_step(&path, step) {
            Ok(()) => self.fs.file_cache().close_idle(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => self.deleted.retry_later(path, step, error),
        }
    }

    fn take_step(&self, path: &Path, step: Step) -> io::Result<()> {
        match step {
            Step::RemoveFile => remove_if_exists(&*self.fs, path),
            Step::SyncRename => {
                self.fs.sync_dir(path.parent().unwrap_or(path))?;
                self.deleted.add_log(path.to_owned());
                Ok(())
            }
            Step::RemoveLog => self.fs.remove_dir_all(path),
        }
    }
}
