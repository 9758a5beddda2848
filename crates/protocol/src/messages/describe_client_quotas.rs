//! DescribeClientQuotas, API key 48: versions 0 to 1, flexible from 1.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 48, versions = "0-1", flexible = "1+")]
pub struct DescribeClientQuotasRequest {
    #[kafka(versions = "0+")]
    pub components: Vec<ComponentData>,
    /// Omits entities that have an entity type not named in `components`.
    #[kafka(versions = "0+")]
    pub strict: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ComponentData {
    #[kafka(versions = "0+")]
    pub entity_type: Str,
    /// 0 = the name in `match_`, 1 = the default entity, 2 = any name.
    #[kafka(versions = "0+")]
    pub match_type: i8,
    /// Used only if `match_type` is 0.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub match_: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 48, versions = "0-1", flexible = "1+")]
pub struct DescribeClientQuotasResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub entries: Option<Vec<EntryData>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct EntryData {
    #[kafka(versions = "0+")]
    pub entity: Vec<EntityData>,
    #[kafka(versions = "0+")]
    pub values: Vec<ValueData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct EntityData {
    #[kafka(versions = "0+")]
    pub entity_type: Str,
    /// `None` selects the default entity of this type.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub entity_name: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ValueData {
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: f64,
    pub unknown_tags: UnknownTags,
}
