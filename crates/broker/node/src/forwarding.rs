//! The interface through which the produce handler sends batches to a mirror's source, without depending on mirroring.

use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use controller::BoxFuture;
use model::{ApiError, Offset};
use replication::Partition;
use tokio::sync::oneshot;

/// Where the source has stored a batch.
#[derive(Clone, Copy, Debug)]
pub struct Forwarded {
    pub base_offset: Offset,
    /// −1 unless the topic has `LogAppendTime`.
    pub log_append_time_ms: i64,
}

/// The source's response to a batch that was sent. It need not be awaited.
pub type SourceResponse = oneshot::Receiver<Result<Forwarded, ApiError>>;

pub trait ProduceForwarder: Debug + Send + Sync {
    /// Sends one valid batch for each of these partitions, which this broker leads, and returns their results in the same order.
    /// It does not wait for the responses. Successive calls for the same producer's `connection` reach the source in order.
    fn forward(
        &self,
        connection: u64,
        batches: Vec<(Arc<Partition>, Bytes)>,
    ) -> BoxFuture<'_, Vec<Result<SourceResponse, ApiError>>>;
}
