//! BrokerHeartbeat, API key 63: versions 0 to 2, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 63, versions = "0-2", flexible = "0+")]
pub struct BrokerHeartbeatRequest {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+", default = -1)]
    pub broker_epoch: i64,
    /// Last metadata offset that the broker has applied.
    #[kafka(versions = "0+")]
    pub current_metadata_offset: i64,
    #[kafka(versions = "0+")]
    pub want_fence: bool,
    #[kafka(versions = "0+")]
    pub want_shut_down: bool,
    #[kafka(versions = "1+", tagged = "1+", tag = 0)]
    pub offline_log_dirs: Vec<Uuid>,
    /// Directories closed to new replicas (KIP-1066). `None` until the broker enters its recovery state.
    #[kafka(versions = "2+", nullable = "2+", tagged = "2+", tag = 1)]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 63, versions = "0-2", flexible = "0+")]
pub struct BrokerHeartbeatResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub is_caught_up: bool,
    #[kafka(versions = "0+", default = true)]
    pub is_fenced: bool,
    #[kafka(versions = "0+")]
    pub should_shut_down: bool,
    pub unknown_tags: UnknownTags,
}
