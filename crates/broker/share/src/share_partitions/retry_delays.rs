//! Pending retry delays of share partitions that are closed.
//!
//! A share partition is closed when its group's last session ends. Keeping it open instead would hide an offset reset or a deletion
//! of the group, both of which happen while the group has no members.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::SharePartitionKey;
use coordinator::share_partition::DelayedRecords;
use metadata::MetadataDelta;
use model::{BrokerId, Offset, Uuid, clamp};
use parking_lot::Mutex;
use tokio::time::Instant;

/// Minimum interval between scans for groups whose delays have all ended.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// Has an entry for each partition that this broker leads and that a share group has read during this leadership.
#[derive(Debug, Default)]
pub(crate) struct RetryDelays(Mutex<HashMap<(Uuid, i32), Leadership>>);

#[derive(Debug)]
struct Leadership {
    /// Time of the first load by any group, which is after every failed delivery under an earlier leader.
    since: Instant,
    swept_at: Instant,
    by_group: HashMap<Arc<str>, Vec<DelayedRecords>>,
}

impl RetryDelays {
    /// Returns the arguments for `SharePartition::restore_delays`.
    pub(super) fn load(&self, now: Instant, key: &SharePartitionKey) -> (Instant, Vec<DelayedRecords>) {
        let mut partitions = self.0.lock();
        let new = || Leadership { since: now, swept_at: now, by_group: HashMap::new() };
        let leadership = partitions.entry((key.topic_id, key.partition)).or_insert_with(new);
        (leadership.since, leadership.by_group.remove(&key.group_id).unwrap_or_default())
    }

    /// Returns the number of records of a closed share partition that wait for a retry, and that the log still has.
    pub(crate) fn pending(&self, now: Instant, key: &SharePartitionKey, log_start: Offset) -> u64 {
        let partitions = self.0.lock();
        let saved =
            partitions.get(&(key.topic_id, key.partition)).and_then(|it| it.by_group.get(&key.group_id));
        let pending = saved.into_iter().flatten().filter(|records| records.due > now);
        pending
            .map(|records| clamp::unsigned(records.offsets.end - records.offsets.start.max(log_start.0)))
            .sum()
    }

    /// Keeps the delays of a share partition that is being closed, unless the leadership has moved.
    pub(super) fn save(&self, now: Instant, key: &SharePartitionKey, delayed: Vec<DelayedRecords>) {
        let mut partitions = self.0.lock();
        let Some(leadership) =
            partitions.get_mut(&(key.topic_id, key.partition)).filter(|_| !delayed.is_empty())
        else {
            return;
        };
        if now >= leadership.swept_at + SWEEP_INTERVAL {
            leadership.swept_at = now;
            leadership.by_group.retain(|_, delayed| delayed.iter().any(|records| records.due > now));
        }
        leadership.by_group.insert(Arc::clone(&key.group_id), delayed);
    }

    /// Forgets partitions that were deleted or that `node_id` no longer leads.
    pub(super) fn apply(&self, delta: &MetadataDelta, node_id: BrokerId) {
        let mut partitions = self.0.lock();
        if partitions.is_empty() {
            return;
        }
        for topic in &delta.topics_deleted {
            for (index, _) in (0..).zip(&topic.partitions) {
                partitions.remove(&(topic.id, index));
            }
        }
        for changed in &delta.topics_changed {
            for index in &changed.partitions {
                if changed.topic.partition(*index).is_none_or(|partition| partition.leader != Some(node_id)) {
                    partitions.remove(&(changed.topic.id, *index));
                }
            }
        }
    }
}
