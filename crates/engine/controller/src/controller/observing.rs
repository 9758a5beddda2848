//! Observers, which follow the metadata from outside the quorum. This covers both the observer's side and the
//! active controller's.
//!
//! An observer fetches only committed entries, so it never has to roll anything back.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use model::{BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use parking_lot::Mutex;
use timebase::{Monotonic, Now};
use tokio::sync::Semaphore;

use super::{Controller, ControllerOptions, ReplicaProgress};
use crate::ImagePublisher;
use crate::measured::ControllerStats;
use crate::node::{Node, Observer};
use crate::published::Published;
use crate::raft::{CommittedEntry, SnapshotId, read_entries};

/// An observer that has not fetched for this long is no longer reported, as in Kafka.
const OBSERVER_SESSION_MS: i64 = 300_000;
/// Maximum number of observers that are tracked.
const OBSERVERS_MAX: usize = 10_000;

/// The response to an observer's fetch.
#[derive(Clone, Debug)]
pub struct FetchedMetadata {
    /// Record batches as stored in the log.
    pub batches: Bytes,
    pub high_watermark: Offset,
    pub log_start_offset: Offset,
    /// A snapshot to fetch first, because the log no longer has the next entries or replaying them would take
    /// longer.
    pub snapshot: Option<SnapshotId>,
}

/// The progress of each observer, and the time of its last fetch.
#[derive(Debug, Default)]
pub(super) struct Observers(Mutex<BTreeMap<(BrokerId, Uuid), (ReplicaProgress, Monotonic)>>);

impl Observers {
    fn fetched(&self, observer: (BrokerId, Uuid), from: Offset, high_watermark: Offset, now: Now) {
        let mut observers = self.0.lock();
        let known = observers.get(&observer).map(|(progress, _)| *progress);
        if known.is_none() && observers.len() >= OBSERVERS_MAX {
            return;
        }
        let caught_up_before = known.map_or(Millis(-1), |known| known.last_caught_up);
        let last_caught_up = if from >= high_watermark { now.wall } else { caught_up_before };
        let (id, directory_id) = observer;
        let progress =
            ReplicaProgress { id, directory_id, log_end_offset: from, last_fetch: now.wall, last_caught_up };
        observers.insert(observer, (progress, now.monotonic));
    }

    pub(super) fn alive(&self, now: Monotonic) -> Vec<ReplicaProgress> {
        let mut observers = self.0.lock();
        observers.retain(|_, (_, fetched_at)| now.ms_since(*fetched_at) < OBSERVER_SESSION_MS);
        observers.values().map(|(progress, _)| *progress).collect()
    }
}

impl Controller {
    /// Creates a node that is not a voter. It receives metadata through [`Self::apply_fetched`] and learns
    /// the active controller through [`Self::record_reported_leader`].
    #[must_use]
    pub fn observer(options: ControllerOptions, publisher: Arc<dyn ImagePublisher>) -> Arc<Self> {
        let published = Arc::new(Published::new(MetadataImage::new(&*options.cluster_id), publisher));
        Arc::new(Self {
            node: Node::Observer(Observer::default()),
            published,
            started_at: (options.monotonic_clock)(),
            options,
            first_records: Vec::new(),
            command_lock: Arc::new(Semaphore::new(1)),
            ordinary_queue: Semaphore::new(1),
            sessions: Mutex::new(None),
            observers: Observers::default(),
            early_topics: Mutex::default(),
            has_issued_ids: false.into(),
            measured: ControllerStats::default(),
            log_survey: Mutex::default(),
        })
    }

    /// Returns the committed batches from offset `from` on, for an observer (id and directory id) that has
    /// everything before it. Returns `None` if this node is not active.
    ///
    /// # Errors
    /// The metadata log cannot be read, or does not reach back that far.
    pub fn fetch_metadata(
        &self,
        observer: (BrokerId, Uuid),
        from: Offset,
        bytes_max: usize,
    ) -> io::Result<Option<FetchedMetadata>> {
        let Node::Voter(node) = &self.node else { return Ok(None) };
        if !self.is_active() {
            node.note_redirected(observer.0);
            return Ok(None);
        }
        let high_watermark = Offset(self.published.image().offset().0 + 1);
        let now = Now { monotonic: (self.options.monotonic_clock)(), wall: (self.options.clock)() };
        self.observers.fetched(observer, from, high_watermark, now);
        let log_start_offset = node.log_start_offset();
        let snapshot = node.snapshot_for(from);
        let batches = match snapshot {
            Some(_) => Bytes::new(),
            None => node.read_committed(from, high_watermark, bytes_max)?,
        };
        Ok(Some(FetchedMetadata { batches, high_watermark, log_start_offset, snapshot }))
    }

    /// Records the active controller as reported to this observer.
    pub fn record_reported_leader(&self, leader: Option<(BrokerId, LeaderEpoch)>) {
        if let Node::Observer(observer) = &self.node {
            observer.record_leader(leader);
        }
    }

    /// Applies committed batches that this observer has fetched. Returns the next offset to fetch.
    ///
    /// # Errors
    /// The batches are corrupt or do not fit the current image.
    pub fn apply_fetched(&self, batches: &Bytes) -> io::Result<Offset> {
        if let Some(reason) = self.failure() {
            return Err(io::Error::other(reason));
        }
        for CommittedEntry { offset, records, voters } in read_entries(batches)? {
            if let (Some(voters), Node::Observer(observer)) = (voters, &self.node) {
                observer.learn(voters);
            }
            if offset > self.published.image().offset() {
                self.published.apply(&records, offset).map_err(io::Error::other)?;
            }
        }
        Ok(Offset(self.published.image().offset().0 + 1))
    }
}

#[test]
fn observers_are_tracked_by_fetches_and_expire() {
    let observers = Observers::default();
    let at = |ms| Now { wall: Millis(ms), monotonic: Monotonic(ms) };
    observers.fetched((BrokerId(4), Uuid::ZERO), Offset(3), Offset(9), at(1_000));
    observers.fetched((BrokerId(5), Uuid::ZERO), Offset(9), Offset(9), at(2_000));
    let of = |id, end, fetch, caught_up| ReplicaProgress {
        id: BrokerId(id),
        directory_id: Uuid::ZERO,
        log_end_offset: Offset(end),
        last_fetch: Millis(fetch),
        last_caught_up: Millis(caught_up),
    };
    assert_eq!(observers.alive(Monotonic(2_000)), [of(4, 3, 1_000, -1), of(5, 9, 2_000, 2_000)]);
    observers.fetched((BrokerId(5), Uuid::ZERO), Offset(9), Offset(12), at(3_000));
    assert_eq!(observers.alive(Monotonic(302_000)), [of(5, 9, 3_000, 2_000)]);
}
