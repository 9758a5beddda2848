//! AlterUserScramCredentials, API key 51: version 0, flexible from 0.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 51, versions = "0", flexible = "0+")]
pub struct AlterUserScramCredentialsRequest {
    #[kafka(versions = "0+")]
    pub deletions: Vec<ScramCredentialDeletion>,
    #[kafka(versions = "0+")]
    pub upsertions: Vec<ScramCredentialUpsertion>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ScramCredentialDeletion {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 1 = SCRAM-SHA-256, 2 = SCRAM-SHA-512.
    #[kafka(versions = "0+")]
    pub mechanism: i8,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ScramCredentialUpsertion {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 1 = SCRAM-SHA-256, 2 = SCRAM-SHA-512.
    #[kafka(versions = "0+")]
    pub mechanism: i8,
    #[kafka(versions = "0+")]
    pub iterations: i32,
    #[kafka(versions = "0+")]
    pub salt: Bytes,
    #[kafka(versions = "0+")]
    pub salted_password: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 51, versions = "0", flexible = "0+")]
pub struct AlterUserScramCredentialsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub results: Vec<AlterUserScramCredentialsResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AlterUserScramCredentialsResult {
    #[kafka(versions = "0+")]
    pub user: Str,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
