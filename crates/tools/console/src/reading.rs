//! Reads a partition's records without a consumer group.

mod decoding;
mod filter;
mod search;
mod shown;

use client::{AbortedTransactions, ClientError, Cluster};
use model::{BATCH_HEADER_LEN, Batches, BrokerId, ErrorCode, Record, Records as RecordsOf, Uuid, decompress};
use protocol::Records;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};

pub(crate) use decoding::TopicDecoder;
pub(crate) use filter::Filter;
pub(crate) use search::{Direction, Range, Search, Source};
pub(crate) use shown::{full, row};

/// Maximum decompressed size of one batch.
const BLOCK_BYTES_MAX: usize = 64 << 20;
const READ_COMMITTED: i8 = 1;
/// The replica ID of a consumer.
const CONSUMER: i32 = -1;

/// A partition and the offset to read from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct FetchPosition {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
}

/// A record with its offset and timestamp.
#[derive(Debug)]
pub(crate) struct VisitedRecord<'a> {
    pub(crate) offset: i64,
    pub(crate) timestamp: i64,
    pub(crate) record: Record<'a>,
}

/// Fetches committed records from one partition, without waiting for new ones.
pub(crate) async fn fetch(
    cluster: &Cluster,
    leader: BrokerId,
    topic_id: Uuid,
    wanted: &FetchPosition,
    bytes_max: i32,
) -> Result<PartitionData, ClientError> {
    let answers = fetch_many(cluster, leader, topic_id, std::slice::from_ref(wanted), (0, bytes_max)).await?;
    let data = answers.into_iter().next().unwrap_or_default();
    let code = ErrorCode::from_code(data.error_code);
    if code.is_error() {
        let FetchPosition { topic, partition, offset } = wanted;
        return Err(ClientError::Refused {
            code,
            message: None,
            what: format!("reading {topic}-{partition} at offset {offset}"),
        });
    }
    Ok(data)
}

/// Fetches committed records from several partitions of one topic. Waits up to `max_wait_ms` for the first
/// record.
pub(crate) async fn fetch_many(
    cluster: &Cluster,
    leader: BrokerId,
    topic_id: Uuid,
    wanted: &[FetchPosition],
    (max_wait_ms, bytes_max): (i32, i32),
) -> Result<Vec<PartitionData>, ClientError> {
    let Some(first) = wanted.first() else { return Ok(Vec::new()) };
    let partitions = wanted.iter().map(|wanted| FetchPartition {
        partition: wanted.partition,
        fetch_offset: wanted.offset,
        partition_max_bytes: bytes_max,
        ..FetchPartition::default()
    });
    let topic = FetchTopic {
        topic: (&*first.topic).into(),
        topic_id,
        partitions: partitions.collect(),
        ..FetchTopic::default()
    };
    let request = FetchRequest {
        replica_id: CONSUMER,
        max_wait_ms,
        min_bytes: 1,
        max_bytes: bytes_max,
        isolation_level: READ_COMMITTED,
        // No fetch session.
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    let response = cluster.send_to(leader, &request).await?;
    let code = ErrorCode::from_code(response.error_code);
    if code.is_error() {
        return Err(ClientError::Refused { code, message: None, what: format!("reading {}", first.topic) });
    }
    Ok(response.responses.into_iter().flat_map(|topic| topic.partitions).collect())
}

/// Calls `see` for each record at or after `from`, skipping aborted records and transaction markers. Returns
/// the next offset to fetch, which is `from` if there was nothing readable.
pub(crate) fn visit(data: &PartitionData, from: i64, mut see: impl FnMut(&VisitedRecord<'_>)) -> i64 {
    let Records::Bytes(bytes) = &data.records else { return from };
    let mut aborted = AbortedTransactions::new(data.aborted_transactions.as_deref().unwrap_or_default());
    let (mut next, mut block) = (from, Vec::new());
    for batch in Batches::new(bytes) {
        let Ok((header, batch)) = batch else { break };
        if aborted.skips(&header, batch) {
            next = next.max(header.next_offset().0);
            continue;
        }
        let packed = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
        let Ok(codec) = header.attributes.compression() else { break };
        if decompress(codec, packed, BLOCK_BYTES_MAX, &mut block).is_err() {
            break;
        }
        let has_append_time = header.attributes.timestamp_type() == model::TimestampType::LogAppendTime;
        for record in RecordsOf::new(&block, header.records_count).map_while(Result::ok) {
            let offset = header.base_offset.0.saturating_add(i64::from(record.offset_delta));
            let timestamp = match has_append_time {
                true => header.max_timestamp,
                false => header.base_timestamp.saturating_add(record.timestamp_delta),
            };
            if offset >= from {
                see(&VisitedRecord { offset, timestamp, record });
            }
        }
        next = next.max(header.next_offset().0);
    }
    next
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, EndTxnMarker, Offset, ProducerEpoch, ProducerId, TransactionMarker};
    use protocol::messages::fetch::AbortedTransaction;

    use super::*;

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

    fn visited(data: &PartitionData, from: i64) -> (Vec<String>, i64) {
        let mut seen = Vec::new();
        let next = visit(data, from, |record| {
            let value = String::from_utf8_lossy(record.record.value.unwrap_or_default()).into_owned();
            seen.push(format!("{}:{value}", record.offset));
        });
        (seen, next)
    }

    #[test]
    fn aborted_records_and_markers_are_skipped() {
        let log = [
            batch(0, -1, &["a", "b"]),
            batch(2, 7, &["aborted"]),
            batch(3, 8, &["committed"]),
            marker(4, 7, TransactionMarker::Abort),
            marker(5, 8, TransactionMarker::Commit),
            batch(6, 7, &["later"]),
        ];
        let aborted = AbortedTransaction { producer_id: 7, first_offset: 2, ..AbortedTransaction::default() };
        let data = PartitionData {
            records: Records::Bytes(log.concat().into()),
            aborted_transactions: Some(vec![aborted]),
            ..PartitionData::default()
        };
        assert_eq!(visited(&data, 1), (vec!["1:b".into(), "3:committed".into(), "6:later".into()], 7));
    }

    #[test]
    fn unreadable_batch_stops_the_scan() {
        let mut bytes = batch(0, -1, &["a"]);
        let whole = bytes.len();
        bytes.extend(batch(1, -1, &["b"]));
        bytes[whole + 16] = 1;
        let data = PartitionData { records: Records::Bytes(bytes.into()), ..PartitionData::default() };
        assert_eq!(visited(&data, 0), (vec!["0:a".into()], 1));
        assert_eq!(visited(&PartitionData::default(), 5), (Vec::new(), 5));
    }
}
