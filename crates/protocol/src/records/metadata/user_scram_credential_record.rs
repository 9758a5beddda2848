//! UserScramCredentialRecord, a record schema of Apache Kafka (API key 11).

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 11, versions = "0", flexible = "0+")]
pub struct UserScramCredentialRecord {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 1 = SCRAM-SHA-256, 2 = SCRAM-SHA-512.
    #[kafka(versions = "0+")]
    pub mechanism: i8,
    #[kafka(versions = "0+")]
    pub salt: Bytes,
    /// `StoredKey` of RFC 5802, which verifies the client's proof.
    #[kafka(versions = "0+")]
    pub stored_key: Bytes,
    /// `ServerKey` of RFC 5802, which produces the server's signature.
    #[kafka(versions = "0+")]
    pub server_key: Bytes,
    #[kafka(versions = "0+")]
    pub iterations: i32,
    pub unknown_tags: UnknownTags,
}
