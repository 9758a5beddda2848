//! A partition leader's tiering task: copies segments to remote storage and deletes them according to
//! retention.
//!
//! ```text
//! catch up with the metadata topic ─▶ delete expired and unfinished segments ─▶ copy new segments
//!        ▲                                                                        │ any failure
//!        └────────────────────────── exponential backoff ◀────────────────────────┘
//! ```
//!
//! A local segment is deleted only once it is copied, or when `retention.*` would delete it from either tier.
//! While the store is unreachable, `local.retention.*` is therefore not enforced. If the disk fills up before
//! the store returns, produce requests are rejected and no record is lost.

mod copying;
mod epochs;
mod expiring;
mod leftovers;

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use model::{LeaderEpoch, Offset, Uuid};
use network::file_work;
use node::{Node, clock};
use remote_store::{RemoteError, RemoteLog, RemoteSegment, TopicIdPartition};
use replication::{Partition, PartitionError, PartitionOffsets};
use storage::epoch_cache::LeaderEpochCache;
use storage::log::LogConfig;
use tokio::time::Instant;

use crate::failure::Failure;
use crate::position::Replayed;
use crate::{Tiering, id_of, key_of, ms_ago};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));

/// The context of one tiering pass, within one leader epoch.
struct LeaderPass<'a> {
    tiering: &'a Tiering,
    node: Arc<Node>,
    partition: &'a Arc<Partition>,
    id: TopicIdPartition,
    epoch: LeaderEpoch,
    replayed: Replayed,
}

/// A snapshot of the log's state.
struct View {
    offsets: PartitionOffsets,
    epochs: LeaderEpochCache,
    config: LogConfig,
}

impl Tiering {
    /// Copies and deletes segments until there is no work left or this broker loses leadership.
    pub(super) async fn lead(&self, partition: &Arc<Partition>) {
        let mut backoff = BACKOFF;
        loop {
            let Some(node) = self.node.upgrade() else { return };
            let (leader, epoch) = partition.leader();
            if leader != Some(node.node_id) {
                return;
            }
            let failure = match self.work(node, partition, epoch).await {
                Ok(()) => return,
                Err(Failure::Partition(
                    PartitionError::NotLeader { .. }
                    | PartitionError::Deleted
                    | PartitionError::FencedLeaderEpoch { .. },
                )) => return,
                Err(failure) => failure,
            };
            let failing = self.lag_warning.lock().failed(key_of(partition), &failure, Instant::now());
            if let Some(partitions) = failing {
                tracing::warn!(partition = %partition.id(), error = %failure, partitions, "failed to upload or expire remote segments; will retry");
            }
            tokio::time::sleep(backoff.next_pause()).await;
        }
    }

    async fn work(
        &self,
        node: Arc<Node>,
        partition: &Arc<Partition>,
        epoch: LeaderEpoch,
    ) -> Result<(), Failure> {
        let id = id_of(partition);
        let replayed = self.catch_up(&node, &id).await?;
        if let Err(error) = self.store_of(partition).await {
            if !error.is_temporary() {
                partition.set_copied_up_to(Offset::ZERO);
            }
            return Err(error.into());
        }
        LeaderPass { tiering: self, node, partition, id, epoch, replayed }.work().await
    }

    /// Returns the store's id, if the store holds all of the partition's copies. In another store they could
    /// not be deleted, and new copies would split the log between two stores.
    async fn store_of(&self, partition: &Partition) -> Result<Uuid, RemoteError> {
        let copies: Vec<_> = self
            .remote_state
            .with(key_of(partition), |remote_state| remote_state.finished().cloned().collect());
        self.store.check_contains(&copies).await?;
        self.store.check().await
    }
}

/// Returns the offset up to which `log` covers everything from `start` on, or 0 if `log` is empty.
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

impl LeaderPass<'_> {
    async fn work(&self) -> Result<(), Failure> {
        let view = self.view().await?;
        if view.config.tiered.is_none() {
            return Ok(());
        }
        let view = if self.restore_epochs(&view).await? { self.view().await? } else { view };
        if !self.tiering.may_write(&self.node) {
            return Ok(());
        }
        // First: a store that is full takes no copies before something has gone.
        let expired = self.delete_expired(&view).await;
        let leftovers = self.delete_leftovers(&view).await;
        // A store that refuses deletions, for lack of a permission or under a retention lock, must not stop uploads: the disk would fill.
        self.copy_all().await?;
        expired.and(leftovers).map_err(|failure| match failure {
            Failure::Partition(_) => failure,
            _ => Failure::Deletion(Box::new(failure)),
        })
    }

    /// Takes a snapshot of the log, on a thread that may block on the disk.
    async fn view(&self) -> Result<View, Failure> {
        let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
        let inspect = move || {
            partition.with_log(epoch, clock::now(), |log, offsets| {
                Ok(View { offsets, epochs: log.epochs().clone(), config: log.config().clone() })
            })
        };
        Ok(file_work::run(inspect).await?)
    }

    fn remote_log(&self, epochs: &LeaderEpochCache) -> Arc<RemoteLog> {
        self.tiering.remote_state.log(key_of(self.partition), epochs)
    }

    /// Updates the log's copied offset and returns the offset at which the next copy starts. If there are
    /// other replicas, a copy allows local deletion only some time after it finished: until then, a deposed
    /// leader may treat it as unfinished and delete it.
    async fn note_copied(&self) -> Result<Offset, Failure> {
        let view = self.view().await?;
        let start = view.offsets.local_log_start_offset;
        let store_id = self.tiering.store.id();
        let counts = |segment: &RemoteSegment| store_id.is_some() && segment.store_id() == store_id;
        let log = self.remote_log(&view.epochs);
        let (now, has_others) = (clock::now(), self.has_other_replicas());
        let is_settled = |segment: &RemoteSegment| {
            !has_others || ms_ago(now, segment.event_timestamp) > self.tiering.foreign_copy_grace_ms
        };
        let settled = copied_up_to(&log, start, |segment| counts(segment) && is_settled(segment));
        self.check()?;
        self.partition.set_copied_up_to(settled);
        Ok(copied_up_to(&log, start, counts).max(start))
    }

    fn has_other_replicas(&self) -> bool {
        let image = self.node.image();
        let topic = image.topic_by_id(self.id.topic_id);
        topic.and_then(|topic| topic.partition(self.id.partition)).is_none_or(|it| it.replicas.len() > 1)
    }

    /// Checks that this broker still leads and that its replayed metadata is still complete. Call this before
    /// each step that is irreversible or visible to other brokers.
    fn check(&self) -> Result<(), Failure> {
        let (leader_id, leader_epoch) = self.partition.leader();
        if (leader_id, leader_epoch) != (Some(self.node.node_id), self.epoch) {
            return Err(PartitionError::NotLeader { leader_id, leader_epoch }.into());
        }
        if self.tiering.position.is_still_valid(self.replayed) { Ok(()) } else { Err(Failure::Forgotten) }
    }
}

pub(super) fn random_id() -> Uuid {
    Uuid::generate(rand::random)
}
