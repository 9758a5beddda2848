//! Information about a log that is available without opening it.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use model::{Offset, TopicPartition};

use super::{LogManager, State, dir_name};
use crate::location::{LOG_SUFFIX, parse_file_name};

/// A log on disk that has not been opened. Its offsets come from the last checkpoint, which is exact after a
/// clean shutdown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosedLog {
    pub log_start_offset: Offset,
    pub high_watermark: Offset,
    /// `None` until a log that was not closed cleanly has been recovered.
    pub log_end_offset: Option<Offset>,
    path: PathBuf,
}

impl LogManager {
    /// Returns `None` if the log is open, is being opened, or has no files.
    #[must_use]
    pub fn closed(&self, partition: &TopicPartition) -> Option<ClosedLog> {
        let entry = self.logs.lock().get(partition).cloned()?;
        if !matches!(*entry.state.try_lock()?, State::Closed) {
            return None;
        }
        Some(ClosedLog {
            path: entry.dir.path().join(dir_name(partition)),
            log_start_offset: entry.dir.log_start_offset(partition).unwrap_or(Offset(0)),
            log_end_offset: entry.dir.recovery_point(partition).filter(|_| entry.dir.was_closed(partition)),
            high_watermark: entry.dir.high_watermark(partition),
        })
    }

    /// Estimates a closed log's dirty ratio from the names and sizes of its sealed segments. Accesses the
    /// file system.
    ///
    /// # Errors
    /// The OS error.
    pub fn closed_dirty_ratio(&self, partition: &TopicPartition, log: &ClosedLog) -> io::Result<f64> {
        let dir = self.logs.lock().get(partition).map(|entry| Arc::clone(&entry.dir));
        let cleaned_up_to = dir.and_then(|dir| dir.cleaned_up_to(partition)).unwrap_or(log.log_start_offset);
        let names = self.fs.read_dir(&log.path)?;
        let logs =
            names.iter().filter(|name| name.ends_with(LOG_SUFFIX)).filter_map(|name| parse_file_name(name));
        let mut bases: Vec<Offset> = logs.map(|(base_offset, _)| base_offset).collect();
        bases.sort_unstable();
        // The last one is the active segment.
        bases.pop();
        let (mut clean, mut dirty) = (0u64, 0u64);
        for base_offset in bases {
            let bytes = self.fs.file_len(&log.path.join(format!("{:020}{LOG_SUFFIX}", base_offset.0)))?;
            *if base_offset < cleaned_up_to { &mut clean } else { &mut dirty } += bytes;
        }
        Ok(if dirty == 0 { 0.0 } else { dirty as f64 / (clean + dirty) as f64 })
    }

    /// Returns the size of a closed log's segments, excluding indexes. Accesses the file system.
    ///
    /// # Errors
    /// The OS error.
    pub fn closed_size_bytes(&self, log: &ClosedLog) -> io::Result<u64> {
        let names = self.fs.read_dir(&log.path)?;
        let segments = names.iter().filter(|name| name.ends_with(".log"));
        segments.map(|name| self.fs.file_len(&log.path.join(name))).sum()
    }
}
