//! Turns the response of a mirror's source to a forwarded batch into the response to its producer.

use model::{ApiError, BatchHeader, ErrorCode, Offset};
use node::clock;
use node::forwarding::SourceResponse;
use protocol::messages::produce::{PartitionProduceResponse, TopicProduceResponse};
use replication::Partition;

use super::errors::failed;
use super::ordering::{RETRY_IN_ORDER, topic_key};
use crate::Context;
use crate::postponed::PartitionKey;

/// A forwarded batch whose response stage 2 awaits.
pub(super) struct Unanswered {
    pub(super) header: BatchHeader,
    pub(super) response: SourceResponse,
    /// The request has `acks=all`.
    pub(super) awaits_copy: bool,
}

/// A forwarded batch's entry in the response.
pub(super) struct Entry<'a> {
    pub(super) context: &'a Context,
    pub(super) partition: &'a Partition,
    pub(super) header: BatchHeader,
    pub(super) topic: &'a mut TopicProduceResponse,
    /// Its position among the partitions of `topic`.
    pub(super) position: usize,
}

impl Entry<'_> {
    /// Waits for the source's response, and fills in the entry. Returns the offset after the batch, if the source has stored it.
    pub(super) async fn receive(&mut self, response: SourceResponse) -> Option<Offset> {
        // Without a response, the batch may have been written.
        let result = response.await.unwrap_or_else(|_| Err(ErrorCode::NotLeaderOrFollower.into()));
        let stored = result.map_err(|error| self.fail(error)).ok()?;
        let entry = self.topic.partition_responses.get_mut(self.position)?;
        (entry.base_offset, entry.log_append_time_ms) = (stored.base_offset.0, stored.log_append_time_ms);
        Some(Offset(stored.base_offset.0.saturating_add(i64::from(self.header.last_offset_delta) + 1)))
    }

    /// Fills in an error. A gap that an earlier batch in flight has left is reported as `ordering::explain_gap` does.
    pub(super) fn fail(&mut self, mut error: ApiError) {
        if error.code == ErrorCode::OutOfOrderSequenceNumber
            && self.context.service.postponed.has_earlier(self.key(), &self.header)
        {
            error = ApiError::new(RETRY_IN_ORDER.0, RETRY_IN_ORDER.1);
        }
        self.record(error.code);
        self.partition.counters.count_failed_produce(error.code);
        if let Some(entry) = self.topic.partition_responses.get_mut(self.position) {
            *entry = refused(entry.index, error);
        }
    }

    /// Records whether the producer's later batches must wait for a retry of this one.
    pub(super) fn record(&self, code: ErrorCode) {
        if self.header.has_producer_id() {
            self.context.service.postponed.record(self.key(), &self.header, code, clock::monotonic());
        }
    }

    pub(super) fn key(&self) -> PartitionKey {
        (topic_key(&self.topic.name, self.topic.topic_id), self.partition.id().partition)
    }
}

pub(super) fn refused(index: i32, error: ApiError) -> PartitionProduceResponse {
    PartitionProduceResponse { error_message: error.message.map(Into::into), ..failed(index, error.code) }
}
