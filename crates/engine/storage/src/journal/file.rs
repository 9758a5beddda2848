//! One of the journal's two files. It is zeroed before frames are written to it, so that a frame takes a single disk write.

use std::io::{self, IoSlice};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::receipt::Receipt;
use crate::fs::{BackgroundWrite, File, Fs, Open, remove_if_exists};

pub(crate) struct JournalFile {
    fs: Arc<dyn Fs>,
    path: PathBuf,
    receipt: Receipt,
    /// Set by the first `grow`.
    file: OnceLock<Arc<dyn File>>,
    /// The length that is zeroed and durable. Frames lie below it and `grow` writes above it, so the two never meet.
    len: AtomicU64,
    /// The largest length that was planned.
    planned_len: AtomicU64,
    growing: Mutex<()>,
}

/// The reason why blocks are not durable.
#[derive(Debug)]
pub(crate) enum WriteError {
    /// Other blocks of the file are not affected.
    Write(io::Error),
    /// The kernel may have dropped any unsynced data of the file.
    Sync(io::Error),
}

impl JournalFile {
    pub(super) fn new(fs: Arc<dyn Fs>, path: PathBuf, receipt: Receipt) -> Self {
        let (file, len, planned_len, growing) = Default::default();
        Self { fs, path, receipt, file, len, planned_len, growing }
    }

    pub(super) fn len(&self) -> u64 {
        self.len.load(Ordering::Acquire)
    }

    /// Notes that the file is going to grow to `len`. Returns false if that, or other growth, is planned already.
    pub(super) fn plan_len(&self, len: u64) -> bool {
        let is_idle = self.planned_len.load(Ordering::Relaxed) <= self.len();
        is_idle && len > self.len() && self.planned_len.fetch_max(len, Ordering::Relaxed) < len
    }

    /// Creates the file if necessary, and extends it to at least `len` bytes. Blocks on disk I/O.
    pub(crate) fn grow(&self, len: u64) -> Result<&dyn File, WriteError> {
        if let Some(file) = self.file.get().filter(|_| len <= self.len()) {
            return Ok(&**file);
        }
        let _growing = self.growing.lock();
        let file = self.open().map_err(WriteError::Write)?;
        let (from, to) = (self.len(), len.next_multiple_of(self.fs.journal_sizes().step));
        if from < to {
            // A write that extends the file would lock out the frames in flight.
            let zeroed = file.allocate(from, to).and_then(|()| file.allocate_zeroed(from, to));
            zeroed.map_err(WriteError::Write)?;
            file.sync_data().map_err(WriteError::Sync)?;
            self.receipt.store(&*self.fs, to).map_err(WriteError::Write)?;
            self.len.store(to, Ordering::Release);
        }
        Ok(file)
    }

    fn open(&self) -> io::Result<&dyn File> {
        if let Some(file) = self.file.get() {
            return Ok(&**file);
        }
        // An attempt that failed may have left the file behind.
        remove_if_exists(&*self.fs, &self.path)?;
        let file = self.fs.open(&self.path, Open::CreateNew)?;
        self.path.parent().map_or(Ok(()), |dir| self.fs.sync_dir(dir))?;
        file.bypass_page_cache();
        Ok(&**self.file.get_or_init(|| file))
    }

    /// Writes whole blocks, and returns once they are durable.
    pub(crate) fn write(&self, blocks: &[u8], at: u64) -> Result<(), WriteError> {
        let file = self.grow(at + blocks.len() as u64)?;
        match file.write_durably(blocks, at) {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                file.write_at(&[IoSlice::new(blocks)], at).map_err(WriteError::Write)?;
                file.sync_data().map_err(WriteError::Sync)
            }
            written => written.map_err(WriteError::Write),
        }
    }

    /// Starts `write` without waiting for the disk, or returns it.
    pub(crate) fn begin_write(&self, write: BackgroundWrite) -> Result<(), BackgroundWrite> {
        let (blocks, at) = write.blocks();
        match self.file.get().filter(|_| at + blocks.len() as u64 <= self.len()) {
            Some(file) => file.begin_write(write),
            None => Err(write),
        }
    }
}
