//! How long an operation waits for brokers that are down.

use std::time::Duration;

use model::BrokerId;
use protocol::Request;
use tokio::time::Instant;

use crate::{ClientError, Cluster, Target};

const PAUSE: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_millis(500);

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

    pub(super) fn backoff(self, cluster: &Cluster) -> Backoff {
        let timeout = match self {
            Self::ForFailover => cluster.options().request_timeout,
            Self::AtMost(timeout) => timeout,
        };
        Backoff { deadline: Instant::now() + timeout, pause: PAUSE }
    }
}

/// Growing pauses between retries, with one deadline for all items of an operation.
pub(super) struct Backoff {
    deadline: Instant,
    pause: Duration,
}

impl Backoff {
    pub(super) fn allows_retry(&self) -> bool {
        Instant::now() < self.deadline
    }

    pub(super) async fn pause(&mut self) {
        tokio::time::sleep(self.pause).await;
        self.pause = (self.pause * 2).min(PAUSE_MAX);
    }
}
