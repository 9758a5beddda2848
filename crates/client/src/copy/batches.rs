//! Inspects and adjusts whole batches without encoding their records again. Pure.

use std::fmt::Display;

use bytes::Bytes;
use model::batch::{MAGIC, check_crc};
use model::{
    Attributes, BATCH_HEADER_LEN, BatchHeader, Batches, Compression, LOG_OVERHEAD, LeaderEpoch, Offset,
    ProducerEpoch, ProducerId, Record, Records, TimestampType, decompress,
};

/// The largest batch that [`visit_records`] decodes.
pub const DECOMPRESSED_BYTES_MAX: usize = 64 << 20;
const HEADERS_MAX: usize = 100_000;

/// Returns the batches with their producer ids replaced. They are copied only if an id changes.
///
/// # Errors
/// Fails with a description if a batch is corrupt, or `map` returns `None`.
pub fn map_producer_ids(batches: &Bytes, map: impl Fn(i64) -> Option<i64>) -> Result<Bytes, String> {
    let (mut mapped, mut position) = (None, 0);
    for batch in Batches::new(batches) {
        let (header, batch) = batch.map_err(|error| error.to_string())?;
        let old = header.producer_id.0;
        let id = if header.has_producer_id() { map(old).ok_or("a producer id is too large")? } else { old };
        if id != old {
            // A new checksum would hide damage.
            check_crc(batch)
                .map_err(|error| format!("the batch at offset {}: {error}", header.base_offset))?;
            let bytes: &mut Vec<u8> = mapped.get_or_insert_with(|| batches.to_vec());
            let bytes = &mut bytes[position..position + batch.len()];
            BatchHeader { producer_id: ProducerId(id), ..header }.write_with_crc(bytes);
        }
        position += batch.len();
    }
    Ok(mapped.map_or_else(|| batches.clone(), Into::into))
}

/// Builds an empty batch that covers the offsets that compaction left without records at the end of a log.
#[must_use]
pub fn placeholder(from: i64, to: i64) -> Option<Bytes> {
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
    let mut batch = vec![0; BATCH_HEADER_LEN];
    header.write_with_crc(&mut batch);
    Some(batch.into())
}

/// Returns whether compaction has removed a record between offset `from` and the last of these batches.
#[must_use]
pub fn has_holes(mut headers: impl Iterator<Item = BatchHeader>, mut from: i64) -> bool {
    headers.any(|header| {
        let is_whole = header.base_offset.0 <= from && !header.is_sparse();
        from = header.next_offset().0;
        !is_whole
    })
}

/// Calls `visit` with the offset, timestamp and contents of each record of one batch, which may be a control batch or part of an aborted
/// transaction.
///
/// # Errors
/// The batch cannot be decoded, or exceeds the limits that protect a broker's memory.
pub fn visit_records(
    header: &BatchHeader,
    batch: &[u8],
    mut visit: impl FnMut(i64, i64, Record<'_>),
) -> Result<(), String> {
    let invalid = |error: &dyn Display| format!("the batch at offset {}: {error}", header.base_offset);
    check_crc(batch).map_err(|error| invalid(&error))?;
    let (mut block, mut plain) = (batch.get(BATCH_HEADER_LEN..).unwrap_or_default(), Vec::new());
    let codec = header.attributes.compression().map_err(|error| invalid(&error))?;
    if codec != Compression::None {
        decompress(codec, block, DECOMPRESSED_BYTES_MAX, &mut plain).map_err(|error| invalid(&error))?;
        block = &plain;
    }
    for record in Records::new(block, header.records_count) {
        let record = record.map_err(|error| invalid(&error))?;
        if record.headers.count() > HEADERS_MAX {
            return Err(invalid(&format_args!("a record has more than {HEADERS_MAX} headers")));
        }
        let timestamp = match header.attributes.timestamp_type() {
            TimestampType::CreateTime => header.base_timestamp.saturating_add(record.timestamp_delta),
            TimestampType::LogAppendTime => header.max_timestamp,
        };
        visit(header.base_offset.0.saturating_add(i64::from(record.offset_delta)), timestamp, record);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;

    use super::*;

    #[test]
    fn a_batch_that_expands_beyond_the_limit_is_refused() {
        let mut builder = BatchBuilder::new().with_compression(Compression::Zstd, None);
        builder.push(0, None, Some(&vec![0; DECOMPRESSED_BYTES_MAX]), &[]);
        let batch = builder.build();
        assert!(visit_records(&BatchHeader::parse(&batch).unwrap(), &batch, |_, _, _| {}).is_err());
    }

    #[test]
    fn skipped_offsets_and_thinned_batches_are_holes() {
        let batch = |offset| {
            let mut builder = BatchBuilder::new().with_base_offset(Offset(offset));
            builder.push(5, Some(b"k"), Some(b"v"), &[]);
            builder.build()
        };
        let has_holes = |batches: &[u8], from| has_holes(Batches::new(batches).map(|it| it.unwrap().0), from);
        assert!(!has_holes(&[batch(3), batch(4)].concat(), 3) && !has_holes(&[], 3));
        assert!(has_holes(&batch(4), 3) && has_holes(&[batch(3), batch(5)].concat(), 3));
        assert!(has_holes(&placeholder(3, 4).unwrap(), 3));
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
