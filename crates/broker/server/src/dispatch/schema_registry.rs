//! Passes the private API of the schema registry to its service, which authorizes it.

use std::sync::Arc;

use bytes::Bytes;
use network::connection::Reply;
use network::memory::Kind;
use network::response::Response;
use protocol::header::encode_response_of;
use protocol::schema_registry::{SchemaRegistryRequest, VERSION};
use protocol::{Decoder, Message as _, RequestHeader};
use registry::Caller;

use super::{ClientService, cost};

/// The version of the request header that has tagged fields.
const HEADER_VERSION: i16 = 2;

impl ClientService {
    /// # Errors
    /// The frame is not a request of the supported version.
    pub(super) fn call_registry(&self, frame: Bytes) -> Result<Reply, String> {
        // Strings and bytes are slices of the frame, so only tagged fields could make decoding expensive.
        let mut input = Decoder::new(frame);
        input.limit_budget(cost::INLINE_DECODED_BYTES_MAX);
        let invalid = |error: protocol::Error| format!("SchemaRegistry request: {error}");
        let header = RequestHeader::read(&mut input, HEADER_VERSION).map_err(invalid)?;
        if header.request_api_version != VERSION {
            return Err(format!("SchemaRegistry version {} is not supported", header.request_api_version));
        }
        let request = SchemaRegistryRequest::read(&mut input, VERSION).map_err(invalid)?;
        let caller = Caller {
            principal: Arc::clone(&self.principal),
            address: self.peer,
            client_id: header.client_id.as_deref().unwrap_or_default().into(),
            listener: Arc::clone(&self.listener_name),
        };
        let (registry, correlation_id) = (Arc::clone(&self.broker.services.registry), header.correlation_id);
        let memory = self.tenant.account().reservation(Kind::Responses);
        Ok(Reply::Exclusive(Box::pin(async move {
            let response = registry.serve(request, caller).await;
            let frame =
                encode_response_of::<SchemaRegistryRequest>(&response, VERSION, correlation_id).ok()?;
            let memory = Some(Box::new(memory.with_allocated(frame.len())));
            Some(Response { memory, ..Response::from_bytes(frame) })
        })))
    }
}
