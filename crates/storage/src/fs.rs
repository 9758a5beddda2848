//! The file system as storage sees it: positioned writes and reads, and every way to make them durable.
//!
//! A trait, because tests replace it by a disk that forgets (`sim_fs`). What the trait says of durability is what
//! POSIX promises and no more: written bytes are durable after `sync_data` of the file, directory entries (new,
//! renamed, removed names) after `sync_dir` of their directory.
//!
//! Segments and indexes are read through memory maps: see [`File::view`] and [`mapped_reads`].
//!
//! Threads that serve connections are let in for what does not wait for the disk alone, see [`serving`].

mod file_cache;
pub(crate) mod in_memory;
mod in_mind;
mod large_pages;
mod map_cache;
mod map_window;
pub mod mapped_reads;
mod mapping;
mod real_fs;
pub mod serving;
mod sigbus;
mod write_back;

use std::fmt::Debug;
use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use model::Millis;

pub use file_cache::{FileCache, FileSlot};
pub use map_cache::MapCache;
pub use real_fs::{FlushObserver, RealFs};

/// At a time.
const COPIED_BYTES: usize = 1 << 20;

/// Of the pages of memory, and of the blocks of disks at most: see [`File::bypass_page_cache`].
pub(crate) const BLOCK_BYTES: usize = 4096;

/// To be written from, also past the page cache.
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

/// The outcome of [`File::view`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Viewed {
    /// The visitor saw the file's bytes.
    Valid,
    /// The visitor was not called: the bytes are not in the page cache, or cannot be mapped now. Read them instead.
    Unavailable,
    /// The visitor may have seen zeros in place of the bytes, because the file is shorter or the disk failed. Discard what
    /// it produced. A read reports the cause.
    Invalid,
}

/// Files and directories by path.
pub trait Fs: Send + Sync + Debug {
    /// # Errors
    /// As the system says; `NotFound` and `AlreadyExists` are told apart.
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>>;
    /// The names in a directory, in no order, without `.` and `..`.
    ///
    /// # Errors
    /// As the system says.
    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>>;
    /// # Errors
    /// As the system says; an existing directory is none.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;
    /// # Errors
    /// As the system says. An open file stays readable.
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    /// # Errors
    /// As the system says.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Replaces `to` if it exists, in one step.
    ///
    /// # Errors
    /// As the system says.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Gives each of two files or directories the name of the other, in one step.
    ///
    /// # Errors
    /// As the system says; `Unsupported` or `InvalidInput` where the file system cannot do that.
    fn exchange(&self, _one: &Path, _other: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Makes the entries of a directory durable, though not what is in the files.
    ///
    /// # Errors
    /// Nothing is known of the entries then; the call must not be repeated.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    fn exists(&self, path: &Path) -> bool;
    /// How long a file is, without opening it.
    ///
    /// # Errors
    /// As the system says.
    fn file_len(&self, path: &Path) -> io::Result<u64>;
    /// When a file was written last.
    ///
    /// # Errors
    /// As the system says.
    fn modified(&self, path: &Path) -> io::Result<Millis>;
    /// Returns a value that a file keeps across renames and reboots, and that its copies do not share. `None` if the file is missing
    /// or there is no such value.
    fn file_identity(&self, _path: &Path) -> Option<String> {
        None
    }
    /// Runs a round of flushes. For whoever wants to know how long that takes: storage reads no clock.
    ///
    /// # Errors
    /// Those of `flush`, which is run once.
    fn observe_flush(&self, flush: &mut dyn FnMut() -> io::Result<()>) -> io::Result<()> {
        flush()
    }
    /// Whether flushes are carried out by whoever calls [`crate::flush::Flusher::begin_round`], and not by a thread: a
    /// simulation has one thread, and decides itself what comes between the parts of a flush.
    fn flushes_by_hand(&self) -> bool {
        false
    }
    /// The files that are kept open.
    fn file_cache(&self) -> &FileCache;
    /// Whether records may be written now. To be asked before each append.
    ///
    /// # Errors
    /// The disk is full or read-only: what there is room for is kept for what makes room.
    fn check_takes_records(&self) -> io::Result<()> {
        Ok(())
    }
    /// How much room a log directory is to keep for a time when there is none; 0: nothing.
    fn reserve_bytes(&self) -> u64 {
        0
    }
}

/// An open file. Closed when the last reference goes.
pub trait File: Send + Sync + Debug {
    /// Writes all parts, one behind the other, from `at`, extending the file if need be.
    ///
    /// # Errors
    /// Some of the bytes may have been written.
    fn write_at(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<()>;
    /// Fills `buffer` from `at` as far as the file reaches; returns how many bytes that are.
    ///
    /// # Errors
    /// As the system says.
    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize>;
    /// # Errors
    /// As the system says.
    fn len(&self) -> io::Result<u64>;
    /// # Errors
    /// As the system says.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Cuts the file or extends it by zeros. Unmaps it first.
    ///
    /// # Errors
    /// As the system says.
    fn set_len(&self, len: u64) -> io::Result<()>;
    /// Writes zeros from `from` to `to`, so that a later write there changes no metadata and its sync is short.
    ///
    /// # Errors
    /// As the system says, a full disk above all.
    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()>;
    /// Takes up room from `from` to `to`, whatever is in it, extending the file.
    ///
    /// # Errors
    /// As the system says; a part may have been taken.
    fn allocate(&self, from: u64, to: u64) -> io::Result<()> {
        self.allocate_zeroed(from, to)
    }
    /// Makes everything written, and the length, durable.
    ///
    /// # Errors
    /// What was written may be lost for good, and a second call would not tell: it must not be repeated.
    fn sync_data(&self) -> io::Result<()>;
    /// Has the system begin to write what lies between `from` and `to` to the disk, so that a later `sync_data` is shorter. Does
    /// not wait, and promises nothing.
    fn begin_write_back(&self, _from: u64, _to: u64) {}
    /// Has writes go straight to the disk from now on, where the system can, and for as long as they are whole blocks of 4 KiB, in the file and
    /// in memory. They wait for the disk then, and are durable after `sync_data`, as ever. For a file that is not read.
    fn bypass_page_cache(&self) {}
    /// Bytes of the pieces in which the page cache is best filled, if it takes larger ones than pages: a power of two, 64 KiB at most.
    fn large_page_bytes(&self) -> Option<u64> {
        None
    }
    /// Has the system remember that it knows this file, for as long as it keeps the file in memory: no longer than the
    /// file system is mounted. What was written until a process died is there as long as the system remembers. A
    /// failed sync makes it forget. Where the system cannot remember, it never does.
    fn keep_in_mind(&self);
    /// Whether `keep_in_mind` was called, by whatever process, and the system has not forgotten.
    fn is_in_mind(&self) -> bool;
    /// For `sendfile`; `None` in the double.
    fn as_fd(&self) -> Option<BorrowedFd<'_>>;
    /// All of it, if it is in memory and is no file of the system's.
    fn bytes(&self) -> Option<&Bytes> {
        None
    }
    /// Whether reading from `from` to `to` would not wait for the disk, as far as the system tells.
    fn is_cached(&self, from: u64, to: u64) -> bool;
    /// Passes `len` bytes at `at` to `visit` straight from a memory map, if they are in the page cache. Never waits for the
    /// disk. `set_len` waits for `visit`, so it must not block, and it must read the bytes on the calling thread.
    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed;
}

/// Copies the bytes of `source` from `from` to `to` to the place `at` in `copy`, which may be the same file.
///
/// # Errors
/// A part may have been copied. `UnexpectedEof` if `source` ends before `to`.
pub(crate) fn copy_range(
    source: &dyn File,
    (from, to): (u64, u64),
    copy: &dyn File,
    at: u64,
) -> io::Result<()> {
    let (mut position, mut buffer) = (from, Vec::new());
    while position < to {
        buffer.resize(usize::try_from(to - position).unwrap_or(usize::MAX).min(COPIED_BYTES), 0);
        read_exact_at(source, &mut buffer, position)?;
        copy.write_at(&[IoSlice::new(&buffer)], at + (position - from))?;
        position += buffer.len() as u64;
    }
    Ok(())
}

/// Fills `buffer` from `at`.
///
/// # Errors
/// `UnexpectedEof` if the file ends before.
pub fn read_exact_at(file: &dyn File, buffer: &mut [u8], at: u64) -> io::Result<()> {
    match file.read_at(buffer, at)? {
        read if read == buffer.len() => Ok(()),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}
