//! Classifies I/O errors by their consequence for a log directory. A full disk or a lack of file descriptors
//! is not a disk failure.

use std::io::{self, ErrorKind};

use platform::Errno;

/// The class of a file system error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The disk is full or its quota is exhausted. Work resumes once there is space. This does not apply to a
    /// failed sync: as with any sync error, the written data is then lost.
    NoSpace,
    /// The file system is read-only for now. Existing data can still be read.
    ReadOnly,
    /// The process or the system is out of file descriptors, memory or threads. The disk is not at fault.
    Process,
    /// The disk has failed or disappeared. Its log directory is unusable.
    Broken,
    /// Any other problem, such as a missing permission or a file where a directory is expected.
    Other,
}

impl Fault {
    #[must_use]
    pub fn of(error: &io::Error) -> Self {
        match error.raw_os_error().map(Errno::from_raw_os_error) {
            Some(Errno::NOSPC | Errno::DQUOT) => Self::NoSpace,
            Some(Errno::ROFS) => Self::ReadOnly,
            Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM | Errno::AGAIN) => Self::Process,
            Some(errno) if platform::errno::is_storage_failure(errno) => Self::Broken,
            Some(_) => Self::Other,
            // A copied error keeps only its kind, not its errno.
            None => match error.kind() {
                ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Self::NoSpace,
                ErrorKind::ReadOnlyFilesystem => Self::ReadOnly,
                ErrorKind::OutOfMemory => Self::Process,
                ErrorKind::StaleNetworkFileHandle | ErrorKind::NotConnected | ErrorKind::TimedOut => {
                    Self::Broken
                }
                _ => Self::Other,
            },
        }
    }

    /// Returns whether the fault is transient: a retry may succeed without repairing the disk.
    #[must_use]
    pub fn is_transient(self) -> bool {
        matches!(self, Self::NoSpace | Self::ReadOnly | Self::Process)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_disk_and_descriptor_exhaustion_are_not_disk_failures() {
        let of = |errno: Errno| Fault::of(&errno.into());
        assert_eq!([of(Errno::NOSPC), of(Errno::DQUOT)], [Fault::NoSpace; 2]);
        assert_eq!(of(Errno::ROFS), Fault::ReadOnly);
        assert_eq!([Errno::MFILE, Errno::NFILE, Errno::NOMEM, Errno::AGAIN].map(of), [Fault::Process; 4]);
        assert_eq!([Errno::IO, Errno::STALE, Errno::NOTCONN, Errno::TIMEDOUT].map(of), [Fault::Broken; 4]);
        assert_eq!(of(Errno::ACCESS), Fault::Other);
        let copy = io::Error::new(ErrorKind::StorageFull, "a copy");
        assert_eq!(Fault::of(&copy), Fault::NoSpace);
    }
}
