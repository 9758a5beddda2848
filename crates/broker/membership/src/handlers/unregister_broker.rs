//! UnregisterBroker, version 0 (KIP-588): removes the registration of a broker that is permanently gone.
//!
//! The request is rejected for an unfenced broker, which is still running. Apache Kafka accepts it, and the
//! cluster then loses that broker until it is restarted.

use std::ops::RangeInclusive;

use model::{ApiError, BrokerId, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::errors::code_and_message;
use protocol::Decoder;
use protocol::messages::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, unregister)
}

async fn unregister(context: RequestContext, request: UnregisterBrokerRequest) -> UnregisterBrokerResponse {
    let id = BrokerId(request.broker_id);
    let is_running = context.node.image().broker(id).is_some_and(|broker| !broker.fenced);
    let unregistered = if is_running {
        let message = format!("Broker {id} is running. Stop it permanently before you unregister it.");
        Err(ApiError::new(ErrorCode::InvalidRequest, message))
    } else {
        context.node.controller.unregister_broker(id).await
    };
    let (error_code, error_message) = code_and_message(unregistered);
    UnregisterBrokerResponse { error_code, error_message, ..UnregisterBrokerResponse::default() }
}
