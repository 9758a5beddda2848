//! Locates the records of those partitions of a fetch request that may have changed. The results can be discarded at no cost.

use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, Millis, Offset, clamp};
use node::clock;
use replication::{Partition, PartitionRead, ReplicaManager, Throttled, Topic, Watch, Watching};
use security::acl::{CLUSTER_NAME, ResourceType};
use storage::fs::serving::{lock, try_nonblocking};
use storage::log::LogSlice;
use timebase::Now;

use super::Fetch;
use super::read::{ReadOutcome, Room, locate_one};
use super::unknown_end::EndWait;
use crate::fetch_session::{FetchKey, SessionPartition, Urgency};

/// Interval at which a follower's fetch returns to a busy partition.
const BUSY_PAUSE: Duration = Duration::from_millis(20);

/// The results collected so far. A partition that has not changed keeps its result while the request waits.
#[derive(Default)]
pub(super) struct ScanResults {
    /// Each partition knows its index here.
    partition_results: Vec<Option<PartitionResult>>,
    /// Bytes of records.
    pub(super) bytes: usize,
    /// The part of `bytes` that came from remote storage.
    pub(super) remote_bytes: usize,
    /// The part of `bytes` that is for throttled replicas.
    throttled_bytes: usize,
    /// Bytes that count towards the request's minimum. One partition can count `usize::MAX`.
    pub(super) counted_bytes: u128,
    /// Number of partitions whose records are being fetched from remote storage.
    pub(super) remote_reads_awaited: usize,
    /// Whether a result must be sent at once. Never set for a persistent condition, or the client would poll
    /// in a tight loop.
    pub(super) is_urgent: bool,
    /// The shortest pause of a partition whose records are withheld from a follower.
    pub(super) pause: Option<Duration>,
    /// Whether some partitions were skipped because this thread would have blocked on the disk.
    pub(super) is_cut_short: bool,
    pub(super) end_wait: EndWait,
}

pub(super) struct PartitionResult {
    /// The partition's slot in the session.
    pub(super) slot: u32,
    pub(super) partition: Option<Arc<Partition>>,
    pub(super) found: ReadOutcome,
    /// The pieces that are sent in place of the located slice, if that has batches which a consumer must not get.
    pub(super) parts: Option<Vec<LogSlice>>,
    /// The end of the last batch, if a pipelined fetch has had to look it up.
    pub(super) batches_end: Option<Offset>,
    counted_bytes: usize,
}

impl ScanResults {
    pub(super) fn results(&self) -> impl Iterator<Item = &PartitionResult> {
        self.partition_results.iter().flatten()
    }

    pub(super) fn results_mut(&mut self) -> impl Iterator<Item = &mut PartitionResult> {
        self.partition_results.iter_mut().flatten()
    }

    fn room(&self, max_bytes: usize) -> Room {
        let Self { bytes, throttled_bytes, .. } = *self;
        Room { bytes: max_bytes.saturating_sub(bytes), is_first: bytes == 0, throttled_bytes }
    }

    /// Stores a result, at `index` if the partition's last one was taken from there. Returns its index.
    fn add(&mut self, result: PartitionResult, index: Option<usize>) -> usize {
        self.counted_bytes += result.counted_bytes as u128;
        if let Some(read) = result.read() {
            let len = result.bytes();
            self.bytes += len;
            if let Some(Throttled::Paused(pause)) = read.throttled {
                self.pause = Some(self.pause.map_or(pause, |shortest| shortest.min(pause)));
            }
            self.throttled_bytes += if read.throttled.is_some() { len } else { 0 };
            self.remote_reads_awaited += usize::from(read.is_remote && read.slice.is_none());
            // Remote records are cached only briefly, so do not wait for other records. Kafka does the same.
            self.is_urgent |= read.is_remote && read.slice.is_some();
        }
        let index = index.unwrap_or_else(|| {
            self.partition_results.push(None);
            self.partition_results.len() - 1
        });
        self.partition_results[index] = Some(result);
        index
    }

    /// Takes the result of the partition in `slot`. `index` may be left over from an earlier request.
    pub(super) fn take(&mut self, slot: u32, index: usize) -> Option<PartitionResult> {
        self.partition_results.get_mut(index)?.take_if(|result| result.slot == slot)
    }

    /// Takes back the result of a partition that is checked again, and returns its index.
    fn discard(&mut self, slot: u32, index: usize) -> Option<usize> {
        let result = self.take(slot, index)?;
        self.counted_bytes -= result.counted_bytes as u128;
        if let Some(read) = result.read() {
            let len = result.bytes();
            self.bytes -= len;
            self.remote_bytes -= if read.is_remote { len } else { 0 };
            self.remote_reads_awaited -= usize::from(read.is_remote && read.slice.is_none());
            self.throttled_bytes -= if read.throttled.is_some() { len } else { 0 };
        }
        Some(index)
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = PartitionResult> + use<> {
        std::mem::take(&mut self.partition_results).into_iter().flatten()
    }
}

impl PartitionResult {
    pub(super) fn new(
        slot: u32,
        partition: Option<Arc<Partition>>,
        found: ReadOutcome,
        max_bytes: usize,
    ) -> Self {
        let result = Self { slot, partition, found, parts: None, batches_end: None, counted_bytes: 0 };
        Self { counted_bytes: result.read().map_or(0, |read| read.counted_bytes(max_bytes)), ..result }
    }

    /// Returns the size of the records.
    pub(super) fn bytes(&self) -> usize {
        match &self.parts {
            Some(parts) => parts.iter().map(LogSlice::len).sum(),
            None => self.read().and_then(|read| read.slice.as_ref()).map_or(0, LogSlice::len),
        }
    }

    pub(super) fn read(&self) -> Option<&PartitionRead> {
        match &self.found {
            ReadOutcome::Read(read) => Some(read),
            ReadOutcome::Failed { .. } => None,
        }
    }
}

impl Fetch {
    /// Passes `found` through if the reader is authorized: a broker on the cluster, a consumer on the topic.
    fn authorized(
        &self,
        key: &FetchKey,
        found: Result<Arc<Partition>, ErrorCode>,
    ) -> Result<Arc<Partition>, ErrorCode> {
        let name = match &found {
            Ok(partition) => &partition.id().topic,
            Err(ErrorCode::UnknownTopicId) => return found,
            Err(_) => &key.topic,
        };
        let is_allowed = match self.limits.replica {
            Some(_) => self.context.may(ResourceType::Cluster, CLUSTER_NAME),
            None => self.context.may(ResourceType::Topic, name),
        };
        if is_allowed { found } else { Err(ErrorCode::TopicAuthorizationFailed) }
    }

    pub(super) fn scan_all(&mut self) {
        self.session.session.lock().partitions.mark_all();
        self.scan();
    }

    /// Checks the partitions that the request lists, that have changed, or that had records in the previous response.
    pub(super) fn scan(&mut self) {
        let Now { wall: now, monotonic } = clock::read();
        let session = Arc::clone(&self.session.session);
        let mut session = lock(&session);
        let session = &mut *session;
        let (partitions, watch) = (&mut session.partitions, &session.watch);
        watch.take_changed(|slot| partitions.mark(slot));
        // No partition reports that a follower is still there, or that a follower's own log start has moved.
        if monotonic.0.abs_diff(session.scanned_at.0) >= self.context.node.settings.full_scan_interval_ms {
            session.scanned_at = monotonic;
            partitions.mark_all();
        }
        // Keep the flag when resuming an interrupted check, because a session reports an error as urgent only once.
        self.round.is_urgent &= std::mem::take(&mut self.round.is_cut_short)
            | std::mem::take(&mut self.round.end_wait.is_pending);
        self.round.is_urgent |= session.is_wait_ended;
        let due = partitions.take_due();
        self.round.partition_results.reserve(due.len().saturating_sub(self.round.partition_results.len()));
        let (mut is_one_missing, mut last_topic) = (false, None);
        for &slot in &due {
            if self.round.is_cut_short {
                partitions.mark(slot);
                continue;
            }
            let Some(requested) = partitions.get_mut(slot) else { continue };
            let index = self.round.discard(slot, requested.result_index);
            let partition =
                find(&self.context.node.replicas, &requested.key, self.uses_topic_ids(), &mut last_topic);
            let partition = self.authorized(&requested.key, partition);
            let found = match &partition {
                Ok(partition) => self.check(partition, requested, watch, slot, now),
                Err(error) => Some(ReadOutcome::failed(missing_partition_error(
                    &self.context.node.replicas,
                    requested,
                    *error,
                ))),
            };
            let Some(found) = found else {
                partitions.mark(slot);
                continue;
            };
            let (outcome, max_bytes) = (found.outcome(), clamp::limit(requested.params.max_bytes));
            self.round.is_urgent |= self.limits.replica.is_some() && requested.has_log_start_moved(&outcome);
            self.round.is_urgent |= self.is_pipelined && !found.is_in_sync();
            requested.result_index =
                self.round.add(PartitionResult::new(slot, partition.ok(), found, max_bytes), index);
            match partitions.note(slot, &outcome) {
                Urgency::Waits => {}
                Urgency::WaitsForOthers => is_one_missing = true,
                // The leader does not know that this broker is cut off, and would send the consumer straight back.
                Urgency::Immediate if outcome.has_preferred_replica && self.context.node.is_cut_off() => {}
                Urgency::Immediate => self.round.is_urgent = true,
            }
        }
        partitions.recycle(due);
        // A follower has its own backoff for partitions that its leader does not know yet.
        self.round.is_urgent |= is_one_missing && (self.limits.replica.is_some() || !partitions.has_known());
    }

    /// Locates the records of one partition. Returns `None` if the next scan must do so, before any response.
    fn check(
        &mut self,
        partition: &Arc<Partition>,
        requested: &mut SessionPartition,
        watch: &Arc<Watch>,
        slot: u32,
        now: Millis,
    ) -> Option<ReadOutcome> {
        if self.limits.replica.is_some() && partition.is_busy() {
            let mut skipped = requested.unchanged();
            (skipped.has_more, skipped.throttled) = (true, Some(Throttled::Paused(BUSY_PAUSE)));
            return Some(ReadOutcome::Read(skipped));
        }
        let params = requested.params;
        let sent_end = self.is_pipelined.then(|| *requested.sent_end.get_or_insert(params.fetch_offset));
        if self.is_watching {
            let watching = requested.watching.take().filter(|watching| watching.is_of(partition));
            let watching = watching.unwrap_or_else(|| Watching::new(partition, watch, slot));
            watching.arm(sent_end.unwrap_or(params.fetch_offset), self.limits.isolation);
            requested.watching = Some(watching);
        }
        let is_withheld = requested.in_flight_bytes() >= self.in_flight_bytes_max;
        let room = if is_withheld { Room::default() } else { self.round.room(self.limits.max_bytes) };
        let locate = || locate_one(partition, params, sent_end, room, self.limits, now);
        let found = try_nonblocking(|| self.locate_or_redirect(partition, requested, locate));
        self.round.is_cut_short = found.is_none();
        let mut found = found?;
        if self.limits.replica.is_none() {
            found = self.round.end_wait.filter(found, params.fetch_offset, self.limits.isolation)?;
        }
        if is_withheld && let ReadOutcome::Read(read) = &mut found {
            // The fetch keeps waiting, for other partitions or for the acknowledgement.
            read.available_bytes = 0;
        }
        Some(self.hold(found))
    }
}

/// Looks up a partition. `last_topic` caches the previous call's topic, because consecutive partitions usually share theirs.
fn find(
    replicas: &ReplicaManager,
    key: &FetchKey,
    uses_topic_ids: bool,
    last_topic: &mut Option<Arc<Topic>>,
) -> Result<Arc<Partition>, ErrorCode> {
    let is_requested =
        |topic: &Arc<Topic>| if uses_topic_ids { topic.id == key.topic_id } else { topic.name == key.topic };
    if !last_topic.as_ref().is_some_and(is_requested) {
        *last_topic =
            if uses_topic_ids { replicas.topic_by_id(key.topic_id) } else { replicas.topic(&key.topic) };
    }
    let unknown = if uses_topic_ids { ErrorCode::UnknownTopicId } else { ErrorCode::UnknownTopicOrPartition };
    last_topic.as_ref().ok_or(unknown)?.partition(key.partition).ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// Returns the error for a partition that was not found. As in Kafka, a reader whose topic is deleted while
/// it fetches by id does not get UNKNOWN_TOPIC_ID, because its id was valid.
fn missing_partition_error(
    replicas: &ReplicaManager,
    requested: &mut SessionPartition,
    error: ErrorCode,
) -> ErrorCode {
    if let Some(watching) = requested.watching.take() {
        requested.deleted_topic = Some(Arc::clone(&watching.partition().id().topic));
    }
    let Some(topic) = requested.deleted_topic.as_ref().filter(|_| error == ErrorCode::UnknownTopicId) else {
        return error;
    };
    let successor = replicas.topic(topic).and_then(|topic| topic.partition(requested.key.partition));
    if successor.is_some() { ErrorCode::InconsistentTopicId } else { ErrorCode::UnknownTopicOrPartition }
}
