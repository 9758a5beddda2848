//! The handshakes of release 0.1, which has a tagged field of ApiVersions for each private API.

use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::tags::Tag;

/// Adds an empty field to a response if the request has it.
pub(crate) fn repeat(tag: Tag<()>, request: &ApiVersionsRequest, response: &mut ApiVersionsResponse) {
    if request.unknown_tags.has(tag) {
        response.unknown_tags.mark(tag);
    }
}

/// Defines the functions with which programs for release 0.1 check for one private API.
macro_rules! deprecated_handshake {
    ($tag:ident) => {
        #[deprecated(since = "0.2.0", note = "use `FeatureLevel::ask`")]
        pub fn ask_for_support(request: &mut crate::messages::api_versions::ApiVersionsRequest) {
            request.unknown_tags.mark(crate::tags::$tag);
        }

        #[deprecated(since = "0.2.0", note = "use `FeatureLevel::announce`")]
        pub fn announce_support(
            request: &crate::messages::api_versions::ApiVersionsRequest,
            response: &mut crate::messages::api_versions::ApiVersionsResponse,
        ) {
            crate::handshake::repeat(crate::tags::$tag, request, response);
        }

        #[deprecated(since = "0.2.0", note = "use `FeatureLevel::of`")]
        pub fn is_supported(response: &crate::messages::api_versions::ApiVersionsResponse) -> bool {
            response.unknown_tags.has(crate::tags::$tag)
        }
    };
}
pub(crate) use deprecated_handshake;
