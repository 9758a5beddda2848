//! What `__remote_log_metadata` says of partitions, as far as this broker has replayed it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use remote::{RemoteLog, RemoteMetadataRecord, RemotePartition, TopicIdPartition};
use storage::epoch_cache::LeaderEpochCache;
use tokio::sync::watch;

use super::Key;

/// How long a record that was written may take to come back.
const REPLAY_MAX: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Known {
    partitions: Mutex<HashMap<Key, Entry>>,
    /// Changes with each record.
    replayed: watch::Sender<u64>,
}

#[derive(Debug)]
struct Entry {
    id: TopicIdPartition,
    partition: RemotePartition,
    /// Made with these epochs, and not changed since.
    log: Option<(LeaderEpochCache, Arc<RemoteLog>)>,
}

impl Known {
    pub(super) fn replay(&self, record: &RemoteMetadataRecord) {
        let key = (record.partition.topic_id, record.partition.partition);
        let mut partitions = self.partitions.lock();
        let entry = partitions.entry(key).or_insert_with(|| Entry {
            id: record.partition.clone(),
            partition: RemotePartition::default(),
            log: None,
        });
        if let Err(error) = entry.partition.replay(&record.event) {
            tracing::debug!(partition = %record.partition, %error, "record of remote segments passed over");
        }
        entry.log = None;
        drop(partitions);
        self.replayed.send_modify(|count| *count += 1);
    }

    /// Begins anew: the topic was deleted and made again.
    pub(super) fn forget_all(&self) {
        self.partitions.lock().clear();
    }

    /// Begins anew with the partitions that `is_forgotten` names.
    pub(super) fn forget(&self, is_forgotten: impl Fn(&TopicIdPartition) -> bool) {
        self.partitions.lock().retain(|_, entry| !is_forgotten(&entry.id));
    }

    /// Runs `look` on what is known of a partition; on nothing, if there was no record of it.
    pub(super) fn with<T>(&self, key: Key, look: impl FnOnce(&RemotePartition) -> T) -> T {
        match self.partitions.lock().get(&key) {
            Some(entry) => look(&entry.partition),
            None => look(&RemotePartition::default()),
        }
    }

    /// What can be read of a partition whose log has these leader epochs.
    pub(super) fn log(&self, key: Key, epochs: &LeaderEpochCache) -> Arc<RemoteLog> {
        let mut partitions = self.partitions.lock();
        let Some(entry) = partitions.get_mut(&key) else { return Arc::default() };
        if let Some((_, log)) = entry.log.as_ref().filter(|(known, _)| known == epochs) {
            return Arc::clone(log);
        }
        let log = Arc::new(entry.partition.log(epochs));
        entry.log = Some((epochs.clone(), Arc::clone(&log)));
        log
    }

    /// Returns when `is_so` holds of a partition; false if that takes too long.
    pub(super) async fn wait_until(&self, key: Key, is_so: impl Fn(&RemotePartition) -> bool) -> bool {
        let mut replayed = self.replayed.subscribe();
        let waited = tokio::time::timeout(REPLAY_MAX, async {
            while !self.with(key, &is_so) {
                if replayed.changed().await.is_err() {
                    return;
                }
            }
        });
        waited.await.is_ok()
    }

    /// All that have segments.
    pub(super) fn partitions(&self) -> Vec<TopicIdPartition> {
        let partitions = self.partitions.lock();
        let with_segments = partitions.values().filter(|entry| !entry.partition.segments().is_empty());
        with_segments.map(|entry| entry.id.clone()).collect()
    }
}
