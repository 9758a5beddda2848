//! From a decided transaction to one that is complete: its markers are written to every partition, however long it takes.
//!
//! One task for each shard asks for decided transactions; each of these is a task of its own, so that one whose partition
//! has no leader holds up no other. Markers for partitions that other brokers lead go to those brokers; partitions that
//! are gone are left out. When all markers are committed, the shard is told. Everything ends with the leadership: who
//! leads the shard next begins anew.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::runtime::Submitted;
use coordinator::txn::{Markers, TxnRequest, TxnResponse};
use futures_util::future::{join, join_all};
use model::{BrokerId, EndTxnMarker, ErrorCode, TopicPartition, TransactionMarker};
use network::task;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::TransactionCoordinator;
use crate::broker::Broker;
use crate::broker::markers::TransactionEnd;
use crate::clock;

/// The wait before markers are tried again; it doubles.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// A decision may wait for its replicas as long as the leadership lasts: until then nobody else may act on it.
const FOR_EVER_MS: u64 = 1 << 40;

/// Partitions whose shards were loaded, and for which nobody asks yet.
#[derive(Debug, Default)]
pub(super) struct LoadedPartitions {
    partitions: Mutex<Vec<i32>>,
    changed: Notify,
}

impl LoadedPartitions {
    pub(super) fn add(&self, partition: i32) {
        self.partitions.lock().push(partition);
        self.changed.notify_one();
    }
}

impl TransactionCoordinator {
    /// Has the markers of all shards written, for ever.
    pub async fn run_markers(self: Arc<Self>, broker: Arc<Broker>) {
        loop {
            let loaded = std::mem::take(&mut *self.loaded.partitions.lock());
            for partition in loaded {
                task::spawn(Arc::clone(&self).run_partition(partition, Arc::clone(&broker)));
            }
            self.loaded.changed.notified().await;
        }
    }

    /// Until the leadership is over.
    async fn run_partition(self: Arc<Self>, partition: i32, broker: Arc<Broker>) {
        let over = CancellationToken::new();
        let _at_the_end = over.clone().drop_guard();
        loop {
            let asked = self.runtime.submit(partition, clock::read(), TxnRequest::NextMarkers);
            // Only the shard itself can say that it is gone; a new load is heard of by itself. An error that comes later may be one
            // of a write, and the shard goes on.
            let is_gone = |error: &ErrorCode| {
                matches!(error, ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress)
            };
            if matches!(&asked, Submitted::Done(Err(error)) if is_gone(error)) {
                return;
            }
            match asked.outcome(FOR_EVER_MS).await {
                // Another task asks from now on.
                Ok(TxnResponse::NextMarkers(all)) if all.is_empty() => return,
                Ok(TxnResponse::NextMarkers(all)) => {
                    for markers in all {
                        let ending = Ending {
                            coordinator: Arc::clone(&self),
                            broker: Arc::clone(&broker),
                            partition,
                            over: over.clone(),
                        };
                        task::spawn(ending.run(markers));
                    }
                }
                Ok(other) => {
                    tracing::error!(?other, "a transaction shard answered another question");
                    sleep(BACKOFF_MAX).await;
                }
                // The decision that the markers were for was not written, or the shard was dropped.
                Err(_) => sleep(BACKOFF_MIN).await,
            }
        }
    }
}

/// A transaction that is being ended.
#[derive(Debug)]
struct Ending {
    coordinator: Arc<TransactionCoordinator>,
    broker: Arc<Broker>,
    /// Of `__transaction_state`.
    partition: i32,
    /// The leadership is.
    over: CancellationToken,
}

/// What came of the marker of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Done,
    Again,
    /// Another coordinator has taken over.
    Fenced,
}

impl Ending {
    async fn run(self, markers: Markers) {
        let over = self.over.clone();
        tokio::select! {
            () = over.cancelled() => {}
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
        let mut left = markers.partitions;
        let mut backoff = BACKOFF_MIN;
        while !left.is_empty() {
            let outcomes = self.write(&left, end).await;
            if outcomes.contains(&Outcome::Fenced) {
                tracing::warn!(
                    transactional_id = &*markers.id.transactional_id,
                    "another coordinator has written to a partition of the transaction"
                );
                return;
            }
            let mut outcomes = outcomes.into_iter();
            left.retain(|_| outcomes.next() == Some(Outcome::Again));
            if !left.is_empty() {
                self.wait(&mut backoff).await;
            }
        }
        loop {
            let written = TxnRequest::MarkersWritten(markers.id.clone());
            let told = self.coordinator.runtime.submit(self.partition, clock::read(), written);
            match told {
                // Whether the record is committed is of no interest: without it everything is done once more.
                Submitted::Done(Ok(_)) | Submitted::Later(_) => return,
                // The disk may be full, say. That the leadership is over ends this by itself.
                Submitted::Done(Err(_)) => self.wait(&mut backoff).await,
            }
        }
    }

    async fn wait(&self, backoff: &mut Duration) {
        sleep(*backoff).await;
        *backoff = (*backoff * 2).min(BACKOFF_MAX);
    }

    /// Writes the markers of all partitions once; one outcome for each.
    async fn write(&self, partitions: &[TopicPartition], end: TransactionEnd) -> Vec<Outcome> {
        let image = self.broker.image();
        let mut outcomes = vec![Outcome::Again; partitions.len()];
        let mut appended = Vec::new();
        let mut elsewhere: BTreeMap<BrokerId, Vec<usize>> = BTreeMap::new();
        for (place, id) in partitions.iter().enumerate() {
            let partition = image.topic(&id.topic).and_then(|topic| topic.partition(id.partition));
            let Some(partition) = partition else {
                // It was deleted: nobody is left who could see the transaction.
                outcomes[place] = Outcome::Done;
                continue;
            };
            match partition.leader {
                None => {}
                Some(leader) if leader == self.broker.node_id => match self.broker.append_marker(id, end) {
                    Ok(marker) => appended.push((place, marker)),
                    Err(error) => outcomes[place] = outcome(id, error),
                },
                Some(leader) => elsewhere.entry(leader).or_default().push(place),
            }
        }
        let deadline = Instant::now() + Duration::from_millis(self.coordinator.commit_timeout_ms);
        let here = appended.into_iter().map(|(place, marker)| async move {
            (place, marker.committed(deadline).await.err().unwrap_or(ErrorCode::None))
        });
        let elsewhere = elsewhere.into_iter().map(|(leader, places)| {
            let ids = places.iter().map(|&place| partitions[place].clone()).collect();
            let written = self.coordinator.remote.write_markers(&image, leader, end, ids);
            async move { places.into_iter().zip(written.await).collect::<Vec<_>>() }
        });
        let (here, elsewhere) = join(join_all(here), join_all(elsewhere)).await;
        for (place, code) in here.into_iter().chain(elsewhere.into_iter().flatten()) {
            outcomes[place] = outcome(&partitions[place], code);
        }
        outcomes
    }
}

fn outcome(id: &TopicPartition, error: ErrorCode) -> Outcome {
    match error {
        ErrorCode::None => Outcome::Done,
        ErrorCode::TransactionCoordinatorFenced => Outcome::Fenced,
        // The partition has heard of a later epoch of the producer, and so of the end of this transaction.
        ErrorCode::InvalidProducerEpoch => {
            tracing::warn!(partition = %id, "a marker comes after a later epoch of its producer");
            Outcome::Done
        }
        _ => Outcome::Again,
    }
}
