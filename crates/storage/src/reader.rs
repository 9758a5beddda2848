//! Reading: walking the headers of a segment's batches, and what a read hands out.

use std::io;
use std::ops::{ControlFlow, Range};
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use model::batch::{BATCH_HEADER_LEN, BatchHeader};
use model::{Millis, Offset};

use crate::fs::in_memory::InMemory;
use crate::fs::mapped_reads::{append_to, copy_at};
use crate::fs::{File, Viewed, read_exact_at};
use crate::log::StorageError;

/// A part of a segment's file: bytes of record batches, not read yet. Stays readable when the segment is deleted.
#[derive(Clone, Debug)]
pub struct LogSlice {
    file: Arc<dyn File>,
    position: u64,
    len: usize,
    /// When the log was appended to last, of a slice among its last batches.
    appended: Option<Millis>,
    is_new: bool,
}

/// What a read found.
#[derive(Clone, Debug)]
pub struct LogRead {
    /// Whole batches, the first one being that of the offset asked for; `None` if there are none below the bound.
    pub slice: Option<LogSlice>,
    /// Where to go on: the offset behind the last batch of the slice.
    pub next_offset: Offset,
}

impl LogSlice {
    pub(crate) fn new(file: Arc<dyn File>, position: u64, len: usize) -> Self {
        Self { file, position, len, appended: None, is_new: false }
    }

    pub(crate) fn appended(self, appended: Option<Millis>) -> Self {
        Self { appended, ..self }
    }

    /// With the time of the read, from which it follows whether the bytes are new.
    #[must_use]
    pub fn seen_at(self, now: Millis) -> Self {
        let is_new = self.appended.is_some_and(|appended| now.0.abs_diff(appended.0) < NEW_MS);
        Self { is_new, ..self }
    }

    /// Whether it was written a moment ago, and so need not be waited for.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Whether the bytes between two positions in the slice can be read without a wait for the disk, as far as the system tells.
    #[must_use]
    pub fn is_cached(&self, from: usize, to: usize) -> bool {
        self.file.is_cached(self.position + from as u64, self.position + to as u64)
    }

    /// Has the system read the bytes between two positions in the slice into the page cache. Waits for the disk.
    ///
    /// # Errors
    /// As the system says.
    pub fn fill_cache(&self, from: usize, to: usize) -> io::Result<()> {
        let mut buffer = vec![0; FILL_BYTES];
        for at in (from..to).step_by(FILL_BYTES) {
            let chunk = buffer.get_mut(..FILL_BYTES.min(to - at)).unwrap_or_default();
            self.file.read_at(chunk, self.position + at as u64)?;
        }
        Ok(())
    }

    /// Of bytes that are in no file.
    #[must_use]
    pub fn of_bytes(bytes: Bytes) -> Self {
        let len = bytes.len();
        Self::new(Arc::new(InMemory(bytes)), 0, len)
    }

    /// The bytes, if they are in memory and in no file.
    #[must_use]
    pub fn in_memory(&self) -> Option<Bytes> {
        let from = usize::try_from(self.position).ok()?;
        Some(self.file.bytes()?.slice(from..from + self.len))
    }

    /// For `sendfile`.
    ///
    /// # Panics
    /// The file is one of the simulated file system's: see `descriptor`.
    #[must_use]
    #[expect(clippy::panic, reason = "only tests have files without a descriptor")]
    pub fn file(&self) -> BorrowedFd<'_> {
        self.descriptor().unwrap_or_else(|| panic!("a simulated file has no descriptor"))
    }

    /// `None` if the file is one of the simulated file system's.
    #[must_use]
    pub fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.file.as_fd()
    }

    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The bytes between two positions in the slice.
    #[must_use]
    pub fn part(&self, range: Range<usize>) -> Self {
        let from = range.start.min(self.len);
        let len = range.end.min(self.len).saturating_sub(from);
        Self { position: self.position + from as u64, len, ..self.clone() }
    }

    /// Shows `visit` the header of each batch, and where in the slice the batch begins, until it breaks.
    ///
    /// # Errors
    /// The file cannot be read, or what is there is no batch.
    pub fn visit_headers(
        &self,
        mut visit: impl FnMut(usize, &BatchHeader) -> ControlFlow<()>,
    ) -> io::Result<()> {
        let mut scan =
            HeaderScan::new(&*self.file, Path::new(""), self.position, self.position + self.len as u64);
        loop {
            match scan.next() {
                Ok(Some((position, header))) => {
                    let position = usize::try_from(position - self.position).unwrap_or(usize::MAX);
                    if visit(position, &header).is_break() {
                        return Ok(());
                    }
                }
                Ok(None) => return Ok(()),
                Err(StorageError::Io { source, .. }) => return Err(source),
                Err(error) => return Err(io::Error::new(io::ErrorKind::InvalidData, error.to_string())),
            }
        }
    }

    /// Passes the bytes to `visit` straight from the segment's map. See [`File::view`].
    pub fn view(&self, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        self.file.view(self.position, self.len, visit)
    }

    /// Appends the bytes to `out`.
    ///
    /// # Errors
    /// The file cannot be read, or was truncated meanwhile. `out` is unchanged then.
    pub fn read_to(&self, out: &mut Vec<u8>) -> io::Result<()> {
        append_to(&*self.file, self.position, self.len, out)
    }

    /// Like [`Self::read_to`], but with a positioned read, which is cheaper for a few kilobytes that are copied once.
    ///
    /// # Errors
    /// As [`Self::read_to`].
    pub fn read_unmapped_to(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let start = out.len();
        out.resize(start + self.len, 0);
        let read = read_exact_at(&*self.file, out.get_mut(start..).unwrap_or_default(), self.position);
        read.inspect_err(|_| out.truncate(start))
    }
}

/// The system keeps what was written at least so long, unless it is very short of memory.
const NEW_MS: u64 = 5_000;
/// How much is read at once to have it in the page cache.
const FILL_BYTES: usize = 128 << 10;
/// How much is read at once. Several small batches are in it, and of a large one little more than the header.
const CHUNK_BYTES: usize = 2048;
/// How much is read at once where small batches follow each other for long.
const LONG_CHUNK_BYTES: usize = 64 << 10;
/// So many chunks one behind the other are a long way.
const CHUNKS_IN_A_ROW: u32 = 4;
/// After this many jumps over large batches, headers are read: mapping the pages between them costs more than it saves.
const MAPPED_JUMPS_MAX: u32 = 2;

/// Walks the headers of the batches between two positions.
pub(crate) struct HeaderScan<'a> {
    file: &'a dyn File,
    path: &'a Path,
    position: u64,
    end: u64,
    chunk: [u8; CHUNK_BYTES],
    /// In place of `chunk`, unless it is empty.
    long_chunk: Vec<u8>,
    chunk_position: u64,
    chunk_len: usize,
    /// Chunks that were read each right behind the one before.
    in_a_row: u32,
    /// Consecutive chunks that did not adjoin the one before.
    jumps: u32,
}

impl<'a> HeaderScan<'a> {
    /// A batch must begin at `position`; one ends at `end`.
    pub(crate) fn new(file: &'a dyn File, path: &'a Path, position: u64, end: u64) -> Self {
        let (chunk, long_chunk) = ([0; CHUNK_BYTES], Vec::new());
        Self {
            file,
            path,
            position,
            end,
            chunk,
            long_chunk,
            chunk_position: 0,
            chunk_len: 0,
            in_a_row: 0,
            jumps: 0,
        }
    }

    /// The next batch and its position.
    pub(crate) fn next(&mut self) -> Result<Option<(u64, BatchHeader)>, StorageError> {
        if self.position >= self.end {
            return Ok(None);
        }
        let position = self.position;
        let header = BatchHeader::parse(self.header_bytes()?).map_err(|e| self.corrupt(e.to_string()))?;
        let next = position + header.size() as u64;
        if next > self.end {
            return Err(self.corrupt(format!("a batch of {} bytes reaches behind the end", header.size())));
        }
        self.position = next;
        Ok(Some((position, header)))
    }

    fn header_bytes(&mut self) -> Result<&[u8], StorageError> {
        let skip = self.position.checked_sub(self.chunk_position).and_then(|skip| usize::try_from(skip).ok());
        let start = match skip {
            Some(start) if start + BATCH_HEADER_LEN <= self.chunk_len => start,
            _ => {
                let is_next = skip.is_some_and(|skip| skip <= self.chunk_len) && self.chunk_len > 0;
                self.in_a_row = if is_next { self.in_a_row + 1 } else { 0 };
                self.jumps = if is_next { 0 } else { self.jumps.saturating_add(1) };
                self.read_chunk()?;
                0
            }
        };
        let chunk = if self.long_chunk.is_empty() { &self.chunk[..] } else { &self.long_chunk };
        Ok(chunk.get(start..self.chunk_len).unwrap_or_default())
    }

    fn read_chunk(&mut self) -> Result<(), StorageError> {
        self.long_chunk.resize(if self.in_a_row < CHUNKS_IN_A_ROW { 0 } else { LONG_CHUNK_BYTES }, 0);
        let chunk = if self.long_chunk.is_empty() { &mut self.chunk[..] } else { &mut self.long_chunk };
        let wanted = usize::try_from(self.end - self.position).unwrap_or(chunk.len()).min(chunk.len());
        let chunk = chunk.get_mut(..wanted).unwrap_or_default();
        let read = if self.jumps > MAPPED_JUMPS_MAX {
            self.file.read_at(chunk, self.position)
        } else {
            copy_at(self.file, chunk, self.position)
        };
        self.chunk_len = read.map_err(|error| StorageError::io(self.path, error))?;
        self.chunk_position = self.position;
        Ok(())
    }

    fn corrupt(&self, reason: String) -> StorageError {
        StorageError::Corrupt { path: self.path.to_owned(), position: self.position, reason }
    }
}
