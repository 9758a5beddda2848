//! The part of a lookup by time that reads batches. It needs no lock.

use std::path::PathBuf;
use std::sync::Arc;

use model::batch::{BatchHeader, TimestampType, check_crc};
use model::{LeaderEpoch, Offset};

use crate::error::StorageError;
use crate::extent::Extent;
use crate::location::{LOG_SUFFIX, LogLocation};
use crate::reader::{FileName, HeaderScan, LogSlice};
use crate::stored_records::with_records;

/// A record found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimestampOffset {
    pub offset: Offset,
    pub timestamp: i64,
    pub leader_epoch: LeaderEpoch,
}

/// A search of one slice for the first record at or after `from` whose timestamp is at least `timestamp`.
#[derive(Debug)]
pub(super) struct Search {
    pub(super) slice: LogSlice,
    pub(super) extent: Extent,
    pub(super) location: Arc<LogLocation>,
    pub(super) from: Offset,
    pub(super) timestamp: i64,
}

#[derive(Debug)]
pub(super) enum Outcome {
    Found(TimestampOffset),
    /// No record matches, and the batches end at this offset.
    NoneBelow(Offset),
}

impl FileName for Search {
    fn path(&self) -> PathBuf {
        self.location.path(self.extent.segment, LOG_SUFFIX)
    }
}

impl Search {
    pub(super) fn run(&self) -> Result<Outcome, StorageError> {
        let Self { slice, extent, from, timestamp, .. } = self;
        let corrupt = |position| move |reason| StorageError::Corrupt { path: self.path(), position, reason };
        let mut scan = HeaderScan::of_slice(slice, self).in_long_chunks();
        let (mut cursor, mut found) = (extent.cursor_at(extent.offsets.start), None);
        while let Some((position, header)) = scan.next()? {
            let header = cursor.accept(header).map_err(corrupt(position))?;
            // The batch after the match is checked too, since only it may reveal that the match has moved.
            if found.is_some() {
                break;
            }
            extent.check_base_offset(position, &header).map_err(corrupt(position))?;
            let record = scan.inspect(position, |batch| {
                // A damaged timestamp would make the search skip the right batch.
                check_crc(batch).map_err(|error| error.to_string())?;
                if header.max_timestamp < *timestamp {
                    return Ok(None);
                }
                first_record_at(&header, batch, *from, *timestamp)
            })?;
            let leader_epoch = header.partition_leader_epoch;
            found = record.map_err(corrupt(position))?.map(|(offset, timestamp)| TimestampOffset {
                offset,
                timestamp,
                leader_epoch,
            });
        }
        match found {
            Some(found) => Ok(Outcome::Found(found)),
            None if cursor.next_offset() > *from => Ok(Outcome::NoneBelow(cursor.next_offset())),
            // The lookup would repeat this search forever.
            None => Err(corrupt(extent.positions.start)(format!("the batches end before offset {from}"))),
        }
    }
}

/// Returns the offset and timestamp of the batch's first record at or after `from` whose timestamp is at
/// least `timestamp`.
///
/// # Errors
/// A description of the defect in the batch.
pub fn first_record_at(
    header: &BatchHeader,
    batch: &[u8],
    from: Offset,
    timestamp: i64,
) -> Result<Option<(Offset, i64)>, String> {
    if header.records_count == 0 {
        // Compaction removed all its records.
        return Ok(None);
    }
    with_records(header, batch, |records| {
        for record in records {
            let record = record.map_err(|error| error.to_string())?;
            let offset = Offset(header.base_offset.0.saturating_add(i64::from(record.offset_delta)));
            let record_timestamp = match header.attributes.timestamp_type() {
                TimestampType::LogAppendTime => header.max_timestamp,
                TimestampType::CreateTime => header.base_timestamp.saturating_add(record.timestamp_delta),
            };
            if record_timestamp >= timestamp && offset >= from {
                return Ok(Some((offset, record_timestamp)));
            }
        }
        Ok(None)
    })
}
