//! Produce, versions 3 to 13.
//!
//! Stage 1 validates and appends each partition's batch, in connection order. It moves to the compute pool if
//! decompression is slow (`validation.rs`), or records need more than a look-up in the schema registry (`schemas.rs`).
//! With `acks=all`, stage 2 waits until the high watermark has
//! passed the records; the connection's later requests may start meanwhile. With `acks=0` there is no
//! response, so an error is signalled by closing the connection.
//!
//! - Version 7: zstd is allowed.
//! - Version 8 (KIP-467): which records of a batch were rejected, and why.
//! - Version 10 (KIP-951): NOT_LEADER_OR_FOLLOWER comes with the current leader and its address.
//! - Versions 11 and 12 (KIP-890): the coordinator verifies a transaction before its first batch in a
//!   partition is appended. From version 12 on, this also adds the partition to the transaction. The
//!   connection's next request waits meanwhile.
//! - Version 13 (KIP-516): topic ids.
//!
//! As an Ottla extension, a request may carry copies of another cluster's batches, which keep their offsets
//! (`copies.rs`).

mod copies;
mod ordering;
mod schemas;
mod validation;
mod verification;

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use model::{BatchHeader, ErrorCode, LeaderEpoch, Millis, Offset};
use network::compute::{JobOptions, Lane};
use network::connection::Reply;
use network::response::Response;
use node::clock;
use node::context::RequestContext;
use node::counters::waiting::Operation;
use node::responses::endpoints;
use node::schema_validation::CatchUp;
use node::topics::is_internal;
use protocol::messages::produce::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceData,
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceResponse,
};
use protocol::{Decoder, Records, UnknownTags};
use replication::{Partition, PartitionError, Topic};
use security::acl::ResourceType;
use storage::log::{AppendError, SchemaValidation};
use storage::validate::{Allowance, InvalidBatch, NO_KEY, ValidationRules};
use tokio::time::Instant;

use verification::{Refusal, Refused, ToVerify};

pub(super) const VERSIONS: RangeInclusive<i16> = 3..=13;
/// The first version in which zstd may be used (KIP-110).
const ZSTD_SINCE: i16 = 7;
/// The only client id that may write to internal topics.
const ADMIN_CLIENT_ID: &str = "__admin_client";
/// Memory per topic or partition of a request, until it is answered.
const ENTRY_BYTES: usize = 384;
/// A request that needs at most this much reserves no memory.
const FREE_BYTES_MAX: usize = 8 << 10;
/// A response with more entries than this is built in the compute pool.
const INLINE_ENTRIES_MAX: usize = 2000;
/// Minimum memory for the error message of one record, which exists in the error, the response and its encoding.
const RECORD_ERROR_BYTES: usize = 640;

pub(super) fn handle(context: crate::Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let crate::Context { request: context, service } = context;
    let request: ProduceRequest = context.decode(input)?;
    let refused = refuse_all(&context, &request);
    let Some(to_verify) = refused.is_none().then(|| ToVerify::of(&context, &request)).flatten() else {
        return Ok(start(context, service, request, refused.map_or_else(|| Ok(Refused::new()), Err)));
    };
    if request.acks == 0 {
        return Ok(Reply::Close("a transactional produce request must not use acks=0".to_owned()));
    }
    Ok(Reply::Deferred(context.scheduler().timed(Box::pin(async move {
        let not_verified = to_verify.verify(&service).await;
        start(context, service, request, Ok(not_verified))
    }))))
}

/// Runs stage 1 on this thread for as long as it does not yield, and the rest in the compute pool.
fn start(
    context: RequestContext,
    service: Arc<crate::Records>,
    request: ProduceRequest,
    refused: Result<Refused, ErrorCode>,
) -> Reply {
    let scheduler = context.scheduler();
    let mut stage = Box::pin(first_stage(context, service, request, refused));
    match stage.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(reply) => reply,
        Poll::Pending => scheduler.defer(Lane::Heavy, stage),
    }
}

async fn first_stage(
    mut context: RequestContext,
    service: Arc<crate::Records>,
    request: ProduceRequest,
    refused: Result<Refused, ErrorCode>,
) -> Reply {
    let (acks, timeout) =
        (request.acks, Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0)));
    let entries: usize = request.topic_data.iter().map(|topic| 1 + topic.partition_data.len()).sum();
    let name_bytes: usize = request.topic_data.iter().map(|topic| topic.name.len()).sum();
    let bytes = entries * ENTRY_BYTES + name_bytes + context.client_id.len();
    context.resources.hold(if bytes > FREE_BYTES_MAX { bytes } else { 0 }).await;
    let (mut response, pending) =
        append_all(&context, &service, request, refused.as_ref().map_err(|error| *error)).await;
    fill_endpoints(&context, &mut response);
    if acks == 0 {
        context.count_errors(&response);
        let errors = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        return match errors.map(|partition| partition.error_code).find(|code| *code != 0) {
            Some(code) => Reply::Close(format!("produce with acks=0 failed: {}", ErrorCode::from_code(code))),
            None => Reply::Nothing { muted_for: context.charge_unanswered() },
        };
    }
    if pending.is_empty() {
        return context.reply(&response);
    }
    // These strings are slices of the frame. Copying them frees it while the records are replicated: otherwise frames that wait for a follower
    // could hold the memory that the follower's fetch needs.
    context.client_id = context.client_id.as_str().into();
    response.responses.iter_mut().for_each(|topic| topic.name = topic.name.as_str().into());
    let resources = (entries > INLINE_ENTRIES_MAX).then(|| Arc::clone(&context.resources));
    let muted_for = context.charge_appended();
    let response = Box::pin(wait(context, service, response, pending, Instant::now() + timeout));
    let Some(resources) = resources else { return Reply::Overlapping { response, muted_for } };
    // It must not wait for response memory: the responses queued behind it may be what holds that.
    let job = resources.offload(JobOptions { lane: Lane::Heavy, needs_response_memory: false }, response);
    Reply::Overlapping { response: Box::pin(async move { job.await.flatten() }), muted_for }
}

/// Stage 2: waits until the appended records are committed.
async fn wait(
    context: RequestContext,
    service: Arc<crate::Records>,
    mut response: ProduceResponse,
    pending: Vec<Pending>,
    deadline: Instant,
) -> Option<Response> {
    let _wait = context.node.metrics.waiting.begin(Operation::Produce);
    for Pending { topic, index, partition, end, topic_key, batch } in pending {
        let waited = partition.wait_while_leading(end, deadline).await;
        partition.counters.time_produce(context.stamp.received.elapsed());
        let slot =
            response.responses.get_mut(topic).and_then(|topic| topic.partition_responses.get_mut(index));
        if let (Err(error), Some(slot)) = (waited, slot) {
            let index = slot.index;
            *slot = failed(index, error.error_code());
            // This broker may truncate the batch and lead again before the producer's next one arrives.
            if let (ErrorCode::NotLeaderOrFollower, Some(batch)) = (error.error_code(), batch) {
                service.postponed.record((topic_key, index), &batch, error.error_code(), clock::monotonic());
            }
        }
    }
    fill_endpoints(&context, &mut response);
    context.encode(&response, Vec::new())
}

/// Appended records that are waiting to be committed.
struct Pending {
    topic: usize,
    index: usize,
    partition: Arc<Partition>,
    /// The leader epoch in which they were appended, and the offset after them.
    end: (LeaderEpoch, Offset),
    topic_key: u64,
    /// `None` unless the producer is idempotent.
    batch: Option<BatchHeader>,
}

/// The state that a request carries from one batch to the next.
struct Progress {
    allowance: Allowance,
    catch_up: CatchUp,
}

/// Appends all acceptable batches. The response is final except for the pending partitions.
async fn append_all(
    context: &RequestContext,
    service: &crate::Records,
    request: ProduceRequest,
    refused: Result<&Refused, ErrorCode>,
) -> (ProduceResponse, Vec<Pending>) {
    let mut pending = Vec::new();
    let mut progress = Progress { allowance: validation::TURN, catch_up: CatchUp::default() };
    let mut responses = Vec::with_capacity(request.topic_data.len());
    // Like Kafka, omit topics without partitions from the response.
    let requested = request.topic_data.into_iter().filter(|topic| !topic.partition_data.is_empty());
    for (topic_index, data) in requested.enumerate() {
        let found = refused.and_then(|_| find_topic(context, &data.name, data.topic_id));
        let topic_key = ordering::topic_key(&data.name, data.topic_id);
        let appender = match &found {
            Ok(topic) => Ok(Appender::new(context, service, (topic, topic_key), request.acks == -1)),
            Err(error) => Err(*error),
        };
        let mut partition_responses = Vec::with_capacity(data.partition_data.len());
        for (index, partition_data) in data.partition_data.into_iter().enumerate() {
            let partition_ref = || (data.name.clone(), data.topic_id, partition_data.index);
            let refused = refused.ok().filter(|refused| !refused.is_empty());
            let refusal = refused.and_then(|refused| refused.get(&partition_ref()));
            let appended = match &appender {
                Ok(_) if let Some(refusal) = refusal => Err(not_verified(partition_data.index, refusal)),
                Ok(appender) => appender.append(&partition_data, &mut progress).await,
                Err(error) => {
                    context.node.metrics.unknown_partitions.produce.add(1);
                    Err(failed(partition_data.index, *error))
                }
            };
            let error_code = appended.as_ref().err().map_or(0, |response| response.error_code);
            ordering::record(service, topic_key, &partition_data, error_code);
            partition_responses.push(match appended {
                Ok((response, wait)) => {
                    pending.extend(wait.map(|(partition, end)| Pending {
                        topic: topic_index,
                        index,
                        partition,
                        end,
                        topic_key,
                        batch: ordering::sequenced(&partition_data),
                    }));
                    response
                }
                Err(response) => response,
            });
        }
        responses.push(TopicProduceResponse {
            name: data.name,
            topic_id: data.topic_id,
            partition_responses,
            unknown_tags: UnknownTags::default(),
        });
    }
    (ProduceResponse { responses, ..ProduceResponse::default() }, pending)
}

/// Returns the error if the whole request is rejected.
fn refuse_all(context: &RequestContext, request: &ProduceRequest) -> Option<ErrorCode> {
    if copies::are_in(request) {
        return copies::refuse_all(context, request);
    }
    let has_valid_acks = (-1..=1).contains(&request.acks);
    verification::refuse_all(context, request)
        .or_else(|| (!has_valid_acks).then_some(ErrorCode::InvalidRequiredAcks))
}

fn not_verified(index: i32, refusal: &Refusal) -> PartitionProduceResponse {
    PartitionProduceResponse {
        error_message: refusal.message.as_deref().map(Into::into),
        ..failed(index, refusal.error)
    }
}

fn find_topic(context: &RequestContext, name: &str, id: model::Uuid) -> Result<Arc<Topic>, ErrorCode> {
    let replicas = &context.node.replicas;
    let topic = if context.api_version >= 13 {
        Some(replicas.topic_by_id(id).ok_or(ErrorCode::UnknownTopicId)?)
    } else {
        replicas.topic(name)
    };
    if !context.may(ResourceType::Topic, topic.as_ref().map_or(name, |topic| &topic.name)) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if is_internal(&topic.name) && context.client_id != ADMIN_CLIENT_ID {
        return Err(ErrorCode::InvalidTopicException);
    }
    Ok(topic)
}

/// Appends to the partitions of one topic.
struct Appender<'a> {
    topic: &'a Topic,
    /// See [`ordering::topic_key`].
    topic_key: u64,
    rules: ValidationRules,
    schema_validation: Option<SchemaValidation>,
    is_awaited: bool,
    context: &'a RequestContext,
    service: &'a crate::Records,
}

type Appended = (PartitionProduceResponse, Option<(Arc<Partition>, (LeaderEpoch, Offset))>);

impl<'a> Appender<'a> {
    fn new(
        context: &'a RequestContext,
        service: &'a crate::Records,
        (topic, topic_key): (&'a Topic, u64),
        is_awaited: bool,
    ) -> Self {
        let config = topic.config();
        let rules = ValidationRules::of(&config, context.api_version >= ZSTD_SINCE);
        Self {
            topic,
            topic_key,
            rules,
            schema_validation: config.schema_validation,
            is_awaited,
            context,
            service,
        }
    }

    async fn append(
        &self,
        data: &PartitionProduceData,
        progress: &mut Progress,
    ) -> Result<Appended, PartitionProduceResponse> {
        let Some(partition) = self.topic.partition(data.index) else {
            self.context.node.metrics.unknown_partitions.produce.add(1);
            return Err(failed(data.index, ErrorCode::UnknownTopicOrPartition));
        };
        let appended = self.append_to(&partition, data, progress).await;
        let counters = &partition.counters;
        counters.produce_requests.add(1);
        counters.failed_produce_requests.add(u64::from(appended.is_err()));
        if let Ok((_, None)) = &appended {
            counters.time_produce(self.context.stamp.received.elapsed());
        }
        appended
    }

    async fn append_to(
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
        let records_len = records.len();
        if let Some(log_start_offset) = copies::log_start_offset(data) {
            return copies::append(partition, data.index, records.clone(), log_start_offset);
        }
        let batch = if let Some(settings) = self.schema_validation {
            // Boxed, so that the future of every produce request is not as large as this one.
            Box::pin(schemas::validate(self, settings, (partition.as_ref(), data.index), records, progress))
                .await?
        } else {
            let validated =
                validation::validate(self.context, records, &self.rules, &mut progress.allowance, &mut ())
                    .await;
            validated.map_err(|invalid| self.refused(partition, data.index, &invalid, clock::now()))?
        };
        if let Some(refusal) = ordering::refusal(self, partition, &batch.header) {
            return Err(refusal);
        }
        let now = clock::now();
        let info = partition
            .append_as_leader(&batch, self.is_awaited, now)
            .map_err(|error| not_appended(partition, data.index, &error, now))
            .map_err(|response| ordering::explain_gap(self, &batch.header, response))?;
        if !info.is_duplicate {
            let records = u64::try_from(batch.header.records_count).unwrap_or(0);
            partition.counters.messages_in.add(records);
            partition.counters.bytes_in.add(records_len as u64);
        }
        let response = PartitionProduceResponse {
            index: data.index,
            base_offset: info.base_offset.0,
            log_append_time_ms: info.log_append_time.map_or(-1, |time| time.0),
            log_start_offset: info.log_start_offset.0,
            ..PartitionProduceResponse::default()
        };
        let end = Offset(info.last_offset.0 + 1);
        let wait = self.is_awaited && !partition.is_committed(end);
        Ok((response, wait.then(|| (Arc::clone(partition), (info.leader_epoch, end)))))
    }

    fn refused(
        &self,
        partition: &Partition,
        index: i32,
        invalid: &InvalidBatch,
        now: Millis,
    ) -> PartitionProduceResponse {
        if let InvalidBatch::TooLarge { size, .. } | InvalidBatch::LargerThanSegment { size, .. } = invalid {
            partition.counters.bytes_rejected.add(*size as u64);
        }
        // Kafka detects the other errors before it accesses the partition.
        let is_of_log = matches!(
            invalid,
            InvalidBatch::BaseOffset(_) | InvalidBatch::InvalidRecord(_) | InvalidBatch::Records { .. }
        );
        // A few compressed bytes can hold a thousand invalid records. The error code and message stand without the details.
        let record_errors = invalid
            .record_errors()
            .iter()
            .take_while(|(_, message)| self.context.reserve(RECORD_ERROR_BYTES.max(3 * message.len())));
        let record_errors = record_errors.map(|(batch_index, message)| {
            let message = match message.as_str() {
                NO_KEY => format!("{NO_KEY} in topic partition {}-{index}", self.topic.name).into(),
                other => other.into(),
            };
            BatchIndexAndErrorMessage {
                batch_index: *batch_index,
                batch_index_error_message: Some(message),
                unknown_tags: UnknownTags::default(),
            }
        });
        PartitionProduceResponse {
            record_errors: record_errors.collect(),
            error_message: Some(invalid.to_string().into()),
            log_start_offset: if is_of_log { log_start_offset(partition, now) } else { -1 },
            ..failed(index, invalid.error_code())
        }
    }
}

fn not_appended(
    partition: &Partition,
    index: i32,
    error: &PartitionError,
    now: Millis,
) -> PartitionProduceResponse {
    let mut response = failed(index, error.error_code());
    match error {
        PartitionError::NotLeader { leader_id, leader_epoch } => {
            response.current_leader = LeaderIdAndEpoch {
                leader_id: leader_id.map_or(-1, |id| id.0),
                leader_epoch: leader_epoch.0,
                unknown_tags: UnknownTags::default(),
            };
        }
        PartitionError::Append(AppendError::Producer(_)) => {
            response.log_start_offset = log_start_offset(partition, now);
        }
        _ => {}
    }
    response
}

/// Returns the log start offset for an error that the records caused after the log was accessed.
fn log_start_offset(partition: &Partition, now: Millis) -> i64 {
    partition.offsets(LeaderEpoch::NONE, now).map_or(-1, |offsets| offsets.log_start_offset.0)
}

fn failed(index: i32, error: ErrorCode) -> PartitionProduceResponse {
    PartitionProduceResponse { index, error_code: error.code(), base_offset: -1, ..Default::default() }
}

/// Adds the addresses of the leaders that the response names.
fn fill_endpoints(context: &RequestContext, response: &mut ProduceResponse) {
    let leaders = response.responses.iter().flat_map(|topic| &topic.partition_responses);
    let leaders = leaders.map(|partition| partition.current_leader.leader_id);
    let endpoints = endpoints::leader_addresses(context, leaders).into_iter();
    response.node_endpoints = endpoints
        .map(|leader| NodeEndpoint {
            node_id: leader.node_id,
            host: leader.host,
            port: leader.port,
            rack: leader.rack,
            unknown_tags: UnknownTags::default(),
        })
        .collect();
}
