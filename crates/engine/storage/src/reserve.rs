//! The reserve of a log directory: a file that holds disk space until it is needed.
//!
//! Freeing space on a full disk takes some space itself: deleting a topic writes a metadata record, retention
//! checkpoints the log start offset, and startup registers the broker. A writer that runs out of space is
//! therefore given a piece of the reserve, and from then on the directory rejects records.
//!
//! ```text
//!  ┌───────────────┐  a write finds no space   ┌─────────────────┐
//!  │ takes records │──────────────────────────▶│ refuses records │
//!  └───────────────┘◀──────────────────────────└─────────────────┘
//!                     the reserve is restored, and as much space again is free
//!
//!  0                       quarter     half            three quarters       whole
//!  │ metadata, checkpoints │ retention │ coordinators  │ records under way  │
//! ```
//!
//! A log normally gets the share of its own class. While it is being opened or its old segments are being
//! deleted, it gets the share of that operation; see [`with_share_of`].

mod reserved_fs;

use std::cell::Cell;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use platform::Errno;

use crate::fault::Fault;
use crate::fs::serving::run_blocking;
use crate::fs::{File, Fs, Open};
pub(crate) use reserved_fs::ReservedFs;

/// Kafka ignores unknown files in a log directory.
pub(crate) const RESERVE_FILE: &str = ".reserve";
/// The reserve is released and allocated in this many pieces.
const PIECES: u64 = 16;

/// A class of writer. Each class leaves part of the reserve untouched for the classes after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum User {
    /// Topic partitions: the records that are being written when the disk fills up.
    Records,
    /// Group and transaction state partitions, and writes needed to open a log. Consumers cannot make
    /// progress without them.
    Coordinators,
    /// Writes that a log needs in order to delete old segments.
    Retention,
    /// The metadata log, checkpoints, directories.
    Metadata,
}

thread_local! {
    static SHARE: Cell<User> = const { Cell::new(User::Records) };
}

/// Runs `work` with at least the share of `user`, whichever log it writes to.
pub(crate) fn with_share_of<T>(user: User, work: impl FnOnce() -> T) -> T {
    struct Restore(User);
    impl Drop for Restore {
        fn drop(&mut self) {
            SHARE.set(self.0);
        }
    }
    let _restore = Restore(SHARE.replace(user));
    work()
}

/// The reserve of one log directory.
#[derive(Debug)]
pub(crate) struct Reserve {
    /// The underlying file system, which does not use the reserve.
    fs: Arc<dyn Fs>,
    dir: PathBuf,
    bytes: u64,
    refuses_records: AtomicBool,
    is_read_only: AtomicBool,
    /// Current length of the reserve file.
    len: AtomicU64,
    /// Locked while the file is resized.
    file: Mutex<Option<Arc<dyn File>>>,
}

impl Reserve {
    /// Opens the reserve of `dir`, allocating it if there is space. Returns `None` if the file system uses no
    /// reserve.
    ///
    /// # Errors
    /// The disk has failed.
    pub(crate) fn open(fs: &Arc<dyn Fs>, dir: PathBuf) -> io::Result<Option<Arc<Self>>> {
        let bytes = fs.reserve_bytes();
        if bytes == 0 {
            return Ok(None);
        }
        let len = fs.file_len(&dir.join(RESERVE_FILE)).unwrap_or(0);
        let reserve = Self {
            fs: Arc::clone(fs),
            dir,
            bytes,
            refuses_records: AtomicBool::new(false),
            is_read_only: AtomicBool::new(false),
            len: AtomicU64::new(len),
            file: Mutex::new(None),
        };
        if len != bytes {
            reserve.restore()?;
        }
        Ok(Some(Arc::new(reserve)))
    }

    pub(crate) fn refuses_records(&self) -> bool {
        self.refuses_records.load(Ordering::Relaxed)
    }

    /// Returns the error with which records are rejected.
    fn refusal(&self) -> io::Error {
        if self.is_read_only.load(Ordering::Relaxed) { Errno::ROFS.into() } else { Errno::NOSPC.into() }
    }

    /// Refills the reserve, and accepts records again if as much space again is free. Call this periodically
    /// while records are rejected.
    ///
    /// # Errors
    /// The disk has failed.
    pub(crate) fn restore(&self) -> io::Result<()> {
        let mut file = self.file.lock();
        let filled = self.fill(&mut file);
        let log_dir = self.dir.display();
        match filled.as_ref().map_err(Fault::of) {
            Ok(()) => {
                if self.refuses_records.swap(false, Ordering::Relaxed) {
                    tracing::info!(%log_dir, "disk space is available; accepting records again");
                }
            }
            Err(Fault::NoSpace) => self.refuse(Fault::NoSpace),
            Err(Fault::ReadOnly) => {
                self.refuse(Fault::ReadOnly);
                // A file system that was stopped by corruption is read-only too. A sync reveals that case.
                return file.as_ref().map_or(Ok(()), |file| file.sync_data());
            }
            Err(Fault::Broken) => return filled,
            Err(Fault::Process) => {}
            Err(Fault::Other) => {
                tracing::warn!(%log_dir, error = ?filled, "failed to reserve emergency disk space");
                self.refuses_records.store(false, Ordering::Relaxed);
            }
        }
        Ok(())
    }

    fn fill(&self, slot: &mut Option<Arc<dyn File>>) -> io::Result<()> {
        let file = self.file(slot)?;
        let (piece, wanted) = (self.bytes / PIECES, 2 * self.bytes);
        let mut len = self.len.load(Ordering::Relaxed);
        let filled = loop {
            if len >= wanted {
                break Ok(());
            }
            match file.allocate(len, len + piece) {
                Ok(()) => len += piece,
                Err(error) => break Err(error),
            }
        };
        let len = len.min(self.bytes);
        file.set_len(len)?;
        self.len.store(len, Ordering::Relaxed);
        filled
    }

    fn file(&self, slot: &mut Option<Arc<dyn File>>) -> io::Result<Arc<dyn File>> {
        if let Some(file) = slot {
            return Ok(Arc::clone(file));
        }
        let path = self.dir.join(RESERVE_FILE);
        let file = match self.fs.open(&path, Open::CreateNew) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => self.fs.open(&path, Open::Write),
            created => created,
        }?;
        Ok(Arc::clone(slot.insert(file)))
    }

    /// Handles a write that failed with `fault`. Returns true if space was released.
    fn help(&self, fault: Fault, user: User) -> bool {
        if !matches!(fault, Fault::NoSpace | Fault::ReadOnly) {
            return false;
        }
        self.refuse(fault);
        let user = user.max(SHARE.get());
        // This truncates files and waits for locks, which a serving thread must not do.
        fault == Fault::NoSpace && run_blocking(|| self.release_piece(user))
    }

    /// Shrinks the reserve by one piece, unless the rest is off limits to `user`.
    fn release_piece(&self, user: User) -> bool {
        let mut slot = self.file.lock();
        let len = self.len.load(Ordering::Relaxed);
        let kept = match user {
            User::Records => self.bytes / 4 * 3,
            User::Coordinators => self.bytes / 2,
            User::Retention => self.bytes / 4,
            User::Metadata => 0,
        };
        if len <= kept {
            return false;
        }
        let shorter = len.saturating_sub(self.bytes / PIECES).max(kept);
        let cut = self.file(&mut slot).and_then(|file| file.set_len(shorter));
        if cut.is_ok() {
            self.len.store(shorter, Ordering::Relaxed);
        }
        cut.is_ok()
    }

    fn refuse(&self, fault: Fault) {
        self.is_read_only.store(fault == Fault::ReadOnly, Ordering::Relaxed);
        if self.refuses_records.swap(true, Ordering::Relaxed) {
            return;
        }
        let log_dir = self.dir.display();
        if fault == Fault::ReadOnly {
            tracing::error!(%log_dir, "the file system is read-only: records are rejected until it is remounted read-write");
        } else {
            tracing::error!(
                %log_dir,
                "the disk is full: records are rejected until space is freed; delete topics, lower their retention \
                 (retention.ms, retention.bytes), or enlarge the disk"
            );
        }
    }
}

#[cfg(test)]
mod tests;
