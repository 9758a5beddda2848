//! JoinGroup, versions 0 to 9. Responds once the group has rebalanced.
//!
//! - Version 1: the rebalance timeout. Earlier versions use the session timeout.
//! - Version 4 (KIP-394): a new dynamic member is first assigned an id, and joins again with it.
//! - Version 5 (KIP-345): static members.
//! - Version 7 (KIP-559): the protocol type.
//! - Version 8 (KIP-800): a reason, which is only logged.
//! - Version 9 (KIP-814): a restarted static leader may be told to skip the assignment.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse};
use diagnosis::clients::Resource;
use model::ErrorCode;
use network::connection::Reply;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use protocol::{Decoder, Str};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=9;
const REBALANCE_TIMEOUT_SINCE: i16 = 1;
const KNOWN_MEMBER_ID_SINCE: i16 = 4;
const NULL_PROTOCOL_SINCE: i16 = 7;
const SKIP_ASSIGNMENT_SINCE: i16 = 9;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: JoinGroupRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    let version = context.api_version;
    if version < REBALANCE_TIMEOUT_SINCE {
        request.rebalance_timeout_ms = request.session_timeout_ms;
    }
    if request.group_id.is_empty() {
        let response = respond(version, Ok(GroupResponse::JoinGroup(refused(request.member_id))));
        return Ok(context.reply(&response));
    }
    let group_id = request.group_id.clone();
    let request = GroupRequest::JoinGroup {
        client: replies::client(&context),
        request,
        requires_known_member_id: version >= KNOWN_MEMBER_ID_SINCE,
        supports_skipping_assignment: version >= SKIP_ASSIGNMENT_SINCE,
    };
    let coordinator = Arc::clone(&context.service.coordinator);
    Ok(coordinator.submit_join(group_id, request, move |submitted| {
        replies::answer_after_rebalance(context, submitted, move |outcome| respond(version, outcome))
    }))
}

fn refused(member_id: Str) -> JoinGroupResponse {
    JoinGroupResponse { error_code: ErrorCode::InvalidGroupId.code(), member_id, ..Default::default() }
}

fn respond(version: i16, outcome: Outcome) -> JoinGroupResponse {
    let failed = |error: ErrorCode| JoinGroupResponse { error_code: error.code(), ..Default::default() };
    let mut response = match outcome {
        Ok(GroupResponse::JoinGroup(response)) => response,
        Ok(other) => failed(replies::unexpected(&other)),
        Err(error) => failed(error),
    };
    if version < NULL_PROTOCOL_SINCE {
        response.protocol_name.get_or_insert_default();
    } else if response.error_code != ErrorCode::None.code() {
        response.protocol_name = None;
    }
    response
}
