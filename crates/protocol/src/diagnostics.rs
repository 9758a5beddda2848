//! Ottla's private API for reading a node's own state, one named section at a time. It changes nothing.
//!
//! It is not listed in ApiVersions, and Apache Kafka and older Ottla nodes close the connection when they receive it. So
//! a client first sends ApiVersions with [`ask_for_support`], which those ignore, and checks [`is_supported`].

use bytes::Bytes;
use protocol_derive::Wire;

use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::request::Request;
use crate::wire::{Str, UnknownTags};

/// The API key of [`DiagnosticsRequest`], far above the keys that Kafka uses.
pub const DIAGNOSTICS_API_KEY: i16 = 20_002;
/// The only version of the API. It grows by sections and tagged fields.
pub const VERSION: i16 = 0;
/// Tagged field of ApiVersions, from version 3. It is empty in the request and in the response.
const SUPPORT_TAG: u32 = 20_003;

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

/// Makes a request of version 3 or later ask whether the node serves the API. Call it after adding any other tagged field.
pub fn ask_for_support(request: &mut ApiVersionsRequest) {
    request.unknown_tags.push(SUPPORT_TAG, Bytes::new());
}

/// Marks a node's response as serving the API, if the request asked. Call it after adding any other tagged field.
pub fn announce_support(request: &ApiVersionsRequest, response: &mut ApiVersionsResponse) {
    if request.unknown_tags.get(SUPPORT_TAG).is_some() {
        response.unknown_tags.push(SUPPORT_TAG, Bytes::new());
    }
}

/// Returns whether the node serves the API, from its response to a request that went through [`ask_for_support`].
pub fn is_supported(response: &ApiVersionsResponse) -> bool {
    response.unknown_tags.get(SUPPORT_TAG).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn support_is_announced_only_to_a_client_that_asks() {
        let (mut request, mut response) = (ApiVersionsRequest::default(), ApiVersionsResponse::default());
        announce_support(&request, &mut response);
        assert!(!is_supported(&response));
        ask_for_support(&mut request);
        announce_support(&request, &mut response);
        assert!(is_supported(&response));
    }
}
