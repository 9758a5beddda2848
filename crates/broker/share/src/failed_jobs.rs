//! Lists, counts and changes the failed jobs of the partitions that this broker leads.

mod survey;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::FailureCause;
use diagnosis::jobs::{self, FailedJobsPage, FailedRange, RANGES_MAX};
use groups::readable_offsets;
use model::{ApiError, ErrorCode, Offset};

use crate::Share;
use crate::failure_reports::count;
use crate::share_group_states::key;
use crate::share_partitions::{FailedJobsChange, GroupPartition, Lease, PartitionKey, to_member_error};

impl Share {
    /// # Errors
    /// Another broker leads the partition, or the share coordinator is unavailable.
    pub(crate) async fn list_failed_jobs(
        &self,
        group_id: &str,
        partition: PartitionKey,
        from_offset: i64,
    ) -> Result<FailedJobsPage, ApiError> {
        let log_start = self.log_start_offset(partition)?.0;
        let stored = self.states.read_failed_once(&key(&group_id.into(), partition.0, partition.1)).await;
        let jobs = stored.map_err(to_member_error)?.unwrap_or_default();
        let parts = [from_offset..log_start, from_offset.max(log_start)..i64::MAX];
        let mut listed = parts.into_iter().flat_map(|part| jobs.failed.within(part));
        let ranges = listed.by_ref().take(RANGES_MAX).map(|(range, failure)| FailedRange {
            first_offset: range.start,
            last_offset: range.end - 1,
            cause: match failure.cause {
                FailureCause::Rejected => jobs::FailureCause::Rejected,
                FailureCause::DeliveryLimit => jobs::FailureCause::DeliveryLimit,
                FailureCause::Expired => jobs::FailureCause::Expired,
                FailureCause::Mixed => jobs::FailureCause::Mixed,
            },
            failed_at_ms: failure.at.0,
        });
        let redriven = jobs.redriven.iter().map(|(range, _)| (range.start, range.end - 1));
        Ok(FailedJobsPage {
            redriven_span: redriven.reduce(|(first, _), (_, last)| (first, last)),
            ranges: ranges.collect(),
            next_offset: listed.next().map(|(range, _)| range.start),
            log_start_offset: log_start,
            counts: count(&jobs, log_start),
        })
    }

    /// Makes the failed jobs in `selection` available again, unless the log has lost them. Returns their number.
    ///
    /// # Errors
    /// See [`Self::change_failed_jobs`].
    pub(crate) async fn redrive(
        &self,
        group_id: &str,
        partition: PartitionKey,
        selection: &[Range<i64>],
    ) -> Result<u64, ApiError> {
        let log_start = self.log_start_offset(partition)?.0;
        let stored = selection.iter().map(|range| range.start.max(log_start)..range.end).collect();
        self.change_failed_jobs(group_id, partition, FailedJobsChange::Redrive(stored)).await
    }

    /// # Errors
    /// Another broker leads the partition, or the share coordinator is unavailable. The change may have been made.
    pub(crate) async fn change_failed_jobs(
        &self,
        group_id: &str,
        partition: PartitionKey,
        change: FailedJobsChange,
    ) -> Result<u64, ApiError> {
        match self.open_if_stored(group_id, partition, Lease::Operator).await? {
            Some(partition) => partition.change_failed_jobs(change).await,
            None => Ok(0),
        }
    }

    /// Loads a share partition for a request without a session. Returns `None` if the group has never read the partition.
    ///
    /// # Errors
    /// Another broker leads the partition, or the share coordinator is unavailable.
    pub(crate) async fn open_if_stored(
        &self,
        group_id: &str,
        partition: PartitionKey,
        lease: Lease,
    ) -> Result<Option<Arc<GroupPartition>>, ApiError> {
        /// A client's request must not time out first.
        const LOAD_TIMEOUT: Duration = Duration::from_secs(10);
        if self.partitions.open_partition(group_id, partition).is_none() {
            self.partitions.led(partition)?;
            let summary =
                self.states.read_summary_once(&key(&group_id.into(), partition.0, partition.1)).await;
            if summary.map_err(to_member_error)?.start_offset.is_none() {
                return Ok(None);
            }
        }
        let group = self.partitions.lease(group_id, lease)?;
        let open = self.partitions.partition(
            &group,
            partition,
            &self.states,
            &self.dead_letters,
            &self.node.reader,
        )?;
        tokio::time::timeout(LOAD_TIMEOUT, open.until_loaded())
            .await
            .map_err(|_| ErrorCode::CoordinatorNotAvailable)??;
        Ok(Some(open))
    }

    fn log_start_offset(&self, partition: PartitionKey) -> Result<Offset, ErrorCode> {
        let (partition, _) = self.partitions.led(partition)?;
        Ok(readable_offsets(&partition).ok_or(ErrorCode::NotLeaderOrFollower)?.start)
    }
}
