//! Scans the batches that a share fetch has read, and records their positions in the file slice.

use std::hash::BuildHasher as _;
use std::io;
use std::ops::ControlFlow;

use coordinator::share_partition::{AcquiredRecords, FetchedBatch};
use model::batch::{BatchHeader, TimestampType};
use model::{Millis, Offset};
use replication::{FetchIsolation, PartitionRead};
use storage::AbortedTxn;
use storage::log::LogSlice;
use storage::stored_records::with_records;

/// The batches that were scanned.
#[derive(Debug)]
pub(super) struct ScannedBatches {
    slice: LogSlice,
    pub(super) batches: Vec<FetchedBatch>,
    /// End of the records that are visible to the group.
    pub(super) end: Offset,
    pub(super) has_ages: bool,
    /// Where each batch begins in the slice, and where the last one ends.
    positions: Vec<usize>,
}

/// Selects the keys and ages to read from each record, which requires decompressing the batch.
pub(super) struct Details<'a> {
    /// The keys are hashed in the batches that end at or after this offset.
    pub(super) keys_from: Option<Offset>,
    pub(super) hasher: &'a foldhash::fast::RandomState,
    /// The time at which the ages are taken.
    pub(super) ages_at: Option<Millis>,
}

impl ScannedBatches {
    /// Scans the batches at the front of `read`, up to the one that holds the record before `until`.
    /// Returns `None` if nothing was read.
    pub(super) fn scan(
        read: PartitionRead,
        until: Offset,
        isolation: FetchIsolation,
        details: &Details<'_>,
    ) -> io::Result<Option<Self>> {
        let Some(slice) = read.slice else { return Ok(None) };
        let is_committed = isolation == FetchIsolation::TxnCommitted;
        let end = if is_committed { read.last_stable_offset } else { read.high_watermark };
        let aborted = &read.aborted_transactions;
        let (mut batches, mut positions) = (Vec::new(), vec![0]);
        let mut with_records = Vec::new();
        slice.visit_headers(|position, header| {
            batches.push(FetchedBatch {
                first_offset: header.base_offset,
                last_offset: header.last_offset(),
                is_skipped: header.attributes.is_control()
                    || header.records_count == 0
                    || is_aborted(header, aborted),
                keys: None,
                ages_ms: None,
            });
            positions.push(position + header.size());
            if details.ages_at.is_some() || details.keys_from.is_some_and(|from| header.last_offset() >= from)
            {
                with_records.push(*header);
            }
            if header.next_offset() < until { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        let mut found = Self { slice, batches, end, has_ages: details.ages_at.is_some(), positions };
        found.read_details(&with_records, details)?;
        Ok(Some(found))
    }

    /// Reads the records of the last batches, whose `headers` are given.
    fn read_details(&mut self, headers: &[BatchHeader], details: &Details<'_>) -> io::Result<()> {
        let mut bytes = Vec::new();
        let skipped = self.batches.len() - headers.len();
        let batches = self.batches.iter_mut().zip(self.positions.windows(2)).skip(skipped);
        for ((batch, bounds), header) in batches.zip(headers) {
            if batch.is_skipped {
                continue;
            }
            bytes.clear();
            self.slice.part(bounds[0]..bounds[1]).read_to(&mut bytes)?;
            details
                .read(header, &bytes, batch)
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        }
        Ok(())
    }

    /// Returns the part of the slice that holds the acquired records.
    pub(super) fn slice_of(&self, acquired: &[AcquiredRecords]) -> LogSlice {
        let (Some(first), Some(last)) = (acquired.first(), acquired.last()) else {
            return self.slice.part(0..0);
        };
        let from = self.batches.partition_point(|batch| batch.last_offset < first.first_offset);
        let to = self.batches.partition_point(|batch| batch.first_offset <= last.last_offset);
        let position = |index: usize| self.positions.get(index).copied().unwrap_or(self.slice.len());
        self.slice.part(position(from)..position(to))
    }
}

fn is_aborted(header: &BatchHeader, aborted: &[AbortedTxn]) -> bool {
    header.attributes.is_transactional()
        && aborted.iter().any(|transaction| {
            transaction.producer_id == header.producer_id
                && (transaction.first_offset..transaction.last_offset).contains(&header.base_offset)
        })
}

impl Details<'_> {
    fn read(&self, header: &BatchHeader, bytes: &[u8], batch: &mut FetchedBatch) -> Result<(), String> {
        with_records(header, bytes, |records| {
            let (mut keys, mut ages_ms) = (Vec::new(), Vec::new());
            for record in records {
                let record = record.map_err(|error| error.to_string())?;
                let offset = Offset(header.base_offset.0.saturating_add(i64::from(record.offset_delta)));
                if self.keys_from.is_some() {
                    keys.push((offset, record.key.map(|key| self.hasher.hash_one(key))));
                }
                if let Some(now) = self.ages_at {
                    let timestamp = match header.attributes.timestamp_type() {
                        TimestampType::LogAppendTime => header.max_timestamp,
                        TimestampType::CreateTime => {
                            header.base_timestamp.saturating_add(record.timestamp_delta)
                        }
                    };
                    ages_ms.push((
                        offset,
                        if timestamp < 0 { 0 } else { now.0.saturating_sub(timestamp).max(0) },
                    ));
                }
            }
            batch.keys = self.keys_from.map(|_| keys);
            batch.ages_ms = self.ages_at.map(|_| ages_ms);
            Ok(())
        })
    }
}
