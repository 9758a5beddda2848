//! The index from timestamp to offset: `<base offset>.timeindex`.
//!
//! An entry holds an offset and the largest timestamp up to it. Both ascend, so the first batch with a
//! timestamp above a given one comes after the last entry whose timestamp is not above it.

use std::io;
use std::sync::Arc;

use model::{BatchHeader, Offset};

use crate::fs::File;
use crate::index_file::{Entry, IndexFile};
use crate::location::{LogLocation, TIME_INDEX_SUFFIX};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TimeEntry {
    timestamp: i64,
    relative_offset: u32,
}

impl Entry for TimeEntry {
    const BYTES: usize = 12;
    const SUFFIX: &'static str = TIME_INDEX_SUFFIX;

    fn encode(self, into: &mut Vec<u8>) {
        into.extend(self.timestamp.to_be_bytes());
        into.extend(self.relative_offset.to_be_bytes());
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (timestamp, relative_offset) = bytes.split_first_chunk()?;
        Some(Self {
            timestamp: i64::from_be_bytes(*timestamp),
            relative_offset: u32::from_be_bytes(relative_offset.try_into().ok()?),
        })
    }
}

/// The largest timestamp of a segment so far, and the last offset of the first batch that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MaxTimestamp {
    pub(crate) timestamp: i64,
    pub(crate) offset: Offset,
}

/// The value for "no timestamp", as in Kafka's empty batches.
pub(crate) const NO_TIMESTAMP: i64 = -1;

impl MaxTimestamp {
    pub(crate) fn none(base_offset: Offset) -> Self {
        Self { timestamp: NO_TIMESTAMP, offset: base_offset }
    }

    pub(crate) fn of(batch: &BatchHeader) -> Self {
        Self { timestamp: batch.max_timestamp, offset: batch.last_offset() }
    }

    /// Includes `other`, which may describe earlier or later batches.
    pub(crate) fn raise(&mut self, other: Self) {
        if other.timestamp > self.timestamp || other.timestamp == self.timestamp && other.offset < self.offset
        {
            *self = other;
        }
    }
}

/// The time index of one segment.
#[derive(Debug)]
pub(crate) struct TimeIndex {
    base_offset: Offset,
    entries: IndexFile<TimeEntry>,
    /// The timestamp of the last entry, or `None` until it is first needed.
    last_timestamp: Option<i64>,
}

impl TimeIndex {
    pub(crate) fn new(location: Arc<LogLocation>, base_offset: Offset) -> Self {
        Self { base_offset, entries: IndexFile::new(location, base_offset), last_timestamp: Some(-1) }
    }

    pub(crate) fn existing(location: Arc<LogLocation>, base_offset: Offset) -> Self {
        Self { base_offset, entries: IndexFile::existing(location, base_offset), last_timestamp: None }
    }

    pub(crate) fn last(&self) -> io::Result<Option<MaxTimestamp>> {
        Ok(self.entries.last()?.map(|entry| self.absolute(entry)))
    }

    fn absolute(&self, entry: TimeEntry) -> MaxTimestamp {
        let offset = Offset(self.base_offset.0 + i64::from(entry.relative_offset));
        MaxTimestamp { timestamp: entry.timestamp, offset }
    }

    /// Returns an entry at or before the first batch with a timestamp of at least `timestamp`.
    pub(crate) fn entry_before(&self, timestamp: i64) -> io::Result<Option<MaxTimestamp>> {
        Ok(self
            .entries
            .last_below(|entry| entry.timestamp <= timestamp)?
            .map(|(_, entry)| self.absolute(entry)))
    }

    pub(crate) fn len(&self) -> io::Result<u32> {
        self.entries.len()
    }

    /// Adds an entry if the timestamp is larger than that of the last one.
    pub(crate) fn maybe_push(&mut self, max: MaxTimestamp) -> io::Result<()> {
        let last_timestamp = match self.last_timestamp {
            Some(known) => known,
            None => self.entries.last()?.map_or(-1, |entry| entry.timestamp),
        };
        self.last_timestamp = Some(last_timestamp);
        if let Ok(relative_offset) = u32::try_from(max.offset.0 - self.base_offset.0)
            && max.timestamp > last_timestamp
        {
            self.entries.push(TimeEntry { timestamp: max.timestamp, relative_offset });
            self.last_timestamp = Some(max.timestamp);
        }
        Ok(())
    }

    pub(crate) fn is_tail_long(&self) -> bool {
        self.entries.is_tail_long()
    }

    /// Writes the buffered entries, without syncing.
    pub(crate) fn write_out(&mut self) -> io::Result<Arc<dyn File>> {
        self.entries.write_out()
    }

    /// Removes the entries at or after `offset`.
    pub(crate) fn truncate_to(&mut self, offset: Offset) -> io::Result<()> {
        let relative = offset.0 - self.base_offset.0;
        let found = self.entries.last_below(|entry| i64::from(entry.relative_offset) < relative)?;
        self.last_timestamp = None;
        self.entries.truncate(found.map_or(0, |(index, _)| index + 1))
    }

    pub(crate) fn seal(&mut self) -> io::Result<Arc<dyn File>> {
        self.entries.seal()
    }

    /// Returns whether the entries ascend. Reads the whole index.
    pub(crate) fn is_sane(&self) -> bool {
        let Ok(entries) = self.entries.load() else { return false };
        let ascends = |a: &TimeEntry, b: &TimeEntry| {
            a.timestamp < b.timestamp && a.relative_offset <= b.relative_offset
        };
        entries.is_sorted_by(ascends)
    }

    pub(crate) fn remove(&self) -> io::Result<()> {
        self.entries.remove()
    }

    pub(crate) fn close(&self) {
        self.entries.close();
    }
}
