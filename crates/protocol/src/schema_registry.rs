//! Ottla's private API for its schema registry: one HTTP-like call in a Kafka frame, on a broker listener.
//!
//! Ottla's tools use it with the principal of their connection, and brokers use it to forward changes to the leader of
//! `_schemas-0`.

use bytes::Bytes;
use model::Uuid;
use protocol_derive::Wire;

use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::request::Request;
use crate::tags;
use crate::wire::{Str, UnknownTags};

/// The API key of [`SchemaRegistryRequest`], far above the keys that Kafka uses.
pub const SCHEMA_REGISTRY_API_KEY: i16 = 20_001;
/// The only version of the API. It grows by tagged fields.
pub const VERSION: i16 = 0;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20001, versions = "0", flexible = "0+")]
pub struct SchemaRegistryRequest {
    /// The HTTP method, in upper case.
    #[kafka(versions = "0+")]
    pub method: Str,
    /// The percent-encoded path and query, such as `/subjects/a%2Fb/versions?normalize=true`.
    #[kafka(versions = "0+")]
    pub target: Str,
    /// JSON, or empty.
    #[kafka(versions = "0+")]
    pub body: Bytes,
    /// Set only by a broker that forwards a change. It needs ClusterAction.
    #[kafka(versions = "0+", nullable = "0+")]
    pub forwarded_for: Option<Box<ForwardedUser>>,
    pub unknown_tags: UnknownTags,
}

/// The user for whom the leader authorizes and audits a forwarded change.
#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ForwardedUser {
    #[kafka(versions = "0+")]
    pub principal_type: Str,
    #[kafka(versions = "0+")]
    pub principal_name: Str,
    /// The user's IP address, as text.
    #[kafka(versions = "0+")]
    pub address: Str,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    /// The listener on which the user reached the forwarding broker.
    #[kafka(versions = "0+")]
    pub listener: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20001, versions = "0", flexible = "0+")]
pub struct SchemaRegistryResponse {
    /// Always 0 for a client: every failure has a `status` and a `body`. A forwarding broker also gets
    /// NOT_LEADER_OR_FOLLOWER if nothing was written and a retry may succeed, REQUEST_TIMED_OUT if the change may or may
    /// not take effect, and CLUSTER_AUTHORIZATION_FAILED.
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// The HTTP status.
    #[kafka(versions = "0+")]
    pub status: i16,
    /// The HTTP body.
    #[kafka(versions = "0+")]
    pub body: Bytes,
    /// For a forwarding broker: the id of `_schemas`, to which `end_offset` belongs.
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    /// For a forwarding broker: the offset up to which it must apply `_schemas-0` to see what the leader saw; else -1.
    #[kafka(versions = "0+", default = -1)]
    pub end_offset: i64,
    pub unknown_tags: UnknownTags,
}

impl Request for SchemaRegistryRequest {
    type Response = SchemaRegistryResponse;
}

/// Whom a broker serves with [`SchemaRegistryRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Support {
    /// The API is not served: the peer is Apache Kafka or a controller listener. Do not send the request.
    Absent,
    /// Only other brokers, because it has `ottla.registry.listener=none`.
    BrokersOnly,
    Clients,
}

impl Support {
    /// Reads the response to a request that went through [`FeatureLevel::ask`](crate::FeatureLevel::ask).
    pub fn of(response: &ApiVersionsResponse) -> Self {
        match response.unknown_tags.read(tags::REGISTRY_SUPPORT) {
            None => Self::Absent,
            Some(false) => Self::BrokersOnly,
            Some(true) => Self::Clients,
        }
    }

    /// Adds this value to a broker's response, if the request asked for it.
    pub fn announce(self, request: &ApiVersionsRequest, response: &mut ApiVersionsResponse) {
        if self != Self::Absent && request.unknown_tags.has(tags::REGISTRY_SUPPORT) {
            response.unknown_tags.set(tags::REGISTRY_SUPPORT, &(self == Self::Clients));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn support_is_announced_only_to_a_client_that_asks() {
        let answer = |request: &ApiVersionsRequest, support: Support| {
            let mut response = ApiVersionsResponse::default();
            support.announce(request, &mut response);
            Support::of(&response)
        };
        let mut request = ApiVersionsRequest::default();
        assert_eq!(answer(&request, Support::Clients), Support::Absent);
        crate::FeatureLevel::ask(&mut request);
        for support in [Support::Absent, Support::BrokersOnly, Support::Clients] {
            assert_eq!(answer(&request, support), support);
        }
    }
}
