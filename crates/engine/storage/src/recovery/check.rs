//! Decides whether each batch of a segment belongs to the log.

use std::ops::Not as _;
use std::path::Path;

use model::batch::{BATCH_HEADER_LEN, BatchError, BatchHeader, check_crc};
use model::{LeaderEpoch, Offset, clamp};

use super::Method;
use crate::batch_cursor::{BatchCursor, parse_within};
use crate::error::StorageError;
use crate::fs::File;
use crate::fs::mapped_reads::{try_copy, try_inspect};
use crate::segment::is_padding;

/// Size of one read when only headers are needed.
const HOP_BYTES: usize = 2 << 10;
/// Size of one read when batches are verified and the map cannot serve them.
const CHECK_BYTES: usize = 256 << 10;

/// A verifying scan of a segment file.
pub(super) struct Check<'a> {
    pub(super) file: &'a dyn File,
    pub(super) path: &'a Path,
    pub(super) file_len: u64,
    /// Batches that end at or before this offset need not be checked.
    pub(super) trusted_below: Offset,
    /// Batches that end at or before this offset were durable, so they must be present.
    pub(super) flushed_below: Offset,
    /// Base offset of the next segment, if there is one.
    pub(super) next_base: Option<Offset>,
    pub(super) method: Method,
    /// The next expected offset. `None` accepts any.
    pub(super) expected: Option<Offset>,
    /// Whether compaction gaps are allowed here. See `ManagedLog::store_recovery_point`.
    pub(super) gaps: bool,
    /// No durable gap ends after this offset.
    pub(super) contiguous_from: Offset,
    pub(super) epoch: LeaderEpoch,
    pub(super) window: Window,
    /// The reason the bytes after the last batch are not a batch. `None` if nothing follows, or only zeros.
    pub(super) stopped_at: Option<String>,
}

/// A read buffer that holds part of the file.
pub(super) struct Window {
    file_len: u64,
    position: u64,
    bytes: Vec<u8>,
}

/// The reason the bytes at a position are not the next batch.
enum Mismatch {
    /// Preallocated space, or the end of the file.
    Empty,
    NotABatch(String),
}

impl Check<'_> {
    /// Returns the batch at `position`, or `None` if the log ends there.
    ///
    /// # Errors
    /// `Corrupt` if a durable batch should be there.
    pub(super) fn next(&mut self, position: u64) -> Result<Option<BatchHeader>, StorageError> {
        if position == self.file_len && (self.is_past_flushed() || self.is_followed()) {
            return Ok(None);
        }
        let reason = match self.inspect_batch(position)? {
            Ok(header) => {
                self.expected = Some(header.next_offset());
                self.epoch = self.epoch.max(header.partition_leader_epoch);
                return Ok(Some(header));
            }
            Err(Mismatch::Empty) if self.method == Method::Reopen || self.is_past_flushed() => {
                return Ok(None);
            }
            Err(Mismatch::Empty) => "found zeros instead of a batch".to_owned(),
            Err(Mismatch::NotABatch(reason)) => reason,
        };
        // A kill can tear a batch, but it leaves no whole one that may not follow its predecessor.
        let is_misplaced = self.method == Method::Resume && self.has_intact_batch_at(position)?;
        if is_misplaced || self.method == Method::Reopen || !self.is_past_flushed() {
            return Err(StorageError::Corrupt { path: self.path.to_owned(), position, reason });
        }
        self.stopped_at = Some(reason);
        Ok(None)
    }

    /// Returns whether a batch with the right checksum is there, whatever its offsets and leader epoch.
    fn has_intact_batch_at(&mut self, position: u64) -> Result<bool, StorageError> {
        let bytes = self.window.at(self.file, self.path, position, BATCH_HEADER_LEN, HOP_BYTES)?;
        let Ok(header) = parse_within(bytes, self.file_len.saturating_sub(position)) else {
            return Ok(false);
        };
        let checked = self.window.check_crc(self.file, self.path, position, header.size())?;
        Ok(matches!(checked, Some(Ok(()))))
    }

    /// Returns whether the next batch is past the flushed part, so that it may be missing.
    fn is_past_flushed(&self) -> bool {
        self.method == Method::Reopen || self.expected.is_some_and(|expected| expected >= self.flushed_below)
    }

    /// Returns whether the next segment continues at the expected offset. Where gaps are allowed, compaction
    /// may have removed the last batches.
    fn is_followed(&self) -> bool {
        let Some(next_base) = self.next_base else { return false };
        self.expected.is_none_or(|expected| expected == next_base || self.gaps && expected < next_base)
    }

    /// Returns whether this is the last batch of a file that was being written when the process died.
    fn is_last_written(&mut self, header: &BatchHeader, position: u64) -> Result<bool, StorageError> {
        if self.method != Method::Resume || header.next_offset() <= self.flushed_below {
            return Ok(false);
        }
        // Peek at the following header, which the scan reads next anyway.
        let position = position + header.size() as u64;
        let next = BatchHeader::parse(self.window.at(
            self.file,
            self.path,
            position,
            BATCH_HEADER_LEN,
            HOP_BYTES,
        )?);
        Ok(next.is_ok_and(|next| next.base_offset == header.next_offset()).not())
    }

    fn inspect_batch(&mut self, position: u64) -> Result<Result<BatchHeader, Mismatch>, StorageError> {
        let read_ahead =
            if self.method == Method::VerifyTail && self.is_past_flushed() { CHECK_BYTES } else { HOP_BYTES };
        let mut cursor = self.cursor();
        let bytes = self.window.at(self.file, self.path, position, BATCH_HEADER_LEN, read_ahead)?;
        if is_padding(bytes.get(..BATCH_HEADER_LEN).unwrap_or(bytes)) {
            return Ok(Err(Mismatch::Empty));
        }
        let header = match cursor.next(bytes, self.file_len.saturating_sub(position)) {
            Ok(header) => header,
            Err(reason) => return Ok(Err(Mismatch::NotABatch(reason))),
        };
        if header.next_offset() > self.trusted_below || self.is_last_written(&header, position)? {
            let Some(checked) = self.window.check_crc(self.file, self.path, position, header.size())? else {
                return Ok(Err(Mismatch::NotABatch("the file is shorter than its reported size".into())));
            };
            if let Err(error) = checked {
                return Ok(Err(Mismatch::NotABatch(error.to_string())));
            }
        }
        Ok(Ok(header))
    }

    /// Returns the cursor before the next batch. The gaps that it allows depend on how far the scan has come.
    fn cursor(&self) -> BatchCursor {
        let cursor =
            BatchCursor::starting_at(self.expected.unwrap_or(Offset(i64::MIN))).epochs_from(self.epoch);
        match self.expected {
            Some(next) if !self.gaps => cursor.contiguous_from(next),
            Some(next) if self.method != Method::Resume || next < self.flushed_below => {
                cursor.contiguous_from(self.contiguous_from)
            }
            // The previous batch is unknown, or a gap may be newer than the stored limit.
            _ => cursor,
        }
    }
}

impl Window {
    pub(super) fn new(file_len: u64) -> Self {
        Self { file_len, position: 0, bytes: Vec::new() }
    }

    /// Verifies the checksum of the `len` bytes at `position`, in the map unless they are buffered. Returns `None` if the file
    /// is shorter.
    fn check_crc(
        &mut self,
        file: &dyn File,
        path: &Path,
        position: u64,
        len: usize,
    ) -> Result<Option<Result<(), BatchError>>, StorageError> {
        if self.start_of(position, len).is_none()
            && let Some(checked) = try_inspect(file, position, len, check_crc)
        {
            return Ok(Some(checked));
        }
        Ok(self.at(file, path, position, len, CHECK_BYTES)?.get(..len).map(check_crc))
    }

    /// Returns where `position` lies in the buffer, if the buffer holds `len` bytes from there.
    fn start_of(&self, position: u64, len: usize) -> Option<usize> {
        let start = usize::try_from(position.checked_sub(self.position)?).ok()?;
        (start.checked_add(len)? <= self.bytes.len()).then_some(start)
    }

    /// Returns the bytes from `position` on: at least `wanted`, unless the file ends first.
    fn at(
        &mut self,
        file: &dyn File,
        path: &Path,
        position: u64,
        wanted: usize,
        read_ahead: usize,
    ) -> Result<&[u8], StorageError> {
        if let Some(start) = self.start_of(position, wanted) {
            return Ok(self.bytes.get(start..).unwrap_or_default());
        }
        self.position = position;
        self.bytes.resize(HOP_BYTES.max(wanted), 0);
        if !try_copy(file, &mut self.bytes, position) {
            // Most segments of a node with many partitions are far smaller than the read-ahead.
            let rest = clamp::size(self.file_len.saturating_sub(position));
            self.bytes.resize(read_ahead.min(rest).max(wanted), 0);
            let read = file.read_at(&mut self.bytes, position).map_err(|e| StorageError::io(path, e))?;
            self.bytes.truncate(read);
        }
        Ok(&self.bytes)
    }
}
