//! LeaveGroup, API key 13: versions 0 to 5, flexible from 4.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 13, versions = "0-5", flexible = "4+")]
pub struct LeaveGroupRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0-2")]
    pub member_id: Str,
    #[kafka(versions = "3+")]
    pub members: Vec<MemberIdentity>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct MemberIdentity {
    #[kafka(versions = "3+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "3+", nullable = "3+")]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub reason: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 13, versions = "0-5", flexible = "4+")]
pub struct LeaveGroupResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "3+")]
    pub members: Vec<MemberResponse>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct MemberResponse {
    #[kafka(versions = "3+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "3+", nullable = "3+", default = Some(Default::default()))]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "3+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
