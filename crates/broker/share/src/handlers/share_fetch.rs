//! ShareFetch, versions 1 and 2 (KIP-932): a share group member acquires available records and acknowledges
//! earlier ones.
//!
//! - Sessions (KIP-932): a member lists its partitions once, and afterwards only the changes. Each fetch
//!   starts after the partition that was served last.
//! - Version 2: the member may make the record count a strict limit (KIP-1206). It may also renew its
//!   acquisition locks (KIP-1222), and then gets no new records.
//! - A request waits up to `max.wait.ms` for `min.bytes`, unless a partition has an error.
//! - Record bytes are not touched here: the response refers to slices of segment files. Batches within a
//!   slice that the member has not acquired are sent too, but are not listed as acquired.
//! - A worker that is not a member has no session (`stateless.rs`).
//!
//! Response bytes count against the client's fetch quota.

mod respond;
mod scan;
mod stateless;
mod wait;

use std::ops::RangeInclusive;
use std::sync::Arc;

use diagnosis::clients::truncate;
use model::{ErrorCode, Uuid, clamp};
use network::connection::Reply;
use node::counters::waiting::Operation;
use node::responses::entries::{UNKNOWN_PARTITIONS_MAX, is_group_id_affordable};
use protocol::messages::share_fetch::{FetchTopic, ShareFetchRequest, ShareFetchResponse};
use protocol::{Decoder, tags};
use tokio::time::Instant;

use super::share_members::{self, Acknowledgements, WireAcknowledgement};
use crate::share_partitions::{Membership, PartitionKey, ShareSession, Stage};
use respond::respond;
use scan::{PendingFetch, RECORD_LIMIT_MODE};

use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=2;
const BATCH_OPTIMIZED_MODE: i8 = 0;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: ShareFetchRequest = context.decode(input)?;
    if request.unknown_tags.has(tags::STATELESS) {
        return Ok(Reply::Exclusive(Box::pin(stateless::handle(context, request))));
    }
    let stage = Stage::of(request.share_session_epoch);
    let topics = std::mem::take(&mut request.topics);
    let member = match begin(&context, &request, &topics, stage) {
        Ok(member) => member,
        Err(ErrorCode::ShareSessionLimitReached) => {
            let wait = clamp::timeout(request.max_wait_ms);
            // Delay the error, so that the client does not retry at once.
            return Ok(context.reply_later(async move {
                tokio::time::sleep(wait).await;
                failed(ErrorCode::ShareSessionLimitReached)
            }));
        }
        Err(error) => return Ok(context.reply(&failed(error))),
    };
    let acknowledgements = acknowledge(&context, &member, topics, request.is_renew_ack);
    let wait = clamp::timeout(request.max_wait_ms);
    let mut pending_fetch = PendingFetch::default();
    if stage != Stage::Ends && !request.is_renew_ack {
        pending_fetch = PendingFetch::new(&context, &member, &request);
        pending_fetch.scan();
    }
    if pending_fetch.is_done() && acknowledgements.is_done() && stage != Stage::Ends {
        let acknowledged = futures_util::FutureExt::now_or_never(acknowledgements.outcomes());
        return Ok(match respond(&context, &member, pending_fetch, acknowledged.unwrap_or_default()) {
            Some(response) => Reply::Now(response),
            None => Reply::Close("share fetch response cannot be encoded".to_owned()),
        });
    }
    let deadline = Instant::now() + wait;
    Ok(Reply::Exclusive(Box::pin(async move {
        let service = Arc::clone(&context.service);
        let waiting = service.node.metrics.waiting.begin(Operation::ShareFetch);
        let pending_fetch = pending_fetch.wait(deadline).await;
        let acknowledged = acknowledgements.outcomes().await;
        drop(waiting);
        if stage == Stage::Ends {
            service.partitions.end_session(&member.group.id, &member.member_id);
        }
        respond(&context, &member, pending_fetch, acknowledged)
    })))
}

fn failed(error: ErrorCode) -> ShareFetchResponse {
    ShareFetchResponse { error_code: error.code(), ..ShareFetchResponse::default() }
}

/// Opens or finds the session, and applies the request's changes to it.
fn begin(
    context: &Context,
    request: &ShareFetchRequest,
    topics: &[FetchTopic],
    stage: Stage,
) -> Result<Membership, ErrorCode> {
    let ids = share_members::ids(context, request.group_id.as_ref(), request.member_id.as_ref())?;
    let is_known_mode = matches!(request.share_acquire_mode, BATCH_OPTIMIZED_MODE | RECORD_LIMIT_MODE);
    if !is_known_mode || request.max_records < 0 {
        return Err(ErrorCode::InvalidRequest);
    }
    let limits = [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms];
    if request.is_renew_ack && limits != [0; 4] {
        return Err(ErrorCode::InvalidRequest);
    }
    let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
    if !is_group_id_affordable(ids.0, partitions.clone().count()) {
        return Err(ErrorCode::InvalidRequest);
    }
    let has_acknowledgements = partitions.any(|partition| !partition.acknowledgement_batches.is_empty());
    let shares = &context.service.partitions;
    let member = match stage {
        Stage::Opens if has_acknowledgements => return Err(ErrorCode::InvalidRequest),
        Stage::Opens => {
            let worker = format!("{} at {}", truncate(&context.client_id), context.origin.ip);
            shares.open_session(ids, context.connection, &worker)?
        }
        Stage::Continues | Stage::Ends => shares.continue_session(ids, request.share_session_epoch)?,
    };
    if stage != Stage::Ends {
        update(&mut member.session.lock(), topics, request);
        if !topics.is_empty() && unknown_partitions(context, &member.session.lock()) > UNKNOWN_PARTITIONS_MAX
        {
            // The client opens a new session with its current assignment.
            shares.end_session(&member.group.id, &member.member_id);
            return Err(ErrorCode::ShareSessionNotFound);
        }
    }
    Ok(member)
}

fn unknown_partitions(context: &Context, session: &ShareSession) -> usize {
    let image = context.node.image();
    let is_unknown = |(topic_id, index): PartitionKey| {
        image.topic_by_id(topic_id).is_none_or(|topic| topic.partition(index).is_none())
    };
    session.round_robin().filter(|(key, _)| is_unknown(*key)).count()
}

fn update(session: &mut ShareSession, topics: &[FetchTopic], request: &ShareFetchRequest) {
    fn keys(topic_id: Uuid, partitions: impl Iterator<Item = i32>) -> impl Iterator<Item = PartitionKey> {
        partitions.map(move |partition| (topic_id, partition))
    }
    let requested = topics.iter().flat_map(|topic| {
        keys(topic.topic_id, topic.partitions.iter().map(|partition| partition.partition_index))
    });
    let forgotten = &request.forgotten_topics_data;
    let forgotten = forgotten.iter().flat_map(|topic| keys(topic.topic_id, topic.partitions.iter().copied()));
    session.update(requested, forgotten);
}

fn acknowledge(
    context: &Context,
    member: &Membership,
    topics: Vec<FetchTopic>,
    has_renewals: bool,
) -> Acknowledgements {
    let mut acknowledgements = Acknowledgements::default();
    for topic in topics {
        for partition in topic.partitions {
            if partition.acknowledgement_batches.is_empty() {
                continue;
            }
            let wire_batches = partition.acknowledgement_batches.into_iter();
            let wire_batches: Vec<WireAcknowledgement> = wire_batches
                .map(|batch| (batch.first_offset, batch.last_offset, batch.acknowledge_types))
                .collect();
            acknowledgements.add(
                context,
                member,
                (topic.topic_id, partition.partition_index),
                wire_batches,
                has_renewals,
            );
        }
    }
    acknowledgements
}
