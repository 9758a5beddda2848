//! The fetched records that the leader counts only once they are fsynced.
//!
//! If the next fetch waited for their fsync, newer records would wait for it too, and then for their own. So a fetch is always outstanding,
//! and each durable end goes to the leader as soon as it advances, in a *report* that has no response.

use std::collections::HashMap;
use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;

use model::{LeaderEpoch, Offset};
use tokio::time::sleep;

use super::{BACKOFF_MIN, DurableEndReporter, PartitionKey};
use crate::partition::{Partition, Signal};

/// The partitions whose log end no fetch has stated as durable yet.
#[derive(Debug, Default)]
pub(super) struct Unflushed {
    partitions: HashMap<PartitionKey, Entry>,
    signal: Arc<Signal>,
    /// The report that is being sent.
    advanced: Vec<(PartitionKey, Offset)>,
}

#[derive(Debug)]
struct Entry {
    partition: Arc<Partition>,
    leader_epoch: LeaderEpoch,
    end: Offset,
    /// The durable end in the last fetch or report.
    sent: Offset,
}

impl Unflushed {
    pub(super) fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = PartitionKey> {
        self.partitions.keys().copied()
    }

    pub(super) fn insert(
        &mut self,
        key: PartitionKey,
        partition: &Arc<Partition>,
        leader_epoch: LeaderEpoch,
        end: Offset,
    ) {
        self.partitions
            .insert(key, Entry { partition: Arc::clone(partition), leader_epoch, end, sent: Offset::NONE });
    }

    pub(super) fn remove(&mut self, key: PartitionKey) {
        self.partitions.remove(&key);
    }

    /// Records the durable end that the next fetch states.
    pub(super) fn note_sent(&mut self, key: PartitionKey, durable_end: Offset) {
        match self.partitions.get_mut(&key) {
            Some(entry) if durable_end < entry.end => entry.sent = durable_end,
            Some(_) => self.remove(key),
            None => {}
        }
    }

    /// Removes all partitions, and returns each with the end offset to wait for.
    pub(super) fn take(&mut self) -> Vec<(Arc<Partition>, Offset)> {
        self.partitions.drain().map(|(_, entry)| (entry.partition, entry.end)).collect()
    }

    /// Reports the durable ends whenever they advance. If this is cancelled, the next fetch states them.
    pub(super) async fn report(&mut self, reporter: Option<impl DurableEndReporter>) -> Infallible {
        let Some(reporter) = reporter else { pending().await };
        loop {
            self.advanced.clear();
            let mut has_busy = false;
            for (key, entry) in self.partitions.iter_mut().filter(|(_, entry)| entry.sent < entry.end) {
                if entry.partition.is_busy() {
                    has_busy = true;
                    continue;
                }
                // If the partition is gone or its disk hangs, its next use reports that.
                let durable_end = entry.partition.watch_durable_end(entry.leader_epoch, &self.signal);
                if let Some(durable_end) = durable_end.ok().filter(|end| *end > entry.sent) {
                    entry.sent = durable_end;
                    self.advanced.push((*key, durable_end));
                }
            }
            // The fetch may still be connecting.
            while !self.advanced.is_empty() && !reporter.report(&self.advanced).await {
                sleep(BACKOFF_MIN).await;
            }
            tokio::select! {
                biased;
                () = self.signal.notified() => {}
                () = async { sleep(BACKOFF_MIN).await }, if has_busy => {}
            }
        }
    }
}
