//! Stage 2 of a produce request with `acks=all`, or with forwarded batches: waits until the records are committed.

use std::sync::Arc;

use model::{BatchHeader, ErrorCode, LeaderEpoch, Offset};
use network::response::Response;
use node::clock;
use node::counters::waiting::Operation;
use protocol::messages::produce::ProduceResponse;
use replication::{Partition, PartitionError};
use tokio::time::Instant;

use super::appender::Condition;
use super::errors::{failed, fill_endpoints};
use super::forwarded::{Entry, Unanswered};
use super::ordering::topic_key;
use crate::Context;

/// Appended records that the high watermark has not passed yet.
pub(super) struct Uncommitted {
    pub(super) partition: Arc<Partition>,
    /// The epoch in which they were appended.
    pub(super) leader_epoch: LeaderEpoch,
    /// The offset after them.
    pub(super) end: Offset,
    /// `None` unless the producer is idempotent.
    pub(super) batch: Option<BatchHeader>,
    pub(super) condition: Condition,
}

/// Uncommitted records, and the position of their result in the response.
pub(super) struct Pending {
    pub(super) topic_position: usize,
    pub(super) partition_position: usize,
    pub(super) records: Uncommitted,
    /// Set if a mirror's source has yet to say where `records` end.
    pub(super) unanswered: Option<Box<Unanswered>>,
}

/// Waits for all pending records, and responds. A partition whose records are not committed by `deadline` gets an error.
pub(super) async fn wait(
    context: Context,
    mut response: ProduceResponse,
    pending: Vec<Pending>,
    deadline: Instant,
) -> Option<Response> {
    let _wait = context.node.metrics.waiting.begin(Operation::Produce);
    for Pending { topic_position, partition_position, records, unanswered } in pending {
        let Uncommitted { partition, leader_epoch, mut end, batch, condition } = records;
        if let Some(sent) = unanswered {
            let Some(topic) = response.responses.get_mut(topic_position) else { continue };
            let mut entry = Entry {
                context: &context,
                partition: &partition,
                header: sent.header,
                topic,
                position: partition_position,
            };
            let Some(stored_end) = entry.receive(sent.response).await.filter(|_| sent.awaits_copy) else {
                continue;
            };
            end = stored_end;
        }
        let waited = match condition {
            Condition::None => partition.wait_while_leading((leader_epoch, end), deadline).await,
            Condition::Copied => {
                Box::pin(wait_until_copied(&context, &partition, (leader_epoch, end), deadline)).await
            }
            Condition::StillLeader => {
                Box::pin(wait_until_confirmed(&context, &partition, (leader_epoch, end), deadline)).await
            }
        };
        partition.counters.time_produce(context.stamp.received.elapsed());
        let Err(error) = waited.map_err(|error| error.error_code()) else { continue };
        let Some(topic) = response.responses.get_mut(topic_position) else { continue };
        let Some(result) = topic.partition_responses.get_mut(partition_position) else { continue };
        *result = failed(result.index, error);
        // This broker may truncate the batch and lead again before the producer's next one arrives.
        if let (ErrorCode::NotLeaderOrFollower, Some(batch)) = (error, batch) {
            let key = (topic_key(&topic.name, topic.topic_id), result.index);
            context.service.postponed.record(key, &batch, error, clock::monotonic());
        }
    }
    fill_endpoints(&context, &mut response);
    context.encode(&response, Vec::new())
}

/// Waits until forwarded records have come back through the mirror and are committed here. Acknowledging them earlier would lose them
/// if the topic were promoted meanwhile, of which a leader that is cut off need not know.
async fn wait_until_copied(
    context: &Context,
    partition: &Partition,
    (leader_epoch, end): (LeaderEpoch, Offset),
    deadline: Instant,
) -> Result<(), PartitionError> {
    partition.wait_until_committed((leader_epoch, end), deadline).await?;
    let is_copy = context.node.image().is_copied_until(partition.topic_id(), partition.id().partition, end.0);
    // Otherwise the mirror has stopped, and other records have these offsets.
    if is_copy { Ok(()) } else { Err(PartitionError::NotLeader { leader_id: None, leader_epoch }) }
}

/// Waits until a duplicate is committed and this broker is known to lead. A duplicate needs no follower, so a leader that is cut off
/// would acknowledge it. That leader may have missed an abort, after which librdkafka sends other records with the same sequence.
async fn wait_until_confirmed(
    context: &Context,
    partition: &Partition,
    (leader_epoch, end): (LeaderEpoch, Offset),
    deadline: Instant,
) -> Result<(), PartitionError> {
    partition.wait_while_leading((leader_epoch, end), deadline).await?;
    let (node, timeout) = (&context.node, deadline.saturating_duration_since(Instant::now()));
    let id = (partition.topic_id(), partition.id().partition);
    match node.controller_channel.is_still_leader(timeout, node.broker_epoch(), id, leader_epoch).await {
        Ok(true) => Ok(()),
        Ok(false) => Err(PartitionError::NotLeader { leader_id: None, leader_epoch }),
        Err(_) => Err(PartitionError::TimedOut),
    }
}
