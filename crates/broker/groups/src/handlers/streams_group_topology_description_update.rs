//! StreamsGroupTopologyDescriptionUpdate, version 0 (KIP-1331): a member sends its topology description when
//! a heartbeat requests it. Kafka passes it to a Java plugin. This handler responds as Kafka does without a
//! plugin, and heartbeats never request a description.

use std::ops::RangeInclusive;

use model::ErrorCode;
use network::connection::Reply;
use node::context::RequestContext;
use protocol::messages::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};
use protocol::{Decoder, Str};

use super::streams_group_heartbeat::is_served;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    let _request: StreamsGroupTopologyDescriptionUpdateRequest = context.decode(input)?;
    let message = "The broker has no streams group topology description plugin configured.";
    Ok(context.reply(&StreamsGroupTopologyDescriptionUpdateResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        error_message: is_served(&context).then(|| Str::from_static(message)),
        ..StreamsGroupTopologyDescriptionUpdateResponse::default()
    }))
}
