//! Verifies a segment's largest timestamp, on which retention and lookups by time rely.
//!
//! The time index's last entry claims it, and the batch that the entry names confirms the entry. But an index that has lost its last
//! entries looks like an intact one, so the batches after that one must be ruled out too. Usually they are few. If an early record has
//! a timestamp far ahead they are the whole segment, so sealing such a segment also writes `<base offset>.maxtimestamp`.
//!
//! That file is optional and never synced. Its checksum covers the header of the last batch that it describes, so it is ignored if it is
//! damaged, or if any program has truncated or replaced the segment. The headers are then scanned, a step at a time.

use std::io::IoSlice;
use std::ops::Range;

use model::Offset;
use model::batch::{BATCH_HEADER_LEN, crc};

use super::Segment;
use crate::batch_cursor::parse_within;
use crate::error::StorageError;
use crate::fs::serving::run_blocking;
use crate::fs::{Open, read_exact_at, remove_if_exists};
use crate::location::MAX_TIMESTAMP_SUFFIX;
use crate::time_index::MaxTimestamp;

/// The bytes that one step scans. A segment that needs no more than that gets no file.
const STEP_BYTES: u64 = 512 << 10;
const FILE_BYTES: usize = 28;

/// The progress of a verification.
#[derive(Clone, Debug)]
pub(super) struct Unverified {
    /// The batches that may have a larger timestamp than `max`.
    positions: Range<u64>,
    max: MaxTimestamp,
    /// The time index's last entry before the first batch was added. Later entries rest on this one, so they prove nothing.
    claimed: Option<MaxTimestamp>,
    /// The time index and the file have been consulted.
    has_begun: bool,
}

impl Unverified {
    pub(super) fn new(base_offset: Offset, bytes: u64) -> Self {
        Self { positions: 0..bytes, max: MaxTimestamp::none(base_offset), claimed: None, has_begun: false }
    }

    /// Accounts for the segment's new last batch. `claimed` is the segment's largest timestamp without it.
    pub(super) fn add(&mut self, position: u64, batch: MaxTimestamp, claimed: MaxTimestamp) {
        self.claimed.get_or_insert(claimed);
        self.positions.end = self.positions.end.min(position);
        self.max.raise(batch);
    }

    /// Accounts for the batches before `position`, whose largest timestamp is `max`.
    fn advance(&mut self, position: u64, max: MaxTimestamp) {
        self.positions.start = self.positions.start.max(position);
        self.max.raise(max);
    }
}

impl Segment {
    pub(crate) fn is_max_timestamp_verified(&self) -> bool {
        self.unverified.is_none()
    }

    /// Verifies the largest timestamp at once, which may read the whole segment. Only for opening and truncating.
    pub(super) fn verify_max_timestamp(&mut self) -> Result<(), StorageError> {
        while !self.step_max_timestamp()? {}
        // Both have just determined where the segment ends.
        self.is_end_checked = true;
        Ok(())
    }

    /// Continues the verification with a few dozen reads at most. Returns whether it is complete.
    pub(crate) fn step_max_timestamp(&mut self) -> Result<bool, StorageError> {
        let Some(mut rest) = self.unverified.clone() else { return Ok(true) };
        rest.positions.end = rest.positions.end.min(self.size);
        let (mut found, mut is_complete) = (MaxTimestamp::none(self.base_offset), true);
        if !std::mem::replace(&mut rest.has_begun, true) {
            found = self.skip_known_batches(&mut rest)?.unwrap_or(found);
        }
        let file = self.file()?;
        let Range { start, end } = rest.positions.clone();
        let mut scan = self.scan(&*file, start, end).in_long_chunks();
        while is_complete && let Some((position, header)) = scan.next()? {
            found.raise(MaxTimestamp::of(&header));
            rest.advance(position + header.size() as u64, found);
            is_complete = position <= start + STEP_BYTES;
        }
        if rest.claimed.is_some_and(|claimed| found.timestamp > claimed.timestamp) {
            self.correct_time_index(found)?;
        }
        if is_complete {
            (self.max_timestamp, self.unverified) = (Some(rest.max), None);
        } else {
            self.unverified = Some(rest);
        }
        Ok(is_complete)
    }

    /// Accounts for a timestamp whose entry the time index had lost before further batches were added.
    ///
    /// If that is time 900 at offset 10, a new entry for time 500 at offset 40 would make a lookup of time 600 miss offset 10.
    fn correct_time_index(&mut self, lost: MaxTimestamp) -> Result<(), StorageError> {
        self.max_timestamp.iter_mut().for_each(|max| max.raise(lost));
        let corrected = self.time_index.entry_before(lost.timestamp).and_then(|entry| match entry {
            Some(wrong) if wrong.offset > lost.offset => {
                run_blocking(|| self.time_index.truncate_to(lost.offset))
            }
            _ => Ok(()),
        });
        corrected.map_err(|error| self.failed(error))
    }

    /// Returns the largest timestamp in the file, if there is a valid one.
    fn skip_known_batches(&self, rest: &mut Unverified) -> Result<Option<MaxTimestamp>, StorageError> {
        let stored = if self.size > STEP_BYTES { self.load_max_timestamp() } else { None };
        if let Some((end, max)) = stored {
            rest.advance(end, max);
            if rest.positions.is_empty() && self.damage.is_empty() {
                return Ok(Some(max));
            }
        }
        let claimed = rest.claimed.map_or_else(|| self.max_timestamp(), Ok)?;
        match self.batch_with(claimed)? {
            Some(batch) => rest.advance(batch.position, claimed),
            // Only the time index knows the timestamps of damaged batches.
            None if !self.damage.is_empty() => rest.max.raise(claimed),
            None => {}
        }
        Ok(stored.map(|(_, max)| max))
    }

    /// Returns the end position and the largest timestamp of the batches that the file describes, if it is valid.
    fn load_max_timestamp(&self) -> Option<(u64, MaxTimestamp)> {
        let (path, mut bytes) = (self.location.path(self.base_offset, MAX_TIMESTAMP_SUFFIX), [0; FILE_BYTES]);
        read_exact_at(&*self.location.fs.open(&path, Open::Read).ok()?, &mut bytes, 0).ok()?;
        let &[timestamp, offset, position] = bytes.as_chunks().0 else { return None };
        let max = MaxTimestamp {
            timestamp: i64::from_be_bytes(timestamp),
            offset: Offset(i64::from_be_bytes(offset)),
        };
        let position = u64::from_be_bytes(position);
        let (bytes_left, header) = (self.size.checked_sub(position)?, self.header_at(position).ok()?);
        let end = position + parse_within(&header, bytes_left).ok()?.size() as u64;
        (encode(max, position, &header) == bytes).then_some((end, max))
    }

    /// Writes the file if the next process would otherwise need a long scan.
    pub(crate) fn maybe_store_max_timestamp(&mut self) {
        // A program that does not know the file would never finish renaming a staged one.
        if self.size > STEP_BYTES
            && self.damage.is_empty()
            && !self.location.is_staged()
            && let Err(error) = self.store_max_timestamp()
        {
            tracing::debug!(%error, "failed to store a segment's largest timestamp; it will be found by a scan");
        }
    }

    fn store_max_timestamp(&mut self) -> Result<(), StorageError> {
        let offset = self.max_timestamp()?.offset;
        let scanned_from = self.index.position_before(offset).map_err(|error| self.failed(error))?;
        if self.size <= scanned_from + STEP_BYTES || !self.step_max_timestamp()? {
            return Ok(());
        }
        let Some(last) = self.last_batch()? else { return Ok(()) };
        let bytes = encode(self.max_timestamp()?, last.position, &self.header_at(last.position)?);
        let (fs, path) = (&*self.location.fs, self.location.path(self.base_offset, MAX_TIMESTAMP_SUFFIX));
        remove_if_exists(fs, &path)
            .and_then(|()| fs.open(&path, Open::CreateNew)?.write_at(&[IoSlice::new(&bytes)], 0))
            .map_err(|error| StorageError::io(&path, error))
    }

    fn header_at(&self, position: u64) -> Result<[u8; BATCH_HEADER_LEN], StorageError> {
        let mut header = [0; BATCH_HEADER_LEN];
        read_exact_at(&*self.file()?, &mut header, position).map_err(|error| self.failed(error))?;
        Ok(header)
    }
}

/// Returns the file's contents for the batches up to the one with `header`, at `position`.
fn encode(max: MaxTimestamp, position: u64, header: &[u8]) -> Vec<u8> {
    let mut bytes =
        [max.timestamp.to_be_bytes(), max.offset.0.to_be_bytes(), position.to_be_bytes()].concat();
    bytes.extend(crc32c::crc32c_append(crc(&bytes), header).to_be_bytes());
    bytes
}
