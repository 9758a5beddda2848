//! SyncGroup, API key 14: versions 0 to 5, flexible from 4.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 14, versions = "0-5", flexible = "4+")]
pub struct SyncGroupRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub generation_id: i32,
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "3+", nullable = "3+")]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub protocol_type: Option<Str>,
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub protocol_name: Option<Str>,
    #[kafka(versions = "0+")]
    pub assignments: Vec<SyncGroupRequestAssignment>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct SyncGroupRequestAssignment {
    #[kafka(versions = "0+")]
    pub member_id: Str,
    #[kafka(versions = "0+")]
    pub assignment: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 14, versions = "0-5", flexible = "4+")]
pub struct SyncGroupResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub protocol_type: Option<Str>,
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub protocol_name: Option<Str>,
    #[kafka(versions = "0+")]
    pub assignment: Bytes,
    pub unknown_tags: UnknownTags,
}
