//! CreateDelegationToken, API key 38: versions 0 to 3, flexible from 2.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 38, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct CreateDelegationTokenRequest {
    /// `None` makes the requester the owner.
    #[kafka(versions = "3+", nullable = "3+", default = Some(Default::default()))]
    pub owner_principal_type: Option<Str>,
    /// `None` makes the requester the owner.
    #[kafka(versions = "3+", nullable = "3+", default = Some(Default::default()))]
    pub owner_principal_name: Option<Str>,
    #[kafka(versions = "0+")]
    pub renewers: Vec<CreatableRenewers>,
    /// -1 selects the broker's default.
    #[kafka(versions = "0+")]
    pub max_lifetime_ms: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatableRenewers {
    #[kafka(versions = "0+")]
    pub principal_type: Str,
    #[kafka(versions = "0+")]
    pub principal_name: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 38, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct CreateDelegationTokenResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// Identifies the token's owner.
    #[kafka(versions = "0+")]
    pub principal_type: Str,
    /// Identifies the token's owner.
    #[kafka(versions = "0+")]
    pub principal_name: Str,
    #[kafka(versions = "3+")]
    pub token_requester_principal_type: Str,
    #[kafka(versions = "3+")]
    pub token_requester_principal_name: Str,
    #[kafka(versions = "0+")]
    pub issue_timestamp_ms: i64,
    #[kafka(versions = "0+")]
    pub expiry_timestamp_ms: i64,
    /// Limit for renewals, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub max_timestamp_ms: i64,
    #[kafka(versions = "0+")]
    pub token_id: Str,
    #[kafka(versions = "0+")]
    pub hmac: Bytes,
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    pub unknown_tags: UnknownTags,
}
