//! ConsumerGroupHeartbeat, versions 0 and 1 (KIP-848): a member joins, stays or leaves, reports its
//! subscription and owned partitions, and receives its assignment. Needs `group.version` 1.
//!
//! Version 1 (KIP-1082): the member chooses its id. It may subscribe to a pattern, which matches only topics
//! that it may describe.

use std::ops::RangeInclusive;
use std::sync::Arc;

use config::keys;
use coordinator::group::{GroupRequest, GroupResponse};
use diagnosis::clients::Resource;
use metadata::GROUP_VERSION;
use model::ErrorCode;
use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;
const MEMBERS_CHOOSE_IDS_SINCE: i16 = 1;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: ConsumerGroupHeartbeatRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    if !is_served(&context) {
        return Ok(context.reply(&failed(ErrorCode::UnsupportedVersion)));
    }
    let group_id = request.group_id.clone();
    let requires_member_id = context.api_version >= MEMBERS_CHOOSE_IDS_SINCE;
    let client = replies::client(&context);
    let visible_topics = context.visible_topics();
    let request =
        GroupRequest::ConsumerGroupHeartbeat { client, request, requires_member_id, visible_topics };
    let coordinator = Arc::clone(&context.service.coordinator);
    Ok(coordinator.submit_join(group_id, request, |submitted| replies::answer(context, submitted, respond)))
}

/// Returns whether both the cluster and this broker have the protocol enabled.
fn is_served(context: &Context) -> bool {
    let protocols = context.node.config.get_list(keys::GROUP_COORDINATOR_REBALANCE_PROTOCOLS);
    let is_listed = protocols.iter().any(|protocol| protocol.eq_ignore_ascii_case("consumer"));
    is_listed && context.node.image().feature_level(GROUP_VERSION) > 0
}

fn respond(outcome: Outcome) -> ConsumerGroupHeartbeatResponse {
    match outcome {
        Ok(GroupResponse::ConsumerGroupHeartbeat(response)) => response,
        Ok(other) => failed(replies::unexpected(&other)),
        Err(error) => failed(error),
    }
}

fn failed(error: ErrorCode) -> ConsumerGroupHeartbeatResponse {
    ConsumerGroupHeartbeatResponse { error_code: error.code(), ..ConsumerGroupHeartbeatResponse::default() }
}
