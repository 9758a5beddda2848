//! Produce, versions 3 to 13.
//!
//! Stage 1 validates and appends each partition's batch, in connection order (`append.rs`). It moves to the compute pool if
//! decompression is slow (`validation.rs`), or records need more than a look-up in the schema registry (`schemas.rs`). Before it begins, the
//! request may have to wait for a busy disk or a handover (`admission.rs`).
//!
//! With `acks=all`, stage 2 waits until the high watermark has passed the records (`commit.rs`); the connection's later
//! requests may start meanwhile. With `acks=0` there is no response, so an error is signalled by closing the connection.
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
//! (`copies.rs`). A batch for a mirror topic is refused, or sent to the mirror's source (`mirrored.rs`).

mod admission;
mod append;
mod appender;
mod commit;
mod copies;
mod errors;
mod forwarded;
mod mirrored;
mod ordering;
mod schemas;
mod troubles;
mod validation;
mod verification;

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use diagnosis::clients::{Resource, truncate};
use model::{ErrorCode, Uuid, clamp};
use network::compute::{JobOptions, Lane};
use network::connection::Reply;
use node::context::RequestContext;
use node::topics::is_internal;
use protocol::Decoder;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use replication::Topic;
use security::acl::ResourceType;
use tokio::time::Instant;

use crate::Context;
use commit::Pending;
use verification::{Refused, ToVerify};

pub(super) const VERSIONS: RangeInclusive<i16> = 3..=13;
/// First version with topic ids.
const TOPIC_IDS_SINCE: i16 = 13;
const ACKS_NONE: i16 = 0;
const ACKS_LEADER: i16 = 1;
const ACKS_ALL: i16 = -1;
/// The only client id that may write to internal topics.
const ADMIN_CLIENT_ID: &str = "__admin_client";
/// Memory per topic or partition of a request, until it is answered.
const ENTRY_BYTES: usize = 384;
/// A request that needs at most this much reserves no memory.
const FREE_BYTES_MAX: usize = 8 << 10;
/// A response with more entries than this is built in the compute pool.
const INLINE_ENTRIES_MAX: usize = 2000;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: ProduceRequest = context.decode(input)?;
    // Copied, so that the frame can be freed before the response.
    context.request.subject =
        request.transactional_id.as_deref().map(|id| Resource::TransactionalId(truncate(id).into()));
    if let Err(error) = check_request(&context, &request) {
        return Ok(start(context, request, Refusals { request: Some(error), ..Refusals::default() }));
    }
    let Some(to_verify) = ToVerify::of(&context, &request) else {
        return Ok(start(context, request, Refusals::default()));
    };
    if request.acks == ACKS_NONE {
        return Ok(Reply::Close("a transactional produce request must not use acks=0".to_owned()));
    }
    Ok(Reply::Deferred(context.scheduler().timed(Box::pin(async move {
        let partitions = to_verify.verify(&context.service).await;
        start(context, request, Refusals { request: None, partitions })
    }))))
}

/// The errors that are known before any batch is validated.
#[derive(Default)]
struct Refusals {
    /// The error of every partition, if the request is rejected as a whole.
    request: Option<ErrorCode>,
    partitions: Refused,
}

/// Checks the conditions that reject a request as a whole.
fn check_request(context: &RequestContext, request: &ProduceRequest) -> Result<(), ErrorCode> {
    if copies::are_in(request) {
        return copies::check_import(context, request);
    }
    verification::check_transaction(context, request)?;
    match request.acks {
        ACKS_NONE | ACKS_LEADER | ACKS_ALL => Ok(()),
        _ => Err(ErrorCode::InvalidRequiredAcks),
    }
}

fn start(context: Context, request: ProduceRequest, mut refusals: Refusals) -> Reply {
    if refusals.request.is_some() || context.node.replicas.host().admits_all() {
        return start_admitted(context, request, refusals);
    }
    Reply::Deferred(context.scheduler().timed(Box::pin(async move {
        refusals.request = admission::wait(&context, &request).await.err();
        start_admitted(context, request, refusals)
    })))
}

fn start_admitted(context: Context, request: ProduceRequest, refusals: Refusals) -> Reply {
    if validation::is_long_work(&request) {
        network::watchdog::hand_over_sockets();
    }
    context.scheduler().run_or_defer(Lane::Heavy, Box::pin(produce(context, request, refusals)))
}

/// Stage 1: appends the batches, and replies as `acks` demands.
async fn produce(context: Context, request: ProduceRequest, refusals: Refusals) -> Reply {
    let (acks, timeout) = (request.acks, clamp::timeout(request.timeout_ms));
    let entries: usize = request.topic_data.iter().map(|topic| 1 + topic.partition_data.len()).sum();
    let name_bytes: usize = request.topic_data.iter().map(|topic| topic.name.len()).sum();
    let bytes = entries * ENTRY_BYTES + name_bytes + context.client_id.len();
    context.resources.hold(if bytes > FREE_BYTES_MAX { bytes } else { 0 }).await;

    let (mut response, pending) = append::append_all(&context, request, &refusals).await;
    if acks == ACKS_NONE {
        return reply_without_response(&context, &response);
    }
    if pending.is_empty() {
        errors::fill_endpoints(&context, &mut response);
        return context.reply(&response);
    }
    reply_when_committed(context, response, pending, timeout, entries)
}

/// Ends a request with `acks=0`.
fn reply_without_response(context: &RequestContext, response: &ProduceResponse) -> Reply {
    context.count_errors(response);
    let partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
    match partitions.map(|partition| partition.error_code).find(|code| *code != 0) {
        Some(code) => {
            // The client's trouble is the error, which is already recorded, and not the disconnection.
            context.origin.closes_as.get_or_init(|| None);
            Reply::Close(format!("produce with acks=0 failed: {}", ErrorCode::from_code(code)))
        }
        None => Reply::Nothing { muted_for: context.charge_unanswered() },
    }
}

/// Starts stage 2 for a request of `entries` topics and partitions.
fn reply_when_committed(
    mut context: Context,
    mut response: ProduceResponse,
    pending: Vec<Pending>,
    timeout: Duration,
    entries: usize,
) -> Reply {
    // These strings are slices of the frame. Copying them frees it while the records are replicated: otherwise frames that wait
    // for a follower could hold the memory that the follower's fetch needs.
    context.request.release_frame();
    response.responses.iter_mut().for_each(|topic| topic.name = topic.name.as_str().into());
    let pool = (entries > INLINE_ENTRIES_MAX).then(|| Arc::clone(&context.resources));
    let muted_for = context.charge_appended();
    let response = Box::pin(commit::wait(context, response, pending, Instant::now() + timeout));
    let Some(pool) = pool else { return Reply::Overlapping { response, muted_for } };
    // It must not wait for response memory: the responses queued behind it may be what holds that.
    let job = pool.offload(JobOptions { lane: Lane::Heavy, needs_response_memory: false }, response);
    Reply::Overlapping { response: Box::pin(async move { job.await.flatten() }), muted_for }
}

fn look_up_topic(context: &RequestContext, name: &str, id: Uuid) -> Option<Arc<Topic>> {
    let replicas = &context.node.replicas;
    if context.api_version >= TOPIC_IDS_SINCE { replicas.topic_by_id(id) } else { replicas.topic(name) }
}

/// Returns the topic, if the client may write to it.
fn find_topic(context: &RequestContext, name: &str, id: Uuid) -> Result<Arc<Topic>, ErrorCode> {
    let topic = look_up_topic(context, name, id);
    if topic.is_none() && context.api_version >= TOPIC_IDS_SINCE {
        return Err(ErrorCode::UnknownTopicId);
    }
    if !context.may(ResourceType::Topic, topic.as_ref().map_or(name, |topic| &topic.name)) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if is_internal(&topic.name) && context.client_id != ADMIN_CLIENT_ID {
        return Err(ErrorCode::InvalidTopicException);
    }
    Ok(topic)
}
