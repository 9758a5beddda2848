//! ApiVersions, API key 18: versions 0 to 5, flexible from 3.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 18, versions = "0-5", flexible = "3+")]
pub struct ApiVersionsRequest {
    #[kafka(versions = "3+", ignorable)]
    pub client_software_name: Str,
    #[kafka(versions = "3+", ignorable)]
    pub client_software_version: Str,
    /// Cluster that the client expects to reach. Sent together with `node_id`.
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub cluster_id: Option<Str>,
    /// Node that the client expects to reach. Sent together with `cluster_id`.
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub node_id: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 18, versions = "0-5", flexible = "3+")]
pub struct ApiVersionsResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub api_keys: Vec<ApiVersion>,
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    /// Before version 4, leaves out any feature whose range starts at 0.
    #[kafka(versions = "3+", tagged = "3+", tag = 0, ignorable)]
    pub supported_features: Vec<SupportedFeatureKey>,
    /// Increases over time; -1 if unknown, in which case `finalized_features` must be ignored.
    #[kafka(versions = "3+", tagged = "3+", tag = 1, default = -1, ignorable)]
    pub finalized_features_epoch: i64,
    #[kafka(versions = "3+", tagged = "3+", tag = 2, ignorable)]
    pub finalized_features: Vec<FinalizedFeatureKey>,
    /// Whether the controller is configured to migrate from ZooKeeper (KIP-866).
    #[kafka(versions = "3+", tagged = "3+", tag = 3, ignorable)]
    pub zk_migration_ready: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ApiVersion {
    #[kafka(versions = "0+")]
    pub api_key: i16,
    #[kafka(versions = "0+")]
    pub min_version: i16,
    /// Inclusive.
    #[kafka(versions = "0+")]
    pub max_version: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct SupportedFeatureKey {
    #[kafka(versions = "3+")]
    pub name: Str,
    #[kafka(versions = "3+")]
    pub min_version: i16,
    #[kafka(versions = "3+")]
    pub max_version: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct FinalizedFeatureKey {
    #[kafka(versions = "3+")]
    pub name: Str,
    #[kafka(versions = "3+")]
    pub max_version_level: i16,
    #[kafka(versions = "3+")]
    pub min_version_level: i16,
    pub unknown_tags: UnknownTags,
}
