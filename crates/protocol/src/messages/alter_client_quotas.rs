//! AlterClientQuotas, API key 49: versions 0 to 1, flexible from 1.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 49, versions = "0-1", flexible = "1+")]
pub struct AlterClientQuotasRequest {
    #[kafka(versions = "0+")]
    pub entries: Vec<RequestEntryData>,
    /// Dry run: nothing is changed.
    #[kafka(versions = "0+")]
    pub validate_only: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestEntryData {
    #[kafka(versions = "0+")]
    pub entity: Vec<RequestEntityData>,
    #[kafka(versions = "0+")]
    pub ops: Vec<OpData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestEntityData {
    #[kafka(versions = "0+")]
    pub entity_type: Str,
    /// `None` selects the default entity of this type.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub entity_name: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OpData {
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: f64,
    /// Deletes the quota; `value` is then unused.
    #[kafka(versions = "0+")]
    pub remove: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 49, versions = "0-1", flexible = "1+")]
pub struct AlterClientQuotasResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub entries: Vec<ResponseEntryData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseEntryData {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub entity: Vec<ResponseEntityData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseEntityData {
    #[kafka(versions = "0+")]
    pub entity_type: Str,
    /// `None` selects the default entity of this type.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub entity_name: Option<Str>,
    pub unknown_tags: UnknownTags,
}
