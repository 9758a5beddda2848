//! The location and names of a log's files.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use model::Offset;

use crate::fs::serving::{is_serving, run_blocking, run_blocking_read};
use crate::fs::{File, FileSlot, Fs, Open, remove_if_exists};

pub(crate) const LOG_SUFFIX: &str = ".log";
pub(crate) const INDEX_SUFFIX: &str = ".index";
pub(crate) const TIME_INDEX_SUFFIX: &str = ".timeindex";
pub(crate) const TXN_INDEX_SUFFIX: &str = ".txnindex";
pub(crate) const GAP_INDEX_SUFFIX: &str = ".gapindex";
pub(crate) const MAX_TIMESTAMP_SUFFIX: &str = ".maxtimestamp";
pub(crate) const SNAPSHOT_SUFFIX: &str = ".snapshot";
/// The suffixes of a segment's files, with the log file first.
pub(crate) const SEGMENT_SUFFIXES: [&str; 6] =
    [LOG_SUFFIX, INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, GAP_INDEX_SUFFIX, MAX_TIMESTAMP_SUFFIX];
/// The suffixes of a segment's files that other programs may not know, and leave behind.
pub(crate) const OPTIONAL_SUFFIXES: [&str; 2] = [GAP_INDEX_SUFFIX, MAX_TIMESTAMP_SUFFIX];

/// Files that compaction is writing.
pub(crate) const CLEANED_SUFFIX: &str = ".cleaned";
/// Files that compaction has finished and that are replacing others.
pub(crate) const SWAP_SUFFIX: &str = ".swap";
/// Files that are about to be removed.
pub(crate) const DELETED_SUFFIX: &str = ".deleted";

/// A partition's directory, with an optional extra suffix for segment file names.
#[derive(Debug)]
pub(crate) struct LogLocation {
    pub(crate) fs: Arc<dyn Fs>,
    pub(crate) dir: PathBuf,
    /// Appended after the file type's suffix. Empty except for compaction output.
    stage: &'static str,
    /// This is the future log of a move between directories, so the original log has all of its records.
    pub(crate) is_future: bool,
}

impl LogLocation {
    pub(crate) fn new(fs: Arc<dyn Fs>, dir: PathBuf) -> Self {
        Self { fs, dir, stage: "", is_future: false }
    }

    /// Creates the location of a future log.
    pub(crate) fn of_copy(fs: Arc<dyn Fs>, dir: PathBuf) -> Self {
        Self { is_future: true, ..Self::new(fs, dir) }
    }

    /// Returns the same directory with `stage` as the extra suffix.
    pub(crate) fn staged(&self, stage: &'static str) -> Arc<Self> {
        let Self { fs, dir, is_future, .. } = self;
        Arc::new(Self { fs: Arc::clone(fs), dir: dir.clone(), stage, is_future: *is_future })
    }

    pub(crate) fn is_staged(&self) -> bool {
        !self.stage.is_empty()
    }

    pub(crate) fn path(&self, offset: Offset, suffix: &str) -> PathBuf {
        self.dir.join(format!("{:020}{suffix}{}", offset.0, self.stage))
    }

    /// Returns the file of `slot`, opening it if necessary.
    pub(crate) fn open(&self, slot: &FileSlot, offset: Offset, suffix: &str) -> io::Result<Arc<dyn File>> {
        self.fs.file_cache().get(slot, || {
            let path = self.path(offset, suffix);
            // With more busy logs than descriptors, most appends reopen a file. Handing over the serving thread costs more than that.
            let cached = is_serving().then(|| self.fs.open_cached(&path)).flatten();
            cached.map_or_else(|| run_blocking_read(|| self.fs.open(&path, Open::Write)), Ok)
        })
    }

    /// Like `open`, but creates the file if it does not exist.
    pub(crate) fn create(&self, slot: &FileSlot, offset: Offset, suffix: &str) -> io::Result<Arc<dyn File>> {
        let path = self.path(offset, suffix);
        let create = || match self.fs.open(&path, Open::CreateNew) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => self.fs.open(&path, Open::Write),
            opened => opened,
        };
        self.fs.file_cache().get(slot, || run_blocking(create))
    }

    /// Removes the file if it exists.
    pub(crate) fn remove(&self, slot: &FileSlot, offset: Offset, suffix: &str) -> io::Result<()> {
        self.fs.file_cache().close(slot);
        remove_if_exists(&*self.fs, &self.path(offset, suffix))
    }
}

/// Splits a segment file name into its 20-digit offset and its suffix.
pub(crate) fn parse_file_name(name: &str) -> Option<(Offset, &str)> {
    let (digits, suffix) = name.split_at_checked(20)?;
    let all_digits = digits.bytes().all(|byte| byte.is_ascii_digit());
    let offset = digits.parse().ok().filter(|_| all_digits)?;
    Some((Offset(offset), suffix))
}
