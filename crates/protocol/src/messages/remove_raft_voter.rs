//! RemoveRaftVoter, API key 81: version 0, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 81, versions = "0", flexible = "0+")]
pub struct RemoveRaftVoterRequest {
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub cluster_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub voter_id: i32,
    #[kafka(versions = "0+")]
    pub voter_directory_id: Uuid,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 81, versions = "0", flexible = "0+")]
pub struct RemoveRaftVoterResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()), ignorable)]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
