//! Remaps the producer IDs in copied batches. Pure.
//!
//! Every cluster allocates producer IDs from 0. A copied batch of producer 5 and the first batch of the
//! target's own producer 5 would look like duplicates, and the second would be dropped. Copied IDs are
//! therefore moved to a range that no cluster allocates.

use bytes::Bytes;
use client::copy::map_producer_ids;
use model::Batches;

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
    let batches = map_producer_ids(batches, |id| id.checked_add(PRODUCER_ID_OFFSET))?;
    let headers = Batches::new(&batches).map_while(Result::ok).map(|(header, _)| header);
    let records = headers
        .filter(|header| !header.attributes.is_control())
        .map(|header| u64::from(header.records_count.max(0).unsigned_abs()))
        .sum();
    Ok(Renamed { batches, records })
}

#[cfg(test)]
mod tests {

    use model::batch::check_crc;
    use model::{BATCH_HEADER_LEN, BatchBuilder, Offset, ProducerEpoch, ProducerId};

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
}
