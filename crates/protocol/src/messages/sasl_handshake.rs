//! SaslHandshake, API key 17: versions 0 to 1.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 17, versions = "0-1")]
pub struct SaslHandshakeRequest {
    #[kafka(versions = "0+")]
    pub mechanism: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 17, versions = "0-1")]
pub struct SaslHandshakeResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub mechanisms: Vec<Str>,
    pub unknown_tags: UnknownTags,
}
