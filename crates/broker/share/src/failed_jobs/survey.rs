//! Finds the failed jobs of the partitions that this broker leads, for retention, the findings and the metrics.
//!
//! A leader does not know which groups have read its partitions, and they may have no workers. So it asks every share coordinator: after
//! it has gained a partition or changed failed jobs, and periodically.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::{SharePartitionKey, ShareRequest, ShareResponse};
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, stream};
use model::{ApiError, ErrorCode, Offset};
use node::clock;
use node::topics::SHARE_GROUP_STATE;
use protocol::FeatureLevel;
use tokio::time::{Instant, sleep, timeout};

use crate::Share;
use crate::broker_calls::Call;
use crate::failure_reports::{Report, leads};
use crate::share_group_states::CONCURRENCY_MAX;
use crate::share_partitions::{FailedJobsChange, ShareSettings};

const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The interval while there are failed jobs, whose holds end with time.
const INTERVAL: Duration = Duration::from_secs(10);
/// The interval otherwise. It finds the failures that an earlier leader has stored after the last survey.
const IDLE_INTERVAL: Duration = Duration::from_mins(5);
/// Surveys in a row that must fail before that is logged. Some fail whenever a coordinator moves.
const FAILURES_LOGGED: u32 = 60;

impl Share {
    /// Never returns.
    pub(crate) async fn run_surveys(self: Arc<Self>) {
        let survey = &self.partitions.survey;
        let mut failures = 0;
        loop {
            let began = Instant::now();
            let surveyed = Box::pin(self.survey(began)).await;
            // Constant failures must not keep the coordinators busy with surveys.
            sleep((4 * began.elapsed()).clamp(INTERVAL_MIN, INTERVAL)).await;
            if let Err(error) = surveyed {
                survey.holds.survey_failed(began);
                failures += 1;
                if failures == FAILURES_LOGGED {
                    tracing::warn!(%error, "failed to ask the share coordinators for failed jobs; retention may wait for up to an hour");
                }
                continue;
            }
            failures = 0;
            let is_idle = survey.reports.lock().iter().all(|report| report.first_offset.is_none());
            drop(timeout(if is_idle { IDLE_INTERVAL } else { INTERVAL }, survey.due.notified()).await);
        }
    }

    async fn survey(&self, began: Instant) -> Result<(), ApiError> {
        let image = self.node.image();
        let Some(topic) = image.topic(SHARE_GROUP_STATE) else { return Ok(()) };
        let mut shards = BTreeMap::<_, Vec<_>>::new();
        for (index, partition) in (0..).zip(&topic.partitions) {
            shards
                .entry(partition.leader.ok_or(ErrorCode::CoordinatorNotAvailable)?)
                .or_default()
                .push(index);
        }
        shards.retain(|id, _| image.broker(*id).is_none_or(|broker| broker.has_level(FeatureLevel::QUEUES)));
        let calls =
            shards.into_iter().map(|(id, shards)| self.call::<Vec<Report>>(id, Call::Survey { shards }));
        let mut reports = try_join_all(calls).await?.concat();
        reports.retain(|report| leads(&image, report.partition(), self.node.node_id));
        let mut offsets = HashMap::new();
        for (partition, offset) in
            reports.iter().filter_map(|it| Some((it.partition(), Offset(it.held_from?))))
        {
            offsets.entry(partition).and_modify(|first| *first = offset.min(*first)).or_insert(offset);
        }
        let survey = &self.partitions.survey;
        survey.holds.surveyed(image, began, offsets);
        survey.reports.lock().clone_from(&reports);
        let pruning = stream::iter(reports).for_each_concurrent(CONCURRENCY_MAX, |report| async move {
            // The next survey tries again.
            drop(self.prune(&report).await);
        });
        drop(timeout(INTERVAL, pruning).await);
        Ok(())
    }

    /// Stores that the log no longer has some of the failed jobs. They stay listed if they may have dead letters, also if the group
    /// turns those off later, because a redrive takes the letter of an unlisted job for sent.
    async fn prune(&self, report: &Report) -> Result<(), ApiError> {
        let group = &*report.group_id;
        let partition = report.partition();
        let log_start = self.log_start_offset(partition)?;
        let Some(first) = report.first_offset.filter(|first| *first < log_start.0) else { return Ok(()) };
        self.change_failed_jobs(group, partition, FailedJobsChange::Deleted(log_start)).await?;
        if !self.dead_letters.may_exist(group) {
            let deleted = FailedJobsChange::Forget(std::iter::once(first..log_start.0).collect());
            let count = self.change_failed_jobs(group, partition, deleted).await?;
            let (partition, _) = self.partitions.led(partition)?;
            tracing::warn!(group, partition = %partition.id(), count, %log_start, "failed jobs were deleted before a redrive");
        }
        Ok(())
    }

    /// Reports the failed jobs that these shards of this broker store.
    ///
    /// # Errors
    /// A shard is not on this broker, or not loaded.
    pub(crate) async fn report_failed_jobs(&self, shards: &[i32]) -> Result<Vec<Report>, ApiError> {
        let mut reports = Vec::new();
        for shard in shards {
            let submitted = self.coordinator.shards.submit(*shard, ShareRequest::ListFailed);
            let ShareResponse::ListFailed(listed) =
                submitted.outcome(self.coordinator.write_timeout_ms()).await?
            else {
                return Err(ApiError::new(
                    ErrorCode::UnknownServerError,
                    "internal error: unexpected share coordinator response",
                ));
            };
            let now = clock::now();
            let hold_ms =
                |key: &SharePartitionKey| ShareSettings::of(&self.node.live, &key.group_id).failed_hold_ms;
            reports.extend(listed.iter().map(|(key, jobs)| Report::of(key, jobs, hold_ms(key), now)));
        }
        Ok(reports)
    }
}
