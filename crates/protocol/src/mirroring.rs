//! Ottla's private API for mirroring. Its bodies are JSON documents, which `client::admin::mirrors` and the `mirroring` crate define.
//!
//! It is not listed in ApiVersions, and Apache Kafka and older Ottla nodes close the connection when they receive it. So
//! a client first sends ApiVersions with [`ask_for_support`], which those ignore, and checks [`is_supported`].

use bytes::Bytes;
use protocol_derive::Wire;

use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::request::Request;
use crate::wire::{Str, UnknownTags};

/// The API key of [`MirroringRequest`], far above the keys that Kafka uses.
pub const MIRRORING_API_KEY: i16 = 20_004;
/// The only version of the API. It grows by operations and by fields of the bodies.
pub const VERSION: i16 = 0;
/// Tagged field of ApiVersions, from version 3. It is empty in the request and in the response.
const SUPPORT_TAG: u32 = 20_005;

/// The values of [`MirroringRequest::operation`]. Each needs one permission on the cluster, which is checked before the body is parsed.
pub mod operation {
    /// A user asks for the state of mirrors. Needs `DESCRIBE`.
    pub const DESCRIBE: i8 = 0;
    /// A user changes a mirror. Needs `ALTER`.
    pub const CHANGE: i8 = 1;
    /// A user compares a mirror with its source. Needs `ALTER`, because it uses the mirror's credentials.
    pub const VERIFY: i8 = 2;
    /// A broker calls another node of its cluster. Needs `CLUSTER_ACTION`.
    pub const NODE: i8 = 3;
    /// A mirror asks its source about the source's own mirrors. Needs `DESCRIBE`.
    pub const ASK_SOURCE: i8 = 4;
    /// A mirror makes its source's topics read-only. Needs `ALTER`.
    pub const FENCE_SOURCE: i8 = 5;
    /// A mirror reads its source's SCRAM credentials. Needs `ALTER`.
    pub const READ_USERS: i8 = 6;
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20004, versions = "0", flexible = "0+")]
pub struct MirroringRequest {
    /// One of [`operation`].
    #[kafka(versions = "0+")]
    pub operation: i8,
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20004, versions = "0", flexible = "0+")]
pub struct MirroringResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// Empty after an error.
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

impl Request for MirroringRequest {
    type Response = MirroringResponse;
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
