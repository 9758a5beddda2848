//! Scans the batch headers of a segment, and defines the results of a read.

use std::borrow::Cow;
use std::io;
use std::ops::{ControlFlow, Range};
use std::os::fd::BorrowedFd;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use model::batch::{BATCH_HEADER_LEN, BatchHeader};
use model::{Millis, Offset, clamp};

use crate::batch_cursor::parse_within;
use crate::damage::Damage;
use crate::error::StorageError;
use crate::extent::Extent;
use crate::fs::in_memory::InMemory;
use crate::fs::mapped_reads::{append_to, copy_at, inspect};
use crate::fs::{File, Viewed, read_exact_at};
use crate::newest::NewestBatches;

/// A range of record batches in a segment file that has not been read yet. It stays readable after the
/// segment is deleted.
#[derive(Clone, Debug)]
pub struct LogSlice {
    file: Arc<dyn File>,
    position: u64,
    len: usize,
    /// Time of the log's last append, if the slice is among its latest batches.
    appended: Option<Millis>,
    is_new: bool,
    /// A copy in memory that has the slice's bytes.
    copy: Option<Arc<NewestBatches>>,
}

/// The result of a read.
#[derive(Clone, Debug)]
pub struct LogRead {
    /// Whole batches, starting with the one that holds the requested offset, or `None` if there are none
    /// below the bound.
    pub slice: Option<LogSlice>,
    /// The offset after the slice's last batch, where the next read starts.
    pub next_offset: Offset,
    /// The bytes between the slice's start and the bound, whether or not they fit. `usize::MAX` if they continue in another segment, so
    /// that waiting for more would not lengthen the slice.
    pub available_bytes: usize,
    /// Describes the slice for `scrub::check_read`.
    pub extent: Option<Extent>,
    /// The slice may have a batch without records, or one that lacks records at the reader's offset or at its upper bound. For
    /// batches that have yet to be verified, only `scrub::check_read` can tell.
    pub has_sparse_batches: bool,
}

impl LogRead {
    pub(crate) fn empty(next_offset: Offset, available_bytes: usize) -> Self {
        Self { slice: None, next_offset, available_bytes, extent: None, has_sparse_batches: false }
    }
}

impl LogSlice {
    pub(crate) fn new(file: Arc<dyn File>, position: u64, len: usize) -> Self {
        Self { file, position, len, appended: None, is_new: false, copy: None }
    }

    /// Reads from `newest` instead of the file, if it has the whole slice.
    pub(crate) fn with_copy(self, newest: Option<&Arc<NewestBatches>>) -> Self {
        let copy = newest.filter(|newest| newest.get(self.position, self.len).is_some()).cloned();
        Self { copy, ..self }
    }

    pub(crate) fn source(&self) -> &dyn File {
        &*self.file
    }

    fn copied(&self) -> Option<&[u8]> {
        self.copy.as_ref()?.get(self.position, self.len)
    }

    /// Fills `buffer`, which must have the slice's length.
    pub(crate) fn read_exact(&self, buffer: &mut [u8]) -> io::Result<()> {
        let Some(bytes) = self.copied() else { return read_exact_at(&*self.file, buffer, self.position) };
        buffer.copy_from_slice(bytes);
        Ok(())
    }

    pub(crate) fn appended(self, appended: Option<Millis>) -> Self {
        Self { appended, ..self }
    }

    /// Sets the time of the read, which determines whether the bytes count as recently written.
    #[must_use]
    pub fn seen_at(self, now: Millis) -> Self {
        let is_new = self.appended.is_some_and(|appended| now.0.abs_diff(appended.0) < NEW_MS);
        Self { is_new, ..self }
    }

    /// Returns whether the bytes were written so recently that they can be assumed to be in the page cache.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Returns whether the slice is among the log's latest batches.
    #[must_use]
    pub fn is_recent(&self) -> bool {
        self.appended.is_some()
    }

    /// Returns whether the given range of the slice is in the page cache, as far as the OS reports it.
    #[must_use]
    pub fn is_cached(&self, from: usize, to: usize) -> bool {
        self.file.is_cached(self.position + from as u64, self.position + to as u64)
    }

    /// Reads the given range of the slice into the page cache. Blocks on disk I/O.
    ///
    /// # Errors
    /// The OS error.
    pub fn fill_cache(&self, from: usize, to: usize) -> io::Result<()> {
        if self.file.try_load(self.position + from as u64, to - from) {
            return Ok(());
        }
        let mut buffer = vec![0; FILL_BYTES];
        for at in (from..to).step_by(FILL_BYTES) {
            let chunk = buffer.get_mut(..FILL_BYTES.min(to - at)).unwrap_or_default();
            self.file.read_at(chunk, self.position + at as u64)?;
        }
        Ok(())
    }

    /// Creates a slice of in-memory bytes.
    #[must_use]
    pub fn of_bytes(bytes: Bytes) -> Self {
        let len = bytes.len();
        Self::new(Arc::new(InMemory(bytes)), 0, len)
    }

    /// Returns the bytes if the slice is backed by memory rather than a file.
    #[must_use]
    pub fn in_memory(&self) -> Option<Bytes> {
        let from = usize::try_from(self.position).ok()?;
        Some(self.file.bytes()?.slice(from..from + self.len))
    }

    /// Returns the file descriptor, for `sendfile`.
    ///
    /// # Panics
    /// If the file belongs to the simulated file system; see `descriptor`.
    #[must_use]
    #[expect(clippy::panic, reason = "only tests have files without a descriptor")]
    pub fn file(&self) -> BorrowedFd<'_> {
        self.descriptor().unwrap_or_else(|| panic!("a simulated file has no descriptor"))
    }

    /// Returns the file descriptor, or `None` for a file of the simulated file system.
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

    /// Returns a sub-slice.
    #[must_use]
    pub fn part(&self, range: Range<usize>) -> Self {
        let from = range.start.min(self.len);
        let len = range.end.min(self.len).saturating_sub(from);
        Self { position: self.position + from as u64, len, ..self.clone() }
    }

    /// Calls `visit` with each batch's position in the slice and its header, until it breaks.
    ///
    /// # Errors
    /// The file cannot be read, or does not hold a valid batch.
    pub fn visit_headers(
        &self,
        mut visit: impl FnMut(usize, &BatchHeader) -> ControlFlow<()>,
    ) -> io::Result<()> {
        let name = PathBuf::new();
        let mut scan = HeaderScan::of_slice(self, &name);
        loop {
            match scan.next() {
                Ok(Some((position, header))) => {
                    let position = clamp::size(position - self.position);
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
        let Some(bytes) = self.copied() else { return self.file.view(self.position, self.len, visit) };
        visit(bytes);
        Viewed::Valid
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
    /// Same as [`Self::read_to`].
    pub fn read_unmapped_to(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let start = out.len();
        out.resize(start + self.len, 0);
        let read = self.read_exact(out.get_mut(start..).unwrap_or_default());
        read.inspect_err(|_| out.truncate(start))
    }
}

/// The page cache is assumed to keep written data at least this long, unless memory is very scarce.
const NEW_MS: u64 = 5_000;
/// Size of one read when filling the page cache.
const FILL_BYTES: usize = 128 << 10;
/// Size of one read. It covers several small batches, or little more than the header of a large one.
const CHUNK_BYTES: usize = 2048;
/// Limits on the size of one read in a long run of small batches. The size starts low and doubles, because many scans end early.
const LONG_CHUNK_BYTES_MIN: usize = 8 << 10;
const LONG_CHUNK_BYTES_MAX: usize = 64 << 10;
/// After this many adjacent chunks, the scan switches to long chunks.
const CHUNKS_IN_A_ROW: u32 = 4;
/// After this many jumps over large batches, headers are read: mapping the pages between them costs more than it saves.
const MAPPED_JUMPS_MAX: u32 = 2;

/// Names a file in errors. Most scans have none, so the path is built on demand.
pub(crate) trait FileName {
    fn path(&self) -> PathBuf;
}

impl FileName for PathBuf {
    fn path(&self) -> PathBuf {
        self.clone()
    }
}

/// Walks the headers of the batches between two positions.
pub(crate) struct HeaderScan<'a> {
    file: &'a dyn File,
    name: &'a dyn FileName,
    position: u64,
    end: u64,
    /// The ranges that the scan has yet to skip.
    damage: &'a [Damage],
    /// The file's bytes from `chunk_position` on.
    chunk: Cow<'a, [u8]>,
    chunk_position: u64,
    /// Consecutive chunks that each adjoined the one before, or nearly.
    in_a_row: u32,
    /// Consecutive chunks that did not adjoin the one before.
    jumps: u32,
    /// Every chunk is long, whatever the size of the batches.
    is_long: bool,
}

impl<'a> HeaderScan<'a> {
    /// Creates a scan. A batch must begin at `position`, and one must end at `end`.
    pub(crate) fn new(file: &'a dyn File, name: &'a dyn FileName, position: u64, end: u64) -> Self {
        Self {
            file,
            name,
            position,
            end,
            damage: &[],
            chunk: Cow::default(),
            chunk_position: position,
            in_a_row: 0,
            jumps: 0,
            is_long: false,
        }
    }

    /// Creates a scan of a whole slice. It reads no file if the slice has a copy in memory.
    pub(crate) fn of_slice(slice: &'a LogSlice, name: &'a dyn FileName) -> Self {
        let chunk = Cow::Borrowed(slice.copied().unwrap_or_default());
        Self { chunk, ..Self::new(&*slice.file, name, slice.position, slice.position + slice.len as u64) }
    }

    /// Makes all reads large, for a scan that may cover many batches.
    pub(crate) fn in_long_chunks(self) -> Self {
        Self { is_long: true, ..self }
    }

    /// Applies `look` to the batch at `position`, which [`Self::next`] has just returned.
    pub(crate) fn inspect<T>(&self, position: u64, look: impl Fn(&[u8]) -> T) -> Result<T, StorageError> {
        let start = clamp::size(position - self.chunk_position);
        let len = clamp::size(self.position - position);
        match self.chunk.get(start..start + len) {
            Some(batch) => Ok(look(batch)),
            None => inspect(self.file, position, len, look).map_err(|error| self.failed(error)),
        }
    }

    /// Makes the scan skip these ranges, which must be in order.
    pub(crate) fn skip(&mut self, damage: &'a [Damage]) {
        self.damage = damage;
    }

    /// Returns the position and header of the next batch.
    pub(crate) fn next(&mut self) -> Result<Option<(u64, BatchHeader)>, StorageError> {
        while let Some((first, rest)) =
            self.damage.split_first().filter(|(it, _)| it.positions.start <= self.position)
        {
            (self.position, self.damage) = (self.position.max(first.positions.end), rest);
        }
        if self.position >= self.end {
            return Ok(None);
        }
        let (position, bytes_left) = (self.position, self.end - self.position);
        let header = parse_within(self.header_bytes()?, bytes_left).map_err(|reason| self.corrupt(reason))?;
        self.position += header.size() as u64;
        Ok(Some((position, header)))
    }

    fn header_bytes(&mut self) -> Result<&[u8], StorageError> {
        let skip = clamp::size(self.position - self.chunk_position);
        if skip.saturating_add(BATCH_HEADER_LEN) <= self.chunk.len() {
            return Ok(self.chunk.get(skip..).unwrap_or_default());
        }
        let is_next = !self.chunk.is_empty() && skip <= self.chunk.len() + CHUNK_BYTES / 2;
        self.in_a_row = if is_next { self.in_a_row + 1 } else { 0 };
        self.jumps = if is_next { 0 } else { self.jumps.saturating_add(1) };
        self.read_chunk()?;
        Ok(&self.chunk)
    }

    fn read_chunk(&mut self) -> Result<(), StorageError> {
        let bytes_max = if self.is_long || self.in_a_row >= CHUNKS_IN_A_ROW {
            (2 * self.chunk.len()).clamp(LONG_CHUNK_BYTES_MIN, LONG_CHUNK_BYTES_MAX)
        } else {
            CHUNK_BYTES
        };
        let mut chunk = std::mem::take(&mut self.chunk).into_owned();
        chunk.resize(clamp::size(self.end - self.position).min(bytes_max), 0);
        let read = if self.jumps > MAPPED_JUMPS_MAX {
            self.file.read_at(&mut chunk, self.position)
        } else {
            copy_at(self.file, &mut chunk, self.position)
        };
        chunk.truncate(read.map_err(|error| self.failed(error))?);
        self.chunk = Cow::Owned(chunk);
        self.chunk_position = self.position;
        Ok(())
    }

    fn failed(&self, error: io::Error) -> StorageError {
        StorageError::io(&self.name.path(), error)
    }

    fn corrupt(&self, reason: String) -> StorageError {
        StorageError::Corrupt { path: self.name.path(), position: self.position, reason }
    }
}
