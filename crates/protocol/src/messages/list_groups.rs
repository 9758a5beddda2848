//! ListGroups, API key 16: versions 0 to 5, flexible from 3.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 16, versions = "0-5", flexible = "3+")]
pub struct ListGroupsRequest {
    /// Empty disables the filter.
    #[kafka(versions = "4+")]
    pub states_filter: Vec<Str>,
    /// Empty disables the filter.
    #[kafka(versions = "5+")]
    pub types_filter: Vec<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 16, versions = "0-5", flexible = "3+")]
pub struct ListGroupsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub groups: Vec<ListedGroup>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ListedGroup {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub protocol_type: Str,
    #[kafka(versions = "4+", ignorable)]
    pub group_state: Str,
    #[kafka(versions = "5+", ignorable)]
    pub group_type: Str,
    pub unknown_tags: UnknownTags,
}
