//! DescribeGroups, API key 15: versions 0 to 6, flexible from 5.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 15, versions = "0-6", flexible = "5+")]
pub struct DescribeGroupsRequest {
    #[kafka(versions = "0+")]
    pub groups: Vec<Str>,
    #[kafka(versions = "3+")]
    pub include_authorized_operations: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 15, versions = "0-6", flexible = "5+")]
pub struct DescribeGroupsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub groups: Vec<DescribedGroup>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribedGroup {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "6+", nullable = "6+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub group_state: Str,
    #[kafka(versions = "0+")]
    pub protocol_type: Str,
    /// Name of the selected protocol (for consumers, the assignor); may be empty.
    #[kafka(versions = "0+")]
    pub protocol_data: Str,
    #[kafka(versions = "0+")]
    pub members: Vec<DescribedGroupMember>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "3+", default = -2147483648)]
    pub authorized_operations: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribedGroupMember {
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "4+", nullable = "4+", ignorable)]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    #[kafka(versions = "0+")]
    pub client_host: Str,
    #[kafka(versions = "0+")]
    pub member_metadata: Bytes,
    #[kafka(versions = "0+")]
    pub member_assignment: Bytes,
    pub unknown_tags: UnknownTags,
}
