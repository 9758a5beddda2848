//! Reads partitions without a group. [`Reader`] starts at given offsets and fails if any partition does. [`RangeReader`] looks
//! up its offsets, and continues with the partitions that are available.

mod aborted;
pub(crate) mod batches;
mod fetch;
pub(crate) mod outage;
mod ranges;
mod raw;
mod seek;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode, Uuid};
use protocol::Records;
use protocol::messages::fetch::PartitionData;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::admin::offsets::{self, OffsetSpec, Wanted};
use super::cluster::Cluster;
use super::error::is_leader_change;
use super::{ClientError, Record};
pub use aborted::AbortedTransactions;
use batches::Fetched;
pub(crate) use batches::first_timestamp;
use fetch::{Fetch, Response};
pub use outage::Unavailable;
pub use ranges::RangeReader;
pub use raw::RawBatches;
pub use seek::Seek;

/// Backoff before retrying a failed fetch.
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Clone, Debug)]
pub struct ReaderOptions {
    /// Whether to skip records of open and aborted transactions (`read_committed`).
    pub committed_only: bool,
    /// How long a broker waits for records when there are none.
    pub max_wait: Duration,
    /// Size limit of one fetch response. A single larger batch is still returned whole.
    pub bytes_max: i32,
    pub partition_bytes_max: i32,
}

impl Default for ReaderOptions {
    fn default() -> Self {
        Self {
            committed_only: false,
            max_wait: Duration::from_millis(500),
            bytes_max: 16 << 20,
            partition_bytes_max: 1 << 20,
        }
    }
}

type Key = (Arc<str>, i32);

/// An item type that a reader can produce from fetch responses.
trait Readable: Sized {
    /// Appends a partition's fetched data to `out`, and returns the next offset to fetch.
    fn take(
        key: &Key,
        wanted: Range<i64>,
        partition: PartitionData,
        out: &mut Vec<Self>,
    ) -> Result<i64, String>;

    /// Converts a partition's error into an item, if this type lets the other partitions continue.
    fn failed(key: &Key, error: &ClientError) -> Option<Self>;
}

impl Readable for Record {
    fn take(
        key: &Key,
        wanted: Range<i64>,
        partition: PartitionData,
        out: &mut Vec<Self>,
    ) -> Result<i64, String> {
        let Records::Bytes(bytes) = partition.records else { return Ok(wanted.start) };
        let aborted = partition.aborted_transactions.unwrap_or_default();
        Fetched { topic: &key.0, partition: key.1, bytes, wanted, aborted }.decode(out)
    }

    fn failed(_: &Key, _: &ClientError) -> Option<Self> {
        None
    }
}

/// A partition reader. Prefetches one response per broker while the caller processes records.
#[derive(Debug)]
pub struct Reader {
    cluster: Arc<Cluster>,
    options: ReaderOptions,
    positions: BTreeMap<Key, Position>,
    fetches: JoinSet<Answer>,
    /// Brokers with a fetch in flight.
    asked: BTreeSet<BrokerId>,
    /// Number of fetches sent.
    turn: usize,
    /// Start of the current series of failed fetches.
    failing: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Position {
    next: i64,
    end: i64,
}

#[derive(Debug)]
struct Answer {
    broker: BrokerId,
    /// The fetch offset of each requested partition.
    asked: HashMap<Key, i64>,
    response: Result<Response, ClientError>,
}

impl Reader {
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, options: ReaderOptions) -> Self {
        Self {
            cluster,
            options,
            positions: BTreeMap::new(),
            fetches: JoinSet::new(),
            asked: BTreeSet::new(),
            turn: 0,
            failing: None,
        }
    }

    /// Adds a partition to read from `start` up to but excluding `end`, or indefinitely if that is `None`. A
    /// partition that was already added restarts at `start`.
    pub fn add(&mut self, topic: &str, partition: i32, start: i64, end: Option<i64>) {
        let position = Position { next: start, end: end.unwrap_or(i64::MAX) };
        self.positions.insert((topic.into(), partition), position);
    }

    pub fn remove(&mut self, topic: &str, partition: i32) {
        self.positions.remove(&(Arc::from(topic), partition));
    }

    /// Whether every partition has been read to its end.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.positions.values().all(|position| position.next >= position.end)
    }

    /// Returns each partition's next offset, after the records that [`Self::next`] has returned.
    pub fn positions(&self) -> impl Iterator<Item = (&str, i32, i64)> {
        self.positions.iter().map(|((topic, partition), position)| (&**topic, *partition, position.next))
    }

    /// Returns the next records, in order within each partition. The result is empty when everything has been
    /// read, or when a broker had no records within `max_wait`.
    ///
    /// # Errors
    /// A partition has a permanent error, or has been unreadable for longer than the request timeout. The
    /// reader remains usable.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        self.next_as().await
    }

    /// Like [`Self::next`], but returns undecoded batches, including an empty item for a partition without
    /// new data. A partition's error is returned as its item, and that partition is no longer read.
    ///
    /// # Errors
    /// No partition has been readable for longer than the request timeout. The reader remains usable.
    pub async fn next_batches(&mut self) -> Result<Vec<RawBatches>, ClientError> {
        self.next_as().await
    }

    async fn next_as<T: Readable>(&mut self) -> Result<Vec<T>, ClientError> {
        if let Err(error) = self.ask().await {
            return self.tolerate_network_errors(&HashMap::new(), error).await;
        }
        let Some(answer) = self.fetches.join_next().await else { return Ok(Vec::new()) };
        let answer = answer.map_err(|error| ClientError::Invalid(error.to_string()))?;
        self.asked.remove(&answer.broker);
        let records = self.take(answer).await?;
        if !records.is_empty() {
            // Prefetch while the caller processes these records. The next call reports any failure.
            drop(self.ask().await);
        }
        Ok(records)
    }

    /// Sends a fetch to each leader that has none in flight.
    async fn ask(&mut self) -> Result<(), ClientError> {
        let mut by_leader: BTreeMap<BrokerId, Vec<(Key, Uuid, i64)>> = BTreeMap::new();
        for (key, position) in self.positions.iter().filter(|(_, position)| position.next < position.end) {
            let leader = self.cluster.leader(&key.0, key.1).await?;
            if !self.asked.contains(&leader) {
                let topic_id = self.cluster.topic(&key.0).await?.id;
                by_leader.entry(leader).or_default().push((key.clone(), topic_id, position.next));
            }
        }
        for (broker, wanted) in by_leader {
            let (cluster, fetch) = (Arc::clone(&self.cluster), Fetch::new(&self.options, self.turn, &wanted));
            self.asked.insert(broker);
            self.turn = self.turn.wrapping_add(1);
            self.fetches.spawn(async move {
                let response = fetch.send(&cluster, broker).await;
                let asked = wanted.into_iter().map(|(key, _, offset)| (key, offset)).collect();
                Answer { broker, asked, response }
            });
        }
        Ok(())
    }

    async fn take<T: Readable>(&mut self, answer: Answer) -> Result<Vec<T>, ClientError> {
        let response = match answer.response {
            Ok(response) => response,
            Err(error) => return self.tolerate_network_errors(&answer.asked, error).await,
        };
        let mut records = Vec::new();
        for (key, partition) in response.partitions {
            let position = self.positions.get(&key).copied();
            // Skip partitions that were repositioned or removed since the fetch was sent.
            let Some(position) = position.filter(|position| answer.asked.get(&key) == Some(&position.next))
            else {
                continue;
            };
            let before = records.len();
            let next = if partition.error_code == 0 {
                self.failing = None;
                T::take(&key, position.next..position.end, partition, &mut records)
                    .map_err(|error| ClientError::Invalid(format!("{}-{}: {error}", key.0, key.1)))
            } else {
                self.recover(&key, position, partition.error_code).await
            };
            let next = match next {
                Ok(next) => next,
                Err(error) => {
                    records.truncate(before);
                    if let Some(told) = T::failed(&key, &error) {
                        records.push(told);
                        self.positions.remove(&key);
                        continue;
                    }
                    // Return the other partitions' records first. The next fetch of this one fails again.
                    return if records.is_empty() { Err(error) } else { Ok(records) };
                }
            };
            if let Some(position) = self.positions.get_mut(&key) {
                position.next = next;
            }
        }
        Ok(records)
    }

    /// Handles a partition's fetch error, and returns the offset at which to continue.
    async fn recover(&mut self, key: &Key, position: Position, code: i16) -> Result<i64, ClientError> {
        let code = ErrorCode::from_code(code);
        let refused = |message| {
            let what = format!("{}-{} at offset {}", key.0, key.1, position.next);
            Err(ClientError::Refused { code, message, what })
        };
        match code {
            ErrorCode::OffsetOutOfRange => {
                // If the records were deleted meanwhile, for example by retention, continue at the log start.
                let wanted = [Wanted::new(&key.0, key.1, OffsetSpec::Earliest)];
                let listed = offsets::list(&self.cluster, &wanted, false).await?;
                match listed.into_iter().next().map(|(_, found)| found).transpose()? {
                    Some(first) if position.next < first.offset => Ok(first.offset),
                    _ => refused(Some("the offset is beyond the end of the log".to_owned())),
                }
            }
            code if is_leader_change(code) => {
                if self.is_failing_too_long() {
                    return refused(None);
                }
                self.cluster.forget_topic(&key.0);
                tokio::time::sleep(PAUSE).await;
                Ok(position.next)
            }
            _ => refused(None),
        }
    }

    /// Tolerates network errors for up to the request timeout, in which the broker may return or its
    /// partitions may move.
    async fn tolerate_network_errors<T>(
        &mut self,
        asked: &HashMap<Key, i64>,
        error: ClientError,
    ) -> Result<Vec<T>, ClientError> {
        if !error.is_of_network() || self.is_failing_too_long() {
            return Err(error);
        }
        asked.keys().for_each(|(topic, _)| self.cluster.forget_topic(topic));
        tokio::time::sleep(PAUSE).await;
        Ok(Vec::new())
    }

    fn is_failing_too_long(&mut self) -> bool {
        let since = *self.failing.get_or_insert_with(Instant::now);
        since.elapsed() > self.cluster.options().request_timeout
    }
}
