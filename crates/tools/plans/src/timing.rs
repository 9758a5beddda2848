//! Time limits for the reads that a plan can do without.

use std::time::Duration;

use client::ClientError;
use client::admin::Wait;
use tokio::time::timeout;

/// How long a plan waits for a detail. A broker that is down must not delay the change that deals with it.
const DETAIL_TIMEOUT: Duration = Duration::from_secs(5);
pub(crate) const BRIEFLY: Wait = Wait::AtMost(DETAIL_TIMEOUT);

/// Limits a read that a plan can do without.
pub(crate) async fn briefly<T>(read: impl Future<Output = Result<T, ClientError>>) -> Result<T, ClientError> {
    let expired = |_| ClientError::TimedOut { address: "the cluster".to_owned(), after: DETAIL_TIMEOUT };
    timeout(DETAIL_TIMEOUT, Box::pin(read)).await.map_err(expired)?
}
