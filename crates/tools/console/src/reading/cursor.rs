//! Takes fetched batches apart, one record at a time.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use client::{AbortedTransactions, Record};
use model::{
    BATCH_HEADER_LEN, BatchHeader, Batches, Compression, CompressionError, Records, TimestampType, decompress,
};
use protocol::messages::fetch::PartitionData;

use crate::compute;
use crate::memory::{Allowance, Reservation};

/// A header can take two bytes in a batch, but takes 64 in a [`Record`].
const HEADERS_MAX: usize = 100_000;

/// The committed records of one partition of a fetch response, without transaction markers.
#[derive(Debug)]
pub(crate) struct Cursor {
    topic: Arc<str>,
    partition: i32,
    /// The offsets that are wanted and have not been returned.
    offsets: Range<i64>,
    batches: Bytes,
    aborted: AbortedTransactions,
    block: Option<Block>,
    allowance: Allowance,
}

/// Records that were skipped. The cursor continues after them.
#[derive(Debug)]
pub(crate) struct Unreadable {
    /// The partition and offset.
    pub(crate) what: String,
    pub(crate) why: String,
}

/// The remaining records of a decompressed batch.
#[derive(Debug)]
struct Block {
    header: BatchHeader,
    codec: Compression,
    records: Bytes,
}

/// Holds the reservation for as long as any record of the batch is in use.
struct Decompressed {
    bytes: Vec<u8>,
    _reservation: Option<Reservation>,
}

impl AsRef<[u8]> for Decompressed {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Cursor {
    pub(crate) fn new(
        topic: &Arc<str>,
        data: PartitionData,
        offsets: Range<i64>,
        allowance: Allowance,
    ) -> Self {
        Self {
            topic: Arc::clone(topic),
            partition: data.partition_index,
            offsets,
            aborted: AbortedTransactions::new(data.aborted_transactions.as_deref().unwrap_or_default()),
            batches: if let protocol::Records::Bytes(bytes) = data.records { bytes } else { Bytes::new() },
            block: None,
            allowance,
        }
    }

    /// Returns the offset at which reading continues.
    pub(crate) fn position(&self) -> i64 {
        self.offsets.start.min(self.offsets.end)
    }

    /// Returns the size of the batches that have not been opened.
    pub(crate) fn bytes_left(&self) -> usize {
        self.batches.len()
    }

    /// Returns the next record, with the codec of its batch.
    pub(crate) async fn next(&mut self) -> Option<Result<(Record, Compression), Unreadable>> {
        while !self.offsets.is_empty() {
            compute::pace().await;
            let step = match self.block.take() {
                Some(block) => self.take_record(block),
                None if self.batches.is_empty() => break,
                None => self.open_batch().await.map(|()| None),
            };
            if let Some(item) = step.transpose() {
                return Some(item);
            }
        }
        None
    }

    async fn open_batch(&mut self) -> Result<(), Unreadable> {
        let batches = std::mem::take(&mut self.batches);
        let Some(first) = Batches::new(&batches).next() else { return Ok(()) };
        let (header, batch) = first.map_err(|error| self.unreadable(self.offsets.start, &error))?;
        self.batches = batches.slice(batch.len()..);
        if let Err(error) = model::batch::check_crc(batch) {
            return Err(self.skip_batch(&header, &format!("the batch is damaged: {error}")));
        }
        if self.aborted.skips(&header, batch) || header.next_offset().0 <= self.offsets.start {
            self.advance(header.next_offset().0);
        } else if header.base_offset.0 >= self.offsets.end {
            self.advance(self.offsets.end);
        } else {
            let packed = batches.slice_ref(batch.get(BATCH_HEADER_LEN..).unwrap_or_default());
            let block = unpack(header, packed, &self.allowance).await;
            self.block = Some(block.map_err(|why| self.skip_batch(&header, &why))?);
        }
        Ok(())
    }

    /// Parses one record, and returns it if it is wanted.
    fn take_record(&mut self, block: Block) -> Result<Option<(Record, Compression)>, Unreadable> {
        let Block { header, codec, records } = block;
        let mut parser = Records::new(&records, i32::from(!records.is_empty()));
        let Some(parsed) = parser.next() else {
            self.advance(header.next_offset().0);
            return Ok(None);
        };
        let record = parsed.map_err(|error| self.skip_batch(&header, &error))?;
        let rest = records.slice(records.len() - parser.remaining_bytes()..);
        self.block = Some(Block { header, codec, records: rest });
        let offset = header.base_offset.0.saturating_add(i64::from(record.offset_delta));
        let is_wanted = self.offsets.contains(&offset);
        self.advance(offset.saturating_add(1));
        if !is_wanted {
            return Ok(None);
        }
        if record.headers.len() > HEADERS_MAX {
            let why = format!("the record has {} headers; read it with ottla consume", record.headers.len());
            return Err(self.unreadable(offset, &why));
        }
        let timestamp_type = header.attributes.timestamp_type();
        let share = |bytes: &[u8]| records.slice_ref(bytes);
        let record = Record {
            topic: Arc::clone(&self.topic),
            partition: self.partition,
            offset,
            timestamp: match timestamp_type {
                TimestampType::CreateTime => header.base_timestamp.saturating_add(record.timestamp_delta),
                TimestampType::LogAppendTime => header.max_timestamp,
            },
            timestamp_type,
            leader_epoch: header.partition_leader_epoch.0,
            key: record.key.map(share),
            value: record.value.map(share),
            headers: record.headers.map(|(name, value)| (share(name), value.map(share))).collect(),
        };
        Ok(Some((record, codec)))
    }

    fn advance(&mut self, offset: i64) {
        self.offsets.start = self.offsets.start.max(offset);
    }

    fn skip_batch(&mut self, header: &BatchHeader, why: &dyn std::fmt::Display) -> Unreadable {
        self.advance(header.next_offset().0);
        let (first, last) = (header.base_offset.0, header.last_offset().0);
        let what = format!("{}-{}, offsets {first} to {last}", self.topic, self.partition);
        Unreadable { what, why: why.to_string() }
    }

    fn unreadable(&self, offset: i64, why: &dyn std::fmt::Display) -> Unreadable {
        Unreadable {
            what: format!("{}-{}, offset {offset}", self.topic, self.partition),
            why: why.to_string(),
        }
    }
}

async fn unpack(header: BatchHeader, packed: Bytes, allowance: &Allowance) -> Result<Block, String> {
    let codec = header.attributes.compression().map_err(|error| error.to_string())?;
    if codec == Compression::None {
        return Ok(Block { header, codec, records: packed });
    }
    // The size is unknown, so the reservation doubles until the batch fits.
    let (mut limit, limit_max) = (allowance.covered_bytes, allowance.batch_bytes_max());
    loop {
        let reservation = match limit > allowance.covered_bytes {
            true => Some(allowance.reserve(limit).await.map_err(|failure| failure.to_string())?),
            false => None,
        };
        let mut bytes = Vec::new();
        match decompress(codec, &packed, limit, &mut bytes) {
            Ok(()) => {
                let records = Bytes::from_owner(Decompressed { bytes, _reservation: reservation });
                return Ok(Block { header, codec, records });
            }
            Err(CompressionError::TooLarge { .. }) if limit < limit_max => limit = (2 * limit).min(limit_max),
            Err(error @ CompressionError::TooLarge { .. }) => {
                return Err(format!("{error}; try ottla consume"));
            }
            Err(error) => return Err(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, EndTxnMarker, Offset, ProducerEpoch, ProducerId, TransactionMarker};
    use protocol::messages::fetch::AbortedTransaction;

    use super::*;
    use crate::host::SingleBroker;
    use crate::identity::Holder;
    use crate::memory::Memory;

    /// Returns an allowance of 32 MiB, in which a batch may have 16 MiB.
    fn allowance() -> Allowance {
        Allowance::new(&Memory::new(Arc::new(SingleBroker(64 << 20))), Holder::User("a".to_owned()))
    }

    fn batch(offset: i64, producer: i64, values: &[&str]) -> Vec<u8> {
        let mut batch = BatchBuilder::new().with_base_offset(Offset(offset));
        if producer >= 0 {
            batch = batch.with_producer(ProducerId(producer), ProducerEpoch(0), 0).transactional();
        }
        for value in values {
            batch.push(1000 + offset, None, Some(value.as_bytes()), &[]);
        }
        batch.build().to_vec()
    }

    fn marker(offset: i64, producer: i64, marker: TransactionMarker) -> Vec<u8> {
        let end = EndTxnMarker { marker, coordinator_epoch: 0 };
        let mut bytes = end.batch(0, ProducerId(producer), ProducerEpoch(0)).to_vec();
        bytes[..8].copy_from_slice(&offset.to_be_bytes());
        bytes
    }

    fn data(log: &[Vec<u8>]) -> PartitionData {
        PartitionData { records: protocol::Records::Bytes(log.concat().into()), ..PartitionData::default() }
    }

    async fn read(data: PartitionData, offsets: Range<i64>) -> (Vec<String>, i64) {
        let (mut cursor, mut seen) = (Cursor::new(&"t".into(), data, offsets, allowance()), Vec::new());
        while let Some(item) = cursor.next().await {
            seen.push(match item {
                Ok((record, _)) => {
                    format!("{}:{}", record.offset, String::from_utf8_lossy(&record.value.unwrap()))
                }
                Err(unreadable) => unreadable.what,
            });
        }
        (seen, cursor.position())
    }

    #[tokio::test]
    async fn aborted_records_and_markers_are_skipped() {
        let log = [
            batch(0, -1, &["a", "b"]),
            batch(2, 7, &["aborted"]),
            batch(3, 8, &["committed"]),
            marker(4, 7, TransactionMarker::Abort),
            marker(5, 8, TransactionMarker::Commit),
            batch(6, 7, &["later"]),
        ];
        let aborted = AbortedTransaction { producer_id: 7, first_offset: 2, ..AbortedTransaction::default() };
        let data = PartitionData { aborted_transactions: Some(vec![aborted]), ..data(&log) };
        assert_eq!(
            read(data.clone(), 1..99).await,
            (vec!["1:b".into(), "3:committed".into(), "6:later".into()], 7)
        );
        assert_eq!(read(data, 0..1).await, (vec!["0:a".into()], 1));
    }

    #[tokio::test]
    async fn unreadable_records_are_reported() {
        let (mut old_format, mut not_gzip) = (batch(1, -1, &["b"]), batch(1, -1, &["b", "c"]));
        old_format[16] = 1;
        not_gzip[22] = Compression::Gzip.id();
        let crc = model::batch::crc(&not_gzip[21..]);
        not_gzip[17..21].copy_from_slice(&crc.to_be_bytes());
        let mut flipped = batch(1, -1, &["b", "c"]);
        *flipped.iter_mut().rfind(|byte| **byte == b'c').unwrap() ^= 1;
        let around = |middle| data(&[batch(0, -1, &["a"]), middle, batch(3, -1, &["d"])]);
        assert_eq!(read(around(old_format), 0..9).await, (vec!["0:a".into(), "t-0, offset 1".into()], 1));
        let expected = vec!["0:a".into(), "t-0, offsets 1 to 2".into(), "3:d".into()];
        assert_eq!(read(around(flipped), 0..9).await, (Vec::clone(&expected), 4));
        assert_eq!(read(around(not_gzip), 0..9).await, (expected, 4));
        assert_eq!(read(PartitionData::default(), 5..9).await, (Vec::new(), 5));
    }

    async fn read_zeros(bytes: usize, allowance: &Allowance) -> Result<Record, String> {
        let mut batch = BatchBuilder::new().with_compression(Compression::Zstd, None);
        batch.push(0, None, Some(&vec![0; bytes]), &[]);
        let mut cursor = Cursor::new(&"t".into(), data(&[batch.build().to_vec()]), 0..1, allowance.clone());
        cursor.next().await.unwrap().map(|(record, _)| record).map_err(|unreadable| unreadable.why)
    }

    #[tokio::test(start_paused = true)]
    async fn large_batch_holds_memory_while_its_records_are_in_use() {
        const LARGE: usize = 9 << 20;
        let allowance = allowance();
        assert!(read_zeros(16 << 20, &allowance).await.unwrap_err().contains("try ottla consume"));
        let held =
            [read_zeros(LARGE, &allowance).await.unwrap(), read_zeros(LARGE, &allowance).await.unwrap()];
        assert!(read_zeros(LARGE, &allowance).await.unwrap_err().contains("not enough memory"));
        assert!(read_zeros(1 << 20, &allowance).await.is_ok());
        assert!(read_zeros(1 << 20, &allowance.clone().for_tail()).await.is_err());
        drop(held);
        assert_eq!(read_zeros(LARGE, &allowance).await.unwrap().size_bytes(), LARGE);
    }
}
