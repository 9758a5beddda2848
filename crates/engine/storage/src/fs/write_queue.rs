//! Durable writes that a serving thread starts and completes itself, through io_uring. That saves two thread switches per write.

use std::fmt;
use std::io;
use std::os::fd::{AsFd as _, AsRawFd, BorrowedFd, RawFd};
use std::sync::Arc;

use parking_lot::Mutex;
use platform::write_ring::{Write, WriteRing};

use super::device::Operation;
use super::serving;

/// More than the journal of one log directory has in flight.
const WRITES_MAX: u16 = 16;

/// Receives the results of background writes.
pub(crate) trait WriteListener: Send + Sync {
    fn written(self: Arc<Self>, write: Write<u64>, result: io::Result<()>);
}

/// A write for [`super::File::begin_write`]. Its owner must call [`Self::complete`].
#[derive(Debug)]
pub struct BackgroundWrite(Write<Completion>);

struct Completion {
    id: u64,
    listener: Arc<dyn WriteListener>,
    /// Lets the disk's `Device` notice a write that does not end.
    operation: Option<Operation>,
}

impl BackgroundWrite {
    pub(crate) fn new(write: Write<u64>, listener: Arc<dyn WriteListener>) -> Self {
        let Write { buffer, range, at, context: id } = write;
        Self(Write { buffer, range, at, context: Completion { id, listener, operation: None } })
    }

    /// Returns the blocks to write and their position in the file.
    #[must_use]
    pub fn blocks(&self) -> (&[u8], u64) {
        (&self.0.buffer[self.0.range.clone()], self.0.at)
    }

    /// Reports the result. `Ok` means that all blocks are durable.
    pub fn complete(self, result: io::Result<()>) {
        let listener = Arc::clone(&self.0.context.listener);
        listener.written(self.into_write(), result);
    }

    pub(crate) fn into_write(self) -> Write<u64> {
        let Write { buffer, range, at, context } = self.0;
        Write { buffer, range, at, context: context.id }
    }

    pub(super) fn count_as(&mut self, operation: Operation) {
        self.0.context.operation = Some(operation);
    }

    /// Keeps a write that never began from counting as the disk's progress.
    pub(super) fn into_refused(mut self) -> Self {
        self.0.context.operation.iter_mut().for_each(|operation| operation.bytes = 0);
        self
    }
}

/// The background writes of a process. Call [`Self::complete_next`] whenever its descriptor is readable.
#[derive(Debug)]
pub struct WriteQueue {
    ring: Mutex<WriteRing<Completion>>,
    descriptor: RawFd,
}

impl WriteQueue {
    /// # Errors
    /// The system has no io_uring, or forbids it.
    pub fn new() -> io::Result<Self> {
        let ring = WriteRing::new(WRITES_MAX)?;
        Ok(Self { descriptor: ring.as_fd().as_raw_fd(), ring: Mutex::new(ring) })
    }

    pub(super) fn submit(&self, file: BorrowedFd<'_>, write: BackgroundWrite) -> Result<(), BackgroundWrite> {
        // The lock's holder may be in a system call.
        let Some(mut ring) = self.ring.try_lock() else { return Err(write) };
        if ring.has_failed() {
            return Err(write);
        }
        let submitted = ring.submit(file, write.0).map_err(BackgroundWrite);
        if ring.has_failed() {
            tracing::warn!(
                "failed to submit a write to io_uring; threads write the flush journal until a restart"
            );
        }
        submitted
    }

    /// Reports the result of a write that has ended. Returns false if there is none.
    pub fn complete_next(&self) -> bool {
        let Some((write, result)) = serving::lock(&self.ring).take_completed() else { return false };
        let result = match result {
            Ok(written) if written == write.range.len() => Ok(()),
            Ok(_) => Err(io::ErrorKind::WriteZero.into()),
            Err(errno) => Err(errno.into()),
        };
        BackgroundWrite(write).complete(result);
        true
    }
}

impl AsRawFd for WriteQueue {
    fn as_raw_fd(&self) -> RawFd {
        self.descriptor
    }
}

impl fmt::Debug for Completion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Completion").field("id", &self.id).finish_non_exhaustive()
    }
}
