//! The batches that replace damaged ones whose records are given up. They keep the outcome of each transaction that ended there: without
//! its marker, a transaction would merge with its producer's next one.

use model::batch::{Attributes, MAGIC};
use model::{BatchHeader, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId};

use crate::cleaner::{CleanError, empty_batch};
use crate::damage::Damage;
use crate::log_manager::ManagedLog;

/// Returns the batches in order. The last one ends where the damage ends. Slow.
pub(super) fn placeholders(
    log: &ManagedLog,
    damage: &Damage,
    now: Millis,
) -> Result<Vec<(BatchHeader, Vec<u8>)>, CleanError> {
    let log = log.lock()?;
    let epoch_at = |offset| log.epoch_for_offset(offset).unwrap_or(LeaderEpoch::NONE);
    let mut batches = Vec::new();
    for (offset, mut batch) in log.lost_markers(damage, now)? {
        // Neither field is covered by the checksum.
        batch[..8].copy_from_slice(&offset.0.to_be_bytes());
        batch[12..16].copy_from_slice(&epoch_at(offset).0.to_be_bytes());
        batches.extend(BatchHeader::parse(&batch).ok().map(|header| (header, batch)));
    }
    if batches.last().is_none_or(|(header, _)| header.next_offset() < damage.to) {
        let mut batch = Vec::new();
        batches.push((placeholder(damage, epoch_at(Offset(damage.to.0 - 1)), &mut batch), batch));
    }
    Ok(batches)
}

/// Builds a batch without records at the last damaged offset, as compaction leaves them, so that readers move on.
fn placeholder(damage: &Damage, epoch: LeaderEpoch, batch: &mut Vec<u8>) -> BatchHeader {
    let header = BatchHeader {
        base_offset: Offset(damage.to.0 - 1),
        batch_length: 0,
        partition_leader_epoch: epoch,
        magic: MAGIC,
        crc: 0,
        attributes: Attributes(0),
        last_offset_delta: 0,
        base_timestamp: -1,
        max_timestamp: -1,
        producer_id: ProducerId(-1),
        producer_epoch: ProducerEpoch(-1),
        base_sequence: -1,
        records_count: 0,
    };
    empty_batch(&header, batch)
}
