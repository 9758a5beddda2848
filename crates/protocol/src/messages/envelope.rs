//! Envelope, API key 58: version 0, flexible from 0.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 58, versions = "0", flexible = "0+")]
pub struct EnvelopeRequest {
    /// The forwarded request, including its header (KIP-590).
    #[kafka(versions = "0+")]
    pub request_data: Bytes,
    /// Serialized principal of the client that sent the request.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub request_principal: Option<Bytes>,
    /// Raw bytes of that client's IP address.
    #[kafka(versions = "0+")]
    pub client_host_address: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 58, versions = "0", flexible = "0+")]
pub struct EnvelopeResponse {
    /// The response to the forwarded request, including its header.
    #[kafka(versions = "0+", nullable = "0+")]
    pub response_data: Option<Bytes>,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
