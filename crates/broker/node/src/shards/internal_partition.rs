//! Adapts a partition of `__consumer_offsets` or `__transaction_state` for its coordinator shard.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordinator::{PartitionWriter, WriteError};
use model::{ErrorCode, LeaderEpoch, Millis, Offset, clamp};
use replication::{Partition, ReadRequest, Topic};
use storage::validate::ValidBatch;
use tokio::time::Instant;

#[derive(Debug)]
pub(super) struct InternalPartition {
    partition: Arc<Partition>,
    topic: Arc<Topic>,
    /// Whether a log existed when leadership began. If not, loading does not open one just to find it empty.
    has_file: bool,
}

impl InternalPartition {
    pub(super) fn new(partition: Arc<Partition>, topic: Arc<Topic>, has_file: bool) -> Self {
        Self { partition, topic, has_file }
    }
}

impl PartitionWriter for InternalPartition {
    fn batch_bytes_max(&self) -> usize {
        clamp::limit(self.topic.config().max_message_bytes)
    }

    fn append(&self, batch: Bytes, now: Millis) -> Result<Offset, WriteError> {
        if batch.len() > self.batch_bytes_max() {
            return Err(WriteError(ErrorCode::MessageTooLarge));
        }
        let batch = ValidBatch::built_here(batch).map_err(|_| WriteError(ErrorCode::CorruptMessage))?;
        let info = self
            .partition
            .append_as_leader(&batch, true, now)
            .map_err(|error| WriteError(error.error_code()))?;
        self.partition
            .counters
            .count_own_batch(clamp::unsigned(batch.header.records_count), batch.bytes.len());
        Ok(Offset(info.last_offset.0 + 1))
    }

    fn is_committed(&self, end: Offset) -> bool {
        self.partition.is_committed(end)
    }

    fn wait_until_committed(
        &self,
        end: Offset,
        timeout_ms: u64,
    ) -> Pin<Box<dyn Future<Output = Result<(), WriteError>> + Send + '_>> {
        let deadline = Instant::now() + Duration::from_millis(timeout_ms);
        Box::pin(async move {
            // The shard stays loaded for as long as this broker leads.
            let (_, leader_epoch) = self.partition.leader();
            let waited = self.partition.wait_while_leading((leader_epoch, end), deadline).await;
            waited.map_err(|error| WriteError(error.error_code()))
        })
    }

    fn read(&self, from: Offset, max_bytes: usize, now: Millis) -> Result<Bytes, WriteError> {
        let read = self
            .partition
            .read(ReadRequest::by_leader(from, max_bytes), now)
            .map_err(|error| WriteError(error.error_code()))?;
        let mut bytes = Vec::new();
        if let Some(slice) = read.slice {
            let read = slice.read_to(&mut bytes);
            read.map_err(|error| {
                tracing::error!(partition = %self.partition.id(), %error, "failed to read a coordinator's log");
                WriteError(ErrorCode::KafkaStorageError)
            })?;
        }
        Ok(bytes.into())
    }

    fn bounds(&self, now: Millis) -> Result<(Offset, Offset), WriteError> {
        if !self.has_file {
            return Ok((Offset::ZERO, Offset::ZERO));
        }
        let offsets =
            self.partition.offsets(LeaderEpoch::NONE, now).map_err(|error| WriteError(error.error_code()))?;
        Ok((offsets.log_start_offset, offsets.log_end_offset))
    }
}
