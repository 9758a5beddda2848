//! What the leader of a partition does with its remote storage: segments are copied, and deleted when they are too old or too many.
//!
//! ```text
//! caught up with the topic of records ─▶ what others left unfinished is deleted ─▶ new segments are copied ─▶ old ones go
//!        ▲                                                                                   │ any failure
//!        └──────────────────────────── a pause, longer each time ◀───────────────────────────┘
//! ```
//!
//! The disk's guard: a segment goes from it only when it is copied, or when `retention.*` would have it go wherever it is. So as long
//! as the store is away `local.retention.*` is not kept; if the disk is full before the store is back, producers are refused, and no
//! record is lost.

mod copying;
mod epochs;
mod expiring;
mod leftovers;

use std::sync::Arc;
use std::time::Duration;

use model::{LeaderEpoch, Offset, Uuid};
use network::file_work;
use remote::{RemoteError, RemoteLog, RemoteSegment, TopicIdPartition};
use replication::{Partition, PartitionError, PartitionOffsets};
use storage::epoch_cache::LeaderEpochCache;
use storage::log::LogConfig;
use tokio::time::Instant;

use super::failure::Failure;
use super::position::Replayed;
use super::{Tiering, id_of, key_of, ms_ago};
use crate::broker::Broker;
use crate::clock;

const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// A leadership at work.
struct Leading<'a> {
    tiering: &'a Tiering,
    broker: Arc<Broker>,
    partition: &'a Arc<Partition>,
    id: TopicIdPartition,
    epoch: LeaderEpoch,
    replayed: Replayed,
}

/// The log at one moment.
struct View {
    offsets: PartitionOffsets,
    epochs: LeaderEpochCache,
    config: LogConfig,
}

impl Tiering {
    /// Returns when there is nothing to do for now, or this broker does not lead any more.
    pub(super) async fn lead(&self, partition: &Arc<Partition>) {
        let mut pause = PAUSE_MIN;
        loop {
            let Some(broker) = self.broker.upgrade() else { return };
            let (leader, epoch) = partition.leader();
            if leader != Some(broker.node_id) {
                return;
            }
            let failure = match self.work(broker, partition, epoch).await {
                Ok(()) => return,
                Err(Failure::Partition(
                    PartitionError::NotLeader { .. }
                    | PartitionError::Deleted
                    | PartitionError::FencedLeaderEpoch { .. },
                )) => return,
                Err(failure) => failure,
            };
            if let Some(partitions) = self.behind.lock().failed(key_of(partition), Instant::now()) {
                tracing::warn!(partition = %partition.id(), error = %failure, partitions, "remote storage is behind");
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    async fn work(
        &self,
        broker: Arc<Broker>,
        partition: &Arc<Partition>,
        epoch: LeaderEpoch,
    ) -> Result<(), Failure> {
        let id = id_of(partition);
        let replayed = self.catch_up(&broker, &id).await?;
        if let Err(error) = self.store_of(partition).await {
            if !error.is_temporary() {
                partition.set_copied_up_to(Offset::ZERO);
            }
            return Err(error.into());
        }
        Leading { tiering: self, broker, partition, id, epoch, replayed }.work().await
    }

    /// The id of the store, if it has all that was copied of the partition. Elsewhere copies cannot be deleted, and new ones would part
    /// the log between two stores.
    async fn store_of(&self, partition: &Partition) -> Result<Uuid, RemoteError> {
        self.store.check_has(&self.known.with(key_of(partition), |known| known.segments())).await?;
        self.store.check().await
    }
}

/// Up to where `log` has everything from `start` on; 0 for nothing.
pub(super) fn copied_up_to(
    log: &RemoteLog,
    start: Offset,
    counts: impl Fn(&RemoteSegment) -> bool,
) -> Offset {
    if log.is_empty() {
        return Offset::ZERO;
    }
    let mut at = start;
    while let Some(piece) = log.holding(at).filter(|piece| counts(&piece.segment)) {
        at = piece.end;
    }
    at
}

impl Leading<'_> {
    async fn work(&self) -> Result<(), Failure> {
        let view = self.view().await?;
        if view.config.tiered.is_none() {
            return Ok(());
        }
        let view = if self.restore_epochs(&view).await? { self.view().await? } else { view };
        if self.tiering.store.is_read_only() {
            return Ok(());
        }
        // First: a store that is full takes no copies before something has gone.
        let expired = self.delete_expired(&view).await;
        let leftovers = self.delete_leftovers(&view).await;
        // A store that refuses deletions, for lack of a permission or under a retention lock, must not stop uploads: the disk would fill.
        self.copy_all().await?;
        expired.and(leftovers)
    }

    /// Looks at the log, where that may wait for the disk.
    async fn view(&self) -> Result<View, Failure> {
        let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
        let look = move || {
            partition.with_log(epoch, clock::now(), |log, offsets| {
                Ok(View { offsets, epochs: log.epochs().clone(), config: log.config().clone() })
            })
        };
        Ok(file_work::run(look).await?)
    }

    fn remote_log(&self, epochs: &LeaderEpochCache) -> Arc<RemoteLog> {
        self.tiering.known.log(key_of(self.partition), epochs)
    }

    /// Tells the log what is copied, and gives where the next copy begins. Where there are other replicas a copy counts for the disk a
    /// while after it was finished: until then a leader that was deposed may take it for an unfinished one, and delete it.
    async fn note_copied(&self) -> Result<Offset, Failure> {
        let view = self.view().await?;
        let start = view.offsets.local_log_start_offset;
        let store_id = self.tiering.store.id();
        let counts = |segment: &RemoteSegment| store_id.is_some() && segment.store_id() == store_id;
        let log = self.remote_log(&view.epochs);
        let (now, has_others) = (clock::now(), self.has_other_replicas());
        let is_settled = |segment: &RemoteSegment| {
            !has_others || ms_ago(now, segment.event_timestamp) > self.tiering.of_others_ms
        };
        let settled = copied_up_to(&log, start, |segment| counts(segment) && is_settled(segment));
        self.check()?;
        self.partition.set_copied_up_to(settled);
        Ok(copied_up_to(&log, start, counts).max(start))
    }

    fn has_other_replicas(&self) -> bool {
        let image = self.broker.image();
        let topic = image.topic_by_id(self.id.topic_id);
        topic.and_then(|topic| topic.partition(self.id.partition)).is_none_or(|it| it.replicas.len() > 1)
    }

    /// To be called before each step that others are told of, or that cannot be taken back: whether this broker leads still, and what it
    /// decides by is whole.
    fn check(&self) -> Result<(), Failure> {
        let (leader_id, leader_epoch) = self.partition.leader();
        if (leader_id, leader_epoch) != (Some(self.broker.node_id), self.epoch) {
            return Err(PartitionError::NotLeader { leader_id, leader_epoch }.into());
        }
        if self.tiering.position.has_still(self.replayed) { Ok(()) } else { Err(Failure::Forgotten) }
    }
}

pub(super) fn random_id() -> Uuid {
    loop {
        if let Some(id) = Uuid::from_random(rand::random()) {
            return id;
        }
    }
}
