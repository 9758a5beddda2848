//! Ottla's private API for reading a node's own state, one named section at a time. It changes nothing.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::request::Request;
use crate::wire::{Str, UnknownTags};

/// The API key of [`DiagnosticsRequest`], far above the keys that Kafka uses.
pub const DIAGNOSTICS_API_KEY: i16 = 20_002;
/// The only version of the API. It grows by sections and tagged fields.
pub const VERSION: i16 = 0;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20002, versions = "0", flexible = "0+")]
pub struct DiagnosticsRequest {
    /// The section to read. It determines the required permission and the format of the response's body.
    #[kafka(versions = "0+")]
    pub section: Str,
    /// The topics or groups to report on, for a section that takes any.
    #[kafka(versions = "0+")]
    pub names: Vec<Str>,
    /// How far back to report, in milliseconds, for a section that covers a time range.
    #[kafka(versions = "0+")]
    pub range_ms: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20002, versions = "0", flexible = "0+")]
pub struct DiagnosticsResponse {
    /// UNSUPPORTED_VERSION if the node does not have the section.
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// The section's content. Empty after an error.
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

impl Request for DiagnosticsRequest {
    type Response = DiagnosticsResponse;
}

crate::handshake::deprecated_handshake!(DIAGNOSTICS_SUPPORT);
