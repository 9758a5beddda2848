//! SaslAuthenticate, API key 36: versions 0 to 2, flexible from 2.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 36, versions = "0-2", flexible = "2+")]
pub struct SaslAuthenticateRequest {
    #[kafka(versions = "0+")]
    pub auth_bytes: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 36, versions = "0-2", flexible = "2+")]
pub struct SaslAuthenticateResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub auth_bytes: Bytes,
    /// The client must re-authenticate within this time (KIP-368); 0 for no limit.
    #[kafka(versions = "1+", ignorable)]
    pub session_lifetime_ms: i64,
    pub unknown_tags: UnknownTags,
}
