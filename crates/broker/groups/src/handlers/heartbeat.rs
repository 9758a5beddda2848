//! Heartbeat, versions 0 to 4. Version 3 (KIP-345) adds static members.
//!
//! While a group is loading, heartbeats succeed, because its members only need to carry on.

use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse, Membership};
use diagnosis::clients::Resource;
use model::ErrorCode;
use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=4;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: HeartbeatRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    if request.group_id.is_empty() {
        return Ok(context.reply(&respond(Err(ErrorCode::InvalidGroupId))));
    }
    let member = Membership {
        group_id: request.group_id.clone(),
        member_id: request.member_id,
        group_instance_id: request.group_instance_id,
        generation_or_member_epoch: request.generation_id,
    };
    let submitted = context.service.coordinator.submit(&request.group_id, GroupRequest::Heartbeat(member));
    Ok(replies::answer(context, submitted, respond))
}

fn respond(outcome: Outcome) -> HeartbeatResponse {
    let error = match outcome {
        Ok(GroupResponse::Heartbeat(error)) => error,
        Ok(other) => replies::unexpected(&other),
        Err(ErrorCode::CoordinatorLoadInProgress) => ErrorCode::None,
        Err(error) => error,
    };
    HeartbeatResponse { error_code: error.code(), ..HeartbeatResponse::default() }
}
