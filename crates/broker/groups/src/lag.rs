//! Measures how far groups are behind, in records and in time, for metrics and for the lag history.

mod end_history;
mod shares;
mod survey;
mod unassigned;

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::batch::{BATCH_HEADER_LEN, BatchHeader, TimestampType};
use model::{Millis, Offset, TopicPartition};
use node::Node;
use replication::{Partition, ReadRequest};
use tokio::runtime::Handle;

use end_history::EndHistory;
pub use shares::{SharePosition, SharePositions};
pub(crate) use survey::Survey;
pub(crate) use unassigned::{measured_partitions, unassigned};

/// Records whose timestamps are looked up in one measurement. The others keep their last age, and take turns.
const LOOKUPS_MAX: usize = 1000;
/// How long a measurement waits for other brokers: once for the positions of share groups, and once for end offsets.
const LEADERS_TIMEOUT: Duration = Duration::from_secs(1);
/// Consecutive transaction markers that are skipped in search of the next record.
const MARKERS_MAX: usize = 16;

/// The memory of an entry of [`Timestamps`], with the spare room of the table.
const TIMESTAMP_BYTES: usize = 192;

/// By group, topic and partition.
type Timestamps = HashMap<(Arc<str>, Arc<str>, i32), Measured>;

#[derive(Clone, Copy, Debug)]
struct Measured {
    /// The group's position at the last lookup, and what it had to read next.
    offset: Offset,
    next: NextBatch,
    /// The age that was last reported.
    seconds: Option<f64>,
    /// Whether the current measurement has used the entry. The next one removes it otherwise.
    is_used: bool,
}

/// Spreads the lookups over measurements, so that no partition waits for ever.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// The number of the first lookup that this measurement makes.
    first: usize,
    /// The number of lookups that it has wanted.
    wanted: usize,
}

impl Turns {
    pub(crate) fn advance(&mut self) {
        let next = self.first + LOOKUPS_MAX;
        *self = Self { first: if next < self.wanted { next } else { 0 }, wanted: 0 };
    }

    pub(crate) fn take(&mut self) -> bool {
        self.wanted += 1;
        (self.first..self.first + LOOKUPS_MAX).contains(&(self.wanted - 1))
    }
}

/// Blocks until other brokers have responded, or [`LEADERS_TIMEOUT`] has passed.
pub(crate) fn wait_for<T>(node: &Node, responses: impl Future<Output = T>) -> Option<T> {
    let timed = async { tokio::time::timeout(LEADERS_TIMEOUT, responses).await.ok() };
    // A timer must not outlive the runtime.
    Handle::current().block_on(node.shutdown.run_until_cancelled(timed)).flatten()
}

/// The state that carries over from one measurement to the next.
#[derive(Debug)]
pub(crate) struct LagMeter {
    timestamps: Timestamps,
    /// Further partitions have no lag in time.
    timestamps_max: usize,
    turns: Turns,
    remote_ends: EndHistory,
}

impl LagMeter {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self {
            timestamps: Timestamps::new(),
            timestamps_max: bytes_max / TIMESTAMP_BYTES,
            turns: Turns::default(),
            remote_ends: EndHistory::default(),
        }
    }

    /// Begins a measurement of the surveyed groups.
    pub(crate) fn begin<'a>(&'a mut self, survey: &'a Survey, now: Millis) -> Lookups<'a> {
        self.remote_ends
            .update(survey.remote_logs.iter().map(|(id, log)| (id.clone(), log.clone())).collect(), now);
        self.timestamps.retain(|_, measured| std::mem::take(&mut measured.is_used));
        self.timestamps.shrink_to(2 * self.timestamps.len());
        self.turns.advance();
        Lookups { survey, reads_timestamps: true, meter: self, now }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.timestamps.len() * TIMESTAMP_BYTES
    }
}

pub(crate) fn local_replica(
    node: &Node,
    image: &MetadataImage,
    topic: &str,
    index: i32,
) -> Option<Arc<Partition>> {
    let topic = image.topic(topic)?;
    topic.partition(index).filter(|partition| partition.replicas.contains(&node.node_id))?;
    node.replicas.topic_by_id(topic.id)?.partition(index)
}

/// Returns the offsets from the log's start to its high watermark, or `None` while that is unknown.
#[must_use]
pub fn readable_offsets(partition: &Partition) -> Option<Range<Offset>> {
    let status = partition.status().filter(|status| status.is_end_known)?;
    Some(status.log_start_offset..status.high_watermark)
}

/// One measurement. It reuses the timestamps of the last one for offsets that have not changed.
pub(crate) struct Lookups<'a> {
    pub(crate) survey: &'a Survey,
    /// Whether records are read for their timestamps. Otherwise the lag in time may be unknown.
    pub(crate) reads_timestamps: bool,
    meter: &'a mut LagMeter,
    now: Millis,
}

impl Lookups<'_> {
    /// Returns the group's lag in offsets and, if it is known, the age in seconds of its oldest unfinished record. Deleted records do not count.
    pub(crate) fn lag(
        &mut self,
        node: &Node,
        image: &MetadataImage,
        group: &Arc<str>,
        (topic, index): (&Arc<str>, i32),
        committed: Offset,
    ) -> Option<(i64, Option<f64>)> {
        let key = (Arc::clone(group), Arc::clone(topic), index);
        let oldest = self.survey.shares.starts.get(&key).copied().unwrap_or(committed);
        let Some(partition) = local_replica(node, image, topic, index) else {
            let id = TopicPartition { topic: Arc::clone(topic), partition: index };
            let lag = length(&self.meter.remote_ends.position(&id, committed)?.0);
            let since = self.meter.remote_ends.position(&id, oldest)?.1.filter(|_| lag > 0);
            return Some((lag, since.map_or(Some(0.0), |since| seconds_since(since.0, self.now))));
        };
        let log = readable_offsets(&partition)?;
        let from = |offset: Offset| offset.max(log.start)..log.end;
        let lag = length(&from(committed));
        let unread = from(oldest);
        Some((
            lag,
            if lag == 0 || unread.is_empty() { Some(0.0) } else { self.lag_seconds(key, &partition, unread) },
        ))
    }

    /// Returns the age of the first record in `unread`, or 0 if the range holds only transaction markers.
    fn lag_seconds(
        &mut self,
        key: (Arc<str>, Arc<str>, i32),
        partition: &Partition,
        unread: Range<Offset>,
    ) -> Option<f64> {
        if !self.reads_timestamps {
            return None;
        }
        let known = self.meter.timestamps.get(&key).copied();
        if known.is_none() && self.meter.timestamps.len() >= self.meter.timestamps_max {
            return None;
        }
        let next = match known.filter(|it| it.offset == unread.start).map(|it| it.next) {
            Some(next @ NextBatch::Records { .. }) => Some(next),
            Some(next @ NextBatch::OnlyMarkers { end }) if end == unread.end => Some(next),
            _ => self.meter.turns.take().then(|| next_batch(partition, unread.clone(), self.now)).flatten(),
        };
        let measured = next.map(|next| {
            let seconds = match next {
                NextBatch::Records { timestamp } => seconds_since(timestamp, self.now),
                NextBatch::OnlyMarkers { .. } => Some(0.0),
            };
            Measured { offset: unread.start, next, seconds, is_used: true }
        });
        // A missing series would look like a group that is up to date.
        let measured = measured.or(known)?;
        self.meter.timestamps.insert(key, Measured { is_used: true, ..measured });
        measured.seconds
    }
}

fn length(offsets: &Range<Offset>) -> i64 {
    offsets.end.0.saturating_sub(offsets.start.0).max(0)
}

#[derive(Clone, Copy, Debug)]
enum NextBatch {
    /// See [`batch_timestamp`].
    Records { timestamp: i64 },
    /// There are only transaction markers before the offset `end`.
    OnlyMarkers { end: Offset },
}

/// Finds the first batch of records in `unread`. Many clients never commit past a trailing marker, which must not count as lag in time.
fn next_batch(partition: &Partition, mut unread: Range<Offset>, now: Millis) -> Option<NextBatch> {
    for _ in 0..MARKERS_MAX {
        let Some(header) = header_at(partition, unread.start, now) else {
            return partition
                .remote_timestamp(unread.start)
                .map(|timestamp| NextBatch::Records { timestamp });
        };
        if !header.attributes.is_control() {
            return Some(NextBatch::Records { timestamp: batch_timestamp(&header) });
        }
        unread.start = header.next_offset();
        if unread.is_empty() {
            return Some(NextBatch::OnlyMarkers { end: unread.end });
        }
    }
    None
}

/// Returns the timestamp of the batch's first record, or its append time. If compaction has replaced the base timestamp with a delete
/// horizon, returns that of the newest record.
pub(crate) fn batch_timestamp(header: &BatchHeader) -> i64 {
    let has_base = header.attributes.timestamp_type() == TimestampType::CreateTime
        && !header.attributes.has_delete_horizon();
    if has_base { header.base_timestamp } else { header.max_timestamp }
}

/// Producers' clocks may be ahead. A record without a timestamp tells nothing.
#[allow(clippy::cast_precision_loss)]
fn seconds_since(timestamp: i64, now: Millis) -> Option<f64> {
    (timestamp >= 0).then(|| now.0.saturating_sub(timestamp).max(0) as f64 / 1e3)
}

/// Reads the header of the batch that holds `offset`, without holding the partition's lock.
fn header_at(partition: &Partition, offset: Offset, now: Millis) -> Option<BatchHeader> {
    // The caller stays below the high watermark. Such a request never starts a download from remote storage.
    let request = ReadRequest::by_leader(offset, 1);
    let slice = partition.read_local(request, now).ok()?.slice?;
    let mut header = [0; BATCH_HEADER_LEN];
    let read = platform::file::read_at(slice.descriptor()?, &mut header, slice.position()).ok()?;
    BatchHeader::parse(header.get(..read)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_lookup_gets_its_turn() {
        let (mut turns, count) = (Turns::default(), 2 * LOOKUPS_MAX + 1);
        let mut measure = || {
            turns.advance();
            (0..count).filter(|_| turns.take()).collect::<Vec<_>>()
        };
        let made = [(); 4].map(|()| measure());
        assert!(made[..3].concat().into_iter().eq(0..count) && made[3] == made[0]);
    }

    #[test]
    fn a_delete_horizon_is_not_taken_for_a_timestamp() {
        let mut batch = model::BatchBuilder::new();
        batch.push(1000, Some(b"a"), None, &[]);
        batch.push(2000, Some(b"b"), None, &[]);
        let mut header = BatchHeader::parse(&batch.build()).unwrap();
        assert_eq!(batch_timestamp(&header), 1000);
        header.attributes = header.attributes.with_delete_horizon(true);
        header.base_timestamp = 86_400_000;
        assert_eq!(batch_timestamp(&header), 2000);
    }

    #[test]
    fn lag_in_time_is_never_negative_and_unknown_without_a_timestamp() {
        assert_eq!(seconds_since(1000, Millis(3500)), Some(2.5));
        assert_eq!(seconds_since(9000, Millis(3500)), Some(0.0));
        assert_eq!(seconds_since(-1, Millis(3500)), None);
    }
}
