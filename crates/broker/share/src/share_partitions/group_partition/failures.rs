//! Changes a share partition's failed jobs. Only the share coordinator has their list.

use std::ops::Range;
use std::sync::Arc;

use coordinator::share::{FAILED_RANGES_MAX, FailedJobs};
use coordinator::share_partition::{Effect, SharePartition};
use model::{ApiError, ErrorCode, Offset};
use storage::fs::serving;
use supervisor::Task;

use super::writing::to_member_error;
use super::{GroupPartition, State};

#[derive(Debug)]
pub(crate) enum FailedJobsChange {
    /// Makes the failed jobs in these ranges available again.
    Redrive(Vec<Range<i64>>),
    /// Removes the failed jobs in these ranges from the list.
    Forget(Vec<Range<i64>>),
    /// Marks the jobs before this log start offset as deleted.
    Deleted(Offset),
}

impl GroupPartition {
    /// Returns the number of jobs that were redriven or forgotten, once that is durable. The state must be loaded.
    ///
    /// # Errors
    /// The share partition was closed, or its coordinator is unavailable. The change may have been made.
    pub(crate) async fn change_failed_jobs(
        self: Arc<Self>,
        change: FailedJobsChange,
    ) -> Result<u64, ApiError> {
        // The change outlives a client that disconnects. Otherwise the next one could read the list before this one is written.
        let task = Task::isolated("failed-jobs").spawn(async move {
            let _permit = self.changing_failures.acquire().await;
            let jobs = self.host.states.read_failed_once(&self.key).await.map_err(to_member_error)?;
            let acknowledged;
            let count;
            {
                let State::Open(open) = &mut *serving::lock(&self.state) else {
                    return Err(ErrorCode::NotLeaderOrFollower.into());
                };
                let effects;
                (count, effects) = apply(&mut open.core, &jobs.unwrap_or_default(), change);
                acknowledged = self.apply_and_confirm(open, effects);
            }
            acknowledged.outcome().await.map(|()| count)
        });
        task.await
            .unwrap_or_else(|error| Err(ApiError::new(ErrorCode::UnknownServerError, error.to_string())))
    }
}

fn apply(core: &mut SharePartition, jobs: &FailedJobs, change: FailedJobsChange) -> (u64, Vec<Effect>) {
    let failed_in = |selection: Vec<Range<i64>>| -> Vec<_> {
        selection.into_iter().flat_map(|range| jobs.failed.within(range)).map(|(range, _)| range).collect()
    };
    match change {
        FailedJobsChange::Redrive(selection) => {
            let mut failed = failed_in(selection);
            // The rest stays listed until workers have finished some.
            failed.truncate(FAILED_RANGES_MAX.saturating_sub(jobs.redriven.len()));
            core.redrive(&failed)
        }
        FailedJobsChange::Forget(selection) => {
            let failed = failed_in(selection);
            (
                failed.iter().map(|range| range.end.abs_diff(range.start)).sum(),
                Vec::from_iter(core.forget(&failed)),
            )
        }
        FailedJobsChange::Deleted(log_start_offset) => {
            (0, vec![core.failed_jobs_deleted(log_start_offset), Effect::Wake])
        }
    }
}
