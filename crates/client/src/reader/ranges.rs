//! Reads ranges of partitions, which fail independently of each other.
//!
//! ```text
//! add ─▶ look up the start and end ─▶ fetch ─▶ done
//!              ▲     │ error            │ error
//!              │     ▼                  ▼
//!              └── pause, refresh the metadata
//! ```
//!
//! Every request runs in a task of its own, so a broker that is down or hangs delays only its own partitions.

mod cursor;
mod responses;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use model::{BrokerId, Uuid};
use tokio::task::JoinSet;

use super::fetch::{Fetch, FetchPosition, Response};
use super::outage::{Availability, Severity, Unavailable};
use super::seek::{Found, Located, Lookup, Seek};
use super::{FetchedEpochs, Key, NO_EPOCH, PAUSE, RawBatches, Readable, ReaderOptions, Truncation};
use crate::admin::offsets::OffsetSpec;
use crate::{ClientError, Cluster, Metadata, Record, Topic, Topics, now_ms};
use cursor::{Cursor, OutOfRange, Step};

const BACKOFF: Backoff = Backoff::new(PAUSE, Duration::from_millis(500));

/// A reader whose methods do not fail: a partition that cannot be read is retried while the others continue, and is
/// listed by [`Self::unavailable`]. Prefetches one response per broker. All methods are cancel safe.
///
/// If a leader loses records that were read, the partition fails permanently. See [`Self::rewinding`].
#[derive(Debug)]
pub struct RangeReader {
    cluster: Arc<Cluster>,
    options: ReaderOptions,
    cursors: BTreeMap<Key, Cursor>,
    tasks: JoinSet<Finished>,
    /// The requests in flight to brokers.
    busy: BTreeSet<(BrokerId, Kind)>,
    is_refreshing: bool,
    /// Metadata refreshes since no partition was failing. Their pauses pace all retries.
    refreshes: u32,
    /// Number of requests sent to brokers.
    turn: usize,
    /// See [`Self::rewinding`].
    rewinds: bool,
    out_of_range: OutOfRange,
    /// The latest truncation of each partition that the caller has not taken.
    truncations: BTreeMap<Key, Truncation>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Seek,
    CheckGap,
    Fetch,
}

#[derive(Debug)]
enum Finished {
    Refresh { topics: BTreeSet<Arc<str>>, metadata: Result<Metadata, ClientError> },
    Request { broker: BrokerId, kind: Kind, number: usize, reply: Result<Reply, ClientError> },
}

#[derive(Debug)]
enum Reply {
    Ranges(Found<Located>),
    LocalStarts(Found<i64>),
    Fetched(Response),
}

/// The partitions of one request. Only the list for the request's kind is filled.
#[derive(Default)]
struct Request {
    number: usize,
    seeks: Vec<(Key, [Seek; 2])>,
    gaps: Vec<Key>,
    fetches: Vec<(Key, FetchPosition)>,
}

impl RangeReader {
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, options: ReaderOptions) -> Self {
        Self {
            cluster,
            options,
            cursors: BTreeMap::new(),
            tasks: JoinSet::new(),
            busy: BTreeSet::new(),
            is_refreshing: false,
            refreshes: 0,
            turn: 0,
            rewinds: false,
            out_of_range: OutOfRange::SkipDeleted,
            truncations: BTreeMap::new(),
        }
    }

    /// Makes a partition whose leader has lost records continue at the first of them. See [`Self::take_truncations`].
    #[must_use]
    pub fn rewinding(self) -> Self {
        Self { rewinds: true, ..self }
    }

    /// Makes a partition whose offset is outside its log continue at `reset`, or fail for `None`, like `auto.offset.reset`. By
    /// default, deleted records are skipped, and an offset beyond the end fails.
    pub fn set_offset_reset(&mut self, reset: Option<OffsetSpec>) {
        self.out_of_range = reset.map_or(OutOfRange::Fail, OutOfRange::Reset);
    }

    /// Removes the partitions that are not in `kept`.
    pub(crate) fn retain(&mut self, kept: &BTreeSet<(String, i32)>) {
        self.cursors.retain(|(topic, partition), _| kept.contains(&(topic.to_string(), *partition)));
    }

    /// Returns the partitions that were rewound since the last call.
    pub fn take_truncations(&mut self) -> Vec<Truncation> {
        std::mem::take(&mut self.truncations).into_values().collect()
    }

    /// Adds a partition to read from `start` up to but excluding `end`, or indefinitely if that is `None`. A partition
    /// that was already added starts again.
    pub fn add(&mut self, topic: &str, partition: i32, start: Seek, end: Option<Seek>) {
        self.cursors.insert((topic.into(), partition), Cursor::new(start, end, now_ms()));
    }

    /// Replaces the offsets that are left to read in a partition. Unlike [`Self::add`], it keeps the epoch at an unchanged start.
    pub fn set_range(&mut self, topic: &str, partition: i32, range: Range<i64>) {
        let known = self.cursors.remove(&(Arc::from(topic), partition));
        let known = known.filter(|cursor| cursor.range.as_ref().is_some_and(|it| it.start == range.start));
        let epochs = known.map_or_default(|cursor| cursor.epochs);
        self.resume(topic, partition, [Seek::Exact(range.start), Seek::Exact(range.end)], epochs);
    }

    /// Like [`Self::add`], for a partition whose earlier records were read before. The leader checks that it still has them.
    pub(crate) fn resume(
        &mut self,
        topic: &str,
        partition: i32,
        [start, end]: [Seek; 2],
        epochs: FetchedEpochs,
    ) {
        let mut cursor = Cursor::new(start, Some(end), now_ms());
        cursor.epochs = epochs;
        self.cursors.insert((topic.into(), partition), cursor);
    }

    /// Returns the leader epoch to commit with `offset`.
    pub(crate) fn epoch_before(&self, topic: &str, partition: i32, offset: i64) -> i32 {
        let cursor = self.cursors.get(&(Arc::from(topic), partition));
        cursor.map_or(NO_EPOCH, |cursor| cursor.epochs.before(offset))
    }

    pub fn remove(&mut self, topic: &str, partition: i32) {
        self.cursors.remove(&(Arc::from(topic), partition));
    }

    /// Returns whether every partition has been read to its end, or is not worth waiting for: it has a permanent error, has
    /// failed for the request timeout, or does not exist. Check [`Self::unavailable`].
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.cursors.values().all(|cursor| cursor.is_at_end() || cursor.availability.is_overdue())
    }

    /// Returns the partitions that cannot be read at present, in order.
    pub fn unavailable(&self) -> impl Iterator<Item = Unavailable> {
        self.cursors.iter().filter_map(|(key, cursor)| {
            cursor.availability.report(key, cursor.range.as_ref().map(|range| range.start))
        })
    }

    /// Returns the first partition whose outage `is_fatal`, and retries it as if it had not failed.
    pub(crate) fn take_failure(&mut self, is_fatal: fn(&Availability) -> bool) -> Option<Unavailable> {
        let (key, cursor) = self.cursors.iter_mut().find(|(_, cursor)| is_fatal(&cursor.availability))?;
        std::mem::take(&mut cursor.availability).report(key, cursor.range.as_ref().map(|range| range.start))
    }

    /// Returns the offsets that are left to read in each partition whose start and end are known. An unbounded range
    /// ends at `i64::MAX`.
    pub fn ranges(&self) -> impl Iterator<Item = (&str, i32, Range<i64>)> {
        self.cursors
            .iter()
            .filter_map(|((topic, index), cursor)| Some((&**topic, *index, cursor.range.clone()?)))
    }

    /// Returns the topics whose id in `metadata` is not the one that was read.
    pub(crate) fn recreated_topics(&self, metadata: &Metadata) -> BTreeSet<Arc<str>> {
        let current: BTreeMap<&str, Uuid> =
            metadata.topics.iter().map(|topic| (&*topic.name, topic.id)).collect();
        let differs = |read: Uuid, now: &Uuid| read != *now && !read.is_zero() && !now.is_zero();
        let recreated = self.cursors.iter().filter(|((topic, _), cursor)| {
            current.get(&**topic).is_some_and(|now| differs(cursor.topic_id, now))
        });
        recreated.map(|((topic, _), _)| Arc::clone(topic)).collect()
    }

    /// Looks up the start and end of each partition without reading. Afterwards each is in [`Self::ranges`] or in
    /// [`Self::unavailable`].
    pub async fn locate(&mut self) {
        self.locate_unless(Availability::is_overdue).await;
    }

    /// Like [`Self::locate`], but waits for a partition only until it is in [`Self::unavailable`]. Reading retries it.
    pub async fn locate_available(&mut self) {
        self.locate_unless(Availability::is_reported).await;
    }

    async fn locate_unless(&mut self, is_skipped: fn(&Availability) -> bool) {
        while self.cursors.values().any(|cursor| cursor.range.is_none() && !is_skipped(&cursor.availability))
        {
            self.send(false);
            let Some(Ok(finished)) = self.tasks.join_next().await else { return self.fail_all() };
            self.apply::<Record>(finished, None);
        }
    }

    /// Waits for the next response and returns its records, possibly none. They are in order within each partition.
    pub async fn next(&mut self) -> Vec<Record> {
        self.next_as().await
    }

    /// Like [`Self::next`], but returns undecoded batches. [`RawBatches::read`] is never an error.
    pub async fn next_batches(&mut self) -> Vec<RawBatches> {
        self.next_as().await
    }

    async fn next_as<T: Readable>(&mut self) -> Vec<T> {
        let mut items = Vec::new();
        self.send(true);
        match self.tasks.join_next().await {
            Some(Ok(finished)) => self.apply(finished, Some(&mut items)),
            Some(Err(_)) => self.fail_all(),
            // Nothing is left to read. Wait like an empty fetch, so that a caller that follows does not spin.
            None => tokio::time::sleep(self.options.max_wait).await,
        }
        if !items.is_empty() {
            // Prefetch while the caller processes these records.
            self.send(true);
        }
        items
    }

    /// Starts every request that is needed, unless one of its kind is in flight to that broker.
    fn send(&mut self, may_fetch: bool) {
        let timeout = self.cluster.options().request_timeout;
        let mut requests: BTreeMap<(BrokerId, Kind), Request> = BTreeMap::new();
        let mut stale = BTreeSet::new();
        let mut topic: Option<Arc<Topic>> = None;
        for (key, cursor) in &mut self.cursors {
            let Some(step) = cursor.step().filter(|_| may_fetch || cursor.range.is_none()) else { continue };
            if topic.as_ref().is_none_or(|topic| topic.name != *key.0) {
                topic = self.cluster.known_topic(&key.0);
            }
            let known = topic.as_ref().filter(|_| !cursor.needs_metadata);
            let leader = match known.map(|topic| cursor.leader(topic, key.1)) {
                Some(Ok(leader)) => leader,
                unknown => {
                    if let Some(Err(error)) = unknown {
                        let severity = Severity::of_metadata(&error);
                        cursor.fail(timeout, error, severity);
                    }
                    cursor.needs_metadata = true;
                    stale.insert(Arc::clone(&key.0));
                    continue;
                }
            };
            let kind = match step {
                Step::Seek(_) => Kind::Seek,
                Step::CheckGap => Kind::CheckGap,
                Step::Fetch(_) => Kind::Fetch,
            };
            if self.busy.contains(&(leader, kind)) {
                continue;
            }
            let request = requests.entry((leader, kind)).or_insert_with(|| {
                self.turn = self.turn.wrapping_add(1);
                Request { number: self.turn, ..Request::default() }
            });
            cursor.request = Some(request.number);
            match step {
                Step::Seek(seeks) => request.seeks.push((key.clone(), seeks)),
                Step::CheckGap => request.gaps.push(key.clone()),
                Step::Fetch(offset) => request.fetches.push((key.clone(), cursor.fetch_position(offset))),
            }
        }
        for ((broker, kind), request) in requests {
            self.spawn_request(broker, kind, request);
        }
        if stale.is_empty() {
            if !self.cursors.values().any(|cursor| cursor.availability.is_failing()) {
                self.refreshes = 0;
            }
        } else if !self.is_refreshing {
            self.spawn_refresh(stale);
        }
    }

    fn spawn_request(&mut self, broker: BrokerId, kind: Kind, request: Request) {
        let (cluster, options) = (Arc::clone(&self.cluster), self.options.clone());
        self.busy.insert((broker, kind));
        self.tasks.spawn(async move {
            let lookup = Lookup { cluster: &cluster, broker, committed_only: options.committed_only };
            let reply = match kind {
                Kind::Seek => lookup.ranges(&request.seeks).await.map(Reply::Ranges),
                Kind::CheckGap => lookup.local_starts(&request.gaps).await.map(Reply::LocalStarts),
                Kind::Fetch => {
                    let fetch = Fetch::new(&options, request.number, &request.fetches);
                    fetch.send(&cluster, broker).await.map(Reply::Fetched)
                }
            };
            Finished::Request { broker, kind, number: request.number, reply }
        });
    }

    fn spawn_refresh(&mut self, topics: BTreeSet<Arc<str>>) {
        let cluster = Arc::clone(&self.cluster);
        let pause = self.refreshes.checked_sub(1).map_or_default(|earlier| BACKOFF.pause_after(earlier));
        self.refreshes = self.refreshes.saturating_add(1);
        self.is_refreshing = true;
        self.tasks.spawn(async move {
            tokio::time::sleep(pause).await;
            let names: Vec<&str> = topics.iter().map(AsRef::as_ref).collect();
            let metadata = cluster.metadata(Topics::Named(&names)).await;
            Finished::Refresh { topics, metadata }
        });
    }
}

#[test]
fn failure_is_taken_once_and_its_partition_is_retried() {
    let mut properties = crate::Properties::default();
    properties.set("bootstrap.servers", "127.0.0.1:1");
    let cluster = Cluster::new(crate::ClientOptions::from_properties(&properties).unwrap());
    let mut reader = RangeReader::new(Arc::new(cluster), ReaderOptions::default());
    reader.add("t", 0, Seek::Exact(5), None);
    for severity in [Severity::Transient, Severity::Permanent] {
        let cursor = reader.cursors.values_mut().next().unwrap();
        cursor.fail(Duration::ZERO, ClientError::Invalid(String::new()), severity);
        assert_eq!(reader.take_failure(Availability::is_overdue).unwrap().offset, Some(5));
        assert_eq!(reader.take_failure(Availability::is_overdue), None);
        assert_eq!(reader.cursors.values().next().unwrap().step(), Some(Step::Fetch(5)));
    }
}
