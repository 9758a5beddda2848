//! ExpireDelegationToken, API key 40: versions 0 to 2, flexible from 2.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 40, versions = "1-2", legacy = "0", flexible = "2+")]
pub struct ExpireDelegationTokenRequest {
    #[kafka(versions = "0+")]
    pub hmac: Bytes,
    /// Remaining lifetime from now; a negative value expires the token immediately.
    #[kafka(versions = "0+")]
    pub expiry_time_period_ms: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 40, versions = "1-2", legacy = "0", flexible = "2+")]
pub struct ExpireDelegationTokenResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub expiry_timestamp_ms: i64,
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    pub unknown_tags: UnknownTags,
}
