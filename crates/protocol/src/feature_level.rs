//! Ottla's feature level: one number that says which of Ottla's own features a node has.
//!
//! A broker registers its level with the controller, and every node reports it in ApiVersions. A feature that a node of the previous release
//! would ignore to someone's harm is refused until all brokers have its level. A client checks the level before it sends a private API,
//! because other servers close the connection when they receive one. `docs/development/formats.md` lists the levels by release.

use std::fmt;

use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::tags;

/// A feature level. Each includes the lower ones. Apache Kafka has level 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct FeatureLevel(pub i16);

impl FeatureLevel {
    pub const SCHEMA_REGISTRY: Self = Self(1);
    pub const DIAGNOSTICS: Self = Self(2);
    pub const BALANCING: Self = Self(3);
    pub const MIRRORING: Self = Self(4);
    pub const TABLES: Self = Self(5);
    /// The level of release 0.5.
    pub const GOVERNANCE: Self = Self(7);
    pub const SAFE_DEFAULTS: Self = Self(8);
    pub const QUEUES: Self = Self(9);
    /// The level of this release.
    pub const NEWEST: Self = Self::QUEUES;

    /// Returns the level that introduced a private API, or `None` for any other key.
    #[must_use]
    pub fn of_api(api_key: i16) -> Option<Self> {
        match api_key {
            crate::schema_registry::SCHEMA_REGISTRY_API_KEY => Some(Self::SCHEMA_REGISTRY),
            crate::diagnostics::DIAGNOSTICS_API_KEY => Some(Self::DIAGNOSTICS),
            crate::balancing::BALANCING_API_KEY => Some(Self::BALANCING),
            crate::mirroring::MIRRORING_API_KEY => Some(Self::MIRRORING),
            crate::tables::TABLES_API_KEY => Some(Self::TABLES),
            crate::governance::GOVERNANCE_API_KEY => Some(Self::GOVERNANCE),
            crate::lower_offsets::LOWER_OFFSETS_API_KEY => Some(Self::SAFE_DEFAULTS),
            crate::queues::QUEUES_API_KEY => Some(Self::QUEUES),
            _ => None,
        }
    }

    /// Makes a request of version 3 or later ask for the node's level, and for its [`Support`](crate::schema_registry::Support) of the registry.
    pub fn ask(request: &mut ApiVersionsRequest) {
        request.unknown_tags.mark(tags::FEATURE_LEVEL);
        request.unknown_tags.mark(tags::REGISTRY_SUPPORT);
    }

    /// Adds this release's level to a response, if the request asks for it.
    pub fn announce(request: &ApiVersionsRequest, response: &mut ApiVersionsResponse) {
        if request.unknown_tags.has(tags::FEATURE_LEVEL) {
            response.unknown_tags.set(tags::FEATURE_LEVEL, &Self::NEWEST.0);
        }
    }

    /// Reads the response to a request that went through [`Self::ask`].
    #[must_use]
    pub fn of(response: &ApiVersionsResponse) -> Self {
        response.unknown_tags.read(tags::FEATURE_LEVEL).map_or_default(Self)
    }
}

/// Names the feature that the level introduced, for a message such as "runs a release without tables".
impl fmt::Display for FeatureLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match *self {
            Self::SCHEMA_REGISTRY => "the schema registry",
            Self::DIAGNOSTICS => "diagnostics",
            Self::BALANCING => "maintenance, decommission and self-balancing",
            Self::MIRRORING => "mirrors",
            Self::TABLES => "tables",
            Self::GOVERNANCE => "groups, roles and tenants",
            Self::SAFE_DEFAULTS => "the safe defaults",
            Self::QUEUES => "redrives in place and jobs over HTTP",
            Self(other) => return write!(f, "feature level {other}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_is_announced_only_to_a_client_that_asks() {
        let (mut request, mut response) = (ApiVersionsRequest::default(), ApiVersionsResponse::default());
        FeatureLevel::announce(&request, &mut response);
        assert!(response.unknown_tags.is_empty());
        assert_eq!(FeatureLevel::of(&response), FeatureLevel(0));
        FeatureLevel::ask(&mut request);
        FeatureLevel::announce(&request, &mut response);
        assert_eq!(FeatureLevel::of(&response), FeatureLevel::NEWEST);
    }
}
