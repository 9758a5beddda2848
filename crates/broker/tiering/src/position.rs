//! Tracks the replay position in `__remote_log_metadata`, and whether its leaders still have the replayed
//! records.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch, Offset};
use network::peer::{PeerClient, PeerPool};
use node::live_configs::LiveConfigs;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout_at};

/// Timeout of a request to a leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The replay position of each partition of the topic.
#[derive(Debug)]
pub(super) struct ReplayPositions {
    by_partition: Mutex<HashMap<i32, ReplayPosition>>,
    moved: watch::Sender<u64>,
    /// Notified when a caller is waiting for new records.
    wanted: Notify,
    leaders: PeerPool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct ReplayPosition {
    /// Offset of the next record to replay.
    pub next: Offset,
    /// Leader epoch of the last replayed record.
    pub(super) last_epoch: LeaderEpoch,
    /// Latest epoch whose leader was confirmed to have the replayed records. An unclean election may lose
    /// some of them.
    agreed: LeaderEpoch,
    /// Number of times that the replay restarted because a leader's log had diverged.
    restarts: u32,
}

/// Proof that a partition of the topic was replayed to its end at some moment. The replayed state is complete
/// for as long as [`ReplayPositions::is_still_valid`] returns true.
#[derive(Clone, Copy, Debug)]
pub(super) struct Replayed {
    index: i32,
    restarts: u32,
}

impl Replayed {
    /// The topic does not exist, so there is no state that could be invalidated.
    pub(super) const NOTHING: Self = Self { index: -1, restarts: 0 };
}

impl Default for ReplayPosition {
    fn default() -> Self {
        Self { next: Offset::ZERO, last_epoch: LeaderEpoch::NONE, agreed: LeaderEpoch::NONE, restarts: 0 }
    }
}

impl ReplayPositions {
    pub(crate) fn new(live: &LiveConfigs) -> Self {
        Self {
            by_partition: Mutex::default(),
            moved: watch::Sender::default(),
            wanted: Notify::new(),
            leaders: live.broker_pool("tiering", REQUEST_TIMEOUT),
        }
    }

    /// Returns a client for another broker.
    pub(crate) fn leader(&self, image: &MetadataImage, id: BrokerId) -> Option<Arc<PeerClient>> {
        self.leaders.broker(image, id)
    }

    /// Returns false if the replay has restarted since. Partial state may contradict the complete state.
    pub(super) fn is_still_valid(&self, replayed: Replayed) -> bool {
        self.of(replayed.index).restarts == replayed.restarts
    }

    pub(crate) fn of(&self, index: i32) -> ReplayPosition {
        self.by_partition.lock().get(&index).copied().unwrap_or_default()
    }

    /// Adds a partition to those that are replayed, because a caller needs its records.
    pub(super) fn follow(&self, index: i32) {
        if !self.by_partition.lock().contains_key(&index) {
            self.change(index, |_| ());
        }
    }

    /// Returns the partitions that are or were replayed.
    pub(super) fn followed(&self) -> Vec<i32> {
        self.by_partition.lock().keys().copied().collect()
    }

    /// Records that everything before `next` is replayed, and that the last record had `last_epoch`.
    pub(crate) fn set(&self, index: i32, next: Offset, last_epoch: LeaderEpoch) {
        self.change(index, |progress| (progress.next, progress.last_epoch) = (next, last_epoch));
    }

    /// Records that the leader of `epoch` has all replayed records.
    pub(super) fn agrees(&self, index: i32, epoch: LeaderEpoch) {
        if self.of(index).agreed != epoch {
            self.change(index, |progress| progress.agreed = epoch);
        }
    }

    pub(super) fn restart(&self, index: i32) {
        self.change(index, |progress| {
            *progress = ReplayPosition { restarts: progress.restarts + 1, ..ReplayPosition::default() }
        });
    }

    pub(super) fn restart_all(&self) {
        let by_partition: Vec<i32> = self.by_partition.lock().keys().copied().collect();
        by_partition.into_iter().for_each(|index| self.restart(index));
    }

    fn change(&self, index: i32, change: impl FnOnce(&mut ReplayPosition)) {
        change(self.by_partition.lock().entry(index).or_default());
        self.moved.send_modify(|count| *count += 1);
    }

    /// Requests an immediate poll of the topic.
    pub(super) fn request_poll(&self) {
        self.wanted.notify_one();
    }

    /// Waits until a poll is requested.
    pub(crate) async fn wanted(&self) {
        self.wanted.notified().await;
    }

    /// Waits until the records before `end` have been replayed and confirmed by the leader of `epoch` or a
    /// later one.
    ///
    /// # Errors
    /// The deadline passed.
    pub(crate) async fn reached(
        &self,
        index: i32,
        (end, epoch): (Offset, LeaderEpoch),
        deadline: Instant,
    ) -> Result<Replayed, ApiError> {
        let mut moved = self.moved.subscribe();
        self.request_poll();
        loop {
            let progress = self.of(index);
            if progress.next >= end && progress.agreed >= epoch {
                return Ok(Replayed { index, restarts: progress.restarts });
            }
            if !matches!(timeout_at(deadline, moved.changed()).await, Ok(Ok(()))) {
                return Err(ErrorCode::RequestTimedOut.into());
            }
        }
    }
}
