//! ShareGroupHeartbeat, version 1 (KIP-932): a share group member joins, stays or leaves, and receives its
//! assignment. Needs `share.version` 1.
//!
//! State for partitions that are new to the group is initialised after the response.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse, ShareHeartbeat};
use diagnosis::clients::Resource;
use groups::replies::{self, Outcome};
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::is_group_id_affordable;
use protocol::Decoder;
use protocol::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use supervisor::Task;

use crate::Context;
use crate::Share;

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=1;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: ShareGroupHeartbeatRequest = context.decode(input)?;
    context.request.subject = Some(Resource::Group(request.group_id.clone()));
    if !replies::serves_share_groups(&context) {
        return Ok(context.reply(&failed(ErrorCode::UnsupportedVersion)));
    }
    // The group gets a state record for each partition that it subscribes to.
    let image = context.node.image();
    let topics = request.subscribed_topic_names.iter().flatten().filter_map(|name| image.topic(name));
    if !is_group_id_affordable(&request.group_id, topics.map(|topic| topic.partitions.len()).sum()) {
        return Ok(context.reply(&failed(ErrorCode::InvalidRequest)));
    }
    let group_id = request.group_id.clone();
    let request = GroupRequest::ShareGroupHeartbeat { client: replies::client(&context), request };
    let service = Arc::clone(&context.service);
    Ok(Arc::clone(&service.groups).submit_join(group_id, request, |submitted| {
        replies::answer(context, submitted, move |outcome| respond(service, outcome))
    }))
}

fn respond(service: Arc<Share>, outcome: Outcome) -> ShareGroupHeartbeatResponse {
    match outcome {
        Ok(GroupResponse::ShareGroupHeartbeat(ShareHeartbeat { response, initialize })) => {
            if let Some(states) = initialize {
                Task::isolated("share-state-init")
                    .spawn(async move { service.initialize_missing_share_states(*states).await });
            }
            response
        }
        Ok(other) => failed(replies::unexpected(&other)),
        Err(error) => failed(error),
    }
}

fn failed(error: ErrorCode) -> ShareGroupHeartbeatResponse {
    ShareGroupHeartbeatResponse { error_code: error.code(), ..ShareGroupHeartbeatResponse::default() }
}
