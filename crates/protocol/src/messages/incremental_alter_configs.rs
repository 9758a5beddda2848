//! IncrementalAlterConfigs, API key 44: versions 0 to 1, flexible from 1.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 44, versions = "0-1", flexible = "1+")]
pub struct IncrementalAlterConfigsRequest {
    #[kafka(versions = "0+")]
    pub resources: Vec<AlterConfigsResource>,
    /// Dry run: nothing is changed.
    #[kafka(versions = "0+")]
    pub validate_only: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AlterConfigsResource {
    /// 2 = topic, 4 = broker, 8 = broker logger, 16 = client metrics, 32 = group.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    #[kafka(versions = "0+")]
    pub configs: Vec<AlterableConfig>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AlterableConfig {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 0 = set, 1 = delete, 2 = append, 3 = subtract.
    #[kafka(versions = "0+")]
    pub config_operation: i8,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub value: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 44, versions = "0-1", flexible = "1+")]
pub struct IncrementalAlterConfigsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub responses: Vec<AlterConfigsResourceResponse>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AlterConfigsResourceResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    /// 2 = topic, 4 = broker, 8 = broker logger, 16 = client metrics, 32 = group.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    pub unknown_tags: UnknownTags,
}
