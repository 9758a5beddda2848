//! Reports what has become of a share group's jobs in the partitions that this broker leads, or has led.

use std::ops::Range;
use std::sync::Arc;

use coordinator::share::SharePartitionKey;
use coordinator::share_partition::WindowStatus;
use diagnosis::jobs::{PartitionJobs, Unfinished};
use futures_util::{StreamExt as _, stream};
use groups::readable_offsets;
use model::{LeaderEpoch, Offset, clamp};
use node::clock;
use replication::{FetchIsolation, Partition};
use tokio::time::Instant;

use crate::positions::position;
use crate::share_group_states::{CONCURRENCY_MAX, key};
use crate::share_partitions::ShareSettings;
use crate::{Share, failure_reports};

impl Share {
    /// Returns what this broker knows about each partition of `topics`, which must have no duplicates.
    pub async fn jobs(&self, group_id: &str, topics: Vec<String>) -> Vec<PartitionJobs> {
        let (image, group_id) = (self.node.image(), Arc::from(group_id));
        let delay_ms = ShareSettings::of(&self.node.live, &group_id).partition.delivery_delay_ms;
        let mut partitions = Vec::new();
        for topic in topics.iter().filter_map(|name| image.topic(name)) {
            for (index, partition) in (0..).zip(&topic.partitions) {
                let is_led = partition.leader == Some(self.node.node_id);
                let led =
                    is_led.then(|| self.node.replicas.topic_by_id(topic.id)?.partition(index)).flatten();
                partitions.push((topic.name.to_string(), key(&group_id, topic.id, index), led));
            }
        }
        let reports =
            stream::iter(partitions).map(|(topic, key, led)| self.partition_jobs(topic, key, led, delay_ms));
        reports.buffered(CONCURRENCY_MAX).filter_map(std::future::ready).collect().await
    }

    async fn partition_jobs(
        &self,
        topic: String,
        key: SharePartitionKey,
        led: Option<Arc<Partition>>,
        delay_ms: Option<i64>,
    ) -> Option<PartitionJobs> {
        let mut jobs = PartitionJobs { topic, partition: key.partition, ..PartitionJobs::default() };
        let log = led.as_deref().and_then(readable_offsets);
        let window = match &log {
            Some(log) => self.window(&key, log.start).await,
            None => None,
        };
        let statement = self.partitions.accounts.statement(Instant::now(), &key);
        let (is_counted, deleted_end) =
            (statement.is_some(), statement.as_ref().map_or(0, |it| it.deleted_end));
        if let Some(statement) = statement {
            jobs.counts = statement.counts;
            jobs.discarded_offsets = statement.discarded_offsets;
        }
        if let (Some(partition), Some(log), Some(window)) = (&led, log, window) {
            // The next fetch will count these.
            jobs.counts.deleted += clamp::unsigned(log.start.0 - window.end.0.max(deleted_end));
            let young_from = match delay_ms.filter(|_| !window.ends_delayed) {
                Some(delay_ms) => self.first_younger(partition, delay_ms).await,
                None => None,
            };
            jobs.unfinished = Some(unfinished(&window, &log, young_from));
            let failed = self.states.read_failed_once(&key).await.ok().flatten();
            jobs.failed = failed.map(|failed| failure_reports::count(&failed, log.start.0));
        }
        (is_counted || jobs.unfinished.is_some()).then_some(jobs)
    }

    /// Returns the window of a share partition. For a closed one, it is as if the group had finished its records in order.
    async fn window(&self, key: &SharePartitionKey, log_start: Offset) -> Option<WindowStatus> {
        let open = self.partitions.open_partition(&key.group_id, (key.topic_id, key.partition));
        if let Some(status) = open.and_then(|open| open.window_status(Instant::now())) {
            return Some(status);
        }
        let position = position(&self.states.read_summary_once(key).await.ok()?)?;
        let delayed = self.partitions.retry_delays.pending(Instant::now(), key, log_start);
        Some(WindowStatus {
            delayed,
            end: Offset(position.0.saturating_add_unsigned(delayed)),
            ..WindowStatus::default()
        })
    }

    async fn first_younger(&self, partition: &Arc<Partition>, age_ms: i64) -> Option<Offset> {
        let timestamp = clock::now().0.saturating_sub(age_ms).max(0) + 1;
        let found = self.node.reader.find_by_timestamp(
            partition,
            timestamp,
            FetchIsolation::HighWatermark,
            LeaderEpoch::NONE,
        );
        Some(found.await.ok()??.offset)
    }
}

/// Counts the unfinished records in the window and after it. Those from `young_from` on wait for their first delivery.
pub(crate) fn unfinished(
    window: &WindowStatus,
    log: &Range<Offset>,
    young_from: Option<Offset>,
) -> Unfinished {
    let unread_from = window.end.max(log.start).min(log.end);
    // A young record before the unread ones has a wrong timestamp, and says nothing about them.
    let young_from =
        young_from.filter(|offset| *offset >= unread_from).map_or(log.end, |offset| offset.min(log.end));
    let young_from = if window.ends_delayed { unread_from } else { young_from };
    Unfinished {
        waiting: window.waiting + young_from.0.abs_diff(unread_from.0),
        in_flight: window.in_flight,
        delayed: window.delayed + log.end.0.abs_diff(young_from.0),
    }
}
