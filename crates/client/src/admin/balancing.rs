//! Maintenance, decommission and self-balancing, which Ottla's controller carries out. Every call can be repeated safely.

use model::{BrokerId, ErrorCode};
use protocol::balancing::{
    BalancingRequest, BalancingResponse, DEFAULT_THROTTLE, NO_THROTTLE, NodeProgress, operation,
};

use super::Wait;
use crate::{ClientError, Cluster};

/// The rate at which each broker sends, and receives, the replicas that a move adds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Throttle {
    /// The cluster's `ottla.balance.throttle.bytes.per.second`.
    #[default]
    ClusterDefault,
    /// Must be positive.
    BytesPerSecond(i64),
    Unlimited,
}

impl Throttle {
    pub(super) fn to_wire(self) -> i64 {
        match self {
            Self::ClusterDefault => DEFAULT_THROTTLE,
            Self::BytesPerSecond(rate) => rate,
            Self::Unlimited => NO_THROTTLE,
        }
    }
}

/// A change to the state of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NodeChange {
    StartMaintenance,
    EndMaintenance,
    /// Also changes the throttle of a decommission that is running, unless it is [`Throttle::ClusterDefault`].
    StartDecommission(Throttle),
    /// Also lets a node that has been removed join again.
    CancelDecommission,
}

/// Returns the progress of everything that the controller is doing, or `None` if the cluster is Apache Kafka.
///
/// # Errors
/// The controller refuses or does not respond.
pub async fn describe(cluster: &Cluster) -> Result<Option<BalancingResponse>, ClientError> {
    match send(cluster, &request(operation::DESCRIBE)).await {
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Ok(None),
        report => report.map(Some),
    }
}

/// Like [`describe`], and adds the moves that self-balancing would make now.
///
/// # Errors
/// The controller refuses or does not respond. The code is `UNSUPPORTED_VERSION` if the cluster lacks the feature.
pub async fn dry_run(cluster: &Cluster) -> Result<BalancingResponse, ClientError> {
    send(cluster, &request(operation::DRY_RUN)).await
}

/// Applies `change` to all `nodes` or, after an error, to none. Returns the progress after the change.
///
/// # Errors
/// As for [`dry_run`].
pub async fn change(
    cluster: &Cluster,
    nodes: &[BrokerId],
    change: NodeChange,
) -> Result<BalancingResponse, ClientError> {
    let mut request = match change {
        NodeChange::StartMaintenance => request(operation::START_MAINTENANCE),
        NodeChange::EndMaintenance => request(operation::END_MAINTENANCE),
        NodeChange::StartDecommission(throttle) => BalancingRequest {
            throttle_bytes_per_second: throttle.to_wire(),
            ..request(operation::START_DECOMMISSION)
        },
        NodeChange::CancelDecommission => request(operation::CANCEL_DECOMMISSION),
    };
    request.node_ids = nodes.iter().map(|id| id.0).collect();
    send(cluster, &request).await
}

/// Returns a node's progress, or `None` if it is in normal service.
#[must_use]
pub fn node(report: &BalancingResponse, id: BrokerId) -> Option<&NodeProgress> {
    report.nodes.iter().find(|node| node.node_id == id.0)
}

/// Returns a rate from a response in bytes per second, or `None` if it stands for no limit.
#[must_use]
pub fn limit(throttle_bytes_per_second: i64) -> Option<u64> {
    u64::try_from(throttle_bytes_per_second).ok().filter(|_| throttle_bytes_per_second != NO_THROTTLE)
}

fn request(operation: i8) -> BalancingRequest {
    BalancingRequest { operation, ..BalancingRequest::default() }
}

/// Sends to the broker that is already connected, so that this works where the advertised addresses are unreachable.
async fn send(cluster: &Cluster, request: &BalancingRequest) -> Result<BalancingResponse, ClientError> {
    let mut backoff = Wait::ForFailover.backoff(cluster);
    loop {
        let response = cluster.send_any(request).await?;
        if response.error_code != ErrorCode::NotController.code() || !backoff.allows_retry() {
            let what = || "the controller".to_owned();
            ClientError::check(response.error_code, response.error_message.as_deref(), what)?;
            return Ok(response);
        }
        backoff.pause().await;
    }
}
