//! StreamsGroupHeartbeat, versions 0 and 1 (KIP-1071): a thread of a Kafka Streams application joins, stays
//! or leaves, reports its topology and running tasks, and receives its assignment. Topics that the topology
//! needs are created after the response. Needs `streams.version` 1.
//!
//! Version 1 adds an acceptable lag wider than 32 bits, and a status for missing client tags. Topology
//! descriptions (KIP-1331) are never requested, because there is no plugin for them.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use config::keys;
use coordinator::group::{GroupRequest, GroupResponse, StreamsHeartbeat};
use diagnosis::clients::Resource;
use metadata::STREAMS_VERSION;
use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use node::topics::{is_internal, validate_topic_name};
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Topology,
};
use protocol::{Decoder, Str};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;
const MISSING_TAGS_STATUS_SINCE: i16 = 1;
/// Status code that tells members about missing internal topics.
const MISSING_INTERNAL_TOPICS: i8 = 3;
/// Number of errors that a status message lists.
const ERRORS_SHOWN: usize = 3;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: StreamsGroupHeartbeatRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    if !is_served(&context) {
        return Ok(context.reply(&failed(ErrorCode::UnsupportedVersion.into())));
    }
    if let Err(error) = request.topology.as_deref().map_or(Ok(()), check_topics) {
        return Ok(context.reply(&failed(error)));
    }
    let group_id = request.group_id.clone();
    let knows_missing_tags = context.api_version >= MISSING_TAGS_STATUS_SINCE;
    let client = replies::client(&context);
    let request = GroupRequest::StreamsGroupHeartbeat { client, request, knows_missing_tags };
    let coordinator = Arc::clone(&context.service.coordinator);
    let client = context.clone();
    Ok(coordinator.submit_join(group_id, request, |submitted| {
        replies::answer(context, submitted, move |outcome| respond(&client, outcome))
    }))
}

/// Returns whether both the cluster and this broker have the protocol enabled.
pub(super) fn is_served(context: &RequestContext) -> bool {
    let protocols = context.node.config.get_list(keys::GROUP_COORDINATOR_REBALANCE_PROTOCOLS);
    let is_listed = protocols.iter().any(|protocol| protocol.eq_ignore_ascii_case("streams"));
    is_listed && context.node.image().feature_level(STREAMS_VERSION) > 0
}

/// Rejects a topology that uses Kafka's internal topics or invalid topic names.
fn check_topics(topology: &Topology) -> Result<(), ApiError> {
    let mut seen = BTreeSet::new();
    let topics = topology.subtopologies.iter().flat_map(|subtopology| {
        let made = subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics);
        let read_and_written = subtopology.source_topics.iter().chain(&subtopology.repartition_sink_topics);
        read_and_written.chain(made.map(|topic| &topic.name))
    });
    let topics: Vec<&str> = topics.map(|topic| &**topic).filter(|topic| seen.insert(*topic)).collect();
    let refuse = |message| Err(ApiError::new(ErrorCode::StreamsInvalidTopology, message));
    let internal: Vec<&str> = topics.iter().copied().filter(|topic| is_internal(topic)).collect();
    if !internal.is_empty() {
        let topics = internal.join(",");
        return refuse(format!(
            "Use of Kafka internal topics {topics} in a Kafka Streams topology is prohibited."
        ));
    }
    let invalid: Vec<&str> = topics.into_iter().filter(|topic| validate_topic_name(topic).is_err()).collect();
    if !invalid.is_empty() {
        return refuse(format!("Topic names {} are not valid topic names.", invalid.join(",")));
    }
    Ok(())
}

fn respond(context: &Context, outcome: Outcome) -> StreamsGroupHeartbeatResponse {
    match outcome {
        Ok(GroupResponse::StreamsGroupHeartbeat(heartbeat)) => with_topics(context, *heartbeat),
        Ok(other) => failed(replies::unexpected(&other).into()),
        Err(error) => failed(error.into()),
    }
}

/// Starts creating the missing topics, and adds the errors of the last attempt to the status.
fn with_topics(context: &Context, heartbeat: StreamsHeartbeat) -> StreamsGroupHeartbeatResponse {
    let StreamsHeartbeat { mut response, missing_topics } = heartbeat;
    if missing_topics.is_empty() {
        return response;
    }
    let retry_ms = i64::from(response.heartbeat_interval_ms) * 2;
    let (allowed, denied): (Vec<_>, Vec<_>) =
        missing_topics.into_iter().partition(|topic| context.may_auto_create(&topic.name));
    let mut errors = context.service.create_streams_topics(context.requester(), allowed, retry_ms);
    errors.extend(denied.into_iter().map(|topic| (topic.name, "not authorized to CREATE it".to_owned())));
    let mut status = response.status.iter_mut().flatten();
    if let Some(status) = status.find(|status| status.status_code == MISSING_INTERNAL_TOPICS)
        && !errors.is_empty()
    {
        let shown = errors.iter().take(ERRORS_SHOWN).map(|(topic, error)| format!("{topic} ({error})"));
        let more = match errors.len().saturating_sub(ERRORS_SHOWN) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let shown = shown.collect::<Vec<_>>().join(", ");
        status.status_detail =
            Str::from(format!("{}; Creation failed: {shown}{more}.", status.status_detail));
    }
    response
}

fn failed(error: ApiError) -> StreamsGroupHeartbeatResponse {
    StreamsGroupHeartbeatResponse {
        error_code: error.code.code(),
        error_message: error.message.map(Str::from),
        ..StreamsGroupHeartbeatResponse::default()
    }
}
