//! DescribeConfigs, API key 32: versions 0 to 4, flexible from 4.

use protocol_derive::Wire;

use crate::legacy;
use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 32, versions = "1-4", legacy = "0", flexible = "4+")]
pub struct DescribeConfigsRequest {
    #[kafka(versions = "0+")]
    pub resources: Vec<DescribeConfigsResource>,
    #[kafka(versions = "1+")]
    pub include_synonyms: bool,
    #[kafka(versions = "3+")]
    pub include_documentation: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeConfigsResource {
    /// 2 = topic, 4 = broker, 8 = broker logger, 16 = client metrics, 32 = group.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    /// `None` selects all keys.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub configuration_keys: Option<Vec<Str>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 32, versions = "1-4", legacy = "0", flexible = "4+")]
pub struct DescribeConfigsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub results: Vec<DescribeConfigsResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeConfigsResult {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    /// 2 = topic, 4 = broker, 8 = broker logger, 16 = client metrics, 32 = group.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    #[kafka(versions = "0+")]
    pub configs: Vec<DescribeConfigsResourceResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeConfigsResourceResult {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub value: Option<Str>,
    #[kafka(versions = "0+", followed_by = legacy::IS_DEFAULT)]
    pub read_only: bool,
    /// 1 = topic, 2 = dynamic broker, 3 = dynamic broker default, 4 = static broker, 5 = built-in default, 6
    /// = broker logger, 7 = client metrics, 8 = group.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub config_source: i8,
    #[kafka(versions = "0+")]
    pub is_sensitive: bool,
    #[kafka(versions = "1+", ignorable)]
    pub synonyms: Vec<DescribeConfigsSynonym>,
    /// 1 = boolean, 2 = string, 3 = int, 4 = short, 5 = long, 6 = double, 7 = list, 8 = class, 9 = password.
    #[kafka(versions = "3+", ignorable)]
    pub config_type: i8,
    #[kafka(versions = "3+", nullable = "0+", default = Some(Default::default()), ignorable)]
    pub documentation: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeConfigsSynonym {
    #[kafka(versions = "1+")]
    pub name: Str,
    #[kafka(versions = "1+", nullable = "0+", default = Some(Default::default()))]
    pub value: Option<Str>,
    /// Same codes as `config_source`.
    #[kafka(versions = "1+")]
    pub source: i8,
    pub unknown_tags: UnknownTags,
}
