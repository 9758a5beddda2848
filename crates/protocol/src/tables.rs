//! Ottla's private API for Iceberg tables. Its bodies are JSON documents, which `client::admin::tables` and the `tables` crate define.
//!
//! It is not listed in ApiVersions, and Apache Kafka and older Ottla nodes close the connection when they receive it. So
//! a client first sends ApiVersions with [`ask_for_support`], which those ignore, and checks [`is_supported`].

use bytes::Bytes;
use protocol_derive::Wire;

use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::request::Request;
use crate::wire::{Str, UnknownTags};

/// The API key of [`TablesRequest`], far above the keys that Kafka uses.
pub const TABLES_API_KEY: i16 = 20_005;
/// The only version of the API. It grows by operations and by fields of the bodies.
pub const VERSION: i16 = 0;
/// Tagged field of ApiVersions, from version 3. It is empty in the request and in the response.
const SUPPORT_TAG: u32 = 20_006;

/// The values of [`TablesRequest::operation`].
pub mod operation {
    /// A user asks for the state of tables.
    pub const DESCRIBE: i8 = 0;
    /// A user converts a topic's last records without storing them.
    pub const PREVIEW: i8 = 1;
    /// A user flushes, resumes or drops a table.
    pub const CHANGE: i8 = 2;
    /// A broker calls another node of its cluster.
    pub const NODE: i8 = 3;
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20005, versions = "0", flexible = "0+")]
pub struct TablesRequest {
    /// One of [`operation`].
    #[kafka(versions = "0+")]
    pub operation: i8,
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20005, versions = "0", flexible = "0+")]
pub struct TablesResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// Empty after an error.
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

impl Request for TablesRequest {
    type Response = TablesResponse;
}

/// Makes a request of version 3 or later ask whether the node serves the API. Call it after adding any other tagged field.
pub fn ask_for_support(request: &mut ApiVersionsRequest) {
    request.unknown_tags.push(SUPPORT_TAG, Bytes::new());
}

/// Marks a node's response as serving the API, if the request asked. Call it after adding the fields with lower tags.
pub fn announce_support(request: &ApiVersionsRequest, response: &mut ApiVersionsResponse) {
    if request.unknown_tags.get(SUPPORT_TAG).is_some() {
        response.unknown_tags.push(SUPPORT_TAG, Bytes::new());
    }
}

/// Returns whether the node serves the API, from its response to a request that went through [`ask_for_support`].
pub fn is_supported(response: &ApiVersionsResponse) -> bool {
    response.unknown_tags.get(SUPPORT_TAG).is_some()
}
