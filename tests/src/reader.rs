//! Reads the records of one partition as a consumer does.

use std::collections::BTreeSet;

use bytes::Bytes;
use model::batch::{BATCH_HEADER_LEN, check_crc};
use model::compression::{DECOMPRESSED_BYTES_MAX, decompress};
use model::record::Records as BatchRecords;
use model::{BatchHeader, Batches, ErrorCode};
use protocol::Records;
use protocol::messages::fetch::{AbortedTransaction, FetchRequest, PartitionData};
use protocol::messages::list_offsets::ListOffsetsRequest;
use testkit::requests::{EARLIEST, LATEST};
use testkit::{Client, requests};

use crate::wait::until;

/// The key of an abort marker.
const ABORT: &[u8] = &[0, 0, 0, 0];

/// A record as a consumer receives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub header_values: Vec<Option<Bytes>>,
}

impl Record {
    /// Returns the value as text.
    ///
    /// # Panics
    /// When it is null or not UTF-8.
    #[must_use]
    pub fn text(&self) -> String {
        String::from_utf8(self.value.as_deref().expect("a value").to_vec()).expect("UTF-8")
    }
}

/// The result of one fetch.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    pub records: Vec<Record>,
    /// The offset for the next fetch.
    pub next_offset: i64,
}

/// A partition and the options for reading it.
#[derive(Clone, Copy, Debug)]
pub struct Reader<'a> {
    pub topic: &'a str,
    pub partition: i32,
    /// Whether records of open and aborted transactions are left out.
    pub is_committed: bool,
    pub partition_max_bytes: i32,
}

impl<'a> Reader<'a> {
    /// Returns a reader of partition 0's committed records that fetches a few at a time.
    #[must_use]
    pub fn new(topic: &'a str) -> Self {
        Self { topic, partition: 0, is_committed: true, partition_max_bytes: 1_500 }
    }

    #[must_use]
    pub fn partition(self, partition: i32) -> Self {
        Self { partition, ..self }
    }

    /// Fetches once, waiting half a second if there are no records.
    ///
    /// # Errors
    /// Returns the partition's error code, unless it is retriable.
    ///
    /// # Panics
    /// When the response has incomplete or invalid batches.
    pub fn fetch(&self, client: &mut Client, offset: i64) -> Result<Fetched, ErrorCode> {
        let request = FetchRequest {
            max_wait_ms: 500,
            isolation_level: self.is_committed.into(),
            ..requests::fetch(self.topic, self.partition, offset, self.partition_max_bytes)
        };
        let data = client.fetch(&request);
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None => Ok(self.decode(data, offset)),
            error => Err(error),
        }
    }

    /// Reads all records from `from` to `to`.
    ///
    /// # Panics
    /// When they do not arrive in time, or on an error that is not retriable.
    #[must_use]
    pub fn read(&self, client: &mut Client, from: i64, to: i64) -> Vec<Record> {
        let (mut records, mut next) = (Vec::new(), from);
        while next < to {
            let before = next;
            until(&format!("{} has a record at offset {next} of {to}", self.topic), || {
                let fetched = self.fetch(client, next);
                let fetched =
                    fetched.unwrap_or_else(|error| panic!("{} at offset {next}: {error:?}", self.topic));
                records.extend(fetched.records);
                next = fetched.next_offset;
                next > before
            });
        }
        records
    }

    /// Reads from the log start offset to the current end.
    #[must_use]
    pub fn read_all(&self, client: &mut Client) -> Vec<Record> {
        let (start, end) = (self.offset(client, EARLIEST), self.offset(client, LATEST));
        Self { partition_max_bytes: 1 << 20, ..*self }.read(client, start, end)
    }

    /// Like [`Self::read_all`], but returns only the values, as text.
    #[must_use]
    pub fn values(&self, client: &mut Client) -> Vec<String> {
        self.read_all(client).iter().map(Record::text).collect()
    }

    /// Returns the offset and timestamp found for a timestamp, which may be a sentinel such as [`EARLIEST`].
    ///
    /// # Panics
    /// As [`Self::read`].
    #[must_use]
    pub fn look_up(&self, client: &mut Client, timestamp: i64) -> (i64, i64) {
        let found = client.list_offset(&ListOffsetsRequest {
            isolation_level: self.is_committed.into(),
            ..requests::list_offsets(self.topic, &[self.partition], timestamp)
        });
        (found.offset, found.timestamp)
    }

    /// Like [`Self::look_up`], but returns only the offset.
    #[must_use]
    pub fn offset(&self, client: &mut Client, timestamp: i64) -> i64 {
        self.look_up(client, timestamp).0
    }

    fn decode(&self, data: PartitionData, offset: i64) -> Fetched {
        let Records::Bytes(bytes) = data.records else { panic!("no bytes") };
        let mut fetched = Fetched { next_offset: offset, ..Fetched::default() };
        let mut aborted = Aborted::new(data.aborted_transactions.unwrap_or_default());
        for batch in Batches::new(&bytes) {
            let (header, batch) = batch.expect("a batch");
            check_crc(batch).expect("a valid CRC");
            let block = uncompressed(&header, batch);
            fetched.next_offset = fetched.next_offset.max(header.next_offset().0);
            if aborted.contains(&header, &block) && self.is_committed || header.attributes.is_control() {
                continue;
            }
            for record in BatchRecords::new(&block, header.records_count) {
                let record = record.expect("a record");
                let record = Record {
                    offset: header.base_offset.0 + i64::from(record.offset_delta),
                    timestamp: header.base_timestamp + record.timestamp_delta,
                    key: record.key.map(Bytes::copy_from_slice),
                    value: record.value.map(Bytes::copy_from_slice),
                    header_values: record
                        .headers
                        .map(|(_, value)| value.map(Bytes::copy_from_slice))
                        .collect(),
                };
                if record.offset >= offset {
                    fetched.records.push(record);
                }
            }
        }
        fetched
    }
}

fn uncompressed(header: &BatchHeader, batch: &[u8]) -> Vec<u8> {
    let codec = header.attributes.compression().expect("a codec");
    let mut block = Vec::new();
    decompress(codec, &batch[BATCH_HEADER_LEN..], DECOMPRESSED_BYTES_MAX, &mut block).expect("records");
    block
}

/// Identifies aborted records as clients do: from each aborted transaction's reported first offset up to its
/// marker.
struct Aborted {
    /// Aborted transactions not reached yet, in reverse order.
    pending: Vec<AbortedTransaction>,
    open: BTreeSet<i64>,
}

impl Aborted {
    fn new(mut transactions: Vec<AbortedTransaction>) -> Self {
        transactions.sort_by_key(|it| std::cmp::Reverse(it.first_offset));
        Self { pending: transactions, open: BTreeSet::new() }
    }

    fn contains(&mut self, header: &BatchHeader, block: &[u8]) -> bool {
        let last = header.last_offset().0;
        while let Some(begun) = self.pending.pop_if(|it| it.first_offset <= last) {
            self.open.insert(begun.producer_id);
        }
        if header.attributes.is_control() {
            let marker = BatchRecords::new(block, header.records_count).next().and_then(Result::ok);
            if marker.is_some_and(|marker| marker.key == Some(ABORT)) {
                self.open.remove(&header.producer_id.0);
            }
            return false;
        }
        header.attributes.is_transactional() && self.open.contains(&header.producer_id.0)
    }
}
