//! Decodes fetched bytes into records. Pure: no I/O.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use bytes::Bytes;
use model::batch::check_crc;
use model::compression::{CompressionError, DECOMPRESSED_BYTES_MAX};
use model::{BATCH_HEADER_LEN, BatchHeader, Batches, Compression, Records, TimestampType, decompress};
use protocol::messages::fetch::AbortedTransaction;

use super::aborted::AbortedTransactions;
use crate::Record;

/// Decompressed size up to which a batch is searched for the timestamp of a record. The console does that in a broker's memory.
const SEARCHED_BYTES_MAX: usize = 4 << 20;

/// The fetched data of one partition.
pub(crate) struct Fetched<'a> {
    pub(crate) topic: &'a Arc<str>,
    pub(crate) partition: i32,
    pub(crate) bytes: Bytes,
    /// Records outside this range are skipped, because brokers return whole batches.
    pub(crate) wanted: Range<i64>,
    /// Producer ID and first offset of each aborted transaction.
    pub(crate) aborted: Vec<AbortedTransaction>,
}

impl Fetched<'_> {
    /// Appends the records to `out`, and returns the next offset to fetch.
    ///
    /// # Errors
    /// Describes the data that could not be decoded.
    pub(crate) fn decode(self, out: &mut Vec<Record>) -> Result<i64, String> {
        self.visit(DECOMPRESSED_BYTES_MAX, |record| {
            out.push(record);
            ControlFlow::Continue(())
        })
    }

    /// Passes the records to `accept` until it refuses one, and returns the next offset to fetch. A batch may have `batch_bytes_max`
    /// when it is decompressed.
    pub(crate) fn visit(
        self,
        batch_bytes_max: usize,
        mut accept: impl FnMut(Record) -> ControlFlow<()>,
    ) -> Result<i64, String> {
        let mut aborted = AbortedTransactions::new(&self.aborted);
        let mut next = self.wanted.start;
        let bytes = self.bytes.clone();
        for batch in Batches::new(&bytes) {
            let (header, whole) = match batch.map_err(|error| error.to_string()).and_then(verified) {
                Ok(batch) => batch,
                // Deliver the intact records first. The next fetch starts at the damage.
                Err(_) if next > self.wanted.start => break,
                Err(error) => return Err(error),
            };
            let is_skipped = aborted.skips(&header, whole);
            if header.next_offset().0 <= self.wanted.start {
                continue;
            }
            next = header.next_offset().0;
            if !is_skipped {
                let at = || format!("the batch at offset {}", header.base_offset);
                let refused = self.records(&header, &bytes.slice_ref(whole), batch_bytes_max, &mut accept);
                if let Some(offset) = refused.map_err(|error| format!("{}: {error}", at()))? {
                    return Ok(offset);
                }
            }
            if next >= self.wanted.end {
                return Ok(self.wanted.end);
            }
        }
        Ok(next)
    }

    /// Returns the offset of the record that `accept` has refused.
    fn records(
        &self,
        header: &BatchHeader,
        batch: &Bytes,
        bytes_max: usize,
        accept: &mut impl FnMut(Record) -> ControlFlow<()>,
    ) -> Result<Option<i64>, String> {
        let codec = header.attributes.compression().map_err(|error| error.to_string())?;
        let mut block = batch.slice(BATCH_HEADER_LEN..);
        if codec != Compression::None {
            let mut plain = Vec::new();
            decompress(codec, &block, bytes_max, &mut plain).map_err(|error| error.to_string())?;
            block = plain.into();
        }
        let timestamp_type = header.attributes.timestamp_type();
        let share = |bytes: &[u8]| block.slice_ref(bytes);
        for record in Records::new(&block, header.records_count) {
            let record = record.map_err(|error| error.to_string())?;
            let offset = header.base_offset.0.saturating_add(i64::from(record.offset_delta));
            if !self.wanted.contains(&offset) {
                continue;
            }
            let timestamp = timestamp_of(header, record.timestamp_delta);
            let flow = accept(Record {
                topic: Arc::clone(self.topic),
                partition: self.partition,
                offset,
                timestamp,
                timestamp_type,
                leader_epoch: header.partition_leader_epoch.0,
                key: record.key.map(share),
                value: record.value.map(share),
                headers: record.headers.map(|(name, value)| (share(name), value.map(share))).collect(),
            });
            if flow.is_break() {
                return Ok(Some(offset));
            }
        }
        Ok(None)
    }
}

fn verified((header, batch): (BatchHeader, &[u8])) -> Result<(BatchHeader, &[u8]), String> {
    let (first, last) = (header.base_offset, header.last_offset());
    check_crc(batch)
        .map_err(|error| format!("the batch with offsets {first} to {last} is damaged: {error}"))?;
    Ok((header, batch))
}

/// Returns the timestamp of the first record in `wanted`, and the offset after the batches that were read. Decodes no batch
/// after that record's.
pub(crate) fn first_timestamp(bytes: &Bytes, wanted: Range<i64>) -> Result<(Option<i64>, i64), String> {
    let mut next = wanted.start;
    for batch in Batches::new(bytes) {
        let (header, whole) = verified(batch.map_err(|error| error.to_string())?)?;
        if header.next_offset().0 <= next {
            continue;
        }
        next = header.next_offset().0.min(wanted.end);
        let timestamp = timestamp_in(&header, &whole[BATCH_HEADER_LEN..], &wanted)
            .map_err(|error| format!("the batch at offset {}: {error}", header.base_offset))?;
        if timestamp.is_some() || next == wanted.end {
            return Ok((timestamp, next));
        }
    }
    Ok((None, next))
}

/// Returns the timestamp of a batch's first record in `wanted`. Above [`SEARCHED_BYTES_MAX`], returns that of the batch's start.
fn timestamp_in(header: &BatchHeader, block: &[u8], wanted: &Range<i64>) -> Result<Option<i64>, String> {
    if header.attributes.is_control() || header.base_offset.0 >= wanted.end {
        return Ok(None);
    }
    let (codec, mut plain) =
        (header.attributes.compression().map_err(|error| error.to_string())?, Vec::new());
    let block = match codec {
        Compression::None => block,
        _ => match decompress(codec, block, SEARCHED_BYTES_MAX, &mut plain) {
            Ok(()) => &plain,
            // A delete horizon takes the place of the base timestamp.
            Err(CompressionError::TooLarge { .. }) if header.attributes.has_delete_horizon() => {
                return Ok(Some(header.max_timestamp));
            }
            Err(CompressionError::TooLarge { .. }) => return Ok(Some(timestamp_of(header, 0))),
            Err(error) => return Err(error.to_string()),
        },
    };
    for record in Records::new(block, header.records_count) {
        let record = record.map_err(|error| error.to_string())?;
        if wanted.contains(&header.base_offset.0.saturating_add(record.offset_delta.into())) {
            return Ok(Some(timestamp_of(header, record.timestamp_delta)));
        }
    }
    Ok(None)
}

fn timestamp_of(header: &BatchHeader, timestamp_delta: i64) -> i64 {
    match header.attributes.timestamp_type() {
        TimestampType::CreateTime => header.base_timestamp.saturating_add(timestamp_delta),
        TimestampType::LogAppendTime => header.max_timestamp,
    }
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, ControlRecordType, Offset, ProducerEpoch, ProducerId};

    use super::*;

    fn batch(base_offset: i64, producer: Option<i64>, codec: Compression, values: &[&str]) -> Bytes {
        let mut builder =
            BatchBuilder::new().with_base_offset(Offset(base_offset)).with_compression(codec, None);
        if let Some(id) = producer {
            builder = builder.with_producer(ProducerId(id), ProducerEpoch(0), 0).transactional();
        }
        values.iter().for_each(|value| builder.push(5, None, Some(value.as_bytes()), &[("h", None)]));
        builder.build()
    }

    fn marker(base_offset: i64, producer: i64, kind: ControlRecordType) -> Bytes {
        let builder = BatchBuilder::new().with_base_offset(Offset(base_offset)).transactional().control();
        let mut builder = builder.with_producer(ProducerId(producer), ProducerEpoch(0), -1);
        builder.push(5, Some(&kind.key()), Some(&[0; 6]), &[]);
        builder.build()
    }

    fn read(bytes: Bytes, wanted: Range<i64>, aborted: &[(i64, i64)]) -> (Vec<String>, i64) {
        let aborted = aborted.iter().map(|(producer_id, first_offset)| AbortedTransaction {
            producer_id: *producer_id,
            first_offset: *first_offset,
            ..AbortedTransaction::default()
        });
        let fetched =
            Fetched { topic: &Arc::from("t"), partition: 0, bytes, wanted, aborted: aborted.collect() };
        let mut records = Vec::new();
        let next = fetched.decode(&mut records).unwrap();
        let text = |record: &Record| {
            format!("{} {}", record.offset, String::from_utf8_lossy(record.value.as_deref().unwrap()))
        };
        (records.iter().map(text).collect(), next)
    }

    #[test]
    fn records_outside_the_requested_range_are_skipped() {
        for codec in Compression::ALL {
            let bytes =
                [batch(0, None, codec, &["a", "b", "c"]), batch(3, None, codec, &["d", "e"])].concat();
            assert_eq!(
                read(bytes.clone().into(), 1..4, &[]),
                (vec!["1 b".into(), "2 c".into(), "3 d".into()], 4)
            );
            // Brokers may truncate the last batch of a response.
            let cut = Bytes::from(bytes).slice(..bytes_of_first(codec) + 20);
            assert_eq!(read(cut, 2..9, &[]), (vec!["2 c".into()], 3));
        }
    }

    #[test]
    fn a_damaged_batch_is_reported_after_the_intact_ones() {
        let none = Compression::None;
        let mut bytes = [batch(0, None, none, &["a"]), batch(1, None, none, &["b", "c"])].concat();
        *bytes.last_mut().unwrap() ^= 1;
        assert_eq!(read(bytes.clone().into(), 0..9, &[]), (vec!["0 a".into()], 1));
        let topic = &Arc::from("t");
        let fetched = Fetched { topic, partition: 0, bytes: bytes.into(), wanted: 1..9, aborted: Vec::new() };
        assert!(fetched.decode(&mut Vec::new()).unwrap_err().contains("offsets 1 to 2 is damaged"));
    }

    fn bytes_of_first(codec: Compression) -> usize {
        batch(0, None, codec, &["a", "b", "c"]).len()
    }

    #[test]
    fn aborted_records_are_skipped_until_the_abort_marker() {
        let none = Compression::None;
        let parts = [
            batch(0, Some(7), none, &["lost"]),
            batch(1, Some(8), none, &["kept"]),
            marker(2, 7, ControlRecordType::Abort),
            batch(3, Some(7), none, &["kept too"]),
            marker(4, 8, ControlRecordType::Commit),
            marker(5, 7, ControlRecordType::Commit),
        ];
        let (records, next) = read(parts.concat().into(), 0..i64::MAX, &[(7, 0)]);
        assert_eq!((records, next), (vec!["1 kept".to_owned(), "3 kept too".to_owned()], 6));
    }

    #[test]
    fn a_record_is_dated_exactly_unless_its_batch_is_huge() {
        for (value_bytes, expected) in [(1, 20), (SEARCHED_BYTES_MAX, 10)] {
            let mut builder =
                BatchBuilder::new().with_base_offset(Offset(1)).with_compression(Compression::Lz4, None);
            builder.push(10, None, Some(&vec![0; value_bytes]), &[]);
            builder.push(20, None, None, &[]);
            let bytes = [marker(0, 1, ControlRecordType::Commit), builder.build()].concat().into();
            assert_eq!(first_timestamp(&bytes, 0..1), Ok((None, 1)));
            assert_eq!(first_timestamp(&bytes, 0..9), Ok((Some(10), 3)));
            assert_eq!(first_timestamp(&bytes, 2..9), Ok((Some(expected), 3)));
        }
    }
}
