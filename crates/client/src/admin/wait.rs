//! How long an operation waits for brokers that are down.

use std::time::Duration;

use backoff::Backoff;
use model::BrokerId;
use protocol::Request;
use tokio::time::Instant;

use crate::{ClientError, Cluster, Target};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_millis(500));

/// How long an operation waits for a leader or coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Wait {
    /// Up to the request timeout, in which another broker can take over.
    ForFailover,
    /// This long for each response, and not at all for a partition without a leader. For reports that tolerate gaps.
    AtMost(Duration),
}

impl Wait {
    pub(super) async fn send<Q: Request>(
        self,
        cluster: &Cluster,
        broker: BrokerId,
        version_max: i16,
        request: &Q,
    ) -> Result<Q::Response, ClientError> {
        let sent = cluster.send_at_most(Target::Broker(broker), version_max, request);
        let Self::AtMost(after) = self else { return sent.await };
        let expired = |_| ClientError::TimedOut { address: format!("broker {broker}"), after };
        tokio::time::timeout(after, sent).await.map_err(expired)?
    }

    pub(super) fn backoff(self, cluster: &Cluster) -> Retries {
        let timeout = match self {
            Self::ForFailover => cluster.options().request_timeout,
            Self::AtMost(timeout) => timeout,
        };
        Retries { deadline: Instant::now() + timeout, backoff: BACKOFF }
    }
}

/// Growing pauses between retries, with one deadline for all items of an operation.
pub(super) struct Retries {
    deadline: Instant,
    backoff: Backoff,
}

impl Retries {
    pub(super) fn allows_retry(&self) -> bool {
        Instant::now() < self.deadline
    }

    pub(super) async fn pause(&mut self) {
        tokio::time::sleep(self.backoff.next_pause()).await;
    }
}
