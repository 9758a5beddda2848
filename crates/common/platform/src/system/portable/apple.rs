//! The calls outside POSIX, on macOS. Only `tests/distribution/platforms/macos.sh` compiles this file, so keep it small.

use std::os::fd::{AsRawFd as _, BorrowedFd};
use std::path::Path;
use std::{io, ptr};

use libc::c_int;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

/// The clock of `std::time::Instant`, and so of Tokio's timers.
pub(super) const CLOCK_WITHOUT_SUSPEND: libc::clockid_t = libc::CLOCK_UPTIME_RAW;
pub(super) const DEVICE_ERRORS: &[Errno] =
    &[Errno::from_raw_os_error(libc::EDEVERR), Errno::from_raw_os_error(libc::EPWROFF)];

pub(super) fn exchange(one: &Path, other: &Path) -> io::Result<()> {
    match renameat_with(CWD, one, CWD, other, RenameFlags::EXCHANGE) {
        // Unlike on Linux this is not `EOPNOTSUPP`, the only one that the standard library maps to `Unsupported`.
        Err(Errno::NOTSUP) => Err(io::ErrorKind::Unsupported.into()),
        result => Ok(result?),
    }
}

pub(super) fn unsent_bytes(socket: BorrowedFd<'_>) -> Option<usize> {
    let (mut bytes, mut len): (c_int, _) = (0, size_of::<c_int>() as libc::socklen_t);
    // SAFETY: the descriptor is open as long as it is borrowed, and the call writes at most `len` bytes.
    let result = unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            libc::SO_NWRITE,
            (&raw mut bytes).cast(),
            &raw mut len,
        )
    };
    usize::try_from(bytes).ok().filter(|_| result == 0)
}

/// The hard limit is usually "unlimited", which macOS either rejects as a soft limit or does not honour.
pub(super) fn descriptors_max() -> Option<u64> {
    /// From `sys/syslimits.h`.
    const OPEN_MAX: u64 = 10_240;
    let (mut files, mut len): (c_int, _) = (0, size_of::<c_int>());
    let name = c"kern.maxfilesperproc";
    // SAFETY: the name is NUL-terminated, the call writes at most `len` bytes, and without a new value it sets nothing.
    let result = unsafe {
        libc::sysctlbyname(name.as_ptr(), (&raw mut files).cast(), &raw mut len, ptr::null_mut(), 0)
    };
    Some(u64::try_from(files).ok().filter(|_| result == 0).unwrap_or(OPEN_MAX))
}
