//! Refuses a batch that has overtaken an earlier batch of its producer (KAFKA-15591).
//!
//! The log checks the sequence numbers only of producers that it knows. For any other producer, two facts show that an earlier batch is
//! still to come: this broker has refused one with a retriable error (`postponed.rs`), or the partition has never had a record, so that
//! no producer's state can have expired.

use std::hash::{DefaultHasher, Hash, Hasher};

use metadata::MetadataImage;
use model::{BatchHeader, ErrorCode, LeaderEpoch, Offset, Uuid};
use node::clock;
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, PartitionProduceResponse, TopicProduceData};
use replication::Partition;

use super::appender::Appender;
use super::errors::{failed, not_appended};

/// Every client retries this error, and knows that nothing was written.
pub(super) const RETRY_IN_ORDER: (ErrorCode, &str) =
    (ErrorCode::NotEnoughReplicas, "An earlier batch of the producer has to be retried first.");

/// Returns a hash of a topic's name and id, of which a request has only one. It is needed only after an error.
pub(super) fn topic_key(name: &str, id: Uuid) -> u64 {
    let mut hasher = DefaultHasher::new();
    (name, id).hash(&mut hasher);
    hasher.finish()
}

/// Returns the response that refuses the batch, if it has to wait for an earlier one.
pub(super) fn refusal(
    appender: &Appender<'_>,
    partition: &Partition,
    batch: &BatchHeader,
) -> Option<PartitionProduceResponse> {
    if !batch.has_producer_id() || batch.base_sequence <= 0 {
        return None;
    }
    let (service, index) = (&appender.context.service, partition.id().partition);
    let follows_postponed = follows_postponed(appender, index, batch);
    // The counter spares all other batches the partition's lock.
    if !follows_postponed && partition.counters.messages_in.get() > 0 {
        return None;
    }
    let found = partition.with_log(LeaderEpoch::NONE, clock::now(), |log, offsets| {
        Ok((log.producer_state().contains(batch.producer_id), offsets.log_end_offset == Offset(0)))
    });
    let (is_known, is_new_partition) = match found {
        Ok(found) => found,
        // The append must not be tried: this broker may become the leader at any moment.
        Err(error) => return Some(not_appended(partition, index, &error, clock::now())),
    };
    let (error, message) = if follows_postponed && !is_known {
        RETRY_IN_ORDER
    } else if is_new_partition && !is_recreated(&service.node.image(), &appender.topic.name) {
        // A recreated topic is exempt: its producers continue their sequences, and librdkafka would treat this error as fatal.
        (
            ErrorCode::OutOfOrderSequenceNumber,
            "The first batch of a new partition must have sequence number 0.",
        )
    } else {
        return None;
    };
    Some(PartitionProduceResponse { error_message: Some(message.into()), ..failed(index, error) })
}

/// Returns whether an earlier topic had this name.
fn is_recreated(image: &MetadataImage, name: &str) -> bool {
    image.purged_topics().may_contain_name(name)
        || image.deleted_topics().any(|deleted| *deleted.topic.name == *name)
}

/// Replaces the log's OUT_OF_ORDER_SEQUENCE_NUMBER if this broker has caused the gap. librdkafka answers that error by raising its
/// epoch, after which the retries of its batches in other partitions are stored twice.
pub(super) fn explain_gap(
    appender: &Appender<'_>,
    batch: &BatchHeader,
    response: PartitionProduceResponse,
) -> PartitionProduceResponse {
    let is_gap = response.error_code == ErrorCode::OutOfOrderSequenceNumber.code();
    if !is_gap || !follows_postponed(appender, response.index, batch) {
        return response;
    }
    let (error, message) = RETRY_IN_ORDER;
    PartitionProduceResponse { error_message: Some(message.into()), ..failed(response.index, error) }
}

pub(super) fn follows_postponed(appender: &Appender<'_>, index: i32, batch: &BatchHeader) -> bool {
    let postponed = &appender.context.service.postponed;
    let topic = appender.requested;
    postponed.has_any() && postponed.has_earlier((topic_key(&topic.name, topic.topic_id), index), batch)
}

/// Records the response to a batch, so that [`refusal`] can hold back later ones.
pub(super) fn record(
    service: &crate::Records,
    topic: &TopicProduceData,
    data: &PartitionProduceData,
    error_code: i16,
) {
    if error_code == 0 && !service.postponed.has_any() {
        return;
    }
    if let Some(batch) = sequenced(data) {
        let error = ErrorCode::from_code(error_code);
        let key = (topic_key(&topic.name, topic.topic_id), data.index);
        service.postponed.record(key, &batch, error, clock::monotonic());
    }
}

/// Returns the batch's header if it has a sequence number.
pub(super) fn sequenced(data: &PartitionProduceData) -> Option<BatchHeader> {
    let Records::Bytes(bytes) = &data.records else { return None };
    BatchHeader::parse(bytes).ok().filter(BatchHeader::has_producer_id)
}
