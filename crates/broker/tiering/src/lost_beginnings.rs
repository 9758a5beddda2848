//! Restores the producer snapshot at the first local segment of a log that has lost it.
//!
//! Each remote segment carries the producer state at its end. Replicas roll at different offsets, so the log may begin within a remote
//! segment. With remote segments that end at 100 and 200, a log that begins at 150 gets the state at 100 and replays the batches from there.
//!
//! The log keeps its files for as long as that fails. Only if remote storage will never have the state does a follower give its log up, and
//! only after its leader has answered with a start for a new one.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use model::{LeaderEpoch, Offset};
use network::file_work;
use node::{Node, clock};
use remote_store::{ReadRequest, RemoteError, RemoteLog, RemotePartition, RemoteSegment};
use replication::{Partition, PartitionError};
use storage::epoch_cache::{EpochStart, LeaderEpochCache};
use storage::log_manager::LostBeginning;
use storage::producer_state::ProducerState;

use crate::failure::Failure;
use crate::replica_start::producers;
use crate::{Tiering, id_of, key_of};

const WORK: &str = "restore lost producer snapshots from remote storage";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of logs that are restored at a time.
const CONCURRENCY: usize = 8;
const READ_BYTES: usize = 1 << 20;

impl Tiering {
    /// Restores the beginnings that logs have reported as lost. Never returns.
    pub(super) async fn restore_beginnings(self: Arc<Self>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let Some(node) = self.node.upgrade() else { return };
            let mut failures = Vec::new();
            if node.log_manager.has_lost_beginnings() {
                let log_manager = Arc::clone(&node.log_manager);
                let all = file_work::run(move || log_manager.lost_beginnings()).await;
                let attempts = stream::iter(all).map(|lost| self.try_restore(&node, lost));
                let results: Vec<_> = attempts.buffer_unordered(CONCURRENCY).collect().await;
                failures.extend(results.into_iter().flatten());
            }
            let Some((partition, error)) = failures.iter().min() else {
                node.failures.clear(WORK);
                continue;
            };
            let logs = failures.len();
            if node.failures.failed(WORK, &format_args!("{partition} (1 of {logs}): {error}")) {
                tracing::warn!(logs, partition, error, "failed to {WORK}; will retry");
            }
        }
    }

    /// Returns the partition's name and the error, if the attempt fails.
    async fn try_restore(&self, node: &Arc<Node>, lost: LostBeginning) -> Option<(String, String)> {
        let partition = node.replicas.topic_by_id(lost.topic_id)?.partition(lost.partition.partition)?;
        let error = self.restore_beginning(node, &partition, lost).await.err()?;
        let name = partition.id().to_string();
        let is_permanent = matches!(
            error,
            Failure::Remote(
                RemoteError::Missing { .. }
                    | RemoteError::Damaged { .. }
                    | RemoteError::OffsetOutOfRange { .. }
            )
        );
        if is_permanent
            && let Some(leader) = partition.followed_leader()
            && self.start_of_leader(node, &partition, leader).await.is_ok()
        {
            let log_manager = Arc::clone(&node.log_manager);
            let replace = move || match log_manager.get(partition.id()) {
                Some(log) if log.is_condemned() => {}
                Some(log) => log_manager.condemn(&log, true),
                None => log_manager.allow_replacement(partition.id()),
            };
            file_work::run(replace).await;
        }
        Some((name, error.to_string()))
    }

    async fn restore_beginning(
        &self,
        node: &Node,
        partition: &Partition,
        lost: LostBeginning,
    ) -> Result<(), Failure> {
        let replayed = self.catch_up(node, &id_of(partition)).await?;
        let producers = self.producers_before(node, partition, &lost).await?;
        if !self.position.is_still_valid(replayed) {
            return Err(Failure::Forgotten);
        }
        let log_manager = Arc::clone(&node.log_manager);
        let restored = file_work::run(move || log_manager.restore_beginning(&lost, &producers)).await;
        Ok(restored.map_err(PartitionError::Storage)?)
    }

    /// Returns the producer state at the log's first segment.
    async fn producers_before(
        &self,
        node: &Node,
        partition: &Partition,
        lost: &LostBeginning,
    ) -> Result<ProducerState, Failure> {
        let id = id_of(partition);
        let key = key_of(partition);
        let end = lost.remote_offsets.end;
        // The checkpointed log start offset can be stale.
        let Some(start) = self.remote_state.with(key, |remote| first_copied(remote, lost)) else {
            // No reader can get the earlier records, so no transaction among them matters.
            return Ok(ProducerState::default());
        };
        let log = self.remote_state.log(key, &self.complete_epochs(partition, lost, start).await?);
        let mut state = ProducerState::default();
        let mut next = start;
        if let Some(segment) = last_segment_within(&log, start, end) {
            state = producers(segment, &self.store.log_state(&id, segment).await?.producer_snapshot)?;
            next = segment.end_offset();
        }
        let topic = node.replicas.topic_by_id(lost.topic_id).ok_or(PartitionError::Deleted)?;
        let expiration_ms = topic.config().producer_id_expiration_ms;
        while next < end {
            let request = ReadRequest {
                from: next,
                max_bytes: READ_BYTES,
                read_ahead_among: None,
                with_aborted: false,
            };
            if log.holding(next).is_none() {
                return Err(RemoteError::Missing {
                    object: format!("this log's segment with offset {next}"),
                }
                .into());
            }
            let read = self.store.read(&id, &log, request).await?;
            state.replay_batches(&read.records, end, clock::now(), expiration_ms);
            next = read.next_offset;
        }
        Ok(state)
    }

    /// Returns the log's leader epochs from `start` on. Those that it has lost come from remote storage.
    async fn complete_epochs(
        &self,
        partition: &Partition,
        lost: &LostBeginning,
        start: Offset,
    ) -> Result<LeaderEpochCache, RemoteError> {
        let end = lost.remote_offsets.end;
        // An empty log continues the newest history.
        let newest = EpochStart { epoch: LeaderEpoch(i32::MAX), start_offset: end };
        let first = lost.epochs.entries().first().copied().unwrap_or(newest);
        if first.start_offset <= start {
            return Ok(lost.epochs.clone());
        }
        let earlier = self.earlier_epochs(partition, start..end, Some(first)).await?.unwrap_or_default();
        let earlier =
            earlier.iter().filter(|it| it.epoch <= first.epoch && it.start_offset <= first.start_offset);
        let mut epochs = LeaderEpochCache::default();
        for entry in earlier.chain(lost.epochs.entries()) {
            epochs.assign(entry.epoch, entry.start_offset);
        }
        Ok(epochs)
    }
}

/// Returns the first of the log's remote-only offsets that a finished copy holds.
fn first_copied(remote: &RemotePartition, lost: &LostBeginning) -> Option<Offset> {
    let offsets = &lost.remote_offsets;
    let copies =
        remote.finished().filter(|it| it.start_offset < offsets.end && it.end_offset() > offsets.start);
    copies.map(|it| it.start_offset.max(offsets.start)).min()
}

/// Returns the last segment that ends between `start` and `end`, and belongs to the log up to its own end.
fn last_segment_within(log: &RemoteLog, start: Offset, end: Offset) -> Option<&RemoteSegment> {
    let mut pieces = log.pieces().iter();
    let piece = pieces.rfind(|it| it.end == it.segment.end_offset() && (start..=end).contains(&it.end))?;
    Some(&piece.segment)
}
