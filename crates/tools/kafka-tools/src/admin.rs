//! The counterpart of Java's `Admin`, built on `client::admin`. Returns results in the shape that the tools print,
//! and reports errors as Java exceptions.

mod acls;
mod configs;
mod groups;
mod log_dirs;
mod nodes;
mod offsets;
mod quorum;
mod quotas;
mod reassignments;
mod scram;
mod topics;

pub(crate) use acls::{AclEntry, Acls, Pattern, PatternKind};
pub(crate) use configs::{Change, ConfigEntry, Resource, ResourceType, source_name};
pub(crate) use groups::{Group, GroupListing, Member};
pub(crate) use log_dirs::Replica;
pub(crate) use nodes::Node;
pub(crate) use offsets::{Committed, OffsetAt};
pub(crate) use quotas::{Match, QuotaEntity};
pub(crate) use reassignments::Reassignment;
pub(crate) use scram::NewCredential;
pub(crate) use topics::{PARTITIONS_IN_RESPONSE_MAX, PartitionInfo, TopicInfo, TopicListing};

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use client::{ClientError, Cluster};
use model::{BrokerId, ErrorCode};
use protocol::Request;
use protocol::messages::api_versions::ApiVersion;
use tokio::time::Instant;

use crate::throwable::{Throwable, check};

/// The timeout sent in requests, which bounds how long brokers may take to complete an operation.
const REQUEST_TIMEOUT_MS: i32 = 30_000;
/// Default time limit for retrying transient errors, such as a leader election or a loading coordinator.
pub(crate) const TRY_MAX: Duration = Duration::from_secs(30);
const TRY_PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Admin {
    cluster: Cluster,
    retry_timeout: Duration,
}

/// One partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Partition {
    pub(crate) topic: String,
    pub(crate) index: i32,
}

impl Partition {
    pub(crate) fn new(topic: &str, index: i32) -> Self {
        Self { topic: topic.to_owned(), index }
    }

    /// Returns the form in which `client` takes partitions.
    fn pairs(partitions: &[Self]) -> Vec<(String, i32)> {
        partitions.iter().map(|partition| (partition.topic.clone(), partition.index)).collect()
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

/// One result per partition.
pub(crate) type ByPartition<T> = BTreeMap<Partition, Result<T, Throwable>>;

/// Groups partition indexes by topic.
pub(super) fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a Partition>,
) -> BTreeMap<&'a str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(&partition.topic).or_default().push(partition.index);
    }
    topics
}

impl Admin {
    pub(crate) fn new(cluster: Cluster) -> Self {
        Self { cluster: cluster.preferring_forwarding(), retry_timeout: TRY_MAX }
    }

    /// Treats the bootstrap addresses as those of controllers, for `--bootstrap-controller`.
    pub(crate) fn of_controllers_if(self, is_of_controllers: bool) -> Self {
        if is_of_controllers { Self { cluster: self.cluster.of_controllers(), ..self } } else { self }
    }

    /// Sets the time limit for retrying transient errors.
    pub(crate) fn with_retry_timeout(self, retry_timeout: Duration) -> Self {
        Self { retry_timeout, ..self }
    }

    /// Sends a request to any broker.
    async fn ask<Q: Request>(&self, request: &Q) -> Result<Q::Response, Throwable> {
        self.cluster.send_any(request).await.map_err(Throwable::from)
    }

    async fn ask_broker<Q: Request>(&self, id: i32, request: &Q) -> Result<Q::Response, Throwable> {
        self.cluster.send_to(BrokerId(id), request).await.map_err(Throwable::from)
    }

    /// Returns the API versions that a broker supports.
    pub(crate) async fn api_versions(&self, id: i32) -> Result<Vec<ApiVersion>, Throwable> {
        let response = self.cluster.versions(Some(BrokerId(id))).await?;
        check(response.error_code, None)?;
        Ok(response.api_keys)
    }

    /// Repeats `operation` while it fails with a transient error and the time limit allows. It must choose its brokers anew each
    /// time, and be safe to repeat. A single read is repeated by the client.
    async fn retrying<T>(
        &self,
        operation: impl AsyncFn() -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let deadline = self.deadline();
        loop {
            let outcome = operation().await;
            let code = match &outcome {
                Err(error) if error.is_broker_absent() => ErrorCode::NetworkException.code(),
                _ => outcome.as_ref().err().and_then(ClientError::code).map_or(0, ErrorCode::code),
            };
            if !back_off_if_retriable(code, deadline).await {
                return outcome;
            }
        }
    }

    /// Returns the retry deadline for an operation that starts now.
    fn deadline(&self) -> Instant {
        Instant::now() + self.retry_timeout
    }
}

/// Backs off and returns `true` if `code` is a transient error and the deadline allows a retry.
async fn back_off_if_retriable(code: i16, deadline: Instant) -> bool {
    let is_retriable = matches!(
        ErrorCode::from_code(code),
        ErrorCode::LeaderNotAvailable
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::OffsetNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::NotCoordinator
            | ErrorCode::UnstableOffsetCommit
            | ErrorCode::NetworkException
    );
    if !is_retriable || Instant::now() + TRY_PAUSE >= deadline {
        return false;
    }
    tokio::time::sleep(TRY_PAUSE).await;
    true
}

/// Fails with the first error among `answers`.
fn all_ok<K, T>(answers: Vec<(K, Result<T, ClientError>)>) -> Result<(), ClientError> {
    answers.into_iter().try_for_each(|(_, answer)| answer.map(drop))
}

impl From<ClientError> for Throwable {
    fn from(error: ClientError) -> Self {
        thrown(&error)
    }
}

/// Converts an error into the exception that Java's client would throw.
pub(crate) fn thrown(error: &ClientError) -> Throwable {
    match error {
        ClientError::Refused { code, message, .. } => Throwable::of_error_code(*code, message.as_deref()),
        ClientError::UnsupportedVersion { .. } => {
            Throwable::of_error_code(ErrorCode::UnsupportedVersion, Some(&error.to_string()))
        }
        ClientError::Invalid(_) => {
            Throwable::new("org.apache.kafka.common.KafkaException", error.to_string())
        }
        ClientError::Unreachable { .. } if error.is_broker_absent() => {
            let message = format!("Timed out waiting for a node assignment. Last error: {error}");
            Throwable::of_error_code(ErrorCode::RequestTimedOut, Some(&message))
        }
        _ => Throwable::of_error_code(ErrorCode::RequestTimedOut, Some(&error.to_string())),
    }
}

#[cfg(test)]
mod tests;
