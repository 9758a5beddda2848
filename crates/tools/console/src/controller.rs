//! Reads from the active controller.

use axum::http::StatusCode;
use client::ClientError;
use tokio::time::timeout;

use crate::answer::Failure;
use crate::ask::BROKER_TIMEOUT;

/// Limits a read from the active controller, which blocks while there is none.
pub(super) async fn from_controller<T>(
    request: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, Failure> {
    let silent = |_| Failure::new(StatusCode::GATEWAY_TIMEOUT, "the active controller does not respond");
    Ok(timeout(BROKER_TIMEOUT, request).await.map_err(silent)??)
}
