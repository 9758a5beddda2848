//! SyncGroup, versions 0 to 5. Responds once the leader's assignment is committed.
//!
//! Version 3 (KIP-345) adds static members. From version 5 (KIP-559) on, a member must send both the protocol
//! type and the protocol name.
//!
//! While a group is loading, its members are asked to rejoin. COORDINATOR_LOAD_IN_PROGRESS in this response is fatal
//! to the Java consumer and to Connect (KAFKA-21468).

use std::ops::RangeInclusive;

use coordinator::group::{GroupRequest, GroupResponse};
use diagnosis::clients::Resource;
use model::ErrorCode;
use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;
const PROTOCOL_SINCE: i16 = 5;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: SyncGroupRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    let names_protocol = request.protocol_type.is_some() && request.protocol_name.is_some();
    if context.api_version >= PROTOCOL_SINCE && !names_protocol {
        return Ok(context.reply(&failed(ErrorCode::InconsistentGroupProtocol)));
    }
    if request.group_id.is_empty() {
        return Ok(context.reply(&failed(ErrorCode::InvalidGroupId)));
    }
    let group_id = request.group_id.clone();
    let request = GroupRequest::SyncGroup { client: replies::client(&context), request };
    let submitted = context.service.coordinator.submit(&group_id, request);
    Ok(replies::answer_after_rebalance(context, submitted, respond))
}

fn respond(outcome: Outcome) -> SyncGroupResponse {
    match outcome {
        Ok(GroupResponse::SyncGroup(response)) => response,
        Ok(other) => failed(replies::unexpected(&other)),
        Err(ErrorCode::CoordinatorLoadInProgress) => failed(ErrorCode::RebalanceInProgress),
        Err(error) => failed(error),
    }
}

fn failed(error: ErrorCode) -> SyncGroupResponse {
    SyncGroupResponse { error_code: error.code(), ..SyncGroupResponse::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loading_coordinator_asks_the_member_to_rejoin() {
        let error = |outcome| ErrorCode::from_code(respond(Err(outcome)).error_code);
        assert_eq!(error(ErrorCode::CoordinatorLoadInProgress), ErrorCode::RebalanceInProgress);
        assert_eq!(error(ErrorCode::NotCoordinator), ErrorCode::NotCoordinator);
    }
}
