//! Files of deleted segments: renamed to `*.deleted`, and removed after `file.delete.delay.ms`.
//!
//! The broker does not need the delay, since readers hold segment files open. It exists for tools that copy a
//! live data directory. Files left over at shutdown are removed when the log is opened or first scanned by
//! retention.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use timebase::Monotonic;

use super::LogManager;
use crate::fs::remove_if_exists;
use crate::log::PendingDeletion;

/// Files that are waiting to be removed.
#[derive(Debug, Default)]
pub(super) struct OldFiles {
    waiting: Mutex<Vec<Waiting>>,
    segments: AtomicU64,
}

#[derive(Debug)]
struct Waiting {
    files: Vec<PathBuf>,
    delay_ms: i64,
    /// `None` until the next check, which starts the delay.
    due: Option<Monotonic>,
}

impl OldFiles {
    pub(super) fn add(&self, gone: PendingDeletion) {
        self.segments.fetch_add(gone.segments, Ordering::Relaxed);
        self.waiting.lock().push(Waiting { files: gone.files, delay_ms: gone.delay_ms, due: None });
    }
}

impl LogManager {
    /// Returns the number of segments renamed for deletion since startup.
    #[must_use]
    pub fn segments_deleted(&self) -> u64 {
        self.old_files.segments.load(Ordering::Relaxed)
    }

    /// Returns whether files of deleted segments are waiting to be removed.
    #[must_use]
    pub fn has_old_files(&self) -> bool {
        !self.old_files.waiting.lock().is_empty()
    }

    /// Removes the files of deleted segments whose delay has expired, and returns their number. Call this
    /// about once a second.
    pub fn remove_old_files(&self, now: Monotonic) -> usize {
        let due: Vec<Waiting> = {
            let mut waiting = self.old_files.waiting.lock();
            for entry in waiting.iter_mut() {
                entry.due.get_or_insert(now.plus_ms(entry.delay_ms));
            }
            waiting.extract_if(.., |entry| entry.due <= Some(now)).collect()
        };
        let mut removed = 0;
        for path in due.into_iter().flat_map(|entry| entry.files) {
            match remove_if_exists(&*self.fs, &path) {
                Ok(()) => removed += 1,
                // The next startup finds the file again.
                Err(error) => {
                    tracing::warn!(path = %path.display(), %error, "failed to remove a file of a deleted segment");
                }
            }
        }
        if removed > 0 {
            self.fs.file_cache().close_idle();
        }
        removed
    }
}
