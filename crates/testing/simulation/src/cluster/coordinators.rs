//! The nodes' coordinators, driven as in the server. Shards follow the leadership of `__transaction_state`,
//! `__consumer_offsets` and `__share_group_state`, and transaction outcomes are written to the partitions as
//! markers.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use coordinator::group::{GroupConfig, GroupShard};
use coordinator::runtime::{Runtime, Submitted};
use coordinator::share::{ShareConfig, ShareHost, ShareShard};
use coordinator::txn::{
    Markers, MarkersId, TransactionVersion, TxnConfig, TxnHost, TxnRequest, TxnResponse, TxnShard,
};
use coordinator::{PartitionWriter, Shard, WriteError};
use metadata::TopicImage;
use model::{
    BrokerId, EndTxnMarker, ErrorCode, LeaderEpoch, Millis, Offset, ProducerId, TopicPartition,
    TransactionMarker, Uuid,
};
use replication::{Partition, PartitionError, ReadRequest};
use storage::log::AppendError;
use storage::validate::ValidBatch;
use tokio::time::Instant;

use super::committers::CONSUMER_OFFSETS;
use super::process::{Live, Process};
use super::rng::{clock, clocks, random};
use super::transactors::TRANSACTED;
use super::wire::{Asker, Message};
use super::{Event, ProcessId, World};

pub(super) const TRANSACTION_STATE: &str = "__transaction_state";
pub(super) const SHARE_GROUP_STATE: &str = "__share_group_state";
const FOREVER: Duration = Duration::from_secs(100_000);
const MARKER_TIMEOUT_MS: i64 = 600;

pub(super) type PendingRequest = Pin<Box<dyn Future<Output = Result<TxnResponse, ErrorCode>>>>;

/// The purpose of a pending coordinator request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    Answer(Asker, ProcessId),
    /// Fetches the next markers to write for this partition of `__transaction_state`.
    NextMarkers(i32),
}

/// A decided transaction whose markers are being written.
#[derive(Debug)]
pub(super) struct PendingMarkers {
    partition: i32,
    markers: Markers,
    left: Vec<TopicPartition>,
    sent_at: i64,
}

/// A marker that is written and not committed yet.
pub(super) struct AppendedMarker {
    committed: Pin<Box<dyn Future<Output = Result<(), PartitionError>>>>,
    to: ProcessId,
    id: TopicPartition,
    markers: MarkersId,
}

/// Allocates producer IDs for the shards, as the broker does.
#[derive(Clone, Debug)]
struct ProducerIds(Arc<AtomicI64>);

impl TxnHost for ProducerIds {
    fn next_producer_id(&mut self) -> Option<ProducerId> {
        Some(ProducerId(self.0.fetch_add(1, Ordering::Relaxed)))
    }

    fn transaction_version(&self) -> TransactionVersion {
        TransactionVersion::V2
    }
}

#[derive(Debug)]
struct Topics(Arc<Live>);

impl ShareHost for Topics {
    fn partitions(&self, topic_id: &Uuid) -> Option<i32> {
        i32::try_from(self.0.image().topic_by_id(*topic_id)?.partitions.len()).ok()
    }
}

impl World {
    /// Loads the shards that this node leads and unloads the others.
    pub(super) fn follow_coordination(&mut self, node: usize) {
        let ids = ProducerIds(Arc::clone(&self.producer_ids));
        let id = self.nodes[node].id;
        let process = self.process(node);
        let image = process.live.image();
        if !process.is_live || process.coordinated_at == image.offset() {
            return;
        }
        process.coordinated_at = image.offset();
        if let Some(topic) = image.topic(TRANSACTED) {
            process.shared.retain(|_, shared| shared.is_led_by(id, topic));
        }
        if let Some(topic) = image.topic(CONSUMER_OFFSETS) {
            let config = GroupConfig { offsets_retention_ms: i64::MAX / 4, ..GroupConfig::default() };
            follow(id, process, topic, &process.groups, |_| GroupShard::new(config.clone(), random));
        }
        if let Some(topic) = image.topic(SHARE_GROUP_STATE) {
            let config = ShareConfig { updates_per_snapshot: 5, cold_snapshot_interval_ms: 3_000 };
            let host = || Box::new(Topics(Arc::clone(&process.live)));
            follow(id, process, topic, &process.share_states, |_| ShareShard::new(config.clone(), host()));
        }
        let Some(topic) = image.topic(TRANSACTION_STATE) else { return };
        let loaded = follow(id, process, topic, &process.transactions, |epoch| {
            let config = TxnConfig { timeout_check_interval_ms: 500, ..TxnConfig::default() };
            TxnShard::new(config, epoch.0, Box::new(ids.clone()))
        });
        process.endings.retain(|ending| {
            let partition = topic.partition(ending.partition);
            partition.is_some_and(|partition| partition.leader == Some(id))
                && !loaded.contains(&ending.partition)
        });
        loaded.into_iter().for_each(|index| self.ask_for_markers(node, index));
    }

    fn ask_for_markers(&mut self, node: usize, partition: i32) {
        let process = self.process(node);
        let asked = process.transactions.submit(partition, clocks(), TxnRequest::NextMarkers);
        if let Submitted::Done(Err(ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress)) = asked
        {
            // The next load of the shard repeats the request.
            return;
        }
        process.asked.push((Purpose::NextMarkers(partition), Box::pin(outcome(asked))));
    }

    /// Delivers a request to the transaction coordinator, from a client or from a leader on its behalf.
    pub(super) fn coordinate(
        &mut self,
        to: ProcessId,
        from: ProcessId,
        (partition, request): (i32, TxnRequest),
        asker: Asker,
    ) {
        let process = self.process(to.0);
        let asked = process.transactions.submit(partition, clocks(), request);
        process.asked.push((Purpose::Answer(asker, from), Box::pin(outcome(asked))));
    }

    /// Sends the responses that are ready and continues writing markers.
    pub(super) fn settle_coordination(&mut self, node: usize) {
        self.follow_coordination(node);
        let process_id = self.process_id(node);
        let mut context = Context::from_waker(Waker::noop());
        let mut answers = Vec::new();
        let mut marked = Vec::new();
        {
            let _entered = self.runtime.enter();
            let process = self.nodes[node].process.as_mut().unwrap();
            process.asked.retain_mut(|(purpose, asked)| match asked.as_mut().poll(&mut context) {
                Poll::Pending => true,
                Poll::Ready(answer) => {
                    answers.push((*purpose, answer));
                    false
                }
            });
            process.appended_markers.retain_mut(|marker| {
                match marker.committed.as_mut().poll(&mut context) {
                    Poll::Pending => true,
                    Poll::Ready(committed) => {
                        marked.push((
                            marker.to,
                            marker.id.clone(),
                            marker.markers.clone(),
                            committed.is_ok(),
                        ));
                        false
                    }
                }
            });
        }
        for (to, id, markers, is_done) in marked {
            self.send(process_id, to, Message::Marked { id, markers, is_done });
        }
        for (purpose, answer) in answers {
            self.trace.note(self.now, format_args!("{node} {purpose:?}: {answer:?}"));
            match (purpose, answer) {
                (Purpose::Answer(Asker::Client { client, number }, _), answer) => {
                    let delay = self.rng.between(1, 5);
                    self.after(delay, Event::Coordinated { client, number, answer });
                }
                (Purpose::Answer(Asker::Leader { number }, to), answer) => {
                    self.send(process_id, to, Message::Coordinated { number, answer });
                }
                // A newer request has replaced this one.
                (Purpose::NextMarkers(_), Ok(TxnResponse::NextMarkers(all))) if all.is_empty() => {}
                (Purpose::NextMarkers(partition), Ok(TxnResponse::NextMarkers(all))) => {
                    let endings = all.into_iter().map(|markers| PendingMarkers {
                        partition,
                        left: markers.partitions.clone(),
                        markers,
                        sent_at: 0,
                    });
                    self.process(node).endings.extend(endings);
                    self.ask_for_markers(node, partition);
                }
                (Purpose::NextMarkers(partition), _) => self.ask_for_markers(node, partition),
            }
        }
        self.write_markers(process_id);
        self.settle_groups(process_id);
    }

    fn write_markers(&mut self, process_id: ProcessId) {
        let now = self.now;
        let process = self.process(process_id.0);
        let image = process.live.image();
        let mut messages = Vec::new();
        let transactions = Arc::clone(&process.transactions);
        process.endings.retain_mut(|ending| {
            if ending.left.is_empty() {
                let written = TxnRequest::MarkersWritten(ending.markers.id.clone());
                let told = transactions.submit(ending.partition, clocks(), written);
                return matches!(told, Submitted::Done(Err(_)));
            }
            if now - ending.sent_at >= MARKER_TIMEOUT_MS {
                ending.sent_at = now;
                for id in &ending.left {
                    let partition = image.topic(&id.topic).and_then(|topic| topic.partition(id.partition));
                    if let Some(leader) = partition.and_then(|partition| partition.leader) {
                        messages.push((leader.0 as usize, id.clone(), ending.markers.clone()));
                    }
                }
            }
            true
        });
        for (leader, id, markers) in messages {
            let to = self.process_id(leader);
            self.send(process_id, to, Message::Mark { id, markers: Box::new(markers) });
        }
    }

    /// Writes a marker on the partition's leader.
    pub(super) fn mark(&mut self, to: ProcessId, from: ProcessId, id: TopicPartition, markers: &Markers) {
        let process = self.process(to.0);
        let partition = process.replicas.topic(&id.topic).and_then(|topic| topic.partition(id.partition));
        let Some(partition) = partition.filter(|_| process.is_live) else { return };
        let kind = if markers.is_commit { TransactionMarker::Commit } else { TransactionMarker::Abort };
        let marker = EndTxnMarker { marker: kind, coordinator_epoch: markers.coordinator_epoch };
        let markers_id = markers.id.clone();
        match partition.append_marker(markers.producer, marker, markers.client_version.level(), clock()) {
            Ok(end) => {
                let deadline = Duration::from_secs(3_600);
                let committed =
                    Box::pin(
                        async move { partition.wait_while_leading(end, Instant::now() + deadline).await },
                    );
                process.appended_markers.push(AppendedMarker {
                    committed,
                    to: from,
                    id,
                    markers: markers_id,
                });
            }
            // The partition has seen a later producer epoch, so this transaction has already ended there.
            Err(PartitionError::Append(AppendError::Producer(error)))
                if error.error_code() == ErrorCode::InvalidProducerEpoch =>
            {
                self.send(to, from, Message::Marked { id, markers: markers_id, is_done: true });
            }
            Err(_) => {}
        }
    }

    pub(super) fn marked(&mut self, node: usize, id: &TopicPartition, markers: &MarkersId) {
        let endings = &mut self.process(node).endings;
        let of = endings.iter_mut().find(|ending| ending.markers.id == *markers);
        if let Some(ending) = of {
            ending.left.retain(|left| left != id);
        }
    }
}

/// Loads and unloads shards to match the topic's leadership. Returns the shards that were loaded.
fn follow<S: Shard>(
    id: BrokerId,
    process: &Process,
    topic: &TopicImage,
    runtime: &Arc<Runtime<S>>,
    shard: impl Fn(LeaderEpoch) -> S,
) -> Vec<i32> {
    let mut loaded = Vec::new();
    for (index, partition) in (0..).zip(&topic.partitions) {
        let epoch = partition.leader_epoch.max(LeaderEpoch(0));
        if partition.leader != Some(id) {
            runtime.unload(index, epoch);
            continue;
        }
        let Some(replica) = process.partition((topic.id, index)) else { continue };
        if let Some(load) = runtime.start_load(index, epoch, Arc::new(Writer(replica)), shard(epoch)) {
            load.run(&clocks);
            loaded.push(index);
        }
    }
    loaded
}

pub(super) async fn outcome<R>(asked: Submitted<R>) -> Result<R, ErrorCode> {
    asked.outcome(FOREVER.as_millis() as u64).await
}

/// A partition of an internal topic, like the server's `InternalPartition`.
#[derive(Debug)]
struct Writer(Arc<Partition>);

impl PartitionWriter for Writer {
    fn batch_bytes_max(&self) -> usize {
        usize::MAX
    }

    fn append(&self, batch: Bytes, now: Millis) -> Result<Offset, WriteError> {
        let batch = ValidBatch::built_here(batch).map_err(|_| WriteError(ErrorCode::CorruptMessage))?;
        let info =
            self.0.append_as_leader(&batch, true, now).map_err(|error| WriteError(error.error_code()))?;
        Ok(Offset(info.last_offset.0 + 1))
    }

    fn is_committed(&self, end: Offset) -> bool {
        self.0.is_committed(end)
    }

    fn wait_until_committed(
        &self,
        end: Offset,
        timeout_ms: u64,
    ) -> Pin<Box<dyn Future<Output = Result<(), WriteError>> + Send + '_>> {
        let deadline = Instant::now() + Duration::from_millis(timeout_ms);
        Box::pin(async move {
            let waited = self.0.wait_while_leading((self.0.leader().1, end), deadline).await;
            waited.map_err(|error| WriteError(error.error_code()))
        })
    }

    fn read(&self, from: Offset, max_bytes: usize, now: Millis) -> Result<Bytes, WriteError> {
        let read = self
            .0
            .read(ReadRequest::by_leader(from, max_bytes), now)
            .map_err(|error| WriteError(error.error_code()))?;
        let mut bytes = Vec::new();
        if let Some(slice) = read.slice {
            slice.read_to(&mut bytes).map_err(|_| WriteError(ErrorCode::KafkaStorageError))?;
        }
        Ok(bytes.into())
    }

    fn bounds(&self, now: Millis) -> Result<(Offset, Offset), WriteError> {
        let offsets =
            self.0.offsets(LeaderEpoch::NONE, now).map_err(|error| WriteError(error.error_code()))?;
        Ok((offsets.log_start_offset, offsets.log_end_offset))
    }
}
