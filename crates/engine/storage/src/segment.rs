//! One segment: a file of record batches and its indexes.

mod checks;
mod max_timestamp;

use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use model::batch::BatchHeader;
use model::{Millis, Offset, clamp};

use crate::damage::Damage;
use crate::error::StorageError;
use crate::fs::{File, FileSlot, remove_if_exists};
use crate::gaps::{GapIndex, GapLimits};
use crate::location::{
    DELETED_SUFFIX, INDEX_SUFFIX, LOG_SUFFIX, LogLocation, OPTIONAL_SUFFIXES, SEGMENT_SUFFIXES,
};
use crate::offset_index::OffsetIndex;
use crate::reader::{FileName, HeaderScan};
use crate::sparse_batches::SparseBatches;
use crate::time_index::{MaxTimestamp, NO_TIMESTAMP, TimeIndex};
use crate::txn_index::TxnIndex;
use max_timestamp::Unverified;

/// Precedes zero padding: the header of a batch that is longer than any file. Apache Kafka's tools treat it as a
/// batch that is still being written and stop there, whereas they report bare zeros as corruption.
pub(crate) const END_MARK: [u8; 12] = [0, 0, 0, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff];

/// Returns whether `bytes`, found where a batch would begin, are padding: zeros, with or without the end
/// mark.
pub(crate) fn is_padding(bytes: &[u8]) -> bool {
    bytes.iter().enumerate().all(|(index, byte)| *byte == 0 || END_MARK.get(index) == Some(byte))
}

/// A segment of a log. Only the last one, the active one, is appended to.
#[derive(Debug)]
pub(crate) struct Segment {
    location: Arc<LogLocation>,
    pub(crate) base_offset: Offset,
    slot: FileSlot,
    /// Total size of the batches. The active segment's file is longer if space was preallocated.
    pub(crate) size: u64,
    pub(crate) index: OffsetIndex,
    pub(crate) time_index: TimeIndex,
    pub(crate) txn_index: TxnIndex,
    /// Allocated on first use, since most segments have no gaps.
    gap_index: OnceLock<Arc<GapIndex>>,
    bytes_since_index_entry: u64,
    /// Time of the first append. Until then, and for a recovered segment, the time at which it was created or opened.
    pub(crate) created: Millis,
    /// The largest timestamp, or `None` if it has not been loaded yet.
    max_timestamp: Option<MaxTimestamp>,
    /// Set while `max_timestamp` rests on the time index alone.
    unverified: Option<Unverified>,
    /// The batches are known to reach the segment's end offset.
    is_end_checked: bool,
    /// The largest timestamp of the first batch, from which the segment's age counts; `None`: not known yet.
    first_timestamp: Option<i64>,
    /// In order of position.
    pub(crate) damage: Vec<Damage>,
    /// The offsets whose transactions may have ended in damaged batches, without an entry in the transaction index. See `log/outcomes.rs`.
    pub(crate) unknown_outcomes: Option<Range<Offset>>,
    pub(crate) sparse_batches: SparseBatches,
}

/// A batch's header and file position.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchAt {
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

impl FileName for Segment {
    fn path(&self) -> PathBuf {
        self.path()
    }
}

impl Segment {
    /// Creates a segment that has no files yet.
    pub(crate) fn new(location: &Arc<LogLocation>, base_offset: Offset, now: Millis) -> Self {
        Self {
            index: OffsetIndex::new(Arc::clone(location), base_offset),
            time_index: TimeIndex::new(Arc::clone(location), base_offset),
            max_timestamp: Some(MaxTimestamp::none(base_offset)),
            unverified: None,
            is_end_checked: true,
            ..Self::existing(location, base_offset, 0, now)
        }
    }

    /// Describes a segment whose files exist.
    pub(crate) fn existing(location: &Arc<LogLocation>, base_offset: Offset, size: u64, now: Millis) -> Self {
        Self {
            location: Arc::clone(location),
            base_offset,
            slot: FileSlot::default(),
            size,
            index: OffsetIndex::existing(Arc::clone(location), base_offset),
            time_index: TimeIndex::existing(Arc::clone(location), base_offset),
            txn_index: TxnIndex::existing(Arc::clone(location), base_offset),
            gap_index: OnceLock::new(),
            bytes_since_index_entry: 0,
            created: now,
            max_timestamp: None,
            unverified: Some(Unverified::new(base_offset, size)),
            is_end_checked: false,
            first_timestamp: None,
            damage: Vec::new(),
            unknown_outcomes: None,
            sparse_batches: SparseBatches::default(),
        }
    }

    /// Returns the same segment with the file names of `location`.
    pub(crate) fn at(&self, location: &Arc<LogLocation>) -> Self {
        Self {
            txn_index: self.txn_index.at(Arc::clone(location)),
            max_timestamp: self.max_timestamp,
            unverified: self.unverified.clone(),
            is_end_checked: self.is_end_checked,
            first_timestamp: self.first_timestamp,
            unknown_outcomes: self.unknown_outcomes.clone(),
            sparse_batches: self.sparse_batches.clone(),
            ..Self::existing(location, self.base_offset, self.size, self.created)
        }
    }

    pub(crate) fn location(&self) -> &LogLocation {
        &self.location
    }

    pub(crate) fn is_at(&self, location: &Arc<LogLocation>) -> bool {
        Arc::ptr_eq(&self.location, location)
    }

    /// Renames the files to the names of `location`, the log file first. Missing files are skipped.
    pub(crate) fn rename_files(&self, location: &LogLocation) -> Result<(), StorageError> {
        for suffix in SEGMENT_SUFFIXES {
            let (from, to) =
                (self.location.path(self.base_offset, suffix), location.path(self.base_offset, suffix));
            match self.location.fs.rename(&from, &to) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(StorageError::io(&from, error));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Closes the files that are not in use elsewhere.
    pub(crate) fn close_files(&self) {
        self.location.fs.file_cache().close(&self.slot);
        self.index.close();
        self.time_index.close();
        self.txn_index.close();
        self.gap_index.get().inspect(|index| index.close());
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.location.path(self.base_offset, LOG_SUFFIX)
    }

    pub(crate) fn file(&self) -> Result<Arc<dyn File>, StorageError> {
        let opened = self.location.open(&self.slot, self.base_offset, LOG_SUFFIX);
        opened.map_err(|error| StorageError::io(&self.path(), error))
    }

    /// Makes [`Self::file`] return `file` for the time being, without opening it by its name.
    pub(crate) fn keep_open(&self, file: &Arc<dyn File>) {
        drop(self.location.fs.file_cache().get(&self.slot, || Ok(Arc::clone(file))));
    }

    /// Creates the segment's file with `file_bytes` zeros. Returns its length, which is 0 if there is no
    /// space for them.
    pub(crate) fn create_file_of(&self, file_bytes: u64) -> Result<u64, StorageError> {
        let file = self.create_file()?;
        let reserved = file_bytes > 0 && file.set_len(file_bytes).is_ok();
        Ok(if reserved { file_bytes } else { 0 })
    }

    /// Creates the segment's file, empty. Removes any transaction index that a power loss left from an
    /// earlier segment with this name.
    pub(crate) fn create_file(&self) -> Result<Arc<dyn File>, StorageError> {
        let created = self.location.create(&self.slot, self.base_offset, LOG_SUFFIX).and_then(|file| {
            // Left behind by an attempt that failed.
            if !file.is_empty()? {
                file.set_len(0)?;
            }
            self.txn_index.remove()?;
            file.set_inode_marker();
            Ok(file)
        });
        created.map_err(|error| StorageError::io(&self.path(), error))
    }

    /// Records a batch that was appended to the file. If an index entry cannot be created, it is skipped and
    /// lookups scan a little further.
    pub(crate) fn add(&mut self, header: &BatchHeader, interval_bytes: i32) {
        let mut max = self.max_timestamp().unwrap_or(MaxTimestamp::none(self.base_offset));
        if let Some(unverified) = &mut self.unverified {
            unverified.add(self.size, MaxTimestamp::of(header), max);
        }
        max.raise(MaxTimestamp::of(header));
        self.max_timestamp = Some(max);
        if self.size == 0 {
            self.first_timestamp = Some(header.max_timestamp);
        }
        self.sparse_batches.note(header);
        let position = self.size;
        let size = header.size() as u64;
        self.size += size;
        if self.bytes_since_index_entry > clamp::unsigned(interval_bytes)
            && self.time_index.maybe_push(max).is_ok()
        {
            self.bytes_since_index_entry = 0;
            self.index.push(header.last_offset(), position);
        }
        self.bytes_since_index_entry += size;
    }

    /// Writes the buffered index entries if either buffer is full. Both indexes are written, so that they
    /// cover the same batches. Returns the files to sync.
    pub(crate) fn maybe_write_out(&mut self) -> Option<[Arc<dyn File>; 2]> {
        if !self.index.is_tail_long() && !self.time_index.is_tail_long() {
            return None;
        }
        // On failure the entries stay buffered.
        self.write_out().ok()
    }

    /// Writes all buffered index entries, the time index first. Unless the machine crashes, the time index
    /// therefore covers every batch before the last offset index entry.
    fn write_out(&mut self) -> std::io::Result<[Arc<dyn File>; 2]> {
        Ok([self.time_index.write_out()?, self.index.write_out()?])
    }

    /// Completes the time index after a power loss. Returns the files to sync.
    pub(crate) fn complete_time_index(&mut self) -> Result<[Arc<dyn File>; 2], StorageError> {
        self.verify_max_timestamp()?;
        let max = self.max_timestamp()?;
        let written = self.time_index.maybe_push(max).and_then(|()| self.write_out());
        written.map_err(|error| self.failed(error))
    }

    fn failed(&self, error: std::io::Error) -> StorageError {
        StorageError::io(&self.path(), error)
    }

    /// Returns the largest timestamp and the last offset of the first batch that has it, as far as the time
    /// index knows.
    pub(crate) fn max_timestamp(&self) -> Result<MaxTimestamp, StorageError> {
        match self.max_timestamp {
            Some(known) => Ok(known),
            None => {
                let last = self.time_index.last().map_err(|e| self.failed(e))?;
                Ok(last.unwrap_or(MaxTimestamp::none(self.base_offset)))
            }
        }
    }

    /// Returns the largest timestamp of the first batch, or `None` if there is none or it is damaged.
    pub(crate) fn first_timestamp(&mut self) -> Result<Option<i64>, StorageError> {
        let is_readable = self.size > 0 && self.damage.first().is_none_or(|first| first.positions.start > 0);
        if self.first_timestamp.is_none() && is_readable {
            let found = self.scan(&*self.file()?, 0, self.size).next()?;
            self.first_timestamp = found.map(|(_, header)| header.max_timestamp);
        }
        Ok(self.first_timestamp)
    }

    /// Scans the headers between two positions, except in the known damage.
    pub(crate) fn scan<'a>(&'a self, file: &'a dyn File, from: u64, to: u64) -> HeaderScan<'a> {
        let mut scan = HeaderScan::new(file, self, from, to);
        scan.skip(&self.damage);
        scan
    }

    /// Returns the first intact batch whose last offset is at least `offset`.
    pub(crate) fn find(&self, offset: Offset) -> Result<Option<BatchAt>, StorageError> {
        self.find_within(offset, 0..self.size)
    }

    /// Like `find`, among the batches in `positions`.
    pub(crate) fn find_within(
        &self,
        offset: Offset,
        positions: Range<u64>,
    ) -> Result<Option<BatchAt>, StorageError> {
        if positions.is_empty() {
            return Ok(None);
        }
        let indexed = self.index.position_before(offset).map_err(|e| self.failed(e))?;
        let file = self.file()?;
        let mut scan = self.scan(&*file, indexed.max(positions.start), positions.end);
        let mut next = scan.next().map_err(|error| self.blame_index(error, indexed))?;
        let is_intact = !self.damage.iter().any(|it| it.positions.contains(&indexed));
        if indexed > positions.start
            && is_intact
            && next.is_none_or(|(_, header)| header.base_offset > offset)
        {
            let reason = format!("the index leads past offset {offset}");
            return Err(self.blame_index(self.corrupt(indexed, reason), indexed));
        }
        while let Some((position, header)) = next {
            if header.last_offset() >= offset {
                return Ok(Some(BatchAt { position, header }));
            }
            next = scan.next()?;
        }
        Ok(None)
    }

    /// Attributes corruption to the offset index if it lies at the position that the index gave.
    fn blame_index(&self, error: StorageError, indexed: u64) -> StorageError {
        match error {
            StorageError::Corrupt { position, reason, .. } if position == indexed && indexed > 0 => {
                StorageError::Corrupt {
                    path: self.location.path(self.base_offset, INDEX_SUFFIX),
                    position,
                    reason,
                }
            }
            other => other,
        }
    }

    /// Returns an offset up to which the segment once had batches. That is `end`, where the next segment begins, unless a hole is
    /// legitimate there. Then the time index is the only evidence.
    pub(crate) fn known_end(&self, end: Offset, limits: GapLimits) -> Result<Offset, StorageError> {
        if !limits.allows_hole_before(end) {
            return Ok(end);
        }
        let last = self.time_index.last().map_err(|error| self.failed(error))?;
        // Zeros are preallocated space.
        Ok(last
            .filter(|it| it.timestamp > 0 && it.offset < end)
            .map_or(self.base_offset, |it| Offset(it.offset.0 + 1)))
    }

    /// Returns whether the file is empty although it should have batches.
    pub(crate) fn is_emptied(&self, end: Offset, limits: GapLimits) -> Result<bool, StorageError> {
        Ok(self.size == 0 && self.known_end(end, limits)? > self.base_offset)
    }

    pub(crate) fn missing_batches(&self, from: Offset) -> StorageError {
        StorageError::Corrupt {
            path: self.path(),
            position: self.size,
            reason: format!("the batches from offset {from} are missing"),
        }
    }

    /// Returns the end offset of the last intact batch that lies entirely before `offset`, or the base offset if
    /// there is none.
    pub(crate) fn end_before(&self, offset: Offset) -> Result<Offset, StorageError> {
        let from = self.index.position_before(Offset(offset.0 - 1)).map_err(|e| self.failed(e))?;
        let file = self.file()?;
        let (mut scan, mut end) = (self.scan(&*file, from, self.size), self.base_offset);
        while let Some((_, header)) = scan.next()?.filter(|(_, header)| header.last_offset() < offset) {
            end = header.next_offset();
        }
        // The scan may have started within the damage.
        Ok(self.damage.iter().rfind(|it| it.from < offset).map_or(end, |it| it.from.max(end)))
    }

    /// Finds the last batch from position `start` on that ends at or before position `limit`. Returns its end
    /// position and, if there is such a batch, its end offset.
    pub(crate) fn cut(&self, start: u64, limit: u64) -> Result<(u64, Option<Offset>), StorageError> {
        let from = self.index.batch_before(limit).map_err(|e| self.failed(e))?.max(start);
        let (mut end, mut next_offset) = (from, None);
        let file = self.file()?;
        let mut scan = self.scan(&*file, from, self.size);
        while let Some((position, header)) = scan.next()? {
            if position + header.size() as u64 > limit {
                // The excluded batch's base offset serves as well as the previous batch's end offset.
                next_offset = next_offset.or(Some(header.base_offset)).filter(|_| end > start);
                break;
            }
            end = position + header.size() as u64;
            next_offset = Some(header.next_offset());
        }
        Ok((end, next_offset))
    }

    /// Returns the index files after a truncation. They must be synced before new records count as durable.
    pub(crate) fn cut_files(&mut self) -> Result<Vec<Arc<dyn File>>, StorageError> {
        let files = (|| {
            let mut files = vec![self.index.write_out()?, self.time_index.write_out()?];
            files.extend(self.txn_index.file()?);
            Ok(files)
        })();
        files.map_err(|error| self.failed(error))
    }

    /// Returns the transaction index file, if there is one.
    pub(crate) fn txn_index_file(&self) -> Result<Option<Arc<dyn File>>, StorageError> {
        self.txn_index.file().map_err(|error| self.failed(error))
    }

    pub(crate) fn last_batch(&self) -> Result<Option<BatchAt>, StorageError> {
        let from = self.index.batch_before(self.size).map_err(|e| self.failed(e))?;
        let file = self.file()?;
        let mut scan = self.scan(&*file, from, self.size);
        let mut last = None;
        while let Some((position, header)) = scan.next()? {
            last = Some(BatchAt { position, header });
        }
        Ok(last)
    }

    /// Writes the final and all buffered entries to the index files, in the order of [`Self::write_out`]. Returns the files to sync.
    pub(crate) fn seal(&mut self) -> Result<Vec<Arc<dyn File>>, StorageError> {
        self.maybe_store_max_timestamp();
        let max = self.max_timestamp()?;
        let sealed = (|| {
            if max.timestamp > NO_TIMESTAMP {
                self.time_index.maybe_push(max)?;
            }
            let mut files = vec![self.time_index.seal()?, self.index.seal()?];
            files.extend(self.txn_index.file()?);
            Ok(files)
        })();
        sealed.map_err(|error| self.failed(error))
    }

    /// Keeps the batches before `offset`, up to the last intact one.
    pub(crate) fn truncate_to(&mut self, offset: Offset) -> Result<(), StorageError> {
        let first_to_go = self.find(offset)?.map(|it| (it.position, it.header.base_offset));
        let kept_len = first_to_go.map_or(self.size, |(position, _)| position);
        let damaged = self
            .damage
            .iter()
            .find(|it| it.positions.end == kept_len)
            .map(|it| (it.positions.start, it.from));
        let Some((position, cut)) = damaged.or(first_to_go) else { return Ok(()) };
        let file = self.file()?;
        self.txn_index.truncate_to(cut)?;
        let truncated = (|| {
            self.index.truncate_to_position(position)?;
            self.time_index.truncate_to(cut)?;
            file.set_len(position)
        })();
        truncated.map_err(|error| self.failed(error))?;
        self.size = position;
        if self.damage.last().is_some_and(|last| last.positions.start >= position) {
            self.damage.retain(|damage| damage.positions.start < position);
            self.unknown_outcomes =
                self.unknown_outcomes.take().zip(self.damage.last()).map(|(it, last)| it.start..last.to);
        }
        self.bytes_since_index_entry = 0;
        // The time index entry for the remaining batches may have been superseded by a removed batch's, so
        // rescan them.
        (self.max_timestamp, self.unverified) = (None, Some(Unverified::new(self.base_offset, position)));
        self.first_timestamp = None;
        self.verify_max_timestamp()
    }

    /// Returns the batch that a time index entry names, unless the entry is wrong.
    pub(crate) fn batch_with(&self, entry: MaxTimestamp) -> Result<Option<BatchAt>, StorageError> {
        match self.find(entry.offset)?.filter(|_| entry.timestamp > NO_TIMESTAMP) {
            // The batch may be the wrong one of the two.
            Some(found) if found.header.max_timestamp != entry.timestamp => {
                self.check_crc(found).map(|()| None)
            }
            // The search may have skipped the named batch for a wrong offset, and found the next one with the same timestamp.
            found => Ok(found.filter(|it| it.header.base_offset <= entry.offset)),
        }
    }

    /// Returns the time that `retention.ms` applies to: the largest timestamp, or the file's modification
    /// time if no batch has one.
    pub(crate) fn last_written(&mut self) -> Result<Millis, StorageError> {
        let max = self.cached_max_timestamp()?;
        if max > NO_TIMESTAMP { Ok(Millis(max)) } else { self.modified() }
    }

    /// Like [`Self::max_timestamp`], but reads the time index only once.
    pub(crate) fn cached_max_timestamp(&mut self) -> Result<i64, StorageError> {
        let max = self.max_timestamp()?;
        Ok(self.max_timestamp.insert(max).timestamp)
    }

    /// Returns the file's modification time, which is no earlier than the last append.
    pub(crate) fn modified(&self) -> Result<Millis, StorageError> {
        self.location.fs.modified(&self.path()).map_err(|error| self.failed(error))
    }

    /// Renames the files for deletion, the log file first, so that startup does not load them. Returns their
    /// new paths. Existing slices stay readable.
    pub(crate) fn rename_for_deletion(&self) -> Result<Vec<PathBuf>, StorageError> {
        let mut renamed = Vec::with_capacity(SEGMENT_SUFFIXES.len());
        for suffix in SEGMENT_SUFFIXES {
            let (from, to) = (
                self.location.path(self.base_offset, suffix),
                self.location.path(self.base_offset, &format!("{suffix}{DELETED_SUFFIX}")),
            );
            match self.location.fs.rename(&from, &to) {
                Ok(()) => renamed.push(to),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) if suffix == LOG_SUFFIX => return Err(self.failed(error)),
                // Without its log file the segment is gone, and the log must not keep it.
                Err(_) => {}
            }
        }
        // This closes the files, and removes any that kept its name.
        if let Err(error) = self.remove() {
            tracing::warn!(%error, "failed to delete an index of a deleted segment; the next startup removes it");
        }
        Ok(renamed)
    }

    /// Removes the files. Existing slices stay readable.
    pub(crate) fn remove(&self) -> Result<(), StorageError> {
        let remove =
            |suffix| remove_if_exists(&*self.location.fs, &self.location.path(self.base_offset, suffix));
        let removed = self
            .location
            .remove(&self.slot, self.base_offset, LOG_SUFFIX)
            .and_then(|()| self.index.remove())
            .and_then(|()| self.time_index.remove())
            .and_then(|()| self.txn_index.remove())
            .and_then(|()| OPTIONAL_SUFFIXES.into_iter().try_for_each(remove));
        removed.map_err(|error| self.failed(error))
    }

    /// Removes the index entries of batches at or after `offset`, and returns the position in the last
    /// remaining one.
    pub(crate) fn keep_below(&mut self, offset: Offset) -> Result<u64, StorageError> {
        self.txn_index.truncate_to(offset)?;
        let kept = self.time_index.truncate_to(offset).and_then(|()| self.index.keep_before(offset));
        kept.map_err(|error| self.failed(error))
    }

    /// Returns whether the indexes are plausible for this file.
    pub(crate) fn has_sane_indexes(&self) -> bool {
        self.index.is_sane(self.size) && self.time_index.is_sane()
    }

    /// Forgets the entries of the offset and time index, whose files may be unreadable.
    pub(crate) fn forget_indexes(&mut self) {
        self.index.close();
        self.time_index.close();
        self.index = OffsetIndex::new(Arc::clone(&self.location), self.base_offset);
        self.time_index = TimeIndex::new(Arc::clone(&self.location), self.base_offset);
    }

    /// Like [`Self::reset_indexes`], but keeps the entries below `log_end` of the other two indexes.
    pub(crate) fn reset_offset_index(&mut self, log_end: Offset) -> Result<(), StorageError> {
        self.txn_index.truncate_to(log_end)?;
        let kept_below = if self.time_index.is_sane() { log_end } else { self.base_offset };
        self.index
            .remove()
            .and_then(|()| self.time_index.truncate_to(kept_below))
            .map_err(|error| self.failed(error))?;
        (self.index, self.size) = (OffsetIndex::new(Arc::clone(&self.location), self.base_offset), 0);
        Ok(())
    }

    /// Deletes the index files, so that `add` can rebuild them.
    pub(crate) fn reset_indexes(&mut self) -> Result<(), StorageError> {
        self.reset_search_indexes()?;
        self.txn_index.remove().map_err(|error| self.failed(error))
    }

    /// Like [`Self::reset_indexes`], but keeps the transaction index.
    pub(crate) fn reset_search_indexes(&mut self) -> Result<(), StorageError> {
        self.index.remove().and_then(|()| self.time_index.remove()).map_err(|error| self.failed(error))?;
        let old = std::mem::replace(self, Self::new(&self.location, self.base_offset, self.created));
        (self.slot, self.txn_index) = (old.slot, old.txn_index);
        Ok(())
    }
}
