//! The file system interface of storage: positioned reads and writes, and the calls that make them durable.
//!
//! It is a trait so that tests can substitute a disk that loses unsynced data (`sim_fs`). The trait
//! guarantees only the durability that POSIX does: written bytes are durable after `sync_data` on the file,
//! and directory entries (created, renamed or removed) after `sync_dir` on their directory.
//!
//! Segments and indexes are read through memory maps: see [`File::view`] and [`mapped_reads`].
//!
//! Threads that serve connections may only make calls that do not block on the disk; see [`serving`].

pub mod access;
mod device;
mod disk_backlog;
mod file_cache;
pub(crate) mod in_memory;
mod map_cache;
mod map_window;
pub mod mapped_reads;
mod pacer;
pub mod read_limit;
mod real_fs;
pub mod serving;
mod stall_detector;
mod watched_fs;
mod write_queue;

use std::fmt::Debug;
use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{Millis, clamp};

pub use device::{CHECK_INTERVAL, Device};
pub use disk_backlog::{BackgroundWriter, DiskBacklog, Writer};
pub(crate) use file_cache::Descriptor;
pub use file_cache::{FileCache, FileSlot};
pub use map_cache::MapCache;
pub use platform::mapping::Viewed;
pub use real_fs::{FlushObserver, RealFs};
pub(crate) use watched_fs::WatchedFs;
pub(crate) use write_queue::WriteListener;
pub use write_queue::{BackgroundWrite, WriteQueue};

/// Chunk size for copying between files.
const COPIED_BYTES: usize = 1 << 20;

/// The sizes of a log directory's flush journal, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct JournalSizes {
    /// Limit for each of the two files. Recovery reads no further.
    pub(crate) file_max: u64,
    /// The length that each file begins with.
    pub(crate) file_min: u64,
    /// Limit for a frame. Tails that exceed it are synced in their logs.
    pub(crate) frame_max: usize,
    /// A file is zeroed in writes of this size, which is all that a frame can queue behind.
    pub(crate) step: u64,
    /// The alignment for direct I/O: an upper bound on the disk block size, whatever the page size. See [`File::bypass_page_cache`].
    pub(crate) block: usize,
    /// From this size on, a direct sync of a tail writes little more than the tail.
    pub(crate) large_tail: usize,
    /// Batches of this size come from producers that want throughput. A log that gets them collects a large tail during a gathered round.
    pub(crate) medium_batch: usize,
}

impl JournalSizes {
    pub const FULL: Self = Self {
        file_max: 64 << 20,
        file_min: 1 << 20,
        frame_max: 8 << 20,
        step: 512 << 10,
        block: 4096,
        large_tail: 8 << 10,
        medium_batch: 3 << 10,
    };
    /// Makes a few records fill a file.
    pub const TINY: Self = Self {
        file_max: 16 << 10,
        file_min: 4 << 10,
        frame_max: 8 << 10,
        step: 4 << 10,
        block: 1024,
        large_tail: 128,
        medium_batch: 96,
    };
}

/// A buffer of zeros, aligned so that it can be written with direct I/O.
#[repr(align(4096))]
pub(crate) struct Zeros(pub(crate) [u8; 64 << 10]);
pub(crate) static ZEROS: Zeros = Zeros([0; _]);

/// How to open a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Open {
    /// An existing file, for reading.
    Read,
    /// An existing file, for reading and writing.
    Write,
    /// A new file, for reading and writing; an existing one is an error of kind `AlreadyExists`.
    CreateNew,
}

/// Files and directories by path.
pub trait Fs: Send + Sync + Debug {
    /// # Errors
    /// The OS error. Callers can distinguish `NotFound` and `AlreadyExists`.
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>>;
    /// Opens an existing file for reading and writing, if that is possible without waiting for the disk.
    fn open_cached(&self, _path: &Path) -> Option<Arc<dyn File>> {
        None
    }
    /// Lists the names in a directory in arbitrary order, without `.` and `..`.
    ///
    /// # Errors
    /// The OS error.
    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>>;
    /// # Errors
    /// The OS error. An existing directory is not an error.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Returns whether paths name files of the operating system, whose modes [`access`] can change.
    fn has_modes(&self) -> bool {
        false
    }
    /// # Errors
    /// The OS error. An open file stays readable after it is removed.
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    /// # Errors
    /// The OS error.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Renames atomically, replacing `to` if it exists.
    ///
    /// # Errors
    /// The OS error.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Atomically swaps the names of two files or directories.
    ///
    /// # Errors
    /// The OS error; `Unsupported` or `InvalidInput` if the file system does not support the operation.
    fn exchange(&self, _one: &Path, _other: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Makes the entries of a directory durable, but not the contents of its files.
    ///
    /// # Errors
    /// After a failure the state of the entries is unknown, and the call must not be retried.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Like [`File::sync_to_drive`], for the entries of a directory.
    ///
    /// # Errors
    /// As with `sync_dir`.
    fn sync_dir_to_drive(&self, path: &Path) -> io::Result<()> {
        self.sync_dir(path)
    }
    fn exists(&self, path: &Path) -> bool;
    /// Returns the length of a file without opening it.
    ///
    /// # Errors
    /// The OS error.
    fn file_len(&self, path: &Path) -> io::Result<u64>;
    /// Returns a file's modification time.
    ///
    /// # Errors
    /// The OS error.
    fn modified(&self, path: &Path) -> io::Result<Millis>;
    /// Returns the values that a file keeps across renames and reboots, and that its copies do not share, the most reliable first.
    /// Each names its kind. There are none if the file is missing.
    fn file_identities(&self, _path: &Path) -> Vec<String> {
        Vec::new()
    }
    /// Returns the counter of the disk that holds `path`, if the system has one.
    fn write_counter(&self, _path: &Path) -> Option<Arc<dyn WriteCounter>> {
        None
    }
    /// Reports the duration of a flush round, for metrics.
    fn observe_flush(&self, _duration: Duration) {}
    /// Reads the clock that times flush rounds. With a constant clock, rounds do not overlap, and the flusher never gathers them.
    fn now(&self) -> Duration {
        Duration::ZERO
    }
    /// Returns the sizes of the flush journal, which must be the same at every start.
    fn journal_sizes(&self) -> JournalSizes {
        JournalSizes::FULL
    }
    /// Returns whether flushes are driven by calls to [`crate::flush::Flusher::begin_round`] instead of a
    /// thread, so that a test controls which events interleave with the steps of a flush.
    fn flushes_manually(&self) -> bool {
        false
    }
    /// Returns the cache of open files.
    fn file_cache(&self) -> &FileCache;
    /// Checks whether records may be written now. Call this before each append.
    ///
    /// # Errors
    /// The disk is full or read-only. Any remaining space is reserved for operations that free space.
    fn check_accepts_records(&self) -> io::Result<()> {
        Ok(())
    }
    /// Returns how many bytes a log directory reserves for use when the disk is full, or 0 for none.
    fn reserve_bytes(&self) -> u64 {
        0
    }
}

/// Shows that a disk makes progress during a long sync.
pub trait WriteCounter: Send + Sync + Debug {
    /// Returns the bytes of all writes that the disk has completed, for any process. Does not wait for the disk.
    fn written_bytes(&self) -> Option<u64>;
}

/// An open file. It is closed when the last reference is dropped.
pub trait File: Send + Sync + Debug {
    /// Writes all parts contiguously, starting at `at`, and extends the file if necessary.
    ///
    /// # Errors
    /// Some of the bytes may have been written.
    fn write_at(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<()>;
    /// Writes whole blocks, and returns once they are durable. Concurrent calls each get their own result.
    ///
    /// # Errors
    /// `Unsupported` unless the file bypasses the page cache; use `write_at` and `sync_data` then. After any other error, the contents of
    /// these blocks are unknown, and all others are intact.
    fn write_durably(&self, _blocks: &[u8], _at: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Like `write_durably`, but returns at once. The write is completed later, on a thread that serves connections.
    ///
    /// # Errors
    /// Returns the write if this file or thread cannot write in the background.
    fn begin_write(&self, write: BackgroundWrite) -> Result<(), BackgroundWrite> {
        Err(write)
    }
    /// Fills `buffer` from `at`, stopping at the end of the file. Returns the number of bytes read.
    ///
    /// # Errors
    /// The OS error.
    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize>;
    /// # Errors
    /// The OS error.
    fn len(&self) -> io::Result<u64>;
    /// # Errors
    /// The OS error.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Truncates the file or extends it with zeros. Unmaps it first.
    ///
    /// # Errors
    /// The OS error.
    fn set_len(&self, len: u64) -> io::Result<()>;
    /// Writes zeros from `from` to `to`, so that later writes to that range change no metadata and sync
    /// quickly.
    ///
    /// # Errors
    /// The OS error, most often a full disk.
    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()>;
    /// Allocates disk space from `from` to `to`, extending the file but never shortening it. The contents are unspecified.
    ///
    /// # Errors
    /// The OS error. Part of the range may have been allocated.
    fn allocate(&self, from: u64, to: u64) -> io::Result<()> {
        self.allocate_zeroed(from, to)
    }
    /// Makes everything written, and the length, durable.
    ///
    /// # Errors
    /// Written data may be permanently lost. A second call would not report that, so it must not be retried.
    fn sync_data(&self) -> io::Result<()>;
    /// Returns whether each `sync_data` flushes the drive's whole cache, which makes `sync_to_drive` much cheaper.
    fn syncs_flush_drive(&self) -> bool {
        false
    }
    /// Like `sync_data`, but the data is durable only after the next `sync_data` of any file of this file system.
    ///
    /// # Errors
    /// As with `sync_data`.
    fn sync_to_drive(&self) -> io::Result<()> {
        self.sync_data()
    }
    /// Returns the number of files from which one `sync_file_system` is cheaper than a sync of each, or `None` if it is not supported.
    fn file_system_sync_min(&self) -> Option<usize> {
        None
    }
    /// Makes all files and directories of this file's file system durable.
    ///
    /// # Errors
    /// A write to any of them has failed since this file was opened. As with `sync_data`, it must not be retried.
    fn sync_file_system(&self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Returns a value that the files of one file system share, if it is known.
    fn file_system_id(&self) -> Option<u64> {
        None
    }
    /// Starts write-back of the range from `from` to `to`, so that a later `sync_data` is faster. Does not
    /// wait for completion and guarantees nothing.
    fn begin_write_back(&self, _from: u64, _to: u64) {}
    /// Waits for the write-back that is in progress. This makes nothing durable.
    ///
    /// # Errors
    /// As with `sync_data`: written data may be permanently lost, and no later call would report that.
    fn await_write_back(&self) -> io::Result<()> {
        Ok(())
    }
    /// Switches to direct I/O where it is supported, for as long as reads and writes are whole 4 KiB blocks, aligned
    /// both in the file and in memory. They block on the disk, and writes still need `sync_data` to be durable.
    fn bypass_page_cache(&self) {}
    /// Returns the best write size for filling the page cache, if it uses large folios for this file: a power
    /// of two of at most 64 KiB.
    fn large_page_bytes(&self) -> Option<u64> {
        None
    }
    /// Sets a marker on the file's in-memory inode. The marker lasts until the kernel evicts the inode, and
    /// never survives an unmount. While it is present, everything written to the file is intact, even if the
    /// writing process died. A failed sync clears it. Without OS support, it is never set.
    fn set_inode_marker(&self);
    /// Returns whether the marker of `set_inode_marker`, set by any process, is still present.
    fn has_inode_marker(&self) -> bool;
    /// Returns the file descriptor for `sendfile`, or `None` in the test double.
    fn as_fd(&self) -> Option<BorrowedFd<'_>>;
    /// Returns the whole contents if this is an in-memory buffer rather than an OS file.
    fn bytes(&self) -> Option<&Bytes> {
        None
    }
    /// Loads `len` bytes at `at` into the page cache without copying them, and waits for the disk. Returns false if that is not
    /// supported or has failed. Read the bytes then, which reports any error.
    fn try_load(&self, _at: u64, _len: usize) -> bool {
        false
    }
    /// Returns whether the range from `from` to `to` is in the page cache, as far as the OS reports it.
    fn is_cached(&self, from: u64, to: u64) -> bool;
    /// Passes `len` bytes at `at` to `visit` straight from a memory map, if they are in the page cache. Never waits for the
    /// disk. `set_len` waits for `visit`, so it must not block, and it must read the bytes on the calling thread.
    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed;
}

/// Copies the range from `from` to `to` of `source` to position `at` in `copy`, which may be the same file.
///
/// # Errors
/// The range may have been partially copied. `UnexpectedEof` if `source` ends before `to`.
pub(crate) fn copy_range(
    source: &dyn File,
    (from, to): (u64, u64),
    copy: &dyn File,
    at: u64,
) -> io::Result<()> {
    let (mut position, mut buffer) = (from, Vec::new());
    while position < to {
        buffer.resize(clamp::size(to - position).min(COPIED_BYTES), 0);
        read_exact_at(source, &mut buffer, position)?;
        copy.write_at(&[IoSlice::new(&buffer)], at + (position - from))?;
        position += buffer.len() as u64;
    }
    Ok(())
}

/// Fills `buffer` from `at`.
///
/// # Errors
/// `UnexpectedEof` if the file ends before the buffer is full.
pub fn read_exact_at(file: &dyn File, buffer: &mut [u8], at: u64) -> io::Result<()> {
    match file.read_at(buffer, at)? {
        read if read == buffer.len() => Ok(()),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// Removes a file. A missing file is not an error.
pub(crate) fn remove_if_exists(fs: &dyn Fs, path: &Path) -> io::Result<()> {
    match fs.remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}
