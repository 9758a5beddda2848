//! Batches for a topic that a mirror has made read-only. They are refused, unless the topic forwards them to the mirror's source.
//!
//! Stage 1 sends them, so that a connection's batches reach the source in order. Stage 2 waits for the source's response (`forwarded.rs`),
//! and then for the copy.

use std::sync::Arc;

use bytes::Bytes;
use metadata::MirrorPhase;
use model::{ApiError, BatchHeader, ErrorCode, LeaderEpoch, Offset};
use node::clock;
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, PartitionProduceResponse, TopicProduceResponse};
use replication::Partition;

use super::appender::{Appender, Condition};
use super::commit::{Pending, Uncommitted};
use super::errors::not_appended;
use super::forwarded::{Entry, Unanswered, refused};
use super::{copies, ordering};
use crate::Context;

/// A batch that is to be sent to the source.
pub(super) struct Forward {
    pub(super) batch: Bytes,
    partition: Arc<Partition>,
    leader_epoch: LeaderEpoch,
    is_awaited: bool,
    /// The source may not know its idempotent producer, and would then accept the next batch even if it refuses this one.
    is_of_new_producer: bool,
}

/// Decides whether a batch is forwarded. The caller must still validate it.
pub(super) fn admit(
    appender: &Appender<'_>,
    partition: &Arc<Partition>,
    data: &PartitionProduceData,
) -> Result<Forward, PartitionProduceResponse> {
    let (image, name, now) = (appender.context.node.image(), &appender.topic.name, clock::now());
    let batch = if let Records::Bytes(bytes) = &data.records { bytes.clone() } else { Bytes::new() };
    let header = BatchHeader::parse(&batch).ok();
    // Every client retries this error, and knows that nothing was written.
    let later = || {
        refused(
            data.index,
            ApiError::new(ErrorCode::NotEnoughReplicas, format!("Topic {name} is being promoted.")),
        )
    };
    let Some(state) = image.read_only_topic(name) else { return Err(later()) };
    match state.phase {
        MirrorPhase::Promoting(promotion) if promotion.is_draining => return Err(later()),
        MirrorPhase::Stopping { .. } => return Err(later()),
        _ if !state.is_forwarding || !state.is_copying() || copies::log_start_offset(data).is_some() => {
            return Err(refused(data.index, state.refusal(name)));
        }
        _ => {}
    }
    if header.is_some_and(|header| header.attributes.is_transactional()) {
        let message = format!(
            "Mirror {} cannot forward transactions. Start this producer after the promotion.",
            state.mirror
        );
        return Err(refused(data.index, ApiError::new(ErrorCode::PolicyViolation, message)));
    }
    let (_, leader_epoch) = partition.leader();
    let producer = header.filter(BatchHeader::has_producer_id).map(|header| header.producer_id);
    let is_of_new_producer = partition
        .with_log(leader_epoch, now, |log, _| {
            Ok(producer.is_some_and(|id| !log.producer_state().contains(id)))
        })
        .map_err(|error| not_appended(partition, data.index, &error, now))?;
    if header.is_some_and(|header| ordering::follows_postponed(appender, data.index, &header)) {
        let (code, message) = ordering::RETRY_IN_ORDER;
        return Err(refused(data.index, ApiError::new(code, message)));
    }
    Ok(Forward {
        batch,
        partition: Arc::clone(partition),
        leader_epoch,
        is_awaited: appender.is_awaited,
        is_of_new_producer,
    })
}

/// Sends the batches, and stores the results at their positions in `responses`. Returns those that stage 2 must wait for.
pub(super) async fn forward_all(
    context: &Context,
    forwards: Vec<((usize, usize), Forward)>,
    responses: &mut [TopicProduceResponse],
) -> Vec<Pending> {
    let batches = forwards.iter().map(|(_, it)| (Arc::clone(&it.partition), it.batch.clone())).collect();
    let results = context.service.forwarder.forward(context.connection, batches).await;
    let mut pending = Vec::new();
    for (((topic_position, partition_position), forward), result) in forwards.into_iter().zip(results) {
        let Forward { batch, partition, leader_epoch, is_awaited, is_of_new_producer } = forward;
        let (Ok(header), Some(topic)) = (BatchHeader::parse(&batch), responses.get_mut(topic_position))
        else {
            continue;
        };
        let mut entry = Entry { context, partition: &partition, header, topic, position: partition_position };
        let (end, unanswered) = match result {
            Ok(response) if !is_of_new_producer => {
                context.service.postponed.record_sent(entry.key(), &header);
                (Offset::NONE, Some(Box::new(Unanswered { header, response, awaits_copy: is_awaited })))
            }
            Ok(response) => match entry.receive(response).await.inspect(|_| entry.record(ErrorCode::None)) {
                Some(end) if is_awaited => (end, None),
                _ => continue,
            },
            Err(error) => {
                entry.fail(error);
                continue;
            }
        };
        let batch = Some(header).filter(BatchHeader::has_producer_id);
        let records = Uncommitted { partition, leader_epoch, end, batch, condition: Condition::Copied };
        pending.push(Pending { topic_position, partition_position, records, unanswered });
    }
    pending
}
