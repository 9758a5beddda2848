//! Tells a group's coordinator about workers that are not members. Their first request creates the group and its states, as a member's
//! heartbeat would.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use coordinator::group::{GroupRequest, GroupResponse, ShareStatesRequest, ShareStatesResponse};
use futures_util::{StreamExt as _, stream};
use groups::replies;
use model::{ApiError, ErrorCode};
use node::topics::CONSUMER_OFFSETS;
use supervisor::Task;
use tokio::time::{Instant, sleep, timeout};

use crate::Share;
use crate::broker_calls::Call;
use crate::share_group_states::CONCURRENCY_MAX;

const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// How long a request waits for its group to be set up.
const SETUP_TIMEOUT: Duration = Duration::from_secs(5);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(5), Duration::from_millis(500));

impl Share {
    /// Returns once the group exists and has states for all partitions of `topics`.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND if it is not a share group, and COORDINATOR_NOT_AVAILABLE if the caller should retry.
    pub(crate) async fn set_up_group(&self, group_id: &str, topics: Vec<String>) -> Result<(), ApiError> {
        let attempts = async {
            let mut backoff = BACKOFF;
            loop {
                match self.report_attendance(group_id, topics.clone()).await {
                    Ok(true) => return Ok(()),
                    Err(error) if error.code == ErrorCode::GroupIdNotFound => return Err(error),
                    _ => sleep(backoff.next_pause()).await,
                }
            }
        };
        timeout(SETUP_TIMEOUT, attempts)
            .await
            .unwrap_or_else(|_| Err(ErrorCode::CoordinatorNotAvailable.into()))
    }

    /// Reports the attended groups, and closes their share partitions whose reset this broker has missed. Never returns.
    pub(crate) async fn run_attendance(self: Arc<Self>) {
        loop {
            sleep(REPORT_INTERVAL).await;
            let this = &*self;
            let attended = stream::iter(this.partitions.attended(Instant::now()));
            let reports =
                attended.for_each_concurrent(CONCURRENCY_MAX, |(group_id, partitions)| async move {
                    // Without topics, so that a deleted group is not created again.
                    drop(this.report_attendance(&group_id, Vec::new()).await);
                    for partition in partitions {
                        partition.close_if_replaced().await;
                    }
                });
            reports.await;
        }
    }

    /// Returns whether `topics` have their states.
    async fn report_attendance(&self, group_id: &str, topics: Vec<String>) -> Result<bool, ApiError> {
        let image = self.node.image();
        let Some(offsets) = image.topic(CONSUMER_OFFSETS) else {
            return Box::pin(self.groups.create_topic(&self.node.controller_channel, &image))
                .await
                .map(|()| false);
        };
        let coordinator = offsets.partition(self.groups.partition_for(group_id)).and_then(|it| it.leader);
        let call = Call::Attend { group_id: group_id.to_owned(), topics };
        self.call(coordinator.ok_or(ErrorCode::CoordinatorNotAvailable)?, call).await
    }

    /// Runs on the group's coordinator. Returns whether `topics` have their states, and begins to initialize those that are missing.
    ///
    /// # Errors
    /// This broker does not coordinate the group, or it is not a share group.
    pub(crate) async fn record_attendance(
        &self,
        group_id: &str,
        topics: &[String],
    ) -> Result<bool, ApiError> {
        let image = self.node.image();
        let names: BTreeSet<Arc<str>> = topics.iter().map(|name| Arc::from(&**name)).collect();
        let request = GroupRequest::ShareStates {
            group_id: group_id.into(),
            request: ShareStatesRequest::Attend(names),
        };
        let submitted = self.groups.submit_attendance(group_id, request).await;
        let states = match submitted.outcome(self.groups.commit_timeout_ms()).await? {
            GroupResponse::ShareStates(ShareStatesResponse::Initialize(states)) => states?,
            other => return Err(replies::unexpected(&other).into()),
        };
        if states.partitions.is_empty() {
            // The caller may have learned of a topic first.
            return Ok(topics.iter().all(|name| image.topic(name).is_some()));
        }
        if let Some(this) = self.this.upgrade() {
            // The initialization continues if the caller gives up.
            drop(
                Task::isolated("share-state-init")
                    .spawn(async move { this.initialize_missing_share_states(states).await })
                    .await,
            );
        }
        Ok(false)
    }
}
