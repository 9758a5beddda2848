//! Reads from the active controller.

use axum::http::StatusCode;
use client::ClientError;
use client::admin::balancing;
use protocol::balancing::{BalancingResponse, NodeProgress};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::answer::Failure;
use crate::ask::BROKER_TIMEOUT;
use crate::user::User;

/// Limits a read from the active controller, which blocks while there is none.
pub(crate) async fn from_controller<T>(
    request: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, Failure> {
    let silent = |_| Failure::new(StatusCode::GATEWAY_TIMEOUT, "the active controller does not respond");
    Ok(timeout(BROKER_TIMEOUT, request).await.map_err(silent)??)
}

/// Returns the progress of maintenance, decommissions and moves, or `None` if the controller does not serve them.
pub(crate) async fn balancing_report(user: &User) -> Result<Option<BalancingResponse>, Failure> {
    from_controller(balancing::describe(&user.controllers)).await
}

pub(crate) fn mode_json(node: &NodeProgress) -> Value {
    json!({
        "broker": node.node_id,
        "name": &*node.state,
        "since_ms": node.since_ms,
        "leads": node.leaders,
        "replicas": node.replicas,
        "replicas_at_start": node.replicas_at_start,
        "bytes": u64::try_from(node.bytes).ok(),
        "stuck": node.stuck.as_deref(),
    })
}
