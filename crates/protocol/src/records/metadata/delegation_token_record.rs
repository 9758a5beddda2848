//! DelegationTokenRecord, a record schema of Apache Kafka (API key 10).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 10, versions = "0", flexible = "0+")]
pub struct DelegationTokenRecord {
    #[kafka(versions = "0+")]
    pub owner: Str,
    #[kafka(versions = "0+")]
    pub requester: Str,
    #[kafka(versions = "0+")]
    pub renewers: Vec<Str>,
    /// Unix milliseconds.
    #[kafka(versions = "0+")]
    pub issue_timestamp: i64,
    /// Limit for renewals, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub max_timestamp: i64,
    /// Expiry unless the token is renewed, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub expiration_timestamp: i64,
    #[kafka(versions = "0+")]
    pub token_id: Str,
    pub unknown_tags: UnknownTags,
}
