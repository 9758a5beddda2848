//! An in-memory buffer that is read like a file, for records from remote storage.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;

use bytes::Bytes;
use model::clamp;

use super::{File, Viewed};

/// A read-only file backed by memory.
#[derive(Debug)]
pub(crate) struct InMemory(pub(crate) Bytes);

impl File for InMemory {
    fn write_at(&self, _: &[IoSlice<'_>], _: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        let from = clamp::size(at);
        let rest = self.0.get(from..).unwrap_or_default();
        let len = rest.len().min(buffer.len());
        buffer[..len].copy_from_slice(&rest[..len]);
        Ok(len)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.len() as u64)
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn allocate_zeroed(&self, _: u64, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn set_inode_marker(&self) {}

    fn has_inode_marker(&self) -> bool {
        true
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }

    fn bytes(&self) -> Option<&Bytes> {
        Some(&self.0)
    }

    fn is_cached(&self, _: u64, _: u64) -> bool {
        true
    }

    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        let bytes = usize::try_from(at).ok().and_then(|at| self.0.get(at..)?.get(..len));
        bytes.map(visit).map_or(Viewed::Unavailable, |()| Viewed::Valid)
    }
}
