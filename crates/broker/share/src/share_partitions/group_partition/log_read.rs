//! Scans the batches that a share fetch has read, and records their positions in the file slice.

use std::hash::BuildHasher;
use std::io;
use std::ops::ControlFlow;

use coordinator::share_partition::{AcquiredRecords, FetchedBatch};
use model::Offset;
use model::batch::BatchHeader;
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
    /// Where each batch begins in the slice, and where the last one ends.
    positions: Vec<usize>,
}

impl ScannedBatches {
    /// Scans the batches at the front of `read`, up to the one that holds the record before `until`. With `keys_from`, hashes the keys
    /// of the batches that end at or after that offset. Returns `None` if nothing was read.
    pub(super) fn scan(
        read: PartitionRead,
        until: Offset,
        isolation: FetchIsolation,
        keys_from: Option<Offset>,
        hasher: &impl BuildHasher,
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
            });
            positions.push(position + header.size());
            if keys_from.is_some_and(|from| header.last_offset() >= from) {
                with_records.push(*header);
            }
            if header.next_offset() < until { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        let mut found = Self { slice, batches, end, positions };
        found.read_keys(&with_records, hasher)?;
        Ok(Some(found))
    }

    /// Hashes the keys of the last batches, whose `headers` are given.
    fn read_keys(&mut self, headers: &[BatchHeader], hasher: &impl BuildHasher) -> io::Result<()> {
        let mut bytes = Vec::new();
        let skipped = self.batches.len() - headers.len();
        let batches = self.batches.iter_mut().zip(self.positions.windows(2)).skip(skipped);
        for ((batch, bounds), header) in batches.zip(headers) {
            if batch.is_skipped {
                continue;
            }
            bytes.clear();
            self.slice.part(bounds[0]..bounds[1]).read_to(&mut bytes)?;
            batch.keys = Some(keys(header, &bytes, hasher)?);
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

/// Returns each record's offset, and a hash of its key if it has one.
fn keys(
    header: &BatchHeader,
    batch: &[u8],
    hasher: &impl BuildHasher,
) -> io::Result<Vec<(Offset, Option<u64>)>> {
    let keys = with_records(header, batch, |records| {
        let keys = records.map(|record| {
            let record = record.map_err(|error| error.to_string())?;
            let offset = Offset(header.base_offset.0.saturating_add(i64::from(record.offset_delta)));
            Ok((offset, record.key.map(|key| hasher.hash_one(key))))
        });
        keys.collect()
    });
    keys.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}
