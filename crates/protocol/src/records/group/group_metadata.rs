//! GroupMetadata, a record schema of Apache Kafka (API key 2).

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 2, versions = "0")]
pub struct GroupMetadataKey {
    #[kafka(versions = "0")]
    pub group: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 2, versions = "0-4", flexible = "4+")]
pub struct GroupMetadataValue {
    #[kafka(versions = "0+")]
    pub protocol_type: Str,
    #[kafka(versions = "0+")]
    pub generation: i32,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub protocol: Option<Str>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub leader: Option<Str>,
    /// When the group entered its current state, in Unix milliseconds.
    #[kafka(versions = "2+", default = -1, ignorable)]
    pub current_state_timestamp: i64,
    #[kafka(versions = "0+")]
    pub members: Vec<MemberMetadata>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct MemberMetadata {
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "3+", nullable = "3+", ignorable)]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    #[kafka(versions = "0+")]
    pub client_host: Str,
    /// In milliseconds.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub rebalance_timeout: i32,
    /// In milliseconds.
    #[kafka(versions = "0+")]
    pub session_timeout: i32,
    #[kafka(versions = "0+")]
    pub subscription: Bytes,
    #[kafka(versions = "0+")]
    pub assignment: Bytes,
    pub unknown_tags: UnknownTags,
}
