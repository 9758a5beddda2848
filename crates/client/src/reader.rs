//! Reads partitions without a group. [`Reader`] starts at given offsets and fails if any partition does. [`RangeReader`] looks
//! up its offsets, and continues with the partitions that are available.

mod aborted;
pub(crate) mod batches;
mod epochs;
mod fetch;
pub(crate) mod outage;
mod ranges;
mod raw;
mod seek;
mod single;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode};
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
pub(crate) use epochs::NO_EPOCH;
pub use epochs::{FetchedEpochs, Truncation};
use fetch::{Fetch, FetchPosition, Response, batches_of};
pub use outage::Unavailable;
pub use ranges::RangeReader;
pub use raw::RawBatches;
pub use single::SingleFetch;

pub(crate) const DAMAGE_HINT: &str = "the broker's records are damaged; run `ottla doctor`";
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
///
/// If a leader loses records that were read, the partition fails with `OFFSET_OUT_OF_RANGE`. See [`Self::rewinding`].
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
    /// See [`Self::rewinding`].
    rewinds: bool,
    /// The latest truncation of each partition that the caller has not taken.
    truncations: BTreeMap<Key, Truncation>,
}

#[derive(Debug)]
struct Position {
    next: i64,
    end: i64,
    epochs: FetchedEpochs,
}

#[derive(Debug)]
struct Answer {
    broker: BrokerId,
    /// The position of each requested partition.
    asked: HashMap<Key, FetchPosition>,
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
            rewinds: false,
            truncations: BTreeMap::new(),
        }
    }

    /// Makes a partition whose leader has lost records continue at the first of them. See [`Self::take_truncations`].
    #[must_use]
    pub fn rewinding(self) -> Self {
        Self { rewinds: true, ..self }
    }

    /// Returns the partitions that were rewound since the last call.
    pub fn take_truncations(&mut self) -> Vec<Truncation> {
        std::mem::take(&mut self.truncations).into_values().collect()
    }

    /// Adds a partition to read from `start` up to but excluding `end`, or indefinitely if that is `None`. A
    /// partition that was already added restarts at `start`.
    pub fn add(&mut self, topic: &str, partition: i32, start: i64, end: Option<i64>) {
        self.resume(topic, partition, start..end.unwrap_or(i64::MAX), FetchedEpochs::default());
    }

    /// Like [`Self::add`], for a partition whose earlier records were read before. The leader checks that it still has them.
    pub fn resume(&mut self, topic: &str, partition: i32, offsets: Range<i64>, epochs: FetchedEpochs) {
        let position = Position { next: offsets.start, end: offsets.end, epochs };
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
        let mut by_leader: BTreeMap<BrokerId, Vec<(Key, FetchPosition)>> = BTreeMap::new();
        for (key, position) in self.positions.iter().filter(|(_, position)| position.next < position.end) {
            let leader = self.cluster.leader(&key.0, key.1).await?;
            if !self.asked.contains(&leader) {
                let topic_id = self.cluster.topic(&key.0).await?.id;
                let from =
                    FetchPosition { topic_id, offset: position.next, last_epoch: position.epochs.last() };
                by_leader.entry(leader).or_default().push((key.clone(), from));
            }
        }
        for (broker, wanted) in by_leader {
            let (cluster, fetch) = (Arc::clone(&self.cluster), Fetch::new(&self.options, self.turn, &wanted));
            self.asked.insert(broker);
            self.turn = self.turn.wrapping_add(1);
            self.fetches.spawn(async move {
                let response = fetch.send(&cluster, broker).await;
                Answer { broker, asked: wanted.into_iter().collect(), response }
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
            // Skip partitions that were repositioned or removed since the fetch was sent.
            let Some(asked) = answer.asked.get(&key).filter(|asked| self.is_at(&key, asked)) else {
                continue;
            };
            let before = records.len();
            let taken = if partition.error_code == 0 {
                self.failing = None;
                self.advance(&key, partition, &mut records)
            } else {
                self.recover(&key, *asked, partition.error_code).await
            };
            if let Err(error) = taken {
                records.truncate(before);
                if let Some(failed) = T::failed(&key, &error) {
                    records.push(failed);
                    self.positions.remove(&key);
                    continue;
                }
                // Return the other partitions' records first. The next fetch of this one fails again.
                return if records.is_empty() { Err(error) } else { Ok(records) };
            }
        }
        Ok(records)
    }

    fn is_at(&self, key: &Key, asked: &FetchPosition) -> bool {
        let position = self.positions.get(key);
        position.is_some_and(|it| (it.next, it.epochs.last()) == (asked.offset, asked.last_epoch))
    }

    /// Applies a partition's successful response.
    fn advance<T: Readable>(
        &mut self,
        key: &Key,
        data: PartitionData,
        out: &mut Vec<T>,
    ) -> Result<(), ClientError> {
        let Some(position) = self.positions.get_mut(key) else { return Ok(()) };
        if let Some(offset) = position.epochs.divergence(position.next, &data) {
            if offset < position.next {
                let (topic, offsets) = (Arc::clone(&key.0), offset..position.next);
                let truncation = Truncation { topic, partition: key.1, offsets };
                if !self.rewinds {
                    return Err(truncation.into());
                }
                self.truncations.insert(key.clone(), truncation);
            }
            position.next = offset;
            position.epochs.truncate(offset);
            return Ok(());
        }
        let batches = batches_of(&data);
        let next = T::take(key, position.next..position.end, data, out)
            .map_err(|error| ClientError::Invalid(format!("{}-{}: {error}", key.0, key.1)))?;
        position.epochs.extend(&batches, position.next..next);
        position.next = next;
        Ok(())
    }

    /// Handles a partition's fetch error.
    async fn recover(&mut self, key: &Key, asked: FetchPosition, code: i16) -> Result<(), ClientError> {
        let code = ErrorCode::from_code(code);
        let refused = |message| {
            let what = format!("{}-{} at offset {}", key.0, key.1, asked.offset);
            Err(ClientError::Refused { code, message, what })
        };
        match code {
            ErrorCode::OffsetOutOfRange => {
                // If the records were deleted meanwhile, for example by retention, continue at the log start.
                let wanted = [Wanted::new(&key.0, key.1, OffsetSpec::Earliest)];
                let listed = offsets::list(&self.cluster, &wanted, false).await?;
                let next = match listed.into_iter().next().map(|(_, found)| found).transpose()? {
                    Some(first) if asked.offset < first.offset => first.offset,
                    // The leader may not know the epoch, as in a cluster that was restored from a backup.
                    _ if self.rewinds && asked.last_epoch != NO_EPOCH => asked.offset,
                    _ => return refused(Some("the offset is beyond the end of the log".to_owned())),
                };
                if let Some(position) = self.positions.get_mut(key) {
                    (position.next, position.epochs) = (next, FetchedEpochs::default());
                }
                Ok(())
            }
            code if is_leader_change(code) => {
                if self.is_failing_too_long() {
                    return refused(None);
                }
                self.cluster.forget_topic(&key.0);
                tokio::time::sleep(PAUSE).await;
                Ok(())
            }
            ErrorCode::CorruptMessage => refused(Some(DAMAGE_HINT.to_owned())),
            _ => refused(None),
        }
    }

    /// Tolerates network errors for up to the request timeout, in which the broker may return or its
    /// partitions may move.
    async fn tolerate_network_errors<T>(
        &mut self,
        asked: &HashMap<Key, FetchPosition>,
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
