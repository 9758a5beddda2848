//! Stage 1 of a produce request: validates each partition's batch and appends it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{ErrorCode, Offset, clamp};
use node::clock;
use node::schema_validation::CatchUp;
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
    TopicProduceResponse,
};
use protocol::{Records, UnknownTags};
use replication::{Partition, Topic};
use storage::log::Writers;
use storage::validate::{ValidBatch, ValidationRules};

use super::appender::{Appended, Appender, Condition, Progress};
use super::commit::{Pending, Uncommitted};
use super::errors::{failed, not_appended, not_valid, not_verified};
use super::mirrored::{self, Forward};
use super::verification::IMPLICIT_ADD_SINCE;
use super::verification::Refused;
use super::{ACKS_ALL, Refusals, copies, find_topic, ordering, schemas, validation};
use crate::Context;

/// The first version in which zstd may be used (KIP-110).
const ZSTD_SINCE: i16 = 7;
/// How long a write to a restored log waits before its producer is told to retry.
const RESTORE_WAIT_MAX: Duration = Duration::from_secs(5);

/// The result of stage 1 for one partition.
struct Outcome {
    /// The batch must be sent to a mirror's source, whose response then replaces `response`.
    forward: Option<Forward>,
    response: PartitionProduceResponse,
    /// The records that must be committed before `response` is final.
    uncommitted: Option<Uncommitted>,
}

impl Outcome {
    fn done(response: PartitionProduceResponse) -> Self {
        Self { forward: None, response, uncommitted: None }
    }
}

/// Appends all acceptable batches. The response is final except for the pending partitions.
pub(super) async fn append_all(
    context: &Context,
    request: ProduceRequest,
    refusals: &Refusals,
) -> (ProduceResponse, Vec<Pending>) {
    let is_awaited = request.acks == ACKS_ALL;
    let mut progress =
        Progress { allowance: validation::TURN, catch_up: CatchUp::default(), has_waited_for_restore: false };
    let mut responses = Vec::with_capacity(request.topic_data.len());
    let (mut pending, mut forwards) = (Vec::new(), Vec::new());
    // Like Kafka, omit topics without partitions from the response.
    for requested in request.topic_data.into_iter().filter(|topic| !topic.partition_data.is_empty()) {
        let topic = match refusals.request {
            Some(error) => Err(error),
            None => find_topic(context, &requested.name, requested.topic_id),
        };
        let appender = topic.as_ref().map(|topic| Appender::new(context, topic, &requested, is_awaited));
        let mut partition_responses = Vec::with_capacity(requested.partition_data.len());
        for (partition_position, data) in requested.partition_data.iter().enumerate() {
            let Outcome { forward, response, uncommitted } = match &appender {
                Ok(appender) => appender.handle(data, &refusals.partitions, &mut progress).await,
                Err(error) => Outcome::done(failed(data.index, **error)),
            };
            match forward {
                Some(forward) => forwards.push(((responses.len(), partition_position), forward)),
                None => ordering::record(&context.service, &requested, data, response.error_code),
            }
            if let Some(records) = uncommitted {
                pending.reserve(requested.partition_data.len() - partition_position);
                pending.push(Pending {
                    topic_position: responses.len(),
                    partition_position,
                    records,
                    unanswered: None,
                });
            }
            partition_responses.push(response);
        }
        responses.push(TopicProduceResponse {
            name: requested.name,
            topic_id: requested.topic_id,
            partition_responses,
            unknown_tags: UnknownTags::default(),
        });
    }
    if !forwards.is_empty() {
        pending.extend(Box::pin(mirrored::forward_all(context, forwards, &mut responses)).await);
    }
    (ProduceResponse { responses, ..ProduceResponse::default() }, pending)
}

impl<'a> Appender<'a> {
    fn new(
        context: &'a Context,
        topic: &'a Topic,
        requested: &'a TopicProduceData,
        is_awaited: bool,
    ) -> Self {
        let config = topic.config();
        let rules = ValidationRules::of(&config, context.api_version >= ZSTD_SINCE);
        let (schema_validation, is_read_only) =
            (config.schema_validation, config.writers != Writers::Everyone);
        Self {
            context,
            topic,
            requested,
            rules,
            retention_ms: config.retention_ms,
            schema_validation,
            is_awaited,
            is_read_only,
        }
    }

    /// Handles one partition of the request, and updates its request counters.
    async fn handle(
        &self,
        data: &PartitionProduceData,
        unverified: &Refused,
        progress: &mut Progress,
    ) -> Outcome {
        if !unverified.is_empty()
            && let Some(refusal) =
                unverified.get(&(self.requested.name.clone(), self.requested.topic_id, data.index))
        {
            return Outcome::done(not_verified(data.index, refusal));
        }
        let Some(partition) = self.topic.partition(data.index) else {
            return Outcome::done(failed(data.index, ErrorCode::UnknownTopicOrPartition));
        };
        if self.is_read_only {
            partition.counters.produce_requests.add(1);
            return match Box::pin(self.admit_to_source(&partition, data, progress)).await {
                Ok(forward) => {
                    Outcome { forward: Some(forward), ..Outcome::done(failed(data.index, ErrorCode::None)) }
                }
                Err(response) => {
                    partition.counters.count_failed_produce(ErrorCode::from_code(response.error_code));
                    Outcome::done(response)
                }
            };
        }
        let appended = self.append(&partition, data, progress).await;
        partition.counters.produce_requests.add(1);
        match appended {
            Ok(Appended { response, leader_epoch, end, condition })
                if self.is_awaited && (condition != Condition::None || !partition.is_committed(end)) =>
            {
                let batch = ordering::sequenced(data);
                let records = Uncommitted { partition, leader_epoch, end, batch, condition };
                Outcome { forward: None, response, uncommitted: Some(records) }
            }
            Ok(Appended { response, .. }) => {
                partition.counters.time_produce(self.context.stamp.received.elapsed());
                Outcome::done(response)
            }
            Err(response) => {
                partition.counters.count_failed_produce(ErrorCode::from_code(response.error_code));
                self.note_refused(
                    &response,
                    if let Records::Bytes(bytes) = &data.records { bytes.len() } else { 0 },
                );
                Outcome::done(response)
            }
        }
    }

    /// Waits until no group has an offset beyond the end of a restored log. A request waits in vain only once, however many
    /// partitions it has.
    async fn await_lowered_offsets(
        &self,
        partition: &Partition,
        index: i32,
        progress: &mut Progress,
    ) -> Result<(), PartitionProduceResponse> {
        let node = &self.context.node;
        let patience = if progress.has_waited_for_restore { Duration::ZERO } else { RESTORE_WAIT_MAX };
        // A follower refuses the write anyway, and names the leader.
        if partition.leader().0 != Some(node.node_id)
            || node.restored_logs.wait_until_open((self.topic.id, index), patience).await
        {
            return Ok(());
        }
        progress.has_waited_for_restore = true;
        Err(failed(index, ErrorCode::NotLeaderOrFollower))
    }

    async fn append(
        &self,
        partition: &Arc<Partition>,
        data: &PartitionProduceData,
        progress: &mut Progress,
    ) -> Result<Appended, PartitionProduceResponse> {
        let no_records = Bytes::new();
        let records = match &data.records {
            Records::Bytes(bytes) => bytes,
            Records::Null | Records::Elsewhere(_) => &no_records,
        };
        if self.context.node.restored_logs.has_closed() {
            Box::pin(self.await_lowered_offsets(partition, data.index, progress)).await?;
        }
        if let Some(log_start_offset) = copies::log_start_offset(data) {
            return copies::append(partition, data.index, records.clone(), log_start_offset);
        }
        let batch = self.validate(partition, records, progress).await?;
        if let Some(refusal) = ordering::refusal(self, partition, &batch.header) {
            return Err(refusal);
        }
        let now = clock::now();
        let info = partition
            .append_as_leader(&batch, self.is_awaited, now)
            .map_err(|error| not_appended(partition, data.index, &error, now))
            .map_err(|response| ordering::explain_gap(self, &batch.header, response))?;
        if !info.is_duplicate {
            partition.counters.messages_in.add(clamp::unsigned(batch.header.records_count));
            partition.counters.bytes_in.add(records.len() as u64);
            self.note_appended(&batch.header, records.len(), now);
        }
        let response = PartitionProduceResponse {
            index: data.index,
            base_offset: info.base_offset.0,
            log_append_time_ms: info.log_append_time.map_or(-1, |time| time.0),
            log_start_offset: info.log_start_offset.0,
            ..PartitionProduceResponse::default()
        };
        let may_reuse_sequence =
            batch.header.attributes.is_transactional() && self.context.api_version < IMPLICIT_ADD_SINCE;
        let condition =
            if info.is_duplicate && may_reuse_sequence { Condition::StillLeader } else { Condition::None };
        Ok(Appended {
            response,
            leader_epoch: info.leader_epoch,
            end: Offset(info.last_offset.0 + 1),
            condition,
        })
    }

    /// Checks a batch for a read-only topic, which can only be forwarded.
    async fn admit_to_source(
        &self,
        partition: &Arc<Partition>,
        data: &PartitionProduceData,
        progress: &mut Progress,
    ) -> Result<Forward, PartitionProduceResponse> {
        let forward = mirrored::admit(self, partition, data)?;
        self.validate(partition, &forward.batch, progress).await?;
        Ok(forward)
    }

    async fn validate(
        &self,
        partition: &Partition,
        records: &Bytes,
        progress: &mut Progress,
    ) -> Result<ValidBatch, PartitionProduceResponse> {
        if let Some(settings) = self.schema_validation {
            // Boxed, so that the future of every produce request is not as large as this one.
            return Box::pin(schemas::validate(self, settings, partition, records, progress)).await;
        }
        validation::validate(self.context, records, &self.rules, &mut progress.allowance, &mut ())
            .await
            .map_err(|invalid| not_valid(self.context, partition, &invalid))
    }
}
