//! Exclusive advisory file locks that Java programs respect too.
//!
//! Java takes fcntl locks, which do not conflict with an flock, so both are taken. An fcntl lock is released when the
//! process closes any descriptor of the file, so no other code may open it. On NFS and on macOS an flock is an fcntl
//! lock with a different owner (see flock(2)). There the two conflict, and one is enough.

use std::fs::TryLockError;
use std::os::fd::BorrowedFd;

use rustix::fs::{FlockOperation, fcntl_lock, flock};

use crate::Errno;

/// Locks `file` until it is closed, without waiting. Must not be called twice for a file: on NFS and on macOS the
/// second call fails.
///
/// # Errors
/// `WouldBlock` if the lock is held through another open file.
pub fn try_lock(file: BorrowedFd<'_>) -> Result<(), TryLockError> {
    take_both(file).map_err(|errno| match errno {
        Errno::WOULDBLOCK | Errno::ACCESS => TryLockError::WouldBlock,
        other => TryLockError::Error(other.into()),
    })
}

/// Takes both locks, or only the fcntl lock where our own flock conflicts with it.
fn take_both(file: BorrowedFd<'_>) -> Result<(), Errno> {
    flock(file, FlockOperation::NonBlockingLockExclusive)?;
    match fcntl_lock(file, FlockOperation::NonBlockingLockExclusive) {
        Err(Errno::WOULDBLOCK | Errno::ACCESS) => {
            flock(file, FlockOperation::Unlock)?;
            fcntl_lock(file, FlockOperation::NonBlockingLockExclusive)
        }
        locked => locked,
    }
}
