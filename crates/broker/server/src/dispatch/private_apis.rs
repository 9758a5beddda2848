//! Passes Ottla's private APIs to their handlers, which authorize them.

use std::sync::Arc;

use bytes::Bytes;
use network::compute::{JobOptions, Lane};
use network::connection::Reply;
use network::memory::{Kind, Reservation};
use network::response::Response;
use node::caller::Caller;
use protocol::balancing::BalancingRequest;
use protocol::diagnostics::DiagnosticsRequest;
use protocol::header::encode_response_of;
use protocol::schema_registry::SchemaRegistryRequest;
use protocol::{Decoder, Message as _, Request, RequestHeader};

use super::{ClientService, cost};
use crate::diagnostics;

/// The version of the request header that has tagged fields.
const HEADER_VERSION: i16 = 2;

impl ClientService {
    /// # Errors
    /// The frame is not a request of the supported version.
    pub(super) fn call_registry(&self, frame: Bytes) -> Result<Reply, String> {
        let (request, caller, correlation_id) = self.decode::<SchemaRegistryRequest>(frame)?;
        let registry = Arc::clone(&self.broker.services.registry);
        let memory = self.tenant.account().reservation(Kind::Responses);
        Ok(Reply::Exclusive(Box::pin(async move {
            let response = registry.serve(request, caller).await;
            encode::<SchemaRegistryRequest>(&response, correlation_id, memory)
        })))
    }

    /// # Errors
    /// The frame is not a request of the supported version.
    pub(super) fn call_diagnostics(&self, frame: Bytes) -> Result<Reply, String> {
        let (request, caller, correlation_id) = self.decode::<DiagnosticsRequest>(frame)?;
        let broker = Arc::clone(&self.broker);
        let memory = self.tenant.account().reservation(Kind::Responses);
        let job = Box::pin(async move {
            let response = diagnostics::serve(broker, request, caller).await;
            encode::<DiagnosticsRequest>(&response, correlation_id, memory)
        });
        // In the compute pool, the job pauses while unread responses exhaust their share of the memory budget.
        let options = JobOptions { lane: Lane::Light, needs_response_memory: true };
        let tenant = Arc::clone(&self.tenant);
        Ok(Reply::Exclusive(Box::pin(async move { tenant.run(options, job).await.flatten() })))
    }

    /// # Errors
    /// The frame is not a request of the supported version.
    pub(super) fn call_balancing(&self, frame: Bytes) -> Result<Reply, String> {
        let (request, caller, correlation_id) = self.decode::<BalancingRequest>(frame)?;
        let (balancing, is_forwarded) = (Arc::clone(&self.broker.services.balancing), self.is_forwarded);
        let memory = self.tenant.account().reservation(Kind::Responses);
        Ok(Reply::Exclusive(Box::pin(async move {
            let response = balancing.serve(request, caller, is_forwarded).await;
            encode::<BalancingRequest>(&response, correlation_id, memory)
        })))
    }

    /// Returns the request, its caller and its correlation id. A private API has only one version.
    fn decode<Q: Request>(&self, frame: Bytes) -> Result<(Q, Caller, i32), String> {
        let api = Q::NAME.trim_end_matches("Request");
        // Strings and bytes are slices of the frame, so only lists and tagged fields could make decoding expensive.
        let mut input = Decoder::new(frame);
        input.limit_budget(cost::INLINE_DECODED_BYTES_MAX);
        let invalid = |error: protocol::Error| format!("{api} request: {error}");
        let header = RequestHeader::read(&mut input, HEADER_VERSION).map_err(invalid)?;
        if header.request_api_version != Q::VERSION_MAX {
            return Err(format!("{api} version {} is not supported", header.request_api_version));
        }
        let request = Q::read(&mut input, Q::VERSION_MAX).map_err(invalid)?;
        let caller = Caller {
            principal: Arc::clone(&self.principal),
            address: self.peer,
            client_id: header.client_id.as_deref().unwrap_or_default().into(),
            listener: Arc::clone(&self.listener_name),
        };
        Ok((request, caller, header.correlation_id))
    }
}

fn encode<Q: Request>(response: &Q::Response, correlation_id: i32, memory: Reservation) -> Option<Response> {
    let frame = encode_response_of::<Q>(response, Q::VERSION_MAX, correlation_id).ok()?;
    let memory = Some(Box::new(memory.with_allocated(frame.len())));
    Some(Response { memory, ..Response::from_bytes(frame) })
}
