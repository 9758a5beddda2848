//! Reads the batches of a sealed segment in order and verifies each one.
//!
//! Batches are copied from the segment's map into a reused buffer. Working in the map would make a replica's truncation wait
//! for a throttled cleaner, and the bytes written out could differ from the bytes whose checksum was verified.

use model::batch::{BATCH_HEADER_LEN, check_crc};
use model::{BatchHeader, clamp};

use super::Pace;
use crate::batch_cursor::BatchCursor;
use crate::error::StorageError;
use crate::fs::mapped_reads::copy_at;
use crate::log::SealedFile;

/// A sequential reader of one segment file.
pub(crate) struct BatchReader<'a> {
    segment: &'a SealedFile,
    cursor: BatchCursor,
    /// File position of the next batch.
    position: u64,
    end: u64,
    window: &'a mut Window,
    pace: &'a dyn Pace,
}

/// A read buffer that holds part of the file.
#[derive(Debug, Default)]
pub(crate) struct Window {
    bytes: Vec<u8>,
    /// Number of valid bytes in `bytes`.
    filled: usize,
    /// Start of the next batch in `bytes`.
    at: usize,
    /// Size of one read.
    read_bytes: usize,
}

impl Window {
    pub(crate) fn new(read_bytes: usize) -> Self {
        Self { read_bytes, ..Self::default() }
    }
}

impl<'a> BatchReader<'a> {
    pub(crate) fn new(segment: &'a SealedFile, window: &'a mut Window, pace: &'a dyn Pace) -> Self {
        (window.filled, window.at) = (0, 0);
        Self {
            segment,
            cursor: BatchCursor::within(segment.extent.offsets.clone()),
            position: 0,
            end: segment.bytes,
            window,
            pace,
        }
    }

    /// Continues at the batch at `position`, and stops at `end`.
    pub(crate) fn seek(&mut self, position: u64, end: u64) {
        (self.position, self.end, self.window.filled, self.window.at) = (position, end, 0, 0);
    }

    /// Returns the next batch, or `None` at the end of the file.
    ///
    /// # Errors
    /// `Corrupt` if the next bytes are not a complete batch, or its checksum or base offset is wrong.
    pub(crate) fn next(&mut self) -> Result<Option<(BatchHeader, &[u8])>, StorageError> {
        if self.position >= self.end {
            return Ok(None);
        }
        // A wrong offset could make compaction keep a key's older value, and would look legitimate in the new segment.
        let (mut cursor, bytes_left) = (self.cursor, self.end - self.position);
        let header =
            cursor.next(self.bytes(BATCH_HEADER_LEN)?, bytes_left).map_err(|reason| self.corrupt(reason))?;
        if let Err(error) = check_crc(self.bytes(header.size())?) {
            return Err(self.corrupt(error.to_string()));
        }
        self.segment
            .extent
            .check_base_offset(self.position, &header)
            .map_err(|reason| self.corrupt(reason))?;
        self.cursor = cursor;
        let start = self.window.at;
        self.window.at += header.size();
        self.position += header.size() as u64;
        Ok(Some((header, self.window.bytes.get(start..self.window.at).unwrap_or_default())))
    }

    /// Returns `wanted` bytes from the start of the next batch, or fewer at the end of the file.
    fn bytes(&mut self, wanted: usize) -> Result<&[u8], StorageError> {
        let window = &mut *self.window;
        if window.filled - window.at < wanted {
            window.bytes.copy_within(window.at..window.filled, 0);
            (window.filled, window.at) = (window.filled - window.at, 0);
            let from = self.position + window.filled as u64;
            let rest = clamp::size(self.end.saturating_sub(from));
            let len = window.read_bytes.max(wanted).min(window.filled.saturating_add(rest));
            if window.bytes.len() < len {
                window.bytes.resize(len, 0);
            }
            let read = copy_at(
                &*self.segment.file,
                window.bytes.get_mut(window.filled..len).unwrap_or_default(),
                from,
            );
            let read = read.map_err(|error| StorageError::io(&self.segment.path, error))?;
            window.filled += read;
            self.pace.did_io(read as u64);
        }
        let end = window.filled.min(window.at + wanted);
        Ok(window.bytes.get(window.at..end).unwrap_or_default())
    }

    /// Builds a corruption error for the batch that was read last.
    pub(crate) fn corrupt_before(&self, header: &BatchHeader, reason: String) -> StorageError {
        let position = self.position - header.size() as u64;
        StorageError::Corrupt { path: self.segment.path.clone(), position, reason }
    }

    fn corrupt(&self, reason: String) -> StorageError {
        StorageError::Corrupt { path: self.segment.path.clone(), position: self.position, reason }
    }
}
