//! UnregisterController, version 0 (KIP-1312): forgets a controller that no longer votes.
//!
//! A controller is registered while it is a voter or a learner of the metadata quorum; there is no separate registration record. Unlike
//! Apache Kafka, this refuses a voter and works at every `metadata.version`.

use std::ops::RangeInclusive;

use model::BrokerId;
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::errors::code_and_message;
use protocol::Decoder;
use protocol::messages::unregister_controller::{UnregisterControllerRequest, UnregisterControllerResponse};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, unregister)
}

async fn unregister(
    context: RequestContext,
    request: UnregisterControllerRequest,
) -> UnregisterControllerResponse {
    let unregistered = context.node.controller.unregister_controller(BrokerId(request.controller_id)).await;
    let (error_code, error_message) = code_and_message(unregistered);
    UnregisterControllerResponse { error_code, error_message, ..UnregisterControllerResponse::default() }
}
