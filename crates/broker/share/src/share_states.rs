//! Client for share partition state, which is kept by the share coordinator on this or another broker.

pub(crate) mod api;
mod partitions;
mod remote;

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use config::Config;
use coordinator::share::{FailedJobs, SharePartitionKey, ShareState, StateSummary, WriteState};
use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch, Offset};
use node::controller_channel::ControllerChannel;
use node::live_configs::LiveConfigs;
use node::topics::SHARE_GROUP_STATE;
use protocol::UnknownTags;
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as read_summary,
    write_share_group_state as write,
};
use protocol::tags::{self, Tag};
use tokio::time::Instant;

use crate::share_coordinator::ShareCoordinator;
use api::{Answer, PartitionRequest as _, StateReply};
use remote::{Remote, RemoteApi};

/// Time for which attempts are retried. The last attempt may end later.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_secs(1));
/// Time allowed for another broker's response, in addition to its replication timeout.
const RESPONSE_MARGIN: Duration = Duration::from_secs(5);

/// Routes requests to a share partition's coordinator, and retries while the coordinator changes.
#[derive(Debug)]
pub(crate) struct ShareStates {
    node_id: BrokerId,
    coordinator: Arc<ShareCoordinator>,
    live: Arc<LiveConfigs>,
    controller: Arc<ControllerChannel>,
    remote: Remote,
}

impl ShareStates {
    #[must_use]
    pub(crate) fn new(
        config: &Config,
        coordinator: Arc<ShareCoordinator>,
        live: Arc<LiveConfigs>,
        controller: Arc<ControllerChannel>,
    ) -> Self {
        let timeout = Duration::from_millis(coordinator.write_timeout_ms()).saturating_add(RESPONSE_MARGIN);
        let (node_id, remote) = (BrokerId(config.node_id()), Remote::new(&live, timeout));
        Self { node_id, coordinator, live, controller, remote }
    }

    /// Initializes a group's state for a partition. If `start_offset` is `None`, the partition's leader
    /// determines it.
    ///
    /// # Errors
    /// The share coordinator returned an error or is unreachable.
    pub(crate) async fn initialize(
        &self,
        key: &SharePartitionKey,
        state_epoch: i32,
        start_offset: Option<Offset>,
    ) -> Result<(), ApiError> {
        let requested = initialize::PartitionData {
            partition: key.partition,
            state_epoch,
            start_offset: start_offset.unwrap_or(Offset::NONE).0,
            unknown_tags: UnknownTags::default(),
        };
        self.ask::<initialize::InitializeShareGroupStateRequest>(key, requested).await.map(drop)
    }

    /// Reads the state for the partition's leader, and fences writes by earlier leaders. The epoch, start
    /// offset, batches and failed jobs are always returned; the other fields only if this broker is the coordinator.
    ///
    /// # Errors
    /// See [`Self::initialize`].
    pub(crate) async fn read(
        &self,
        key: &SharePartitionKey,
        leader_epoch: LeaderEpoch,
        load_id: u64,
    ) -> Result<ShareState, ApiError> {
        let unknown_tags = UnknownTags::of(tags::LOAD_ID, &load_id);
        let requested =
            read::PartitionData { partition: key.partition, leader_epoch: leader_epoch.0, unknown_tags };
        match self.ask::<read::ReadShareGroupStateRequest>(key, requested).await? {
            StateReply::State(state) => Ok(state),
            other => Err(unexpected_reply(&other)),
        }
    }

    /// # Errors
    /// See [`Self::initialize`]. After an error, the write may or may not have been applied.
    pub(crate) async fn write(&self, key: &SharePartitionKey, write: &WriteState) -> Result<(), ApiError> {
        let requested = partitions::write_of(key.partition, write);
        self.ask::<write::WriteShareGroupStateRequest>(key, requested).await.map(drop)
    }

    /// # Errors
    /// See [`Self::initialize`].
    pub(crate) async fn delete(&self, key: &SharePartitionKey) -> Result<(), ApiError> {
        let requested =
            delete::PartitionData { partition: key.partition, unknown_tags: UnknownTags::default() };
        self.ask::<delete::DeleteShareGroupStateRequest>(key, requested).await.map(drop)
    }

    /// Reads the group's position without fencing any leader.
    ///
    /// # Errors
    /// See [`Self::initialize`].
    pub(crate) async fn read_summary(&self, key: &SharePartitionKey) -> Result<StateSummary, ApiError> {
        summary_of(
            self.ask::<read_summary::ReadShareGroupStateSummaryRequest>(
                key,
                summary_request(key, tags::SHARE_PROGRESS),
            )
            .await,
        )
    }

    /// Like [`Self::read_summary`], but does not wait for an unavailable coordinator.
    pub(crate) async fn read_summary_once(&self, key: &SharePartitionKey) -> Result<StateSummary, ApiError> {
        summary_of(
            self.attempt::<read_summary::ReadShareGroupStateSummaryRequest>(
                key,
                summary_request(key, tags::SHARE_PROGRESS),
            )
            .await,
        )
    }

    /// Reads the failed jobs without fencing any leader, and without waiting for an unavailable coordinator. Returns `None` if the
    /// coordinator runs a release that does not store them.
    pub(crate) async fn read_failed_once(
        &self,
        key: &SharePartitionKey,
    ) -> Result<Option<Arc<FailedJobs>>, ApiError> {
        let requested = summary_request(key, tags::FAILED_JOBS);
        match self.attempt::<read_summary::ReadShareGroupStateSummaryRequest>(key, requested).await? {
            StateReply::Failed(jobs) => Ok(Some(jobs)),
            _ => Ok(None),
        }
    }

    /// Retries while the coordinator moves, loads or waits for its replicas. A request may be executed twice,
    /// which is harmless.
    async fn ask<Q: RemoteApi>(&self, key: &SharePartitionKey, requested: Q::Partition) -> Answer {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let mut backoff = BACKOFF;
        loop {
            let error = match self.attempt::<Q>(key, requested.clone()).await {
                Err(error) if self.is_transient(key, error.code) => error,
                done => return done,
            };
            let pause = backoff.next_pause();
            if Instant::now() + pause >= deadline {
                tracing::warn!(share_partition = %key, %error, "no share coordinator responds");
                return Err(error);
            }
            tokio::time::sleep(pause).await;
        }
    }

    async fn attempt<Q: RemoteApi>(&self, key: &SharePartitionKey, requested: Q::Partition) -> Answer {
        if self.live.image().topic(SHARE_GROUP_STATE).is_none() {
            self.coordinator.create_topic(&self.controller).await.map_err(|error| {
                let message = format!("failed to create {SHARE_GROUP_STATE}: {error}");
                ApiError::new(ErrorCode::CoordinatorNotAvailable, message)
            })?;
        }
        let image = self.live.image();
        let Some(leader) = self.coordinator.leader_for(&image, key) else {
            return Err(ErrorCode::CoordinatorNotAvailable.into());
        };
        if leader != self.node_id {
            return self.remote.ask::<Q>(&image, leader, (key.clone(), requested)).await;
        }
        let submitted = self.coordinator.submit(key, requested.request(key.clone())?);
        let response = submitted.outcome(self.coordinator.write_timeout_ms()).await?;
        StateReply::of(response).unwrap_or_else(|| Err(ErrorCode::UnknownServerError.into()))
    }

    /// Returns whether a retry may succeed.
    fn is_transient(&self, key: &SharePartitionKey, error: ErrorCode) -> bool {
        match error {
            ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::NotCoordinator
            | ErrorCode::NetworkException => true,
            // The coordinator may not know a new topic yet.
            ErrorCode::UnknownTopicOrPartition => {
                let image = self.live.image();
                image.topic_by_id(key.topic_id).is_some_and(|topic| topic.partition(key.partition).is_some())
            }
            _ => false,
        }
    }
}

fn unexpected_reply(reply: &StateReply) -> ApiError {
    tracing::error!(?reply, "internal error: unexpected share coordinator response");
    ApiError::new(ErrorCode::UnknownServerError, "internal error: unexpected share coordinator response")
}

fn summary_request<T>(key: &SharePartitionKey, wanted: Tag<T>) -> read_summary::PartitionData {
    let mut unknown_tags = UnknownTags::default();
    unknown_tags.mark(wanted);
    // Kafka's coordinator also ignores the leader epoch here.
    read_summary::PartitionData { partition: key.partition, leader_epoch: 0, unknown_tags }
}

fn summary_of(answer: Answer) -> Result<StateSummary, ApiError> {
    match answer? {
        StateReply::Summary(summary) => Ok(summary),
        other => Err(unexpected_reply(&other)),
    }
}
