//! Completes decided transactions by writing their markers to every partition, however long that takes.
//!
//! One task per shard collects decided transactions. Each transaction gets its own task, so that a leaderless
//! partition does not delay the others. Markers for partitions on other brokers are sent there, and those for
//! deleted topics are deferred until these are undeleted or purged. The shard is notified once all markers are committed. All tasks end when
//! leadership is lost; the next leader starts over.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use backoff::Backoff;
use coordinator::runtime::Submitted;
use coordinator::txn::{Markers, TxnRequest, TxnResponse};
use futures_util::future::{join, join_all};
use metadata::MetadataImage;
use model::{BrokerId, EndTxnMarker, ErrorCode, TopicPartition, TransactionMarker, Uuid};
use parking_lot::Mutex;
use supervisor::spawn_restarting;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::TransactionCoordinator;
use super::routing::{Deferrals, Route, route};
use crate::Transactions;
use crate::markers::TransactionEnd;

const BACKOFF_MAX: Duration = Duration::from_secs(1);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(10), BACKOFF_MAX);
/// In effect no timeout. A decision may wait for replication for as long as leadership lasts, and must not be
/// acted on before then.
const NO_TIMEOUT_MS: u64 = 1 << 40;

/// Partitions whose shards are loaded but have no marker task yet.
#[derive(Debug, Default)]
pub(super) struct LoadedPartitions {
    partitions: Mutex<Vec<i32>>,
    changed: Notify,
    /// Number of marker tasks that were started.
    collectors: AtomicU64,
}

impl LoadedPartitions {
    pub(super) fn add(&self, partition: i32) {
        self.partitions.lock().push(partition);
        self.changed.notify_one();
    }
}

impl TransactionCoordinator {
    /// Starts a marker task for each loaded shard. Never returns.
    pub async fn run_markers(self: Arc<Self>, service: Arc<Transactions>) {
        loop {
            let loaded = std::mem::take(&mut *self.loaded.partitions.lock());
            for partition in loaded {
                let writer = MarkerWriter {
                    coordinator: Arc::clone(&self),
                    service: Arc::clone(&service),
                    partition,
                    collector: self.loaded.collectors.fetch_add(1, Ordering::Relaxed),
                    leadership_lost: CancellationToken::new(),
                };
                spawn_restarting("transaction-markers", writer, Self::run_partition);
            }
            self.loaded.changed.notified().await;
        }
    }

    /// Collects one shard's decided transactions until leadership is lost.
    async fn run_partition(writer: MarkerWriter) {
        let (mut is_retry, mut backoff) = (false, BACKOFF);
        loop {
            let request = TxnRequest::NextMarkers { collector: writer.collector, is_retry };
            let requested = writer.coordinator.shards.submit(writer.partition, request);
            // Only the shard itself can say that it is gone; a new load is heard of by itself. An error that comes later may be one
            // of a write, and the shard goes on.
            let is_gone = |error: &ErrorCode| {
                matches!(error, ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress)
            };
            if matches!(&requested, Submitted::Done(Err(error)) if is_gone(error)) {
                break;
            }
            let outcome = requested.outcome(NO_TIMEOUT_MS).await;
            is_retry = outcome.is_err();
            match outcome {
                // The shard was loaded again, and has another task.
                Ok(TxnResponse::NextMarkers(all)) if all.is_empty() => break,
                Ok(TxnResponse::NextMarkers(all)) => {
                    backoff = BACKOFF;
                    for markers in all {
                        spawn_restarting(
                            "transaction-markers",
                            (writer.clone(), markers),
                            |(writer, markers)| writer.run(markers),
                        );
                    }
                }
                Ok(other) => {
                    tracing::error!(?other, "internal error: unexpected transaction coordinator response");
                    sleep(BACKOFF_MAX).await;
                }
                // The decision could not be written or committed, or the shard was dropped.
                Err(_) => sleep(backoff.next_pause()).await,
            }
        }
        // Not a drop guard: the shard hands out each transaction once, so the writers must outlive a panic of this task.
        writer.leadership_lost.cancel();
    }
}

/// Writes the markers of one shard's transactions.
#[derive(Clone, Debug)]
struct MarkerWriter {
    coordinator: Arc<TransactionCoordinator>,
    service: Arc<Transactions>,
    /// Partition of `__transaction_state`.
    partition: i32,
    /// Identifies this task to the shard.
    collector: u64,
    /// Cancelled when leadership is lost.
    leadership_lost: CancellationToken,
}

/// The result of writing a marker to one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Done,
    Retry,
    /// Another coordinator has taken over.
    Fenced,
}

impl MarkerWriter {
    async fn run(self, markers: Markers) {
        let leadership_lost = self.leadership_lost.clone();
        tokio::select! {
            () = leadership_lost.cancelled() => {}
            () = self.end(markers) => {}
        }
    }

    async fn end(&self, markers: Markers) {
        let end = TransactionEnd {
            producer: markers.producer,
            marker: EndTxnMarker {
                marker: if markers.is_commit { TransactionMarker::Commit } else { TransactionMarker::Abort },
                coordinator_epoch: markers.coordinator_epoch,
            },
            transaction_version: markers.client_version.level(),
        };
        let (mut left, mut deferrals) = (markers.partitions.clone(), Deferrals::default());
        let mut backoff = BACKOFF;
        while !left.is_empty() {
            let image = self.service.node.image();
            deferrals.add(&image, &markers, &left);
            let outcomes = self.write(image, &markers, &left, end).await;
            if outcomes.contains(&Outcome::Fenced) {
                tracing::warn!(
                    transactional_id = &*markers.id.transactional_id,
                    "transaction marker fenced by a newer coordinator"
                );
                return;
            }
            let mut outcomes = outcomes.into_iter();
            left.retain(|_| outcomes.next() == Some(Outcome::Retry));
            if !left.is_empty() {
                sleep(backoff.next_pause()).await;
            }
        }
        let deferred = deferrals.into_list();
        loop {
            let written = TxnRequest::MarkersDeferred(markers.id.clone(), deferred.clone());
            let submitted = self.coordinator.shards.submit(self.partition, written);
            match submitted {
                // No need to wait for the commit: if the record is lost, the markers are written again.
                Submitted::Done(Ok(_)) | Submitted::Later(_) => break,
                // The disk may be full, for example. Losing leadership cancels this loop.
                Submitted::Done(Err(_)) => sleep(backoff.next_pause()).await,
            }
        }
        self.coordinator.predecessors.completed(&markers.id.transactional_id).notify_waiters();
    }

    /// Makes one attempt to write the markers, and returns one outcome per partition.
    async fn write(
        &self,
        image: Arc<MetadataImage>,
        markers: &Markers,
        partitions: &[TopicPartition],
        end: TransactionEnd,
    ) -> Vec<Outcome> {
        let mut outcomes = vec![Outcome::Retry; partitions.len()];
        let mut appended = Vec::new();
        let mut by_leader: BTreeMap<BrokerId, Vec<(usize, Uuid)>> = BTreeMap::new();
        for (position, id) in partitions.iter().enumerate() {
            match route(&image, markers, id) {
                Route::Skip => outcomes[position] = Outcome::Done,
                Route::Wait => {}
                Route::Leader(leader, topic_id) if leader == self.service.node.node_id => {
                    match self.service.append_marker(id, Some(topic_id), end) {
                        Ok(marker) => appended.push((position, marker)),
                        Err(error) => outcomes[position] = outcome(id, error),
                    }
                }
                Route::Leader(leader, topic_id) => {
                    by_leader.entry(leader).or_default().push((position, topic_id));
                }
            }
        }
        let deadline = Instant::now() + Duration::from_millis(self.coordinator.commit_timeout_ms);
        let here = appended.into_iter().map(|(position, marker)| async move {
            (position, marker.committed(deadline).await.err().unwrap_or(ErrorCode::None))
        });
        let by_leader = by_leader.into_iter().map(|(leader, positions)| {
            let ids = positions
                .iter()
                .map(|&(position, topic_id)| (partitions[position].clone(), topic_id))
                .collect();
            let written = self.coordinator.remote.write_markers(&image, leader, end, ids);
            async move {
                positions.into_iter().map(|(position, _)| position).zip(written.await).collect::<Vec<_>>()
            }
        });
        let (here, by_leader) = join(join_all(here), join_all(by_leader)).await;
        for (position, code) in here.into_iter().chain(by_leader.into_iter().flatten()) {
            outcomes[position] = outcome(&partitions[position], code);
        }
        outcomes
    }
}

fn outcome(id: &TopicPartition, error: ErrorCode) -> Outcome {
    match error {
        ErrorCode::None => Outcome::Done,
        ErrorCode::TransactionCoordinatorFenced => Outcome::Fenced,
        // The partition has seen a later producer epoch, so this transaction has already ended there.
        ErrorCode::InvalidProducerEpoch => {
            tracing::warn!(partition = %id, "transaction marker fenced by a newer producer epoch");
            Outcome::Done
        }
        _ => Outcome::Retry,
    }
}
