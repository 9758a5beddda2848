//! AllocateProducerIds, API key 67: version 0, flexible from 0.

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 67, versions = "0", flexible = "0+")]
pub struct AllocateProducerIdsRequest {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+", default = -1)]
    pub broker_epoch: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 67, versions = "0", flexible = "0+")]
pub struct AllocateProducerIdsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// The allocated block is `producer_id_start..producer_id_start + producer_id_len`.
    #[kafka(versions = "0+")]
    pub producer_id_start: i64,
    #[kafka(versions = "0+")]
    pub producer_id_len: i32,
    pub unknown_tags: UnknownTags,
}
