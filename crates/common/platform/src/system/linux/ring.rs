//! Durable writes through io_uring.

use std::io;
use std::os::fd::{AsFd, AsRawFd as _, BorrowedFd};

use io_uring::{opcode, types};
use rustix::io::Errno;

use super::kernel;
use crate::system::Ring;

/// The first long-term kernel whose io_uring workers belong to the process, and so to its cgroup.
const KERNEL_MIN: (u32, u32) = (5, 15);

pub(crate) struct IoUring(io_uring::IoUring);

impl Ring for IoUring {
    fn new(entries: u32) -> io::Result<Self> {
        if !kernel::is_at_least(KERNEL_MIN) {
            return Err(io::Error::new(io::ErrorKind::Unsupported, "Linux 5.15 or newer is required"));
        }
        io_uring::IoUring::new(entries).map(Self)
    }

    unsafe fn submit(&mut self, file: BorrowedFd<'_>, bytes: &[u8], at: u64, token: usize) -> bool {
        if self.has_failed() {
            return false;
        }
        let Ok(len) = u32::try_from(bytes.len()) else { return false };
        let write = opcode::Write::new(types::Fd(file.as_raw_fd()), bytes.as_ptr(), len);
        let entry = write.offset(at).rw_flags(libc::RWF_DSYNC).build().user_data(token as u64);
        // SAFETY: the kernel reads the entry only in the call below, during which it takes a reference to the file. The caller
        // keeps the buffer from then on.
        if unsafe { self.0.submission().push(&entry) }.is_err() {
            return false;
        }
        while self.0.submit().is_err_and(|error| error.kind() == io::ErrorKind::Interrupted) {}
        !self.has_failed()
    }

    fn has_failed(&mut self) -> bool {
        // The kernel did not take the entry that is still queued, and its buffer is gone. No later call may submit it.
        !self.0.submission().is_empty()
    }

    fn take_completed(&mut self) -> Option<(usize, Result<usize, Errno>)> {
        let entry = self.0.completion().next()?;
        let result = usize::try_from(entry.result()).map_err(|_| Errno::from_raw_os_error(-entry.result()));
        Some((usize::try_from(entry.user_data()).ok()?, result))
    }
}

impl AsFd for IoUring {
    fn as_fd(&self) -> BorrowedFd<'_> {
        // SAFETY: the ring owns the descriptor, and closes it only when it is dropped.
        unsafe { BorrowedFd::borrow_raw(self.0.as_raw_fd()) }
    }
}
