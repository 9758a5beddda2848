//! The interface through which the produce handler sends batches to a mirror's source, without depending on mirroring.

use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use controller::BoxFuture;
use model::{ApiError, Offset};
use replication::Partition;

/// Where the source has stored a batch.
#[derive(Clone, Copy, Debug)]
pub struct Forwarded {
    pub base_offset: Offset,
    /// −1 unless the topic has `LogAppendTime`.
    pub log_append_time_ms: i64,
}

pub trait ProduceForwarder: Debug + Send + Sync {
    /// Sends one valid batch for each of these partitions, which this broker leads, and returns their results in the same order.
    /// `connection` identifies the producer's connection.
    fn forward(
        &self,
        connection: u64,
        batches: Vec<(Arc<Partition>, Bytes)>,
    ) -> BoxFuture<'_, Vec<Result<Forwarded, ApiError>>>;
}
