//! What this broker knows about the failed jobs of the partitions that it leads. `failed_jobs/survey.rs` keeps it current.

use std::sync::Arc;

use coordinator::share::{ALL_OFFSETS, EditKind, Edits, FailedJobs, FailureCause, SharePartitionKey};
use diagnosis::jobs::FailedCounts;
use metadata::{ConfigResourceKind, MetadataDelta, MetadataImage};
use model::{BrokerId, Millis, Offset, Uuid};
use node::job_holds::JobHolds;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

#[derive(Debug)]
pub(crate) struct Survey {
    pub holds: Arc<JobHolds>,
    pub due: Notify,
    /// The result of the last complete survey.
    pub reports: Mutex<Vec<Report>>,
}

/// A coordinator's summary of one share partition's failed jobs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub group_id: String,
    topic_id: u128,
    partition: i32,
    /// As of the last log start offset that the leader has stored.
    pub counts: FailedCounts,
    /// The first failed or redriven job that is not known to be deleted.
    pub first_offset: Option<i64>,
    /// The first of them for which retention waits.
    pub held_from: Option<i64>,
    /// The last failed job for which retention waits, unless it has expired. A maximum age is meant to drop jobs.
    pub last_held: Option<i64>,
}

impl Report {
    pub(crate) fn of(key: &SharePartitionKey, jobs: &FailedJobs, hold_ms: i64, now: Millis) -> Self {
        let stored = || jobs.deleted_before..ALL_OFFSETS.end;
        let is_held = |at: Millis| hold_ms > 0 && now.0.saturating_sub(at.0) < hold_ms;
        let first = |is_wanted: &dyn Fn(Millis) -> bool| {
            let failed =
                jobs.failed.within(stored()).find(|(_, it)| is_wanted(it.at)).map(|(range, _)| range.start);
            let redriven =
                jobs.redriven.within(stored()).find(|(_, it)| is_wanted(it.at)).map(|(range, _)| range.start);
            failed.into_iter().chain(redriven).min()
        };
        let held = jobs
            .failed
            .within(stored())
            .filter(|(_, it)| is_held(it.at) && it.cause != FailureCause::Expired);
        Self {
            group_id: key.group_id.to_string(),
            topic_id: key.topic_id.as_u128(),
            partition: key.partition,
            counts: count(jobs, jobs.deleted_before),
            first_offset: first(&|_| true),
            held_from: first(&is_held),
            last_held: held.last().map(|(range, _)| range.end - 1),
        }
    }

    pub(crate) fn partition(&self) -> (Uuid, i32) {
        (Uuid::from_u128(self.topic_id), self.partition)
    }
}

impl Survey {
    pub(crate) fn new(holds: Arc<JobHolds>) -> Self {
        Self { holds, due: Notify::new(), reports: Mutex::default() }
    }

    /// Takes note of edits that this broker has written, or may have.
    pub(crate) fn edited(&self, key: &SharePartitionKey, edits: &Edits, hold_ms: i64) {
        let held = edits
            .list
            .iter()
            .filter(|edit| matches!(edit.kind, EditKind::Failed(_) | EditKind::Redriven { .. }));
        if let Some(first) = held.map(|edit| edit.offsets.start).min().filter(|_| hold_ms > 0) {
            self.holds.note((key.topic_id, key.partition), Offset(first));
        }
        self.due.notify_one();
    }

    /// Drops the reports of a group whose states were replaced or deleted, until the next survey.
    pub(crate) fn forget(&self, group_id: &str) {
        if self.reports.lock().extract_if(.., |report| report.group_id == group_id).count() > 0 {
            self.due.notify_one();
        }
    }

    /// Starts a survey if a topic is new, if this broker has gained a partition, or if the settings of a group have changed.
    pub(crate) fn apply(&self, image: &MetadataImage, delta: &MetadataDelta, node_id: BrokerId) {
        let mut changed = delta
            .topics_changed
            .iter()
            .flat_map(|it| it.partitions.iter().map(|index| (it.topic.id, *index)));
        if !delta.topics_created.is_empty()
            || changed
                .any(|partition| leads(image, partition, node_id) && !self.holds.covers(image, partition))
            || delta.configs_changed.iter().any(|resource| resource.kind == ConfigResourceKind::Group)
        {
            self.due.notify_one();
        }
    }

    /// Returns the reports about the partitions that `node_id` leads.
    pub(crate) fn reports(&self, image: &MetadataImage, node_id: BrokerId) -> Vec<Report> {
        self.reports
            .lock()
            .iter()
            .filter(|report| leads(image, report.partition(), node_id))
            .cloned()
            .collect()
    }
}

pub(crate) fn leads(image: &MetadataImage, (topic_id, index): (Uuid, i32), node_id: BrokerId) -> bool {
    image
        .topic_by_id(topic_id)
        .and_then(|topic| topic.partition(index))
        .is_some_and(|it| it.leader == Some(node_id))
}

/// Counts the failed jobs of a partition whose log starts at `log_start`.
pub(crate) fn count(jobs: &FailedJobs, log_start: i64) -> FailedCounts {
    let mut counts = FailedCounts {
        deleted: jobs.failed.count(0..log_start) + jobs.redriven.count(0..log_start),
        redriven: jobs.redriven.count(log_start..ALL_OFFSETS.end),
        ..FailedCounts::default()
    };
    for (range, failure) in jobs.failed.within(log_start..ALL_OFFSETS.end) {
        let count = range.end.abs_diff(range.start);
        counts.waiting += count;
        counts.expired += if failure.cause == FailureCause::Expired { count } else { 0 };
        counts.is_approximate |= failure.cause == FailureCause::Mixed;
    }
    counts
}
