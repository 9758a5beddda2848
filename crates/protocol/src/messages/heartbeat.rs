//! Heartbeat, API key 12: versions 0 to 4, flexible from 4.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 12, versions = "0-4", flexible = "4+")]
pub struct HeartbeatRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub generation_id: i32,
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "3+", nullable = "3+")]
    pub group_instance_id: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 12, versions = "0-4", flexible = "4+")]
pub struct HeartbeatResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
