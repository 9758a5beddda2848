//! Reads, writes and page cache control for an open file.
//!
//! Each read or write is one system call: it may transfer fewer bytes than requested, or fail with `EINTR`.
//!
//! The syncs of `std::fs::File` are durable everywhere: on macOS both `sync_data` and `sync_all` use `F_FULLFSYNC`.

use std::io::IoSlice;
use std::os::fd::AsFd;

use rustix::io::{pread, pwritev};

use crate::Errno;
use crate::system::{Selected, System as _};

/// Opens a file so that reads do not update its access time, if this user owns it. That update makes even a read from the page
/// cache wait for the file system's journal.
pub fn open_without_access_times(
    options: &std::fs::OpenOptions,
    path: &std::path::Path,
) -> std::io::Result<std::fs::File> {
    use std::os::unix::fs::OpenOptionsExt as _;
    match options.clone().custom_flags(Selected::NO_ACCESS_TIME).open(path) {
        Err(error) if Errno::from_io_error(&error) == Some(Errno::PERM) => options.open(path),
        opened => opened,
    }
}

/// Opens an existing file for reading and writing, if the kernel can resolve `path` from its caches. Access times are left alone.
///
/// # Errors
/// `EAGAIN` if that would wait for the disk. Another error before Linux 5.12, and always in the portable implementation.
pub fn open_cached(path: &std::path::Path) -> Result<std::fs::File, Errno> {
    Selected::open_cached(path)
}

/// Maximum number of buffers in one vectored write, on Linux, macOS and the BSDs alike.
pub const IOV_MAX: usize = 1024;

/// Writes `bytes` at the file's cursor, bypassing any buffer or lock of the standard library.
#[inline]
pub fn write(file: impl AsFd, bytes: &[u8]) -> Result<usize, Errno> {
    rustix::io::write(file, bytes)
}

/// Writes at most [`IOV_MAX`] `parts` contiguously at position `at`.
#[inline]
pub fn write_vectored_at(file: impl AsFd, parts: &[IoSlice<'_>], at: u64) -> Result<usize, Errno> {
    // macOS rejects an empty list with `EINVAL`.
    if parts.is_empty() { Ok(0) } else { pwritev(file, parts, at) }
}

/// Writes `bytes` at position `at`, and returns once the written ones are durable (`RWF_DSYNC`).
///
/// # Errors
/// `EOPNOTSUPP` or `ENOSYS` before Linux 4.7, and always in the portable implementation.
pub fn write_durably_at(file: impl AsFd, bytes: &[u8], at: u64) -> Result<usize, Errno> {
    Selected::write_durably_at(file.as_fd(), bytes, at)
}

/// Reads from position `at`, waiting for the disk if necessary.
#[inline]
pub fn read_at(file: impl AsFd, buffer: &mut [u8], at: u64) -> Result<usize, Errno> {
    pread(file, buffer, at)
}

/// Reads from position `at` as far as the bytes are in the page cache.
///
/// # Errors
/// `EAGAIN` if the first byte is not cached. Another error if the file system cannot tell, as with overlayfs and NFS,
/// and always in the portable implementation.
#[inline]
pub fn read_cached_at(file: impl AsFd, buffer: &mut [u8], at: u64) -> Result<usize, Errno> {
    Selected::read_cached_at(file.as_fd(), buffer, at)
}

/// Loads up to `len` bytes at position `at` into the page cache without copying them, and returns their number. Like a read, it
/// waits for the disk and starts read-ahead.
///
/// # Errors
/// Those of a read, or `/dev/null` cannot be opened. Always `EOPNOTSUPP` in the portable implementation.
pub fn load(file: impl AsFd, at: u64, len: usize) -> Result<usize, Errno> {
    Selected::load(file.as_fd(), at, len)
}

/// Allocates `len` bytes of disk space from position `at`, extending the file. Never shortens it or changes its data.
///
/// # Errors
/// `EOPNOTSUPP`, `ENOSYS` or `EINVAL` if the file system does not support it, and always in the portable implementation.
pub fn allocate(file: impl AsFd, at: u64, len: u64) -> Result<(), Errno> {
    Selected::allocate(file.as_fd(), at, len)
}

/// Makes reads and writes bypass the page cache (`O_DIRECT`). Unaligned ones then fail with `EINVAL`.
///
/// Clears the file's other status flags, such as `O_APPEND`. Fails in the portable implementation.
pub fn enable_direct_io(file: impl AsFd) -> Result<(), Errno> {
    Selected::set_direct_io(file.as_fd(), true)
}

/// Reverts [`enable_direct_io`].
pub fn disable_direct_io(file: impl AsFd) -> Result<(), Errno> {
    Selected::set_direct_io(file.as_fd(), false)
}

/// Starts asynchronous write-back of the range `from..to`. Does nothing in the portable implementation.
///
/// This makes nothing durable and reports no errors. The later sync does both, and has less to write.
pub fn begin_write_back(file: impl AsFd, from: u64, to: u64) {
    Selected::begin_write_back(file.as_fd(), from, to);
}

/// Waits for the file's write-back that is in progress. This makes nothing durable. Does nothing where it is not supported.
///
/// # Errors
/// A write-back has failed. The next sync does not report that again.
pub fn await_write_back(file: impl AsFd) -> std::io::Result<()> {
    Selected::await_write_back(file.as_fd())
}

/// Whether each durable sync flushes the drive's whole cache, as on macOS. [`sync_to_drive`] is much cheaper then.
pub const SYNCS_FLUSH_DRIVE: bool = Selected::SYNCS_FLUSH_DRIVE;

/// Sends a file or directory to its drive with a plain `fsync`. It is durable at the latest after the next durable sync of any file
/// on that drive; see `F_FULLFSYNC` in Apple's fcntl(2).
pub fn sync_to_drive(file: impl AsFd) -> std::io::Result<()> {
    Ok(rustix::io::retry_on_intr(|| rustix::fs::fsync(&file))?)
}

/// Drops the file's pages from the page cache, except those that are dirty or mapped. Does nothing in the portable
/// implementation.
pub fn evict_from_page_cache(file: impl AsFd) -> Result<(), Errno> {
    Selected::evict_from_page_cache(file.as_fd())
}
