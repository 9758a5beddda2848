//! Reads the committed records of a partition for a service that replays them, from this broker's log or from the
//! leader's. Every read checks that the log still has the records that were replayed.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use metadata::TopicImage;
use model::batch::{BATCH_HEADER_LEN, BatchHeader, Batches};
use model::compression::{Compression, decompress};
use model::control::EndTxnMarker;
use model::record::Records;
use model::{ApiError, ErrorCode, LeaderEpoch, Offset, ProducerId, TopicPartition, TransactionMarker, clamp};
use network::file_work;
use network::peer::PeerPool;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use replication::{FetchIsolation, Partition, PartitionError, PartitionRead, ReadRequest, Watch, Watching};

use crate::leader_offsets::earliest_offset;
use crate::{Node, clock};

/// The first Fetch version with topic ids.
pub const FETCH_VERSION: i16 = 13;
/// The replica id that exempts a consumer's fetch from client quotas, given ClusterAction.
pub const SERVICE_REPLICA_ID: i32 = -2;
const FETCH_BYTES: i32 = 4 << 20;
const READ_BYTES: usize = 1 << 20;
/// A batch that is larger after decompression counts as unreadable.
const DECOMPRESSED_BYTES_MAX: usize = 256 << 20;
/// The session epoch of a fetch that uses no session.
const NO_SESSION_EPOCH: i32 = -1;
/// The isolation level in a Fetch request.
const READ_COMMITTED: i8 = 1;

/// How far a partition has been replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// Offset of the next record to replay.
    pub next: Offset,
    /// Leader epoch of the last replayed batch.
    pub last_epoch: LeaderEpoch,
}

/// The result of a read at a [`Position`].
#[derive(Debug)]
pub enum Tail {
    Batches(Chunk),
    /// The log has lost some of the replayed records in an unclean election.
    Diverged,
    /// The position is outside the log. Has the log start offset, which a fetch does not report.
    OutOfRange(Option<Offset>),
}

/// Consecutive batches, possibly none.
#[derive(Debug)]
pub struct Chunk {
    bytes: Bytes,
    /// First offset and producer of each aborted transaction. Empty unless the read was `read_committed`.
    aborted: Vec<(Offset, ProducerId)>,
    pub last_stable_offset: Offset,
}

/// A record, or the remains of a batch that cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry<'a> {
    Record { offset: Offset, timestamp_ms: i64, key: Option<&'a [u8]>, value: Option<&'a [u8]> },
    Unreadable { base_offset: Offset },
}

impl Position {
    #[must_use]
    pub const fn at(next: Offset) -> Self {
        Self { next, last_epoch: LeaderEpoch::NONE }
    }

    /// Returns the request for a read of this broker's log.
    #[must_use]
    pub fn read_request(self, leader_epoch: LeaderEpoch, isolation: FetchIsolation) -> ReadRequest {
        ReadRequest {
            isolation,
            current_leader_epoch: leader_epoch,
            last_fetched_epoch: self.last_epoch,
            ..ReadRequest::by_leader(self.next, READ_BYTES)
        }
    }

    /// Returns the partition's entry for [`fetch_request`].
    #[must_use]
    pub fn fetch_partition(self, index: i32, leader_epoch: LeaderEpoch) -> FetchPartition {
        FetchPartition {
            partition: index,
            current_leader_epoch: leader_epoch.0,
            last_fetched_epoch: self.last_epoch.0,
            fetch_offset: self.next.0,
            partition_max_bytes: FETCH_BYTES,
            ..FetchPartition::default()
        }
    }
}

/// Returns a consumer's fetch that does not wait for records.
#[must_use]
pub fn fetch_request(topic: &TopicImage, partitions: Vec<FetchPartition>) -> FetchRequest {
    let topic =
        FetchTopic { topic: (&*topic.name).into(), topic_id: topic.id, partitions, ..FetchTopic::default() };
    FetchRequest {
        replica_id: SERVICE_REPLICA_ID,
        max_wait_ms: 0,
        max_bytes: FETCH_BYTES,
        session_epoch: NO_SESSION_EPOCH,
        topics: vec![topic],
        ..FetchRequest::default()
    }
}

/// Reads a partition like a `read_committed` consumer, from the leader that `topic` names, which may be this broker. Waits up to
/// `max_wait_ms` if there are no new records. A [`Tail::OutOfRange`] always has the log start offset.
///
/// # Errors
/// LEADER_NOT_AVAILABLE if there is no leader, or the leader's error.
pub async fn read_leader(
    node: &Node,
    leaders: &PeerPool,
    topic: &TopicImage,
    index: i32,
    position: Position,
    max_wait_ms: i32,
) -> Result<Tail, ApiError> {
    let partition = topic.partition(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let (leader, epoch) = (partition.leader.ok_or(ErrorCode::LeaderNotAvailable)?, partition.leader_epoch);
    if leader == node.node_id {
        let local = node.replicas.topic_by_id(topic.id).and_then(|topic| topic.partition(index));
        let local = local.ok_or(ErrorCode::NotLeaderOrFollower)?;
        return Ok(read_local(local, epoch, position, max_wait_ms).await?);
    }
    let client = leaders.broker(&node.image(), leader).ok_or(ErrorCode::BrokerNotAvailable)?;
    let request = FetchRequest {
        max_wait_ms,
        min_bytes: 1,
        isolation_level: READ_COMMITTED,
        ..fetch_request(topic, vec![position.fetch_partition(index, epoch)])
    };
    let response = client.send(FETCH_VERSION, &request).await;
    let response = response.map_err(|error| ApiError::new(ErrorCode::NetworkException, error.to_string()))?;
    let Some(data) = response.responses.into_iter().flat_map(|topic| topic.partitions).next() else {
        // Without ClusterAction, the leader applies client quotas, and then returns no partitions.
        return Err(match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => ErrorCode::ThrottlingQuotaExceeded.into(),
            error => error.into(),
        });
    };
    match Tail::of_fetch(data)? {
        Tail::OutOfRange(None) => {
            let id = TopicPartition { topic: Arc::clone(&topic.name), partition: index };
            Ok(Tail::OutOfRange(Some(earliest_offset(&client, node.node_id, &id).await?)))
        }
        tail => Ok(tail),
    }
}

/// Reads a partition that this broker leads.
async fn read_local(
    partition: Arc<Partition>,
    epoch: LeaderEpoch,
    position: Position,
    max_wait_ms: i32,
) -> Result<Tail, ErrorCode> {
    let isolation = FetchIsolation::TxnCommitted;
    let read = || {
        let (partition, request) = (Arc::clone(&partition), position.read_request(epoch, isolation));
        file_work::run(move || Tail::of_read(partition.read(request, clock::now())))
    };
    if max_wait_ms == 0 {
        return read().await;
    }
    let watch = Arc::new(Watch::default());
    let watching = Watching::new(&partition, &watch, 0);
    watching.arm(position.next, isolation);
    match read().await? {
        Tail::Batches(chunk) if chunk.is_empty() => {
            let is_notified =
                tokio::time::timeout(clamp::timeout(max_wait_ms), watch.notified()).await.is_ok();
            if is_notified { read().await } else { Ok(Tail::Batches(chunk)) }
        }
        tail => Ok(tail),
    }
}

impl Tail {
    /// Loads the bytes that a read of this broker's log has located. Blocks on the disk.
    ///
    /// # Errors
    /// The read failed for another reason than its position.
    pub fn of_read(read: Result<PartitionRead, PartitionError>) -> Result<Self, ErrorCode> {
        let read = match read {
            Ok(read) if read.diverging_epoch.is_some() => return Ok(Self::Diverged),
            Ok(read) => read,
            Err(PartitionError::OffsetOutOfRange { log_start_offset, .. }) => {
                return Ok(Self::OutOfRange(Some(log_start_offset)));
            }
            Err(error) => return Err(error.error_code()),
        };
        let mut bytes = Vec::new();
        if read.slice.is_some_and(|slice| slice.read_to(&mut bytes).is_err()) {
            return Err(ErrorCode::KafkaStorageError);
        }
        let aborted = read.aborted_transactions.iter().map(|it| (it.first_offset, it.producer_id)).collect();
        Ok(Self::Batches(Chunk { bytes: bytes.into(), aborted, last_stable_offset: read.last_stable_offset }))
    }

    /// Interprets a partition of a fetch response.
    ///
    /// # Errors
    /// The fetch failed for another reason than its position.
    pub fn of_fetch(data: PartitionData) -> Result<Self, ErrorCode> {
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None if data.diverging_epoch.end_offset >= 0 => Ok(Self::Diverged),
            ErrorCode::None => {
                let bytes =
                    if let protocol::Records::Bytes(bytes) = data.records { bytes } else { Bytes::new() };
                let aborted = data.aborted_transactions.iter().flatten();
                let aborted =
                    aborted.map(|it| (Offset(it.first_offset), ProducerId(it.producer_id))).collect();
                Ok(Self::Batches(Chunk {
                    bytes,
                    aborted,
                    last_stable_offset: Offset(data.last_stable_offset),
                }))
            }
            ErrorCode::OffsetOutOfRange => Ok(Self::OutOfRange(None)),
            error => Err(error),
        }
    }
}

impl Chunk {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Returns the whole batches, each with its bytes unless it is a marker or belongs to an aborted transaction.
    #[must_use]
    pub fn into_batches(mut self) -> Vec<(BatchHeader, Option<Bytes>)> {
        self.aborted.sort_unstable_by_key(|(first_offset, _)| std::cmp::Reverse(*first_offset));
        let (mut aborting, mut batches) = (HashSet::new(), Vec::new());
        for (header, batch) in Batches::new(&self.bytes).map_while(Result::ok) {
            while let Some((_, producer)) = self.aborted.pop_if(|(first, _)| *first <= header.last_offset()) {
                aborting.insert(producer);
            }
            let is_aborted = header.attributes.is_transactional() && aborting.contains(&header.producer_id);
            if header.attributes.is_control() {
                let end = EndTxnMarker::of_batch(&header, batch).ok().flatten();
                if end.is_some_and(|end| end.marker == TransactionMarker::Abort) {
                    aborting.remove(&header.producer_id);
                }
            }
            batches.push((
                header,
                (!is_aborted && !header.attributes.is_control()).then(|| self.bytes.slice_ref(batch)),
            ));
        }
        batches
    }

    /// Visits the records at and after `from`, without markers and aborted transactions. Returns the position
    /// after the last whole batch, or `None` if there is none.
    pub fn replay(self, from: Offset, visit: &mut dyn FnMut(Entry<'_>)) -> Option<Position> {
        let (mut plain, mut position) = (Vec::new(), None);
        for (header, batch) in self.into_batches() {
            if batch.is_some_and(|batch| visit_batch((&header, &batch), from, &mut plain, visit).is_none()) {
                visit(Entry::Unreadable { base_offset: header.base_offset });
            }
            position =
                Some(Position { next: header.next_offset(), last_epoch: header.partition_leader_epoch });
        }
        position
    }
}

/// Returns `None` if the batch cannot be decoded to its end. `plain` is a buffer for decompression.
fn visit_batch(
    (header, batch): (&BatchHeader, &[u8]),
    from: Offset,
    plain: &mut Vec<u8>,
    visit: &mut dyn FnMut(Entry<'_>),
) -> Option<()> {
    // Compaction may leave a batch without records, and so without a block to decompress.
    if header.records_count == 0 {
        return Some(());
    }
    let stored = batch.get(BATCH_HEADER_LEN..)?;
    let block = match header.attributes.compression().ok()? {
        Compression::None => stored,
        codec => {
            decompress(codec, stored, DECOMPRESSED_BYTES_MAX, plain).ok()?;
            plain.as_slice()
        }
    };
    for record in Records::new(block, header.records_count) {
        let record = record.ok()?;
        let offset = Offset(header.base_offset.0.saturating_add(record.offset_delta.into()));
        let timestamp_ms = header.base_timestamp.saturating_add(record.timestamp_delta);
        if offset >= from {
            visit(Entry::Record { offset, timestamp_ms, key: record.key, value: record.value });
        }
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, ProducerEpoch};

    use super::*;

    fn batch(base_offset: i64, builder: BatchBuilder, values: &[&str]) -> Vec<u8> {
        let mut builder = builder.with_base_offset(Offset(base_offset)).with_leader_epoch(LeaderEpoch(4));
        values.iter().for_each(|value| builder.push(0, None, Some(value.as_bytes()), &[]));
        builder.build().to_vec()
    }

    fn replayed(batches: &[Vec<u8>], aborted: &[(i64, i64)], from: i64) -> (Vec<String>, Option<Position>) {
        let aborted =
            aborted.iter().map(|(first, producer)| (Offset(*first), ProducerId(*producer))).collect();
        let chunk = Chunk { bytes: batches.concat().into(), aborted, last_stable_offset: Offset::NONE };
        let mut seen = Vec::new();
        let position = chunk.replay(Offset(from), &mut |entry| {
            seen.push(match entry {
                Entry::Record { offset, value, .. } => {
                    format!("{offset}{}", str::from_utf8(value.unwrap()).unwrap())
                }
                Entry::Unreadable { base_offset } => format!("{base_offset}?"),
            });
        });
        (seen, position)
    }

    #[test]
    fn markers_and_aborted_transactions_are_skipped() {
        let by = |producer| {
            BatchBuilder::new().with_producer(ProducerId(producer), ProducerEpoch(0), 0).transactional()
        };
        let end = |offset: i64, marker, producer| {
            let marker = EndTxnMarker { marker, coordinator_epoch: 0 };
            let mut bytes = marker.batch(0, ProducerId(producer), ProducerEpoch(0)).to_vec();
            bytes[..8].copy_from_slice(&offset.to_be_bytes());
            bytes
        };
        let batches = [
            batch(0, by(7), &["aborted"]),
            batch(1, by(8), &["a"]),
            end(2, TransactionMarker::Abort, 7),
            batch(3, by(7), &["b"]),
            end(4, TransactionMarker::Commit, 7),
        ];
        let (seen, position) = replayed(&batches, &[(0, 7)], 0);
        assert_eq!((seen, position.unwrap().next), (vec!["1a".to_owned(), "3b".to_owned()], Offset(5)));
    }

    #[test]
    fn replay_continues_after_a_corrupt_batch_and_stops_before_a_truncated_one() {
        let zstd = || BatchBuilder::new().with_compression(Compression::Zstd, None);
        let mut corrupt = batch(2, zstd(), &["c"]);
        corrupt[BATCH_HEADER_LEN] ^= 0xff;
        let mut truncated = batch(4, BatchBuilder::new(), &["e"]);
        truncated.pop();
        let batches =
            [batch(0, zstd(), &["a", "b"]), corrupt, batch(3, BatchBuilder::new(), &["d"]), truncated];
        let (seen, position) = replayed(&batches, &[], 1);
        assert_eq!(seen, ["1b", "2?", "3d"]);
        assert_eq!(position, Some(Position { next: Offset(4), last_epoch: LeaderEpoch(4) }));
        assert_eq!(replayed(&[], &[], 0).1, None);
    }
}
