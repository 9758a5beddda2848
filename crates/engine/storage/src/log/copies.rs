//! Appends batches copied from another cluster, on the leader, keeping their original offsets.
//!
//! ```text
//! bytes ──whole, intact batches in offset order?──▶ CopiedBatches ──at or after this log's end?──▶ append as a follower does
//! ```
//!
//! Copies may do what a producer may not: set their own offsets, include control batches and skip sequence
//! numbers.

use bytes::Bytes;
use model::batch::{Batches, check_crc};
use model::{BatchError, LeaderEpoch, Millis, Offset};

use super::{AppendError, AppendInfo, Log};

/// Position of the leader epoch in a batch. The checksum does not cover it.
const LEADER_EPOCH_AT: usize = 12;
/// Largest accepted offset. No real log reaches it, and it leaves offsets for records appended after the
/// copies.
const OFFSET_MAX: Offset = Offset(1 << 62);

/// The reason copied batches were rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCopy {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error("invalid batch offsets {base} to {last} after offset {before}")]
    Offsets { base: Offset, last: Offset, before: Offset },
    #[error("a batch that spans {offsets} offsets cannot hold {records} records")]
    Count { offsets: i64, records: i32 },
    #[error("invalid log start offset {0}")]
    LogStart(Offset),
}

/// Verified batches from another cluster's log. May be empty, to convey only the log start offset.
#[derive(Clone, Debug)]
pub struct CopiedBatches {
    bytes: Bytes,
    /// Start of each batch in `bytes`.
    positions: Vec<usize>,
    base_offset: Offset,
    log_start_offset: Offset,
    records: u64,
}

impl CopiedBatches {
    /// Verifies the batches. `log_start_offset` is that of the source log.
    ///
    /// # Errors
    /// A batch is corrupt or truncated, or has invalid offsets.
    pub fn check(bytes: Bytes, log_start_offset: Offset) -> Result<Self, InvalidCopy> {
        if !(Offset(0)..=OFFSET_MAX).contains(&log_start_offset) {
            return Err(InvalidCopy::LogStart(log_start_offset));
        }
        let mut copies = Self {
            bytes: Bytes::new(),
            positions: Vec::new(),
            base_offset: log_start_offset,
            log_start_offset,
            records: 0,
        };
        let (mut position, mut next) = (0, Offset(0));
        let mut batches = Batches::new(&bytes);
        for batch in batches.by_ref() {
            let (header, batch) = batch?;
            check_crc(batch)?;
            header.attributes.compression()?;
            let (base, last) = (header.base_offset, header.last_offset());
            if base < next || last < base || last > OFFSET_MAX {
                return Err(InvalidCopy::Offsets { base, last, before: Offset(next.0 - 1) });
            }
            let offsets = i64::from(header.last_offset_delta) + 1;
            if !(0..=offsets).contains(&i64::from(header.records_count)) {
                return Err(InvalidCopy::Count { offsets, records: header.records_count });
            }
            if copies.positions.is_empty() {
                copies.base_offset = base;
            }
            copies.positions.push(position);
            copies.records += u64::from(header.records_count.unsigned_abs());
            position += batch.len();
            next = header.next_offset();
        }
        if !batches.rest().is_empty() {
            return Err(BatchError::Truncated.into());
        }
        copies.bytes = bytes;
        Ok(copies)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }

    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.bytes.len()
    }

    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    #[must_use]
    pub fn records(&self) -> u64 {
        self.records
    }

    /// Returns the batches with their leader epoch set to `leader_epoch`.
    fn with_leader_epoch(&self, leader_epoch: LeaderEpoch) -> Bytes {
        let mut bytes = self.bytes.to_vec();
        for position in &self.positions {
            if let Some(field) =
                bytes.get_mut(position + LEADER_EPOCH_AT..).and_then(|rest| rest.first_chunk_mut())
            {
                *field = leader_epoch.0.to_be_bytes();
            }
        }
        bytes.into()
    }
}

impl Log {
    /// Returns the source's log start offset if this log must adopt it, because it is empty and ends before it.
    #[must_use]
    pub fn start_of_copies(&self, copies: &CopiedBatches) -> Option<Offset> {
        let is_empty = self.log_start_offset == self.log_end_offset;
        Some(copies.log_start_offset).filter(|start| is_empty && *start > self.log_end_offset)
    }

    /// Appends batches with their original offsets, which may lie past the log's end because compaction
    /// leaves gaps. Restart the log at [`Self::start_of_copies`] first.
    ///
    /// # Errors
    /// `OffsetTaken` if the log already has records at these offsets, or a disk error. Nothing was appended.
    pub fn append_copies(
        &mut self,
        copies: &CopiedBatches,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, AppendError> {
        if copies.is_empty() {
            return Ok(AppendInfo {
                base_offset: self.log_end_offset,
                last_offset: Offset(self.log_end_offset.0 - 1),
                log_append_time: None,
                log_start_offset: self.log_start_offset,
                leader_epoch,
                is_duplicate: false,
            });
        }
        if copies.base_offset < self.log_end_offset && self.begins_within(&copies.bytes).is_none() {
            let (base_offset, log_end_offset) = (copies.base_offset, self.log_end_offset);
            return Err(AppendError::OffsetTaken { base_offset, log_end_offset });
        }
        Ok(self.append_as_follower(copies.with_leader_epoch(leader_epoch), now)?)
    }
}
