//! Durable writes that the kernel performs in the background, through io_uring. The portable implementation has none.
//!
//! Each write has its own result, and is durable when it succeeds (`RWF_DSYNC`). Writes complete in any order. The kernel
//! finishes a write on the thread that submitted it, so a result is late while that thread waits for a disk, and can be
//! `ECANCELED` if that thread has exited.
#![allow(unsafe_code)]

use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd};
use std::{fmt, io, mem};

use crate::Errno;
use crate::system::{Ring as _, Selected, System};

/// A write of `buffer[range]` at position `at` of a file, with a value by which the caller recognizes it.
#[derive(Debug)]
pub struct Write<T> {
    pub buffer: Vec<u8>,
    pub range: Range<usize>,
    pub at: u64,
    pub context: T,
}

/// A bounded set of writes in flight. Its descriptor is readable while one of them has ended.
pub struct WriteRing<T> {
    ring: <Selected as System>::Ring,
    /// The writes in flight. They own the buffers that the kernel reads.
    slots: Vec<Option<Write<T>>>,
}

impl<T> WriteRing<T> {
    /// Creates a ring for `capacity` writes in flight.
    ///
    /// # Errors
    /// The system has no io_uring, or forbids it, as most container runtimes do.
    pub fn new(capacity: u16) -> io::Result<Self> {
        let ring = <Selected as System>::Ring::new(capacity.into())?;
        Ok(Self { ring, slots: (0..capacity).map(|_| None).collect() })
    }

    /// Starts a write without waiting for the disk.
    ///
    /// # Errors
    /// Returns the write if the ring is full or the kernel refuses it. Nothing was written then.
    pub fn submit(&mut self, file: impl AsFd, write: Write<T>) -> Result<(), Write<T>> {
        let free = self.slots.iter().position(Option::is_none);
        let (Some(slot), Some(bytes)) = (free, write.buffer.get(write.range.clone())) else {
            return Err(write);
        };
        // SAFETY: the bytes are on the heap, so they stay in place when the write moves into its slot. Only `take_completed` takes it
        // out again, and `drop` leaks the buffer.
        if !unsafe { self.ring.submit(file.as_fd(), bytes, write.at, slot) } {
            return Err(write);
        }
        self.slots[slot] = Some(write);
        Ok(())
    }

    /// Returns whether the kernel has refused a write, after which the ring takes no more.
    pub fn has_failed(&mut self) -> bool {
        self.ring.has_failed()
    }

    /// Returns a write that has ended, with the number of bytes written or its error. Makes no system call.
    pub fn take_completed(&mut self) -> Option<(Write<T>, Result<usize, Errno>)> {
        let (slot, result) = self.ring.take_completed()?;
        Some((self.slots.get_mut(slot)?.take()?, result))
    }
}

impl<T> AsFd for WriteRing<T> {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.ring.as_fd()
    }
}

impl<T> Drop for WriteRing<T> {
    fn drop(&mut self) {
        // The kernel may still read these buffers.
        self.slots.drain(..).flatten().for_each(|write| mem::forget(write.buffer));
    }
}

impl<T> fmt::Debug for WriteRing<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WriteRing").field("in_flight", &self.slots.iter().flatten().count()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::*;

    #[test]
    fn each_write_has_its_own_result_and_a_full_ring_refuses() {
        let mut ring = match WriteRing::new(2) {
            Ok(ring) => ring,
            // These are the ways in which a system refuses io_uring.
            Err(error) => {
                return assert!(
                    matches!(error.kind(), io::ErrorKind::Unsupported | io::ErrorKind::PermissionDenied),
                    "{error}"
                );
            }
        };
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let (writable, read_only) = (File::create(&path).unwrap(), File::open(&path).unwrap());
        let write = |context| Write { buffer: b"a record".to_vec(), range: 2..8, at: 1, context };
        ring.submit(&read_only, write("fails")).unwrap();
        ring.submit(&writable, write("succeeds")).unwrap();
        assert_eq!(ring.submit(&writable, write("refused")).unwrap_err().context, "refused");
        assert!(!ring.has_failed());
        let completed = std::iter::repeat_with(|| ring.take_completed()).flatten().take(2);
        let mut results: Vec<_> = completed.map(|(write, result)| (write.context, result)).collect();
        results.sort_by_key(|(context, _)| *context);
        assert_eq!(results, [("fails", Err(Errno::BADF)), ("succeeds", Ok(6))]);
        assert_eq!(std::fs::read(path).unwrap(), b"\0record");
    }
}
