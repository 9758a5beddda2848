//! Remaps the producer IDs in copied batches. Pure.
//!
//! Every cluster allocates producer IDs from 0. A copied batch of producer 5 and the first batch of the
//! target's own producer 5 would look like duplicates, and the second would be dropped. Copied IDs are
//! therefore moved to a range that no cluster allocates.

use bytes::Bytes;
use model::batch::{CRC_FROM, MAGIC, check_crc, crc};
use model::{
    Attributes, BATCH_HEADER_LEN, BatchHeader, Batches, LOG_OVERHEAD, LeaderEpoch, Offset, ProducerEpoch,
    ProducerId,
};

/// Added to each copied producer ID; no cluster has allocated this many. Importing a copy adds it again,
/// which keeps the producers of both earlier clusters apart.
const PRODUCER_ID_OFFSET: i64 = 1 << 56;

/// Batches as they are written to the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Renamed {
    pub(super) batches: Bytes,
    /// Number of records, excluding control records.
    pub(super) records: u64,
}

/// # Errors
/// Fails with a description if a batch is corrupt.
pub(super) fn rename(batches: &Bytes) -> Result<Renamed, String> {
    let (mut renamed, mut position, mut records) = (None, 0, 0);
    for batch in Batches::new(batches) {
        let (header, batch) = batch.map_err(|error| error.to_string())?;
        if !header.attributes.is_control() {
            records += u64::try_from(header.records_count).unwrap_or(0);
        }
        if header.has_producer_id() {
            check_crc(batch)
                .map_err(|error| format!("the batch at offset {}: {error}", header.base_offset))?;
            let id =
                header.producer_id.0.checked_add(PRODUCER_ID_OFFSET).ok_or("a producer id is too large")?;
            let bytes: &mut Vec<u8> = renamed.get_or_insert_with(|| batches.to_vec());
            let bytes = &mut bytes[position..position + batch.len()];
            let mut header = BatchHeader { producer_id: ProducerId(id), ..header };
            bytes[..BATCH_HEADER_LEN].copy_from_slice(&header.encode());
            header.crc = crc(&bytes[CRC_FROM..]);
            bytes[..BATCH_HEADER_LEN].copy_from_slice(&header.encode());
        }
        position += batch.len();
    }
    Ok(Renamed { batches: renamed.map_or_else(|| batches.clone(), Into::into), records })
}

/// Builds an empty batch that covers the offsets that compaction left without records at the end of a log.
pub(super) fn placeholder(from: i64, to: i64) -> Option<Bytes> {
    let last_offset_delta = i32::try_from(to - from - 1).ok().filter(|delta| *delta >= 0)?;
    let mut header = BatchHeader {
        base_offset: Offset(from),
        batch_length: (BATCH_HEADER_LEN - LOG_OVERHEAD) as i32,
        partition_leader_epoch: LeaderEpoch::NONE,
        magic: MAGIC,
        crc: 0,
        attributes: Attributes::default(),
        last_offset_delta,
        base_timestamp: -1,
        max_timestamp: -1,
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch::NONE,
        base_sequence: -1,
        records_count: 0,
    };
    header.crc = crc(&header.encode()[CRC_FROM..]);
    Some(Bytes::copy_from_slice(&header.encode()))
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;

    use super::*;

    fn batch(base_offset: i64, producer: Option<i64>) -> Bytes {
        let mut builder = BatchBuilder::new().with_base_offset(Offset(base_offset));
        if let Some(id) = producer {
            builder = builder.with_producer(ProducerId(id), ProducerEpoch(3), 7);
        }
        builder.push(5, Some(b"k"), Some(b"v"), &[]);
        builder.build()
    }

    fn ids(batches: &Bytes) -> Vec<i64> {
        let checked = Batches::new(batches).map(|batch| {
            let (header, bytes) = batch.unwrap();
            check_crc(bytes).unwrap();
            header.producer_id.0
        });
        checked.collect()
    }

    #[test]
    fn copied_producer_ids_do_not_collide_with_local_ones() {
        let batches = Bytes::from([batch(0, Some(5)), batch(1, None), batch(2, Some(0))].concat());
        let once = rename(&batches).unwrap();
        assert_eq!(
            (ids(&once.batches), once.records),
            (vec![PRODUCER_ID_OFFSET + 5, -1, PRODUCER_ID_OFFSET], 3)
        );
        assert_eq!(
            ids(&rename(&once.batches).unwrap().batches),
            [2 * PRODUCER_ID_OFFSET + 5, -1, 2 * PRODUCER_ID_OFFSET]
        );
        let mut damaged = batches.to_vec();
        damaged[BATCH_HEADER_LEN] ^= 1;
        assert!(rename(&damaged.into()).unwrap_err().contains("offset 0"), "no new checksum hides it");
    }

    #[test]
    fn offset_gaps_get_a_placeholder_batch() {
        let batch = placeholder(7, 12).unwrap();
        let (header, bytes) = Batches::new(&batch).next().unwrap().unwrap();
        check_crc(bytes).unwrap();
        assert_eq!(
            (header.base_offset, header.next_offset(), header.records_count),
            (Offset(7), Offset(12), 0)
        );
        assert_eq!(placeholder(7, 7), None);
    }
}
