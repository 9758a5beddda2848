//! A consumer of a topic's first partition, driven by individual requests.

use std::collections::BTreeSet;

use bytes::Bytes;
use model::batch::{BATCH_HEADER_LEN, check_crc};
use model::compression::{DECOMPRESSED_BYTES_MAX, decompress};
use model::record::Records as OfBatch;
use model::{BatchHeader, Batches, ErrorCode};
use protocol::Records;
use protocol::messages::fetch::{
    AbortedTransaction, FetchPartition, FetchRequest, FetchTopic, PartitionData,
};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use testkit::RawClient;

use crate::wait::until;

pub const LATEST: i64 = -1;
pub const EARLIEST: i64 = -2;
pub const EARLIEST_LOCAL: i64 = -4;
pub const LATEST_TIERED: i64 = -5;

const FETCH_VERSION: i16 = 12;
const LIST_OFFSETS_VERSION: i16 = 11;
/// The key of an abort marker.
const ABORT: &[u8] = &[0, 0, 0, 0];

/// A record as a consumer receives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
}

/// The result of one fetch.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    pub records: Vec<Seen>,
    /// The offset for the next fetch.
    pub next_offset: i64,
    /// Total size of the complete batches.
    pub bytes: usize,
}

/// How a topic is read.
#[derive(Clone, Copy, Debug)]
pub struct Reader<'a> {
    pub topic: &'a str,
    /// Whether records of open and aborted transactions are left out.
    pub is_committed: bool,
    pub partition_max_bytes: i32,
}

impl<'a> Reader<'a> {
    /// Returns a reader of committed records that fetches a few at a time.
    #[must_use]
    pub fn new(topic: &'a str) -> Self {
        Self { topic, is_committed: true, partition_max_bytes: 1_500 }
    }

    /// Sends one fetch, which waits half a second if there are no records.
    ///
    /// # Errors
    /// Returns the partition's error code.
    ///
    /// # Panics
    /// When the response has incomplete or invalid batches.
    pub fn fetch(&self, client: &mut RawClient, offset: i64) -> Result<Fetched, ErrorCode> {
        let partition = FetchPartition {
            fetch_offset: offset,
            partition_max_bytes: self.partition_max_bytes,
            ..FetchPartition::default()
        };
        let topic =
            FetchTopic { topic: self.topic.into(), partitions: vec![partition], ..FetchTopic::default() };
        let request = FetchRequest {
            max_wait_ms: 500,
            min_bytes: 1,
            isolation_level: self.is_committed.into(),
            session_epoch: -1,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        let mut answer = client.answer(&request, FETCH_VERSION);
        let data = answer.responses.pop().and_then(|mut topic| topic.partitions.pop());
        let data = data.expect("an answer for the partition");
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None => Ok(self.seen(data, offset)),
            error => Err(error),
        }
    }

    /// Reads all records from `from` to `to`.
    ///
    /// # Panics
    /// When they do not arrive within a minute, or on an error that is not retriable.
    #[must_use]
    pub fn read(&self, client: &mut RawClient, from: i64, to: i64) -> Vec<Seen> {
        let (mut records, mut next) = (Vec::new(), from);
        while next < to {
            let before = next;
            until(&format!("{} has something at offset {next} of {to}", self.topic), || {
                match self.fetch(client, next) {
                    Ok(fetched) => {
                        records.extend(fetched.records);
                        next = fetched.next_offset;
                    }
                    Err(error) => assert!(is_temporary(error), "{} at offset {next}: {error:?}", self.topic),
                }
                next > before
            });
        }
        records
    }

    /// Returns the offset and timestamp found for a timestamp, which may be a sentinel such as [`EARLIEST`].
    ///
    /// # Panics
    /// As [`Self::read`].
    #[must_use]
    pub fn look_up(&self, client: &mut RawClient, timestamp: i64) -> (i64, i64) {
        let partition = ListOffsetsPartition { timestamp, ..ListOffsetsPartition::default() };
        let topic = ListOffsetsTopic {
            name: self.topic.into(),
            partitions: vec![partition],
            ..ListOffsetsTopic::default()
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: self.is_committed.into(),
            timeout_ms: 30_000,
            topics: vec![topic],
            ..ListOffsetsRequest::default()
        };
        let mut found = (-1, -1);
        until(&format!("{} is asked for offset {timestamp}", self.topic), || {
            let answer = client.answer(&request, LIST_OFFSETS_VERSION).topics[0].partitions[0].clone();
            let error = ErrorCode::from_code(answer.error_code);
            assert!(error == ErrorCode::None || is_temporary(error), "offset of {timestamp}: {error:?}");
            found = (answer.offset, answer.timestamp);
            error == ErrorCode::None
        });
        found
    }

    /// Like [`Self::look_up`], but returns only the offset.
    #[must_use]
    pub fn offset(&self, client: &mut RawClient, timestamp: i64) -> i64 {
        self.look_up(client, timestamp).0
    }

    fn seen(&self, data: PartitionData, offset: i64) -> Fetched {
        let Records::Bytes(bytes) = data.records else { panic!("no bytes") };
        let mut fetched = Fetched { next_offset: offset, ..Fetched::default() };
        let mut aborted = Aborted::new(data.aborted_transactions.unwrap_or_default());
        for batch in Batches::new(&bytes) {
            let (header, batch) = batch.expect("a batch");
            check_crc(batch).expect("as it was produced");
            let block = uncompressed(&header, batch);
            fetched.next_offset = fetched.next_offset.max(header.next_offset().0);
            fetched.bytes += batch.len();
            if aborted.has(&header, &block) && self.is_committed || header.attributes.is_control() {
                continue;
            }
            for record in OfBatch::new(&block, header.records_count) {
                let record = record.expect("a record");
                let record = Seen {
                    offset: header.base_offset.0 + i64::from(record.offset_delta),
                    timestamp: header.base_timestamp + record.timestamp_delta,
                    key: record.key.map(Bytes::copy_from_slice),
                    value: record.value.map(Bytes::copy_from_slice),
                };
                if record.offset >= offset {
                    fetched.records.push(record);
                }
            }
        }
        fetched
    }
}

/// Returns whether clients retry after this error.
#[must_use]
pub fn is_temporary(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotLeaderOrFollower
            | ErrorCode::LeaderNotAvailable
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::OffsetNotAvailable
            | ErrorCode::RequestTimedOut
            | ErrorCode::KafkaStorageError
    )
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
    to_come: Vec<AbortedTransaction>,
    open: BTreeSet<i64>,
}

impl Aborted {
    fn new(mut transactions: Vec<AbortedTransaction>) -> Self {
        transactions.sort_by_key(|it| std::cmp::Reverse(it.first_offset));
        Self { to_come: transactions, open: BTreeSet::new() }
    }

    fn has(&mut self, header: &BatchHeader, block: &[u8]) -> bool {
        let last = header.last_offset().0;
        while let Some(begun) = self.to_come.pop_if(|it| it.first_offset <= last) {
            self.open.insert(begun.producer_id);
        }
        if header.attributes.is_control() {
            let marker = OfBatch::new(block, header.records_count).next().and_then(Result::ok);
            if marker.is_some_and(|marker| marker.key == Some(ABORT)) {
                self.open.remove(&header.producer_id.0);
            }
            return false;
        }
        header.attributes.is_transactional() && self.open.contains(&header.producer_id.0)
    }
}
