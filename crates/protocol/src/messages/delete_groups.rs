//! DeleteGroups, API key 42: versions 0 to 3, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 42, versions = "0-3", flexible = "2+")]
pub struct DeleteGroupsRequest {
    #[kafka(versions = "0+")]
    pub groups_names: Vec<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 42, versions = "0-3", flexible = "2+")]
pub struct DeleteGroupsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub results: Vec<DeletableGroupResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeletableGroupResult {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "3+", nullable = "3+", ignorable)]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
