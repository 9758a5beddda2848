//! Reads, writes and page cache control for an open file.
//!
//! Each read or write is one system call: it may transfer fewer bytes than requested, or fail with `EINTR`.
#![allow(unsafe_code)]

use std::io::{IoSlice, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd as _};

use rustix::fs::{Advice, FallocateFlags, OFlags, fadvise, fallocate, fcntl_setfl};
use rustix::io::{ReadWriteFlags, pread, preadv2, pwritev, retry_on_intr};

use crate::Errno;

/// Maximum number of buffers in one vectored write.
pub const IOV_MAX: usize = 1024;

/// Writes `bytes` at the file's cursor, bypassing any buffer or lock of the standard library.
#[inline]
pub fn write(file: impl AsFd, bytes: &[u8]) -> Result<usize, Errno> {
    rustix::io::write(file, bytes)
}

/// Writes at most [`IOV_MAX`] `parts` contiguously at position `at`.
#[inline]
pub fn write_vectored_at(file: impl AsFd, parts: &[IoSlice<'_>], at: u64) -> Result<usize, Errno> {
    pwritev(file, parts, at)
}

/// Reads from position `at`, waiting for the disk if necessary.
#[inline]
pub fn read_at(file: impl AsFd, buffer: &mut [u8], at: u64) -> Result<usize, Errno> {
    pread(file, buffer, at)
}

/// Reads from position `at` as far as the bytes are in the page cache.
///
/// # Errors
/// `EAGAIN` if the first byte is not cached. Another error if the file system cannot tell, as with overlayfs and NFS.
#[inline]
pub fn read_cached_at(file: impl AsFd, buffer: &mut [u8], at: u64) -> Result<usize, Errno> {
    preadv2(file, &mut [IoSliceMut::new(buffer)], at, ReadWriteFlags::NOWAIT)
}

/// Allocates `len` bytes of disk space from position `at`, extending the file.
///
/// # Errors
/// `EOPNOTSUPP`, `ENOSYS` or `EINVAL` if the file system does not support it.
pub fn allocate(file: impl AsFd, at: u64, len: u64) -> Result<(), Errno> {
    retry_on_intr(|| fallocate(&file, FallocateFlags::empty(), at, len))
}

/// Makes reads and writes bypass the page cache (`O_DIRECT`). Unaligned ones then fail with `EINVAL`.
///
/// Clears the file's other status flags, such as `O_APPEND`.
pub fn enable_direct_io(file: impl AsFd) -> Result<(), Errno> {
    fcntl_setfl(file, OFlags::DIRECT)
}

/// Reverts [`enable_direct_io`].
pub fn disable_direct_io(file: impl AsFd) -> Result<(), Errno> {
    fcntl_setfl(file, OFlags::empty())
}

/// Starts asynchronous write-back of the range `from..to`.
///
/// This makes nothing durable and reports no errors. The later sync does both, and has less to write.
pub fn begin_write_back(file: impl AsFd, from: u64, to: u64) {
    let (Ok(from), Ok(len)) = (i64::try_from(from), i64::try_from(to.saturating_sub(from))) else { return };
    if len > 0 {
        let descriptor = file.as_fd().as_raw_fd();
        // SAFETY: the descriptor is open as long as `file` lives; the call takes no pointer.
        let _hint = unsafe { libc::sync_file_range(descriptor, from, len, libc::SYNC_FILE_RANGE_WRITE) };
    }
}

/// Drops the file's pages from the page cache, except those that are dirty or mapped.
pub fn evict_from_page_cache(file: impl AsFd) -> Result<(), Errno> {
    fadvise(file, 0, None, Advice::DontNeed)
}
