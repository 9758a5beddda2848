//! DescribeDelegationToken, API key 41: versions 0 to 3, flexible from 2.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 41, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct DescribeDelegationTokenRequest {
    /// `None` selects all owners.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub owners: Option<Vec<DescribeDelegationTokenOwner>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeDelegationTokenOwner {
    #[kafka(versions = "0+")]
    pub principal_type: Str,
    #[kafka(versions = "0+")]
    pub principal_name: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 41, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct DescribeDelegationTokenResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub tokens: Vec<DescribedDelegationToken>,
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribedDelegationToken {
    #[kafka(versions = "0+")]
    pub principal_type: Str,
    #[kafka(versions = "0+")]
    pub principal_name: Str,
    #[kafka(versions = "3+")]
    pub token_requester_principal_type: Str,
    #[kafka(versions = "3+")]
    pub token_requester_principal_name: Str,
    /// Unix milliseconds.
    #[kafka(versions = "0+")]
    pub issue_timestamp: i64,
    /// Expiry unless the token is renewed, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub expiry_timestamp: i64,
    /// Limit for renewals, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub max_timestamp: i64,
    #[kafka(versions = "0+")]
    pub token_id: Str,
    #[kafka(versions = "0+")]
    pub hmac: Bytes,
    #[kafka(versions = "0+")]
    pub renewers: Vec<DescribedDelegationTokenRenewer>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribedDelegationTokenRenewer {
    #[kafka(versions = "0+")]
    pub principal_type: Str,
    #[kafka(versions = "0+")]
    pub principal_name: Str,
    pub unknown_tags: UnknownTags,
}
