//! JoinGroup, API key 11: versions 0 to 9, flexible from 6.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 11, versions = "0-9", flexible = "6+")]
pub struct JoinGroupRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    /// The member is removed after this long without a heartbeat.
    #[kafka(versions = "0+")]
    pub session_timeout_ms: i32,
    /// Time that the member has to rejoin once a rebalance starts.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub rebalance_timeout_ms: i32,
    /// Empty on the first join.
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "5+", nullable = "5+")]
    pub group_instance_id: Option<Str>,
    /// Kind of group, such as `consumer` or `connect`.
    #[kafka(versions = "0+")]
    pub protocol_type: Str,
    #[kafka(versions = "0+")]
    pub protocols: Vec<JoinGroupRequestProtocol>,
    #[kafka(versions = "8+", nullable = "8+", ignorable)]
    pub reason: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct JoinGroupRequestProtocol {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub metadata: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 11, versions = "0-9", flexible = "6+")]
pub struct JoinGroupResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "2+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", default = -1)]
    pub generation_id: i32,
    #[kafka(versions = "7+", nullable = "7+", ignorable)]
    pub protocol_type: Option<Str>,
    #[kafka(versions = "0+", nullable = "7+", default = Some(Default::default()))]
    pub protocol_name: Option<Str>,
    #[kafka(versions = "0+")]
    pub leader: Str,
    /// Set if the leader must not compute a new assignment (KIP-814).
    #[kafka(versions = "9+")]
    pub skip_assignment: bool,
    #[kafka(versions = "0+")]
    pub member_id: Str,
    #[kafka(versions = "0+")]
    pub members: Vec<JoinGroupResponseMember>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct JoinGroupResponseMember {
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub metadata: Bytes,
    pub unknown_tags: UnknownTags,
}
