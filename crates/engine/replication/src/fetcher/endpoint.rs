//! The interface between a fetcher and its leader: requests, responses and errors.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{LeaderEpoch, Offset, Uuid};

use crate::follower::FetchPosition;
use crate::partition::LeaderOffsets;

/// A partition by topic id and index.
pub type PartitionKey = (Uuid, i32);

/// The fetch request for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionFetch {
    pub key: PartitionKey,
    pub topic: Arc<str>,
    pub position: FetchPosition,
}

/// The leader's response for one partition.
#[derive(Clone, Debug)]
pub struct Fetched {
    pub key: PartitionKey,
    pub answer: Answer,
}

#[derive(Clone, Debug)]
pub enum Answer {
    Records {
        records: Bytes,
        offsets: LeaderOffsets,
    },
    /// The logs diverge: the largest epoch that both may share, and its end offset on the leader.
    Diverging {
        epoch: LeaderEpoch,
        end_offset: Offset,
    },
    /// The offset is below the leader's log start offset.
    OutOfRange {
        log_start_offset: Offset,
    },
    /// The offset is in the leader's log, but only in remote storage.
    MovedToTieredStorage,
    /// The leader or its epoch has changed, or the leader cannot serve the partition now.
    Refused(String),
}

/// The leader did not respond or has lost the fetch session. All partitions are requested again.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub struct EndpointError {
    pub reason: String,
    /// The leader is reachable and only the session is lost, so no backoff is needed.
    pub is_session_lost: bool,
}

/// The connection to one leader broker. The server implements it over the network.
pub trait LeaderEndpoint: Send {
    /// Limits how long the next fetch waits for records. `None` leaves it at the configured time.
    fn limit_wait(&mut self, _limit: Option<Duration>) {}
    /// Limits the size of the next response, below the configured one.
    fn limit_bytes(&mut self, _limit: u64) {}
    /// Announces the next fetch, so that responses in flight are discarded if they do not fit it. Returns `false` if that has cost
    /// the session. `forgets_any` is set if a partition has left since the last fetch, even if it is back in `changed`.
    fn prepare(
        &mut self,
        _changed: &[PartitionFetch],
        _forgets_any: bool,
    ) -> impl Future<Output = bool> + Send {
        async { true }
    }
    /// Returns the channel for durable ends during the next fetch, or `None` if the leader learns them only from fetches.
    fn reporter(&self) -> Option<impl DurableEndReporter + use<Self>> {
        None::<NoReports>
    }
    /// Fetches with updated positions for `changed`, without `forgotten`, and with the previous positions for
    /// all other partitions. Waits for records as long as configured. If `interrupted` completes first, asks the leader to
    /// respond at once. If the leader does not, returns `None` and the session state is lost. A response that has started to arrive is
    /// always read to its end.
    fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        forgotten: Vec<(PartitionKey, Arc<str>)>,
        interrupted: impl Future<Output = ()> + Send,
    ) -> impl Future<Output = Result<Option<Vec<Fetched>>, EndpointError>> + Send;
}

/// Sends reports that belong to one fetch. The leader ignores them after the next one.
pub trait DurableEndReporter: Send + Sync {
    /// Returns whether the report was sent. It can be lost only together with the fetch.
    fn report(&self, durable_ends: &[(PartitionKey, Offset)]) -> impl Future<Output = bool> + Send;
}

/// The reporter of an endpoint that has none.
enum NoReports {}

impl DurableEndReporter for NoReports {
    async fn report(&self, _: &[(PartitionKey, Offset)]) -> bool {
        match *self {}
    }
}
