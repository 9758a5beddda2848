//! UpdateRaftVoter, API key 82: version 0, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 82, versions = "0", flexible = "0+")]
pub struct UpdateRaftVoterRequest {
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub cluster_id: Option<Str>,
    /// Leader epoch known to the sender; -1 if unknown. A mismatch fails with `FENCED_LEADER_EPOCH` (too old)
    /// or `UNKNOWN_LEADER_EPOCH` (too new).
    #[kafka(versions = "0+")]
    pub current_leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub voter_id: i32,
    #[kafka(versions = "0+")]
    pub voter_directory_id: Uuid,
    #[kafka(versions = "0+")]
    pub listeners: Vec<Listener>,
    #[kafka(versions = "0+")]
    pub k_raft_version_feature: KRaftVersionFeature,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Listener {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct KRaftVersionFeature {
    #[kafka(versions = "0+")]
    pub min_supported_version: i16,
    #[kafka(versions = "0+")]
    pub max_supported_version: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 82, versions = "0", flexible = "0+")]
pub struct UpdateRaftVoterResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", tagged = "0+", tag = 0)]
    pub current_leader: CurrentLeader,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CurrentLeader {
    /// -1 if unknown.
    #[kafka(versions = "0+", default = -1)]
    pub leader_id: i32,
    #[kafka(versions = "0+", default = -1)]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: i32,
    pub unknown_tags: UnknownTags,
}
